package executor

import (
	"hash/maphash"
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/route/order"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/consistency"
)

// mixedStage runs writes of a pipeline and the reads between them. The writes share a transaction. The reads of other keys lock nothing, and
// are validated before the commit. See docs/design/node.md#mixed-stages.
type mixedStage struct {
	tx        sharedTransaction
	requests  []runnable
	steps     []order.Step
	unlocked  []*runnable
	snapshot  *snapshot // of the unlocked reads
	validated bool
}

func newMixedStage(x *Executor, requests []runnable, steps []order.Step) *mixedStage {
	n := len(requests)
	s := &mixedStage{requests: requests, steps: steps, unlocked: make([]*runnable, 0, n/2)}
	s.tx.x, s.tx.requests = x, make([]runnable, 0, n/2+1)
	s.tx.validation = &span.Validation{Holds: s.unchanged, HomeSlot: steps[n-1].Slot}
	for i := range requests {
		if order.Unlocked(steps, i) {
			s.unlocked = append(s.unlocked, &requests[i])
		} else {
			s.tx.requests = append(s.tx.requests, requests[i])
		}
	}
	return s
}

// separateUnshareable separates the reads that a stage would have to lock, but cannot. It reports whether there are any.
func separateUnshareable(x *Executor, requests []runnable, steps []order.Step) (found bool) {
	for i := range requests {
		if !steps[i].Write && !requests[i].shareable(x, order.OneSlot) && !order.Unlocked(steps, i) {
			order.Separate(steps[i : i+1])
			found = true
		}
	}
	return found
}

// run waits for the stage. Unless it is answered, run separates the steps that are at fault. REQUIRES: no step is pending.
func (s *mixedStage) run() order.Outcome {
	x := s.tx.x
	x.sequencer().nextCommand()
	if admitted := s.requests[0].admit(x); !admitted {
		order.Separate(s.steps)
		return order.Divided
	}
	x.pipeline.admitted = true
	if read := s.read(); !read {
		s.snapshot.discard()
		return order.Divided
	}
	done := s.tx.run() // without scripts, that is all requests or none
	if done == 0 {
		s.snapshot.discard()
		order.Separate(s.steps)
		return order.Aborted
	}
	// The outcome of the commit may be unknown. Validated reads are right either way, since they do not depend on the writes.
	if s.validated || s.tx.step.call.Err == nil {
		s.snapshot.countReplies()
		return order.Answered
	}
	s.snapshot.discard()
	for _, r := range s.unlocked {
		s.tx.answer(r, s.tx.step.Reply)
	}
	return order.Answered
}

// read gives the unlocked reads their results, and reports whether all their keys are steady. It separates the other reads.
func (s *mixedStage) read() bool {
	if len(s.unlocked) == 0 {
		s.snapshot = new(snapshot)
		return true
	}
	s.snapshot = beginSnapshot(s.tx.x, s.unlocked)
	unsteady, _ := s.snapshot.readSteady()
	for i := range s.requests {
		if slices.ContainsFunc(unsteady, func(p snapshotPart) bool { return p.request == &s.requests[i] }) {
			order.Separate(s.steps[i : i+1])
		}
	}
	return len(unsteady) == 0
}

// unchanged is span.Validation.Holds.
func (s *mixedStage) unchanged() bool {
	s.validated = len(s.unlocked) == 0 || s.snapshot.Recheck(true)
	return s.validated
}

// mixer admits commands to the mixed stages of a server. Any goroutine may use it.
type mixer struct {
	seed maphash.Seed

	mu      sync.Mutex
	backoff order.Backoff
}

// keyOf returns order.Step.Key for a request in one slot. If two keys have the same hash, a read only takes a needless lock.
func (m *mixer) keyOf(x *Executor, r *runnable) uint64 {
	quorum := quorum.Choice{Level: quorum.Quorum}
	switch {
	case r.program != nil || x.Topology.Disputed != 0:
		return 0
	case r.decision.levels != consistency.Levels{Read: quorum, Write: quorum} || x.Topology.Place(r.at.Slot).Replicas%2 == 0:
		return 0 // a minority could be sure to have the acknowledged writes, and its readers wait for no prepared entry
	case x.Tracking != nil: // it needs to know which node has read each key
		return 0
	case x.shared.opt.Events.Classes()&command.EventMiss != 0: // both the transaction and Complete would publish a miss
		return 0
	}
	keys := r.op.Reads().Keys
	if len(keys) != 1 {
		return 0
	}
	return max(maphash.Bytes(m.seed, keys[0].Name), 1)
}

func (m *mixer) tries() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.backoff.Try()
}

func (m *mixer) record(o order.Outcome) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.backoff.Record(o)
}
