package multiread

import "github.com/rondokv/rondo/cluster/clock/timing"

// One pass is no snapshot, because it reads the slots at different times. A further pass compares the digests again. Stamps never repeat, so
// a slot with the same digest has had the same rows all the time in between:
//
//	Start ── the caller reads all parts ── Recheck ── Confirmed: all parts have the rows of one instant
//	              └──────────────── otherwise ────────────┘
//
// The caller evaluates a Steady part, or runs it as a full operation. It runs all other parts as ONE atomic operation, whose instant is that
// of the snapshot. This is the double collect of Afek et al., "Atomic snapshots of shared memory" (1993).

// maxRechecks is how many passes may find a change. Then no slot counts as steady, so the caller locks all keys.
const maxRechecks = 3

// recheck is the state of the passes after the first.
type recheck struct {
	passes  int
	steady  int  // how many slots were agreed when the latest pass began, or were given up just before
	givenUp int  // by evaluations since the latest pass. An earlier part may have its result from such a slot
	ownOnly bool // the latest pass asks no peer
}

// Recheck begins a further pass over the steady slots. It may be Done at once. ran says that an operation has run since the last pass.
// REQUIRES: the read is Done, and each steady part was passed to Evaluator.Eval.
func (r *Read) Recheck(now timing.Time, ran bool) {
	r.index()
	// If a single peer has answered for one instant, and this node has had the same rows before and after, a majority had them at that instant.
	ownOnly := !ran && r.asked <= 1 && r.recheck.passes == 0
	r.recheck = recheck{passes: r.recheck.passes + 1, steady: r.recheck.givenUp, ownOnly: ownOnly}
	for i := range r.slots {
		s := &r.slots[i]
		if s.verdict != agreed {
			s.verdict = left
			continue
		}
		r.recheck.steady++
		if ownOnly {
			s.first &= r.chooser.bit(s.number, r.opt.Self)
		}
		if s.first != 0 || !ownOnly {
			s.verdict, s.same = open, 0
		}
	}
	r.sent, r.window = r.host.Now(), window{}
	r.advance(now)
}

// Confirmed reports whether the latest Recheck has found all steady slots unchanged. REQUIRES: the read is Done.
func (r *Read) Confirmed() bool {
	now, steady := r.host.Now().UnixMilli(), 0
	for i := range r.slots {
		s := &r.slots[i]
		if s.expires != 0 && s.expires < now { // other parts may have been read after that expiry
			s.verdict = left
		}
		if s.verdict == agreed {
			steady++
		}
	}
	if steady == r.recheck.steady {
		return true
	}
	for i := 0; i < len(r.slots) && r.recheck.passes >= maxRechecks; i++ {
		r.slots[i].verdict = left
	}
	return false
}
