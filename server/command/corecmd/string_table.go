package corecmd

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
)

func stringCommands(l settings) []command.Command {
	return []command.Command{
		{Name: "get", Parse: parseGet, Hits: command.HitUnlessNil},
		{Name: "getdel", Parse: onlyKey(object.TypeString, evalGetDel), Hits: command.HitUnlessNil, Use: command.UseNone},
		{Name: "getex", Parse: parseGetEx, Hits: command.HitUnlessNil, Notify: notifyExpiry},
		{Name: "getset", Parse: parseGetSet, Hits: command.HitUnlessNil, Notify: command.NotifyAs("set")},
		{Name: "mget", Parse: parseMGet, Split: command.SplitArray, Hits: command.HitEach},
		{Name: "digest", Parse: onlyKey(object.TypeString, evalDigest), Hits: command.HitUnlessNil},
		{Name: "strlen", Parse: parseStrlen, Hits: command.HitSeen, Heads: true},
		{Name: "getrange", Parse: parseGetRange, Hits: command.HitSeen},
		{Name: "substr", Parse: parseGetRange, Hits: command.HitSeen},

		{Name: "set", Parse: parseSet, Hits: command.HitWithGet, Heads: true, Overwrites: withoutCondition},
		{Name: "setnx", Parse: parseMSetNX, Notify: command.NotifyAs("set"), Heads: true},
		{Name: "setex", Parse: setExpiring("setex", command.AfterSeconds), Notify: command.NotifyAs("set"), Heads: true, Overwrites: inEveryForm},
		{Name: "psetex", Parse: setExpiring("psetex", command.AfterMillis), Notify: command.NotifyAs("set"), Heads: true, Overwrites: inEveryForm},
		{Name: "mset", Parse: parseMSet, Split: command.SplitPairs, Notify: notifyPairs, Heads: true, Overwrites: inEveryForm},
		{Name: "msetex", Parse: parseMSetEx, Notify: notifyPairs, Heads: true},
		{Name: "lcs", Parse: l.parseLCS, Hits: command.HitSeen},
		{Name: "msetnx", Parse: parseMSetNX, Notify: notifyPairs, Heads: true},
		{Name: "append", Parse: l.parseAppend, Notify: notifyString("append")},
		{Name: "setrange", Parse: l.parseSetRange, Notify: notifyString("setrange")},

		{Name: "getctx", Parse: parseGetCtx, Hits: command.HitIfValues},
		{Name: "delctx", Parse: parseDelCtx, Notify: notifyDelCtx},

		{Name: "incr", Parse: parseIncr, Notify: command.NotifyAs("incrby")},
		{Name: "decr", Parse: parseDecr, Notify: command.NotifyAs("incrby")},
		{Name: "incrby", Parse: parseIncrBy},
		{Name: "decrby", Parse: parseDecrBy, Notify: command.NotifyAs("incrby")},
		{Name: "incrbyfloat", Parse: parseIncrByFloat},
		{Name: "increx", Parse: parseIncrEx, Notify: notifyIncrEx},
	}
}

// notifyPairs is the notifier of MSET and its variants. A key that is named twice has its events twice.
func notifyPairs(o *command.Noting, ts []command.Touch) {
	var keys *command.KeyList
	switch op := o.Op.(type) {
	case *mSet:
		keys = &op.KeyList
	case *mSetEx:
		keys = &op.KeyList
	}
	for i := range keys.Named() {
		t := &ts[keys.At(i)]
		if t.Deleted {
			o.Add(command.EventGeneric, "del", t)
			continue
		}
		if o.Appear(t); t.Expires { // unlike SET
			o.Add(command.EventGeneric, "expire", t)
		}
		o.Add(command.EventString, "set", t)
		t.Before = true
	}
}

func inEveryForm(int) bool { return true }

// withoutCondition is true of a SET whose options come in pairs, as an expiry does.
func withoutCondition(args int) bool { return args%2 == 1 }
