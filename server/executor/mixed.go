package executor

import (
	"hash/maphash"
	"sync"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/route/order"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/consistency"
)

// mixedStage runs writes of a pipeline and the reads between them. The writes share a transaction. The reads of other keys lock nothing, and
// are validated before the commit. See docs/design/node.md#mixed-stages.
type mixedStage struct {
	tx        sharedTransaction
	requests  []runnable
	steps     []order.Step
	survey    cluster.Survey
	reads     []unlockedRead // for each key of the survey
	validated bool
}

type unlockedRead struct {
	index    int  // in the stage
	elements bool // it reads elements
	served   bool
	reply    resp.Value
	version  keyVersion
}

// keyVersion changes when a key's row or an element in its view is written, flushed or expires.
type keyVersion struct {
	digest uint64
	clear  object.Stamp
	kind   object.Type
}

func versionOf(k *object.KeyState) keyVersion {
	return keyVersion{k.Digest(object.Secret{}), k.Clear, k.Type()}
}

func newMixedStage(x *Executor, requests []runnable, steps []order.Step) *mixedStage {
	n := len(requests)
	s := &mixedStage{requests: requests, steps: steps, reads: make([]unlockedRead, 0, n/2)}
	s.survey = cluster.Survey{Keys: make([]object.KeyRef, 0, n/2), SlotOf: x.shared.slotOf, Level: requests[0].decision.levels.Read, Nearest: true}
	s.tx.x, s.tx.requests = x, make([]runnable, 0, n/2+1)
	s.tx.validation = &span.Validation{Holds: s.unchanged, HomeSlot: steps[n-1].Slot}
	for i := range requests {
		if order.Unlocked(steps, i) {
			s.addRead(i)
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

// addRead adds an unlocked read to the survey.
func (s *mixedStage) addRead(index int) {
	reads := s.requests[index].op.Reads()
	var elements []byte
	for _, e := range reads.Elements {
		elements = object.AppendRef(elements, &object.ElementRef{Sub: e.Sub}) // without a name, that is all elements
	}
	if elements != nil && s.survey.Elements == nil {
		s.survey.Elements = make([][]byte, len(s.reads), cap(s.reads))
	}
	if s.survey.Elements != nil {
		s.survey.Elements = append(s.survey.Elements, elements)
	}
	s.reads, s.survey.Keys = append(s.reads, unlockedRead{index: index, elements: elements != nil}), append(s.survey.Keys, reads.Keys[0])
}

// run waits for the stage. Unless it is answered, run separates the steps that are at fault. REQUIRES: no step is pending.
func (s *mixedStage) run() order.Outcome {
	x := s.tx.x
	x.sequencer().nextCommand()
	first := &s.requests[0]
	refusal := x.admit(first.t, first.op, x.Locate(first.op.Reads().Keys).Slot, first.decision)
	if refusal != nil {
		order.Separate(s.steps)
		return order.Divided
	}
	served := s.read()
	if !served {
		return order.Divided
	}
	done := s.tx.run() // without scripts, that is all requests or none
	if done == 0 {
		order.Separate(s.steps)
		return order.Aborted
	}
	// The outcome of the commit may be unknown. Validated reads are right either way, since they do not depend on the writes.
	for i := range s.reads {
		r := &s.requests[s.reads[i].index]
		if !s.validated && s.tx.step.call.Err != nil { // the transaction has failed before its validation
			s.tx.answer(r, s.tx.step.Reply)
			continue
		}
		r.t.op, r.t.level, r.t.Reply = r.op, s.tx.step.level, s.reads[i].reply
		x.replyBytes += ReplySize(&r.t.Reply)
	}
	return order.Answered
}

// read evaluates the unlocked reads, and reports whether it has served them all. It separates the reads that need a full operation.
func (s *mixedStage) read() (served bool) {
	var m object.Mutation
	s.look(func(r *unlockedRead, in *object.Input, v *object.View) {
		m.Reset()
		reply := s.requests[r.index].op.Eval(in, v, &m)
		if !m.WantsMore() {
			r.served, r.reply, r.version = true, reply, versionOf(&v.Keys[0])
		}
	})
	served = true
	for i := range s.reads {
		if r := &s.reads[i]; !r.served {
			order.Separate(s.steps[r.index : r.index+1])
			served = false
		}
	}
	return served
}

// unchanged is span.Validation.Holds.
func (s *mixedStage) unchanged() bool {
	same := 0
	s.look(func(r *unlockedRead, _ *object.Input, v *object.View) {
		if versionOf(&v.Keys[0]) == r.version {
			same++
		}
	})
	s.validated = same == len(s.reads)
	return s.validated
}

// look surveys the keys of the unlocked reads. Besides the keys that a survey skips, it skips a collection whose read names no elements:
// its keyVersion would miss their changes.
func (s *mixedStage) look(see func(*unlockedRead, *object.Input, *object.View)) {
	if len(s.reads) == 0 {
		return
	}
	s.tx.x.shared.opt.Node.Survey(s.survey, func(key int, in *object.Input, v *object.View) {
		if s.reads[key].elements || !v.Keys[0].Row.HasElements {
			see(&s.reads[key], in, v)
		}
	})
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
	case !r.t.write && !m.surveyable(r):
		return 0
	}
	keys := r.op.Reads().Keys
	if len(keys) != 1 {
		return 0
	}
	return max(maphash.Bytes(m.seed, keys[0].Name), 1)
}

// maxSurveyedElements is how many elements an unlocked read may name.
const maxSurveyedElements = 32

// surveyable reports whether a command needs only the time, its key's row, and elements by name or all elements. A survey gives it no more.
func (m *mixer) surveyable(r *runnable) bool {
	switch r.t.Command.Facts.Name {
	case "get", "strlen", "exists", "type", "ttl", "pttl":
		return true
	case "hget", "hmget", "hexists", "hstrlen", "hgetall", "sismember", "smismember", "smembers", "zscore", "zmscore":
		return len(r.op.Reads().Elements) <= maxSurveyedElements
	}
	return false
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
