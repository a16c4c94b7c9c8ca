package executor

import (
	"slices"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/operation/multiread"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/cluster/route/order"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/stats"
)

// snapshot reads the keys of some requests at one instant, and locks only keys that keep changing. It runs MGET and its variants, and the
// reads of a pipeline. See docs/design/transactions.md#snapshots.
type snapshot struct {
	cluster.Snapshot
	x     *Executor
	parts []snapshotPart
}

// snapshotPart is a request, or its part in one slot.
type snapshotPart struct {
	request *runnable
	keys    multiread.Part
	inSlot  *Part // of the request's Scatter; nil: the whole request
	read    bool  // it has a result, which counts while its keys are steady
}

// mayJoinSnapshot reports whether a read can run in a snapshot. A command such as SINTER always locks its slots.
func (r *runnable) mayJoinSnapshot(x *Executor) bool {
	switch {
	case r.program != nil || x.Confirm != nil:
		return false
	case !r.at.Several:
		return x.pass.batch > 1 // the test only saves time
	}
	return r.decision.Path == route.TwoPhase && r.t.Command.Split != command.SplitNone && r.t.Command.Divide == nil && x.Tracking == nil
}

// beginSnapshot runs the first pass. REQUIRES: the requests have the same levels, and no step is pending.
func beginSnapshot(x *Executor, requests []*runnable) *snapshot {
	s := &snapshot{x: x, parts: make([]snapshotPart, len(requests))}
	keys := make([]object.KeyRef, 0, len(requests))
	for i, r := range requests {
		from := len(keys)
		keys = append(keys, r.op.Reads().Keys...)
		s.parts[i] = snapshotPart{request: r, keys: multiread.Part{From: from, To: len(keys)}}
	}
	s.Snapshot = x.shared.opt.Node.Snapshot(keys, x.shared.slotOf, requests[0].decision.levels.Read.Level)
	return s
}

// runSnapshot reports whether the requests have their results. It returns false if they must run one by one, since one request must not get
// the error of another.
func runSnapshot(x *Executor, requests []runnable) bool {
	all := make([]*runnable, len(requests))
	for i := range requests {
		all[i] = &requests[i]
	}
	s := beginSnapshot(x, all)
	x.Levels.Force(requests[0].decision.levels.Read) // the rule of a part's own keys may be weaker
	defer x.Settle()
	for {
		unsteady, ran := s.readSteady()
		if read := s.readTogether(unsteady, len(requests) > 1); !read {
			s.discard()
			return len(requests) > 1 && s.runApart(requests)
		}
		if confirmed := s.Recheck(ran || len(unsteady) > 0); confirmed {
			s.countReplies()
			return true
		}
	}
}

// runApart runs each request on several slots as its own snapshot, and each other request as usual.
func (s *snapshot) runApart(requests []runnable) bool {
	for i := range requests {
		r := &requests[i]
		if !r.at.Several || !runSnapshot(s.x, requests[i:i+1]) {
			r.start(s.x)
			s.x.Settle()
		}
	}
	return true
}

// readSteady gives the steady parts their results, and returns the other parts. ran says that a part has needed a full operation.
func (s *snapshot) readSteady() (unsteady []snapshotPart, ran bool) {
	for i := 0; i < len(s.parts); i++ {
		p := &s.parts[i]
		if p.read && s.Steady(p.keys) {
			continue
		}
		p.discard()
		switch result := s.eval(p); {
		case result == multiread.Answered:
			p.read = true
		case p.inSlot == nil && p.request.at.Several:
			s.split(i)
			i--
		case result == multiread.Incomplete:
			r := p.runnable(s.x)
			r.start(s.x)
			p.read, ran = true, true
		default:
			unsteady = append(unsteady, *p)
		}
	}
	if ran {
		s.x.Settle()
	}
	return unsteady, ran
}

// eval evaluates a part on the rows of the first pass. Tracking needs to know which node has read each key, so it needs a full operation.
func (s *snapshot) eval(p *snapshotPart) multiread.Result {
	r := p.request
	r.t.level = stats.LevelIndex(r.decision.levels.Read)
	switch {
	case s.x.Tracking != nil:
		return s.Eval(nil, p.keys)
	case p.inSlot != nil:
		return s.Eval((*agreedPart)(p.inSlot), p.keys)
	}
	r.t.op = r.op
	return s.Eval(r.t, p.keys)
}

// split replaces part i, which is a whole request, by its parts in each slot.
func (s *snapshot) split(i int) {
	whole := s.parts[i]
	t := whole.request.t
	t.resetCalls()
	t.scatter, _ = t.split(s.x.shared.opt.Layout) // the whole command was parsed, so its parts are right
	parts := make([]snapshotPart, len(t.scatter.Parts))
	for j := range parts {
		parts[j] = whole
		parts[j].inSlot = &t.scatter.Parts[j]
		parts[j].keys.InSlot, parts[j].keys.Slot = true, t.scatter.Parts[j].Slot
	}
	s.parts = slices.Replace(s.parts, i, i+1, parts...)
}

// readTogether runs parts as one atomic operation, and reports whether they have their results. limited is set for the reads of a pipeline.
func (s *snapshot) readTogether(parts []snapshotPart, limited bool) bool {
	tx := sharedTransaction{x: s.x, requests: make([]runnable, len(parts)), unlimited: !limited}
	for i := range parts {
		tx.requests[i] = parts[i].runnable(s.x)
	}
	switch {
	case len(parts) == 0:
		return true
	case len(parts) == 1:
		tx.requests[0].start(s.x)
		s.x.Settle()
		return true
	case s.x.Tracking != nil:
		return false
	case limited && slices.ContainsFunc(tx.requests, func(r runnable) bool { return !r.shareable(s.x, order.OneSlot) }):
		return false
	}
	done := tx.run()
	if err := tx.step.call.Err; done == 0 && !limited && err != nil {
		for i := range tx.requests {
			tx.answer(&tx.requests[i], resp.Value{})
		}
		return true
	}
	return done == len(parts)
}

// runnable returns the full operation of a part.
func (p *snapshotPart) runnable(x *Executor) runnable {
	if p.inSlot == nil {
		return *p.request
	}
	whole := p.request.t
	p.inSlot.step = &Step{Invocation: Invocation{whole.Command, p.inSlot.Args, whole.DB}}
	r := runnable{t: p.inSlot.step, op: p.inSlot.op, at: Location{Slot: p.inSlot.Slot}}
	r.decision = x.decide(r.t, r.op, r.at, false)
	return r
}

// discard drops the result of a part.
func (p *snapshotPart) discard() {
	p.read = false
	switch part := p.inSlot; {
	case part == nil:
		p.request.t.Override(resp.Value{})
	case part.step != nil:
		part.step.Reset()
		part.step = nil
	}
}

// discard drops all results, so that the requests can run again.
func (s *snapshot) discard() {
	for i := range s.parts {
		s.parts[i].request.t.Override(resp.Value{})
	}
}

// countReplies counts the replies that no full operation has counted.
func (s *snapshot) countReplies() {
	for i := range s.parts {
		switch p := &s.parts[i]; {
		case p.inSlot == nil && p.request.t.call.Op == nil:
			s.x.replyBytes += ReplySize(&p.request.t.Reply)
		case p.inSlot != nil && p.inSlot.step == nil:
			s.x.replyBytes += ReplySize(&p.inSlot.Reply)
		}
	}
}
