package dynamo

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/coord"
	"github.com/rondokv/rondo/cluster/dynamo/eval"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/dynamo/txn"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Assembly evaluates an operation on keys that the primaries of several slots have lent, by the rules of an evaluation in a partition.
// The zero Assembly is empty.
type Assembly struct {
	opts   *local.Options
	req    request.Request
	r      *request.Call
	memory request.Memory
}

// Init makes an empty assembly that of an operation. level is the write level if the operation may write, and else its read level.
func (a *Assembly) Init(opts *local.Options, op request.Op, write bool, level quorum.Choice) {
	a.opts, a.req = opts, request.Request{Op: op, Write: write, ReadLevel: level, WriteLevel: level}
	a.r = request.CallOf(&a.req)
	a.r.Memory = &a.memory
	a.r.NeedMemory()
	a.r.LimitMemory(opts.HasRoom)
}

// keptKeys is for how many keys an empty assembly keeps memory.
const keptKeys = 128

// Empty forgets the operation, and keeps the memory of a small view. The reply may still point into the rows, so these are not used again.
func (a *Assembly) Empty() {
	keys, changes := a.memory.Exec.View.Keys, a.memory.Exec.Mutation.Changes
	*a = Assembly{}
	if cap(keys) <= keptKeys && cap(changes) <= keptKeys {
		clear(keys)
		clear(changes)
		a.memory.Exec.View.Keys, a.memory.Exec.Mutation.Changes = keys[:0], changes[:0]
	}
}

// Reads returns what the next evaluation has to see.
func (a *Assembly) Reads() object.ReadSet { return a.r.Reads() }

// Reserve makes room for the keys that the next evaluation will probably load.
func (a *Assembly) Reserve(keys int) {
	v := &a.r.Exec.View
	v.Keys = slices.Grow(v.Keys, max(keys-len(v.Keys), 0))
}

// Begin returns the view of the next evaluation, with room for some keys. The caller fills them.
func (a *Assembly) Begin(keys int) *object.View {
	a.r.Exec.Begin(keys)
	return &a.r.Exec.View
}

// Evaluate runs the operation once. Of in, the caller sets Stamp, Rand, First and Load. It reports whether the operation has to read more.
func (a *Assembly) Evaluate(in object.Input) (more bool, err error) {
	r, o := a.r, a.opts
	in.Lifetime = o.Lifetime
	in.Ordered = true
	r.Exec.In = in
	eval.ApplyOptions(r, o)
	changed := r.Exec.Step(r.Op, in.Stamp, in.Rand)
	if err := r.Exec.Budget.Err(); err != nil {
		return false, err
	}
	if r.WantsMore() != nil || a.askForStrings() {
		return true, nil
	}
	reads := r.Op.Reads()
	if err := eval.CheckKeyLevels(o, r, &reads, changed); err != nil {
		return false, err
	}
	if changed {
		r.Exec.Limit(reads.Keys, o.Lifetime, in.Stamp)
	}
	return false, r.AdmitWrite(&reads, true)
}

// Written returns, by key, whether the last evaluation has changed it.
func (a *Assembly) Written() []bool {
	x := &a.r.Exec
	written := make([]bool, len(x.View.Keys))
	for i := range x.Mutation.Changes {
		written[x.Mutation.Changes[i].Key] = a.r.Write
	}
	return written
}

// AddKey adds a key of the view to the entry of a step, with its changed rows if it was written. A majority has its other rows, since a
// lock answers like a read. It returns ErrTooLarge if the entry gets more rows than a message may have.
func (a *Assembly) AddKey(s *wire.Step, key int, ref object.KeyRef, written bool) error {
	k, e := &a.r.Exec.View.Keys[key], s.Entry
	ref.Name = bytes.Clone(ref.Name)
	e.Keys, s.Notes = append(e.Keys, ref), append(s.Notes, wire.KeyNote{})
	if !written {
		return nil
	}
	s.Notes[len(s.Notes)-1] = wire.KeyNote{Owns: object.Owns(k), Leftovers: rows.NewsOf(k).Leftovers}
	var encoded []byte
	if a.omitsString(&k.Row) {
		encoded = k.Row.AppendWithoutString(nil)
	}
	e.Rows = local.AppendDirtyRows(e.Rows, ref, k, encoded)
	if e.Rows = local.AppendDatabaseRow(e.Rows, ref.DB, k.Database); len(e.Rows) > wire.MaxRows {
		return request.ErrTooLarge
	}
	return nil
}

// Events returns the feed's events of the last evaluation.
func (a *Assembly) Events() ([]outbox.Event, error) {
	events, err := eval.Events(a.r, a.opts)
	if events == nil || err != nil {
		return nil, err
	}
	return outbox.ParseEvents(nil, events.Payload)
}

// Frees returns the value of wire.Step.Frees for the last evaluation.
func (a *Assembly) Frees() bool { return !a.r.Exec.AddsData() }

// NeedsSync returns wire.Commit.Sync for all entries of the last evaluation.
func (a *Assembly) NeedsSync() bool { return txn.NeedsSync(a.r, a.opts) }

// omitsString reports whether the entry of a written key can do without its string. The lock has left a lent string on a majority.
func (a *Assembly) omitsString(r *object.KeyRow) bool {
	switch a.req.WriteLevel.Level {
	case quorum.Any, quorum.One, quorum.Quorum, quorum.Linear:
		return r.Value.Stamp.HLC < a.r.Exec.In.Stamp.HLC && coord.MayOmitString(a.opts, r)
	}
	return false
}

// askForStrings adds the unloaded strings that the entries need to the read set, and reports whether there are any.
func (a *Assembly) askForStrings() (some bool) {
	x := &a.r.Exec
	for i := range x.View.Keys {
		if r := &x.View.Keys[i].Row; r.Value.Unloaded != 0 && x.Wrote(i) && !a.omitsString(r) {
			a.r.Pages, some = append(a.r.Pages, object.StringOf(i)), true
		}
	}
	return some
}
