package command

import (
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// Recovery says how a write is completed when its primary has died before the reply. docs/design/replication.md#recovery has the reasons.
type Recovery uint8

// The kinds of recovery.
const (
	// NoRecovery leaves the outcome unknown.
	NoRecovery Recovery = iota
	// ByRepeat is for a write that replaces or removes what it names, whatever was there: see Repeat.
	ByRepeat
	// ByRenewal is for a pop from one end of a list or a sorted set: see Renewal.
	ByRenewal
)

// maxRecovered bounds the arguments of an overwrite and the elements of a pop. Recovery needs a write that starts in half of its time.
const maxRecovered = 10_000

// RecoveryOf returns the recovery of commands that run as one operation.
func RecoveryOf(commands ...Invocation) Recovery {
	all, args := NoRecovery, 0
	for i := range commands {
		r := commands[i].recovery(len(commands) == 1)
		if args += len(commands[i].Args); i > 0 && r != all || args > maxRecovered {
			return NoRecovery
		}
		all = r
	}
	return all
}

// Overwrites reports whether commands that run as one operation only replace or remove the keys and elements that they name.
func Overwrites(commands ...Invocation) bool {
	for i := range commands {
		if commands[i].recovery(len(commands) == 1) != ByRepeat {
			return false
		}
	}
	return len(commands) > 0
}

func (c *Invocation) recovery(alone bool) Recovery {
	switch c.Name {
	case "setex", "psetex", "mset", "del", "unlink", "hset", "hmset", "hdel", "sadd", "srem", "zrem":
		return ByRepeat
	case "set":
		if len(c.Args) == 3 || len(c.Args) == 5 && deadlineWord(c.Args[3]) != noDeadline {
			return ByRepeat
		}
	case "expire", "pexpire", "expireat", "pexpireat", "persist":
		if alone && len(c.Args) <= 3 { // without NX and the other conditions
			return ByRepeat
		}
	case "json.set":
		if jsonSetOverwrites(c.Args) {
			return ByRepeat
		}
	case "zadd":
		if _, isScore := resp.ParseLongDouble(c.Args[2]); isScore { // options come first
			return ByRepeat
		}
	case "lpop", "rpop", "blpop", "brpop", "lmpop", "blmpop", "zpopmin", "zpopmax", "bzpopmin", "bzpopmax", "zmpop", "bzmpop":
		return ByRenewal
	case "lmove", "blmove", "rpoplpush", "brpoplpush":
		if !slices.Equal(c.Args[1], c.Args[2]) { // to rotate a list twice would leave a second copy in it for good
			return ByRenewal
		}
	}
	return NoRecovery
}

// FirstRun is what is known of the first run of a write that is repeated.
type FirstRun struct {
	// After is below its stamps.
	After object.HLC
	// Primary has stored it, with the stamps from First to Last, and gave Reply; 0 if no replica has heard of it.
	Primary     object.NodeID
	First, Last object.HLC
	Reply       resp.Value
}

// Repeat runs an overwrite a second time, with a later stamp that covers the first run wherever that is stored. It runs only if no other write has
// touched its keys or elements since: then no client can tell two runs from one.
type Repeat struct {
	op    Op
	first FirstRun
	ran   bool
}

// ErrUndecided is the reply of a Repeat that did not run.
const ErrUndecided resp.Error = "TIMEOUT unknown, another write came in between"

// NewRepeat returns the second run of op. maxmemory does not refuse it, since the first run may have been stored. REQUIRES: its recovery is
// ByRepeat.
func NewRepeat(op Op, first FirstRun) *Repeat {
	Options{Admission: Admitted}.Apply(op)
	return &Repeat{op: admit(op), first: first}
}

// Reads implements Op.
func (r *Repeat) Reads() object.ReadSet {
	reads := r.op.Reads()
	reads.Blind = false
	return reads
}

// Eval implements Op.
func (r *Repeat) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	f, latest := &r.first, r.latest(v)
	shows := f.Primary != 0 && latest.Node == f.Primary && f.First <= latest.HLC && latest.HLC <= f.Last
	if r.ran = (shows || latest.HLC <= f.After) && !r.harmsSiblings(v, shows) && (shows || !r.missesExpiry(v)); !r.ran {
		return ErrUndecided.Value()
	}
	reply := r.op.Eval(in, v, m)
	if shows {
		return f.Reply
	}
	return reply
}

