package dynamo

import (
	"bytes"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/eval"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Searches reports whether a Rehearsal evaluates an operation.
func Searches(op request.Op) bool {
	r := op.Needs().Rehearsal
	return r != nil && r.Searches()
}

// KeyLoad reads rows of one key from its partition. It is no step, but needs the partition's mutex and a Workspace.
type KeyLoad func(p *Partition, slot object.Slot) error

// Rehearsal reads the rows of an operation one key at a time, so that the driver can fetch them from a storage tier with no partition locked.
// It stores nothing, and leaves all errors to the operation. See docs/design/node.md#reads-from-the-tier.
type Rehearsal struct {
	request.Request // only Op, Slot, Write, ReadsLong and the levels are used

	// Visit locks the partition of a key, and calls probe. It may fail the reads of probe, unlock, and begin again. After a successful probe
	// it calls keep under the same lock, unless keep is nil.
	Visit func(key object.KeyRef, probe, keep KeyLoad) error
	// Keyspace is Input.Keyspace; it may be nil.
	Keyspace object.Keyspace

	probed     request.Memory
	versions   []keyVersion // of the keys of the view
	few        bool         // as in wire.Read
	evaluating bool
	opts       *local.Options
	leaves     bool // see eval.LeavesAtColdKey
}

// keyVersion changes with the elements of a key.
type keyVersion struct {
	row      []byte // nil for a key without rows of elements
	value    object.Stamp
	database object.Stamp
}

const (
	// rehearsalRuns is how often a rehearsal begins, if the operation asks to read more or other clients change its keys.
	rehearsalRuns = 4
	// refsAtOnce limits the elements of one visit, since each refused read repeats the visit's earlier reads.
	refsAtOnce = 32
)

// Load reads the rows of a read set.
func (h *Rehearsal) Load(reads *object.ReadSet) {
	_ = h.visitAll(reads, 0, false) // the operation meets the error again
}

// LoadAsked reads the rows that a peer asks for.
func (h *Rehearsal) LoadAsked(m *wire.Read) {
	h.few = m.Few
	h.Load(new(local.ReadSetOf(m)))
}

// RunForwarded is Run for the operation that a peer has forwarded.
func (h *Rehearsal) RunForwarded(m *wire.Forward, op request.Op) {
	describeForwarded(&h.Request, m, op)
	h.Run()
}

// Run reads the rows of Op. It evaluates an operation that Searches, whose read set grows by the rows that it finds.
func (h *Rehearsal) Run() {
	if !Searches(h.Op) {
		h.Load(new(h.Op.Reads()))
		return
	}
	r := request.CallOf(&h.Request)
	r.NeedMemory()
	x := &r.Exec
	x.In.Keyspace = h.Keyspace
	for range rehearsalRuns {
		reads := r.Reads()
		if reads.Open {
			x.In.Load = h.grow
		}
		x.Begin(0)
		r.Steps.Begin(&reads)
		r.Steps.ReadOnly, h.versions, h.evaluating = true, h.versions[:0], false
		err := h.visitAll(&reads, 0, true)
		if errors.Is(err, eval.ErrLate) {
			continue
		}
		if err != nil || len(reads.Keys) == 0 {
			return
		}
		h.evaluating = true
		x.Step(rehearsed{h.Op}, x.In.Stamp, x.In.Rand)
		err = r.WantsMore()
		if !errors.Is(err, request.ErrReadMore) {
			return
		}
	}
}

// grow is Input.Load. It stops where eval.Explore will stop.
func (h *Rehearsal) grow(more *object.ReadSet) error {
	r := request.CallOf(&h.Request)
	if cold := h.leaves && eval.AddsColdKey(r, h.opts, more); cold {
		return object.ErrColdKey
	}
	return h.visitAll(more, len(r.Exec.View.Keys), true)
}

// rehearsed is an operation that Searches, and whose changes are dropped.
type rehearsed struct{ request.Op }

func (o rehearsed) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	o.Needs().Rehearsal.Rehearse(in, v, m)
	m.Changes = m.Changes[:0]
}

