package command

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// FirstRun is what is known of the first run of a write that is repeated.
type FirstRun struct {
	// After is below its stamps.
	After object.HLC
	// Primary has stored it, with the stamps from First to Last, and gave Reply; 0 if no replica has heard of it.
	Primary     object.NodeID
	First, Last object.HLC
	Reply       resp.Value

	// Limit is at least its last stamp. It may be 0.
	Limit object.HLC
	// Excuse is the result of Undecided for an earlier try, if the replicas have said since then that nobody has seen the first run; else 0.
	// REQUIRES: Limit is set.
	Excuse uint64
}

// Repeat runs an overwrite a second time, with a later stamp that covers the first run wherever that is stored. It runs only if no client can
// tell two runs from one. docs/design/replication.md#overwrites lists the cases.
type Repeat struct {
	Defaults
	op    Op
	first FirstRun
	ran   bool
}

// Overwrite names the fields that an operation replaces or removes, whatever they held. It is 0 if these depend on the rows.
type Overwrite uint8

// The kinds of overwrite.
const (
	OverwritesStrings  Overwrite = iota + 1 // SET: whole keys, with strings
	OverwritesKeys                          // DEL: whole keys
	OverwritesExpiry                        // EXPIRE, PERSIST: the expiry of one key
	OverwritesElements                      // HSET, SREM: the elements in its read set
)

// ErrUndecided is the reply of a Repeat that did not run. If the Repeat has a Limit, its excuse follows.
const ErrUndecided resp.Error = "TIMEOUT unknown, another write came in between"

// Undecided reports whether a Repeat with that reply did not run. The excuse names the state that was in its way, and is 0 if no excuse helps.
func Undecided(reply resp.Value) (excuse uint64, undecided bool) {
	rest, undecided := strings.CutPrefix(reply.Str, string(ErrUndecided))
	if !undecided || !reply.IsError() {
		return 0, false
	}
	excuse, err := strconv.ParseUint(strings.TrimSpace(rest), 10, 64)
	if err != nil {
		return 0, true
	}
	return excuse, true
}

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

// Traits implements Op.
func (*Repeat) Traits() Traits { return Traits{ReadsStamps: true} }

// Eval implements Op.
func (r *Repeat) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	f, latest := &r.first, r.latest(v)
	t := r.target(in, v, latest)
	shows := f.Primary != 0 && latest.Node == f.Primary && f.First <= latest.HLC && latest.HLC <= f.Last
	excuse := t.excuse(f.Limit)
	unseen := t.newest <= f.After || excuse != 0 && excuse == f.Excuse
	switch {
	case r.harmsSiblings(v, shows):
		return r.refuse(m, 0)
	case !shows && !unseen && !t.sameReply:
		return r.refuse(m, excuse)
	}
	reply := r.op.Eval(in, v, m)
	switch {
	case shows:
		reply = f.Reply
	case m.WantsMore():
	case !unseen:
		if reply.IsError() || !r.keepState(in, v, m) {
			return r.refuse(m, excuse)
		}
	case len(m.Changes) > 0 || excuse == covered:
	case t.expiry && !v.Keys[0].Exists() && !v.Keys[0].Row.IsZero():
		m.Expire(0, 0) // the first run may have saved the key from its expiry, or would give its expiry to the key's next contents
	case latest.HLC > f.After && (reply.IsError() || t.unknown):
		return r.refuse(m, 0) // the first run met other rows, and may have written what this run does not cover
	}
	r.ran = true
	return reply
}

func (r *Repeat) refuse(m *object.Mutation, excuse uint64) resp.Value {
	r.ran, m.Changes = false, m.Changes[:0]
	if r.first.Limit == 0 {
		return ErrUndecided.Value()
	}
	return (ErrUndecided + " " + resp.Error(strconv.FormatUint(excuse, 10))).Value()
}

// keepState reports whether the changes of a SET or an EXPIRE leave the keys as they are. An expiry counts as equal if the command would
// have set it at some time since it was forwarded. The changes then keep that expiry, so they only renew the stamps.
func (r *Repeat) keepState(in *object.Input, v *object.View, m *object.Mutation) bool {
	for i := range m.Changes {
		c := &m.Changes[i]
		k := &v.Keys[c.Key]
		earliest := c.ExpireAt
		if until := Inner(r.op).Traits().Until; until != nil {
			earliest, _ = until.At(min(r.first.After.UnixMilli(), in.Now()))
		}
		if c.Clear == object.ClearAll || k.ExpireAt() < earliest || k.ExpireAt() > c.ExpireAt || c.SetValue && !holdsValue(k, c) {
			return false
		}
		c.ExpireAt = k.ExpireAt()
	}
	return len(m.Changes) > 0
}

