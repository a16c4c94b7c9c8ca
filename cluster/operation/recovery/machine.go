package recovery

import (
	"errors"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/backoff"
)

// Call is a client's operation whose first try has failed.
type Call struct {
	Op       request.Recoverable
	Slot     object.Slot
	Atomic   bool
	Deadline timing.Time // of the first try
	Err      error
}

// View is what the node knows at present. Its functions only read, and do not block.
type View struct {
	Timeout timing.Time // of an operation
	Time    func() timing.Time
	Clock   func() object.HLC
	Ring    func() *ring.Ring
	// Alive is the failure detector, and is true for the node itself. Linked reports whether the link to a node works.
	Alive, Linked func(object.NodeID) bool
}

const (
	// patience is how many operation timeouts the recovery of a write may take. An operation that has stored nothing may take one.
	patience = 4
	// ReceiptLife is for how many operation timeouts a replica must keep a receipt.
	ReceiptLife = 2 + patience
	// The pause between two tries doubles from firstPause to longestPause.
	firstPause, longestPause = timing.Millisecond, 50 * timing.Millisecond
	// receiptDelay is how long the rows of a write that got its stamp at the limit may take to reach a replica.
	receiptDelay = 50 * timing.Millisecond
)

// Machine is the recovery of one call.
type Machine struct {
	call  Call
	view  View
	yield func(*Step) bool // nil once the driver has stopped

	end   timing.Time // of the last Rerun
	pause timing.Time // the latest pause
	path  []Decision
}

// New returns the recovery of a call.
func New(call Call, view View) *Machine {
	m := &Machine{call: call, view: view, end: max(call.Deadline, view.Time()) + view.Timeout}
	if call.Atomic {
		m.end += (patience - 1) * view.Timeout // a primary that has just returned may need several tries to read all rows of a script
	}
	return m
}

// Err returns the call's result. If it is nil, the operation holds its reply.
func (m *Machine) Err() error { return m.call.Err }

// Path returns the decisions so far, in their order.
func (m *Machine) Path() []Decision { return m.path }

// Steps yields steps until the call has its final result. Range over it once.
func (m *Machine) Steps(yield func(*Step) bool) {
	m.yield = yield
	for more := true; more && m.call.Err != nil; {
		more = m.advance()
	}
}

// advance handles the call's present error. It returns false if the call's result is final.
func (m *Machine) advance() bool {
	timeout, _ := errors.AsType[*request.TimeoutError](m.call.Err)
	switch {
	case m.retryable(m.call.Err):
		return m.rerun()
	case timeout == nil, timeout.Progress == request.Unknown:
	case timeout.Attempt.Repeatable:
		m.resend(timeout.Attempt)
		return false
	case !timeout.Attempt.Transaction && m.call.Op.Pops(): // only its repeats find the outcome of a transaction
		return m.recoverPop(timeout)
	}
	m.note(NotRecoverable)
	return false
}

// Transient reports whether an operation has failed without storing anything, although enough replicas seem to be reachable.
func Transient(err error) bool {
	if timeout, ok := errors.AsType[*request.TimeoutError](err); ok && timeout.Progress == request.NotStarted {
		return true
	}
	unavailable, ok := errors.AsType[*quorum.UnavailableError](err)
	return ok && unavailable.Have >= unavailable.Need
}

// retryable reports whether a try has stored nothing, and the next try may succeed.
func (m *Machine) retryable(err error) bool {
	if Transient(err) {
		return true
	}
	// Nodes notice at different times that a replica is back. That explains only the first few failures.
	unavailable, ok := errors.AsType[*quorum.UnavailableError](err)
	if !ok || unavailable.DC != "" || m.pause == longestPause {
		return false
	}
	alive, _ := m.replicas()
	return alive >= unavailable.Need
}

func (m *Machine) rerun() bool {
	inTime := m.backOff(m.end)
	switch {
	case !inTime:
		m.note(OutOfTime)
		return false
	case m.call.Op.Abandoned():
		m.note(ClientGone)
		return false
	case !Transient(m.call.Err):
		m.note(ReplicasBack)
	}
	m.note(RanAgain)
	m.call.Err = m.do(Step{Kind: Rerun, Until: m.end}).Err
	return true
}

// backOff pauses before another try. It returns false if no time is left for that try.
func (m *Machine) backOff(end timing.Time) bool {
	m.pause = backoff.Doubling[timing.Time]{First: firstPause, Longest: longestPause}.Next(m.pause)
	if m.view.Time()+2*m.pause >= end {
		return false
	}
	return m.do(Step{Kind: Sleep, Duration: m.pause}).Err == nil
}

// passLimit waits until a forwarded write cannot start any more, and moves the node's clock above every stamp that the write may have.
// It returns false if the clock refuses that. A missing receipt proves nothing then.
func (m *Machine) passLimit(a request.Attempt) bool {
	m.note(WaitedForLimit)
	m.do(Step{Kind: Sleep, Duration: m.untilPast(a)})
	return m.do(Step{Kind: AdvanceClock, Clock: a.Limit + 1}).Err == nil
}

// untilPast returns how long the rows of a forwarded write may still take to reach a replica.
func (m *Machine) untilPast(a request.Attempt) timing.Time {
	return max(timing.Time(a.Limit.Sub(m.view.Clock()))+receiptDelay/timing.Millisecond, 0) * timing.Millisecond
}

// replicas returns how many replicas of the call's slot seem to be alive, and how many there are.
func (m *Machine) replicas() (alive, all int) {
	list := m.view.Ring().Lookup(ring.Slot(m.call.Slot))
	for _, id := range list {
		if m.view.Alive(object.NodeID(id)) {
			alive++
		}
	}
	return alive, len(list)
}

// do yields a step, and returns it with its results. If the driver has stopped, the step's outcome is unknown.
func (m *Machine) do(s Step) *Step {
	done := m.yield != nil && m.yield(&s)
	if !done {
		m.yield, s.Err = nil, &request.TimeoutError{Progress: request.Unknown}
	}
	return &s
}

func (m *Machine) note(d Decision) { m.path = append(m.path, d) }

// notStarted returns the error of a try that is now known to have no effect.
func notStarted(timeout *request.TimeoutError) error {
	return &request.TimeoutError{Acks: timeout.Acks, Progress: request.NotStarted}
}
