package multiread

import (
	"iter"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// maxViewKeys limits the keys of one evaluation, since a decoded key takes several times the memory of its bytes.
const maxViewKeys = 1024

// Part names the keys Options.Keys[From:To], in their order. With InSlot, it names only those in Slot.
type Part struct {
	From, To int
	InSlot   bool
	Slot     object.Slot
}

// Result is what an evaluation has found.
type Result uint8

const (
	// Unsteady says that the replicas do not agree on a key of the part, or that the key has changed.
	Unsteady Result = iota
	// Incomplete says that the replicas agree, but the operation needs more than the read has fetched.
	Incomplete
	// Answered says that the operation has its reply.
	Answered
)

// keyState is a key as a replica has sent it.
type keyState struct {
	slot *slot
	lent []byte // see object.AppendLent; nil unless the slot was agreed in the first pass
}

// index divides the states of the slots by key. REQUIRES: the read is Done.
func (r *Read) index() {
	if r.states != nil {
		return
	}
	r.states = make([]keyState, len(r.keys))
	for i := range r.slots {
		s := &r.slots[i]
		states := codec.NewReader(s.states, object.ErrCorrupt)
		for _, place := range r.places[s.from:s.to] {
			k := &r.states[uint32(place)]
			k.slot = s
			if s.verdict == agreed {
				k.lent = states.Take(int(states.Uint32()))
			}
		}
	}
}

// each yields the keys of a part.
func (r *Read) each(p Part) iter.Seq[*keyState] {
	return func(yield func(*keyState) bool) {
		r.index()
		if !p.InSlot {
			for i := p.From; i < p.To && yield(&r.states[i]); i++ {
			}
			return
		}
		first, _ := slices.BinarySearch(r.places, uint64(p.Slot)<<32|uint64(p.From))
		end := uint64(p.Slot)<<32 | uint64(p.To)
		for i := first; i < len(r.places) && r.places[i] < end && yield(&r.states[uint32(r.places[i])]); i++ {
		}
	}
}

// Steady reports whether the replicas have agreed on all keys of a part, and on the same rows in every pass.
func (r *Read) Steady(p Part) bool {
	for k := range r.each(p) {
		if k.slot.verdict != agreed {
			return false
		}
	}
	return true
}

// Evaluator evaluates operations on the agreed slots of reads that are Done. It keeps only scratch memory. The zero value is ready.
type Evaluator struct {
	in       object.Input
	view     object.View
	mutation object.Mutation
}

// Eval evaluates an operation whose keys are those of a part. If op is nil, it only reads the expiries of the keys, which Recheck needs.
func (e *Evaluator) Eval(r *Read, op request.Op, p Part) Result {
	switch {
	case !r.Steady(p):
		return Unsteady
	case !p.InSlot && p.To-p.From > maxViewKeys:
		return Incomplete
	}
	defer e.release()
	if decoded := e.decode(r, p); !decoded {
		return Unsteady
	}
	if op == nil || !e.suffices(op.Reads()) {
		return Incomplete
	}
	e.mutation.Reset()
	op.Eval(&e.in, &e.view, &e.mutation)
	if e.mutation.WantsMore() || object.LackingPages(nil, e.view.Keys) != nil {
		return Incomplete
	}
	return Answered
}

// suffices reports whether the view has all that an operation names. A small collection comes whole with its key row.
func (e *Evaluator) suffices(reads object.ReadSet) bool {
	return !reads.Frequency && !slices.ContainsFunc(reads.Elements, func(ref object.ElementRef) bool {
		k := &e.view.Keys[ref.Key]
		return ref.Sample != nil || !k.AllElements || k.LiveOnly
	})
}

// Each calls see for each key of the agreed slots, with its index in Options.Keys and a view of only that key.
func (e *Evaluator) Each(r *Read, see func(key int, in *object.Input, v *object.View)) {
	for i := range r.keys {
		if p := (Part{From: i, To: i + 1}); r.Steady(p) && e.decode(r, p) {
			see(i, &e.in, &e.view)
		}
		e.release()
	}
}

func (e *Evaluator) release() {
	clear(e.view.Keys)
	e.view.Keys = e.view.Keys[:0]
}

// decode puts the keys of a steady part into the view. It gives up a slot that needs a full operation, and then returns false.
func (e *Evaluator) decode(r *Read, p Part) bool {
	now := r.host.Now()
	for state := range r.each(p) {
		e.view.Keys = slices.Grow(e.view.Keys, 1)[:len(e.view.Keys)+1]
		k, s := &e.view.Keys[len(e.view.Keys)-1], state.slot
		err := object.DecodeLent(k, nil, state.lent)
		// The replicas know only the clock of the request. They could show the key again after a later expiry.
		if err != nil || k.ExpiredBetween(r.began, now) {
			s.verdict = left
			r.recheck.givenUp++
			return false
		}
		k.Secret = r.opt.Secret
		k.Look(now)
		if at := k.Row.Expiry.At; at >= now.UnixMilli() && (s.expires == 0 || at < s.expires) {
			s.expires = at
		}
	}
	e.in = object.Input{Stamp: object.Stamp{HLC: now}, Secret: r.opt.Secret}
	return true
}