// harmsSiblings reports whether a second run could be told from one run, because a key keeps siblings. A later stamp covers no sibling:
// a value that only the dead primary has stored would return with that node, even after a client has replaced the second value. And a
// second deletion would remove the values that the first one has left, if that shows.
func (r *Repeat) harmsSiblings(v *object.View, shows bool) bool {
	for i := range v.Keys {
		if k := &v.Keys[i]; k.KeepsSiblings && (setsStrings(r.op) || shows && len(k.LiveSiblings()) > 0) {
			return true
		}
	}
	return false
}

// missesExpiry reports whether the operation changes the expiry of a key that has expired since the first run could begin. The second run
// would write nothing and reply 0, while the first run may have saved the key on the dead primary's disk.
func (r *Repeat) missesExpiry(v *object.View) bool {
	switch Inner(r.op).(type) {
	case *expire, persist:
		k := &v.Keys[0]
		return !k.Exists() && k.Row.Expiry.At >= r.first.After.Millis()
	}
	return false
}

// setsStrings reports whether an operation whose recovery is ByRepeat writes a string.
func setsStrings(op Op) bool {
	switch op := Inner(op).(type) {
	case *plainSet, *expiringSet, *mSet:
		return true
	case *Multi:
		return slices.ContainsFunc(op.ops, setsStrings)
	}
	return false
}

// latest returns the stamp of the latest write to the elements that the operation names, or to the whole of a key of which it names none.
func (r *Repeat) latest(v *object.View) (latest object.Stamp) {
	named := make([]bool, len(v.Keys))
	for _, e := range r.op.Reads().Elements {
		k := &v.Keys[e.Key]
		if len(e.Sub) == 0 {
			latest = object.MaxOf(latest, k.Latest())
		} else if at, ok := k.FindElement(e.Sub); ok {
			latest = object.MaxOf(latest, k.Elements[at].Row.Stamp)
		}
		named[e.Key] = true
	}
	for i := range v.Keys {
		k := &v.Keys[i]
		if latest = object.MaxOf(latest, object.MaxOf(k.Row.Version(), k.Database)); !named[i] {
			latest = object.MaxOf(latest, k.Latest())
		}
	}
	return latest
}

// Events implements Eventful. A first run that is known to be stored has had the events.
func (r *Repeat) Events() []Event {
	if !r.ran || r.first.Primary != 0 {
		return nil
	}
	return eventsOf(r.op)
}

// AppendRepeatBody appends the second run of the operation whose body op appends.
func AppendRepeatBody(dst []byte, f *FirstRun, op interface{ AppendBody([]byte) []byte }) []byte {
	dst = append(dst, bodyVersion, bodyRepeat)
	for _, n := range [...]uint64{uint64(f.After), uint64(f.Primary), uint64(f.First), uint64(f.Last)} {
		dst = binary.BigEndian.AppendUint64(dst, n)
	}
	return appendInner(appendBytes(dst, resp.AppendCompact(nil, &f.Reply)), op)
}

func (r *bodyReader) repeat() Op {
	f := FirstRun{After: object.HLC(r.Uint64()), Primary: object.NodeID(r.Uint64()), First: object.HLC(r.Uint64()), Last: object.HLC(r.Uint64())}
	var err error
	if f.Reply, err = resp.ParseCompact(r.Bytes()); err != nil {
		r.Fail(err)
	}
	return NewRepeat(r.withOptions(r.Uint8()), f)
}
