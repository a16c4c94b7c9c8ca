package command

import "github.com/rondokv/rondo/datatype/object"

func stringCommands(l settings) []Command {
	return []Command{
		{Name: "get", Parse: parseGet, Hits: HitUnlessNil},
		{Name: "getdel", Parse: onlyKey(object.TypeString, evalGetDel), Hits: HitUnlessNil, Use: UseNone},
		{Name: "getex", Parse: parseGetEx, Hits: HitUnlessNil, notify: notifyExpiry},
		{Name: "getset", Parse: parseGetSet, Hits: HitUnlessNil, notify: notifyAs("set")},
		{Name: "mget", Parse: parseMGet, Split: SplitArray, Hits: HitEach},
		{Name: "digest", Parse: onlyKey(object.TypeString, evalDigest), Hits: HitUnlessNil},
		{Name: "strlen", Parse: parseStrlen, Hits: HitSeen, Heads: true},
		{Name: "getrange", Parse: parseGetRange, Hits: HitSeen},
		{Name: "substr", Parse: parseGetRange, Hits: HitSeen},

		{Name: "set", Parse: parseSet, Hits: HitWithGet, Heads: true},
		{Name: "setnx", Parse: parseMSetNX, notify: notifyAs("set"), Heads: true},
		{Name: "setex", Parse: setExpiring("setex", afterSeconds), notify: notifyAs("set"), Heads: true},
		{Name: "psetex", Parse: setExpiring("psetex", afterMillis), notify: notifyAs("set"), Heads: true},
		{Name: "mset", Parse: parseMSet, Split: SplitPairs, notify: notifyPairs, Heads: true},
		{Name: "msetex", Parse: parseMSetEx, notify: notifyPairs, Heads: true},
		{Name: "lcs", Parse: l.parseLCS, Hits: HitSeen},
		{Name: "msetnx", Parse: parseMSetNX, notify: notifyPairs, Heads: true},
		{Name: "append", Parse: l.parseAppend, notify: notifyString("append")},
		{Name: "setrange", Parse: l.parseSetRange, notify: notifyString("setrange")},

		{Name: "getctx", Parse: parseGetCtx, Hits: HitIfValues},
		{Name: "delctx", Parse: parseDelCtx, notify: notifyDelCtx},

		{Name: "incr", Parse: parseIncr, notify: notifyAs("incrby")},
		{Name: "decr", Parse: parseDecr, notify: notifyAs("incrby")},
		{Name: "incrby", Parse: parseIncrBy},
		{Name: "decrby", Parse: parseDecrBy, notify: notifyAs("incrby")},
		{Name: "incrbyfloat", Parse: parseIncrByFloat},
		{Name: "increx", Parse: parseIncrEx, notify: notifyIncrEx},
	}
}

// notifyPairs is the notifier of MSET and its variants. A key that is named twice has its events twice.
func notifyPairs(o *noting, ts []touch) {
	var keys *keyList
	switch op := o.Op.(type) {
	case *mSet:
		keys = &op.keyList
	case *mSetEx:
		keys = &op.keyList
	}
	for i := range keys.named() {
		t := &ts[keys.at(i)]
		if t.deleted {
			o.add(EventGeneric, "del", t)
			continue
		}
		if o.appear(t); t.expires { // unlike SET
			o.add(EventGeneric, "expire", t)
		}
		o.add(EventString, "set", t)
		t.before = true
	}
}