// visitAll visits the keys of a read set from known on, and all its elements. With keep it adds them to the view.
func (h *Rehearsal) visitAll(reads *object.ReadSet, known int, keep bool) error {
	refs := slices.Clone(reads.Elements)
	slices.SortStableFunc(refs, func(a, b object.ElementRef) int { return a.Key - b.Key })
	for len(refs) > 0 || known < len(reads.Keys) {
		key, n := known, 0
		if len(refs) > 0 {
			key = min(key, refs[0].Key)
		}
		for n < min(len(refs), refsAtOnce) && refs[n].Key == key {
			n++
		}
		part := object.ReadSet{Keys: reads.Keys[:key+1], Elements: refs[:n], Strings: reads.Strings, KeepsStrings: reads.NeedsNoStrings()}
		var then KeyLoad
		if keep {
			then = func(p *Partition, slot object.Slot) error { return h.keep(&p.en, slot, &part) }
		}
		err := h.Visit(reads.Keys[key], func(p *Partition, slot object.Slot) error { return h.probe(&p.en, slot, part) }, then)
		if err != nil {
			return err
		}
		refs, known = refs[n:], max(known, key+1)
	}
	return nil
}

// probe loads the last key of part into a view of its own, which a refused read may leave half loaded.
func (h *Rehearsal) probe(en *local.Env, slot object.Slot, part object.ReadSet) error {
	if !en.Place.Leads() {
		return request.ErrMoved
	}
	part.Keys, part.Elements = part.Keys[len(part.Keys)-1:], slices.Clone(part.Elements)
	for i := range part.Elements {
		part.Elements[i].Key = 0
	}
	x, s := &h.probed.Exec, &h.probed.Steps
	x.Budget.HasRoom, s.Budget = en.Opts.HasRoom, &x.Budget
	s.ReadOnly, s.MayLong, s.MayWalk = true, h.ReadsLong && (!h.Write || en.Single), h.ReadsLong
	if h.few {
		s.MaxRunRows = en.Store.ManyRows()
	}
	return en.LoadView(x, s, slot, &part, local.FromData)
}

// keep adds the probed rows to the view. It returns eval.ErrLate if their key has changed since its first visit: elements must not be loaded
// under an outdated key row, because a load fills the partition's caches.
func (h *Rehearsal) keep(en *local.Env, slot object.Slot, part *object.ReadSet) error {
	r, k := request.CallOf(&h.Request), &h.probed.Exec.View.Keys[0]
	now := keyVersion{value: k.Row.Value.Stamp, database: k.Database}
	if k.Row.HasElements {
		var err error
		now.row, err = en.Host.Get(nil, object.AppendRowKey(nil, en.Opts.Secret, slot, part.Keys[len(part.Keys)-1], nil))
		if err != nil {
			return err
		}
	}
	if len(h.versions) < len(part.Keys) {
		h.versions = append(h.versions, now)
	}
	if was := &h.versions[len(part.Keys)-1]; was.value != now.value || was.database != now.database || !bytes.Equal(was.row, now.row) {
		return eval.ErrLate
	}
	if !h.evaluating {
		h.prepare(en)
	}
	return eval.GrowView(r, part, func(int) (*local.Env, object.Slot) { return en, slot })
}

// prepare sets the input of the evaluation. Its stamp is never stored, so it takes no readings from the clock.
func (h *Rehearsal) prepare(en *local.Env) {
	r := request.CallOf(&h.Request)
	eval.ApplyOptions(r, en.Opts)
	h.opts, h.leaves = en.Opts, eval.LeavesAtColdKey(r, en)
	in := &r.Exec.In
	in.Stamp, in.Rand, in.Alone, in.First = object.Stamp{HLC: en.Host.Now() + 1}, en.Host.Random(), en.Alone, en.Place.First
	in.NewFirst, in.Ordered = en.Place.NewFirst(), true
	if h.Write {
		in.Stamp.Node, in.Stamp.Inc = en.Opts.ID, en.Opts.Inc
	}
}
