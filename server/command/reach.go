package command

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Reach is which keys a program may touch.
type Reach uint8

const (
	// ReachSlot is the keys of one slot. A command on another key fails with ErrSlots.
	ReachSlot Reach = iota
	// ReachMore is the keys of one slot of a standalone node. Another key ends the program, which may run again with ReachAny.
	ReachMore
	// ReachAny is all keys that Input.Load gives on a standalone node.
	ReachAny
	// ReachTry is the keys of one slot of a cluster. Another key ends the program, which may run again with ReachRing.
	ReachTry
	// ReachRing is all keys of a cluster. Input.Load waits for other nodes.
	ReachRing
)

// ErrSlots refuses a key to a script.
const ErrSlots resp.Error = "ERR Script attempted to access keys that do not hash to the same slot"

// SetReach says which keys the program may touch. ReachRing is set by Span.
func (p *Program) SetReach(r Reach) { p.reach, p.elsewhere = r, false }

// Reach returns which keys the program may touch.
func (p *Program) Reach() Reach { return p.reach }

// Elsewhere reports whether the last evaluation, on this node or another, ended at a key that it did not reach. Nothing was changed.
func (p *Program) Elsewhere() bool {
	return p.elsewhere || p.reach == ReachTry && slices.ContainsFunc(p.parts, func(op Op) bool {
		part := programOf(op)
		return part != nil && part.elsewhere // by its probe
	})
}

// Leave ends a program with ReachTry, as a key of another slot would.
func (p *Program) Leave() { p.elsewhere = true }

// left reports whether a program with ReachTry has ended. It is not evaluated again: ReachRing is right on any data.
func (p *Program) left() bool { return p.reach == ReachTry && p.elsewhere }

// Left reports whether an operation is a program with ReachTry that has ended at a key of another slot.
func Left(op Op) bool {
	p := programOf(op)
	return p != nil && p.left()
}

// Name returns the hash of a script or the name of a function. Other programs have none.
func (p *Program) Name() string {
	if p.caller == nil {
		return ""
	}
	return p.caller.opt.Name
}

// Declared returns the keys that a script has declared. Other programs have none.
func (p *Program) Declared() []object.KeyRef {
	if p.caller == nil {
		return nil
	}
	return p.caller.opt.Keys
}

// Confined reports whether the program is a script that can touch only the keys that it declares.
func (p *Program) Confined() bool {
	return p.caller != nil && p.caller.opt.Code != nil && p.caller.opt.Code.Confined()
}

// Parts returns the operations of a transaction.
func (p *Program) Parts() []Op { return p.parts }

// Likely returns the keys that the program will probably touch: the keys that it has declared, and those that it has touched before Span.
// A key may be named twice.
func (p *Program) Likely() []object.KeyRef { return p.likely }

// LikelyOf returns the Likely keys of a program, and nil for any other operation.
func LikelyOf(op Op) []object.KeyRef {
	if p := programOf(op); p != nil {
		return p.likely
	}
	return nil
}

// Undeclare empties the footprint, so that only the keys which the program touches decide where it runs.
func (p *Program) Undeclare() {
	p.footprint = footprint{}
	p.footprint.init()
}

// keepSlot drops the keys of other slots from the footprint of a program that has not run.
func (p *Program) keepSlot(slot object.Slot) {
	foreign := func(k object.KeyRef) bool { return p.layout.Slot(k) != slot }
	if !slices.ContainsFunc(p.union.Keys, foreign) {
		return
	}
	keys := slices.DeleteFunc(slices.Clone(p.union.Keys), foreign)
	p.Undeclare()
	for _, k := range keys {
		p.touch(k)
	}
}

// Span gives the program ReachRing. The declared keys of its scripts leave the footprint, because a script need not touch them. A command
// on a key of a disputed database fails.
func (p *Program) Span(disputed object.OneSlotDBs) {
	known := p.union
	known.Keys = slices.Clone(known.Keys)
	for _, k := range p.likely {
		known.Add(k)
	}
	p.likely = slices.DeleteFunc(known.Keys, func(k object.KeyRef) bool { return disputed.Has(k.DB) })
	p.reach, p.elsewhere, p.disputed = ReachRing, false, disputed
	p.Undeclare()
	for _, op := range p.parts {
		if part := programOf(op); part != nil {
			part.Span(disputed)
			continue
		}
		for _, k := range op.Reads().Keys {
			p.touch(k)
		}
	}
	for i := range p.watched {
		p.touch(p.watched[i].Key)
	}
}

// reruns chooses the time of each evaluation with ReachRing. An evaluation that has found new keys runs once more. So a script that makes
// the name of a key from the time, or from the id of a new stream entry, would never end if the time always moved.
type reruns struct {
	keys  int   // of the footprint, when the last evaluation began
	grown int   // how many evaluations have come to their end with new keys
	keep  int64 // for how many ms the time stands still

	inSlot int   // evaluations without ReachRing
	idTime int64 // see object.Input.IDTime
}

// usualRuns is how many evaluations in one slot make stream ids from their own time.
const usualRuns = 4

// beginInSlot begins an evaluation in one slot. TIME never moves there, but the ids of stream entries do at first.
func (r *reruns) beginInSlot(now int64) {
	r.inSlot++
	if r.inSlot <= usualRuns {
		r.idTime = now
	}
}

// firstKeep is the first value of reruns.keep. It doubles each time that it was too short.
const firstKeep = 100

// time returns the time of an evaluation that begins at now, after one that had the time last.
func (r *reruns) time(last, now int64, keys int) int64 {
	switch r.keys = keys; {
	case r.grown < 2:
	case now-last <= max(r.keep, firstKeep):
		return last
	default:
		r.keep = 2 * max(r.keep, firstKeep)
	}
	return now
}

// locate adds the keys of an operation to the footprint, and sets place. It does not return where a key ends the program.
func (s *Steps) locate(reads *object.ReadSet) resp.Error {
	p, f := s.p, s.reads
	for _, k := range reads.Keys {
		switch {
		case p.reach == ReachRing:
			if p.disputed.Has(k.DB) {
				panic(resp.Disputed(k.DB)) // its code promises that nothing was stored
			}
			s.touchOwn(k)
		case p.reach == ReachAny:
		case len(f.union.Keys) == 0:
			f.touch(k)
		case p.layout.Slot(k) == p.layout.Slot(f.union.Keys[0]):
		case p.reach == ReachSlot:
			return ErrSlots
		case p.reach == ReachMore:
			f.touch(k)
			panic(more{})
		default:
			panic(more{}) // the footprint is still gathered in its slot, so the key stays out
		}
	}
	s.setPlace(reads)
	return ""
}

// touchOwn adds a key to the footprints of the programs that run within a batch or a transaction. Their clients' node looks at these keys later.
func (s *Steps) touchOwn(k object.KeyRef) {
	if s.reads != &s.p.footprint {
		s.p.touch(k)
	}
	if s.part != nil {
		s.part.touch(k)
	}
}

// SetLayout says where the keys of a built-in program lie. It is called before the program runs.
func (p *Program) SetLayout(l Layout) { p.layout = l }

// InSlot returns the layout of the running program, and whether its reach is ReachSlot.
func (s *Steps) InSlot() (Layout, bool) { return s.p.layout, s.p.reach == ReachSlot }