// holdsValue reports whether a key is the string that a change writes, and nothing else.
func holdsValue(k *object.KeyState, c *object.Change) bool {
	if k.Type() != object.TypeString || object.Paged(k) {
		return false
	}
	text, _ := k.Text()
	if c.Kind == object.ValueBase {
		return text.IsInt && text.Int == c.Int
	}
	return !text.IsInt && bytes.Equal(text.Bytes, c.Bytes)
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

// setsStrings reports whether an operation whose recovery is ByRepeat writes a string.
func setsStrings(op Op) bool {
	if t, ok := Inner(op).(*Multi); ok {
		return slices.ContainsFunc(t.Ops, setsStrings)
	}
	return Inner(op).Traits().Overwrites == OverwritesStrings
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

// target describes the stamps of the fields and elements that an overwrite writes.
type target struct {
	newest  object.HLC // a first run that these rows have seen has no later stamp
	oldest  object.HLC // a first run up to this stamp is covered completely
	version uint64     // changes when a first run arrives that is not covered; 0: there is none

	sameReply bool // the command's reply does not depend on whether its first run has taken effect
	expiry    bool // the command changes only the key's expiry
	unknown   bool // the fields that the command writes depend on the rows
}

// covered is the excuse of a target in which the first run can never show.
const covered = math.MaxUint64

func (t *target) excuse(limit object.HLC) uint64 {
	switch {
	case limit == 0 || t.version == 0:
		return 0
	case t.oldest > limit:
		return covered
	}
	return t.version>>2 + 1
}

// add adds a field. Every run writes a field that is telling, so its stamp says whether the first run has arrived.
func (t *target) add(stamp object.Stamp, telling bool) {
	t.oldest, t.version = min(t.oldest, stamp.HLC), (t.version^uint64(stamp.HLC)^uint64(stamp.Node))*0x9e3779b97f4a7c15|1
	t.version ^= t.version >> 32 << 1
	if telling {
		t.newest = max(t.newest, stamp.HLC)
	}
}

// target returns the target of the operation. latest is the result of Repeat.latest.
func (r *Repeat) target(in *object.Input, v *object.View, latest object.Stamp) target {
	t := target{oldest: math.MaxUint64}
	cleared := func(k *object.KeyState) object.Stamp { return object.MaxOf(k.Database, k.Row.Tombstone) }
	expiry := func(k *object.KeyState) object.Stamp { return object.MaxOf(k.Database, k.Row.Expiry.Stamp) }
	siblings := slices.ContainsFunc(v.Keys, func(k object.KeyState) bool { return k.KeepsSiblings || k.Row.Siblings != nil })
	_, multi := Inner(r.op).(*Multi)
	switch op := Inner(r.op).Traits(); {
	case multi: // its evaluation changes the view, so nothing may be refused afterwards
		t.newest = latest.HLC
	case op.Overwrites == OverwritesStrings, op.Overwrites == OverwritesKeys:
		for i := range v.Keys {
			t.add(cleared(&v.Keys[i]), true)
			t.add(expiry(&v.Keys[i]), false)
		}
		t.sameReply = op.Overwrites == OverwritesStrings
	case op.Overwrites == OverwritesExpiry && op.Until != nil:
		t.add(expiry(&v.Keys[0]), true)
		if at, _ := op.Until.At(in.Now()); at <= in.Now() { // it deletes the key
			t.add(cleared(&v.Keys[0]), false)
		}
		t.sameReply, t.expiry = true, true
	case op.Overwrites == OverwritesExpiry:
		t.add(expiry(&v.Keys[0]), true)
		t.expiry = true
	case op.Overwrites == OverwritesElements:
		for _, e := range r.op.Reads().Elements {
			t.addElement(&v.Keys[e.Key], e.Sub, cleared(&v.Keys[e.Key]))
		}
	default:
		t.unknown = true
	}
	if t.unknown || siblings && t.version != 0 { // a write of siblings leaves no tombstone
		t.add(latest, true)
		t.oldest = 0
	}
	return t
}

func (t *target) addElement(k *object.KeyState, sub []byte, cleared object.Stamp) {
	at, ok := k.FindElement(sub)
	if !ok {
		t.add(cleared, true)
		return
	}
	row := &k.Elements[at].Row
	t.add(object.MaxOf(cleared, row.Stamp), true)
	if row.Key != nil { // a later increment or expiry does not cover the value
		t.add(object.MaxOf(cleared, row.Key.Tombstone), false)
	}
}

// Events implements Op. A first run that is known to be stored has had the events.
func (r *Repeat) Events() []Event {
	if !r.ran || r.first.Primary != 0 {
		return nil
	}
	return r.op.Events()
}

// AppendRepeatBody appends the second run of the operation whose body op appends.
func AppendRepeatBody(dst []byte, f *FirstRun, op interface{ AppendBody([]byte) []byte }) []byte {
	if f.Limit == 0 {
		dst = append(dst, BodyVersion, bodyRepeat)
	} else {
		dst = binary.BigEndian.AppendUint64(append(dst, BodyVersion, bodyCovering), uint64(f.Limit))
		dst = binary.BigEndian.AppendUint64(dst, f.Excuse)
	}
	for _, n := range [...]uint64{uint64(f.After), uint64(f.Primary), uint64(f.First), uint64(f.Last)} {
		dst = binary.BigEndian.AppendUint64(dst, n)
	}
	return appendInner(AppendBytes(dst, resp.AppendCompact(nil, &f.Reply)), op)
}

func (r *BodyReader) repeat(kind byte) Op {
	var f FirstRun
	if kind == bodyCovering {
		f.Limit, f.Excuse = object.HLC(r.Uint64()), r.Uint64()
	}
	f.After, f.Primary, f.First, f.Last = object.HLC(r.Uint64()), object.NodeID(r.Uint64()), object.HLC(r.Uint64()), object.HLC(r.Uint64())
	var err error
	if f.Reply, err = resp.ParseCompact(r.Bytes()); err != nil {
		r.Fail(err)
	}
	return NewRepeat(r.withOptions(r.Uint8()), f)
}
