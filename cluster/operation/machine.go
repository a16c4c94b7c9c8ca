package operation

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/home"
	"github.com/rondokv/rondo/cluster/operation/recovery"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/backoff"
)

// CeilingTries is how many tries in a row may fail at once because the clock's ceiling is too near.
const CeilingTries = 8

// pauses lie between two refused tries.
var pauses = backoff.Doubling[timing.Time]{First: 2 * timing.Millisecond, Longest: 128 * timing.Millisecond}

// Machine runs one operation at a time. The result is in the request.
type Machine struct {
	req  *request.Request
	host Host
	node *Node

	// latest limits the deadline of a further try. It is 0 if the caller has set the deadline.
	latest timing.Time
}

// Init takes over the request of a new operation, and sets the fields that the caller has left empty.
func (m *Machine) Init(r *request.Request, h Host, n *Node, now timing.Time) {
	*m = Machine{req: r, host: h, node: n}
	r.Finished, r.Err = false, nil
	needs := r.Op.Needs()
	r.Bytes, r.Recovers = cmp.Or(r.Bytes, needs.Bytes), r.Deadline == 0 && needs.Recovery != nil
	r.ReadLevel.Level, r.WriteLevel.Level = cmp.Or(r.ReadLevel.Level, quorum.Quorum), cmp.Or(r.WriteLevel.Level, quorum.Quorum)
	if r.Deadline == 0 {
		m.latest = math.MaxInt64
		m.setDeadline(r, now)
	}
}

// setDeadline gives a new try the timeout, and the time to carry its bytes to other nodes.
func (m *Machine) setDeadline(r *request.Request, now timing.Time) {
	budget := m.node.Timeout + timing.CarryTime(r.Bytes)
	if _, ok := r.Op.(*request.HomeOp); ok {
		budget = home.Timeouts * m.node.Timeout
	}
	r.Deadline = min(now+budget, m.latest)
}

// reason says why an operation needs another try.
type reason uint8

const (
	none reason = iota
	nearCeiling
	fetched
	lackedLock
	walked
	recovering
	queueFull
)

// Start runs the operation until it has ended, or waits for other nodes.
func (m *Machine) Start(now timing.Time) {
	for ceilings := 0; ; {
		why := m.try(now)
		if why == nearCeiling {
			ceilings++
		} else {
			ceilings = 0
		}
		if why == none || ceilings == CeilingTries {
			return
		}
		now = m.restart(why)
	}
}

// try begins a try, and returns why the operation needs another try at once.
func (m *Machine) try(now timing.Time) reason {
	r, h := m.req, m.host
	if h.Overloaded(now) {
		r.Err = request.ErrOverloaded
		return none
	}
	if h.NearCeiling() {
		r.Err = m.awaitCeiling(h.AwaitCeiling)
		if r.Err != nil {
			return none
		}
		now = m.node.Time()
	}
	h.Begin(now)
	if r.Err != nil && request.Unwalked(r.Err) != nil {
		r.Err = h.Walk()
		if r.Err == nil {
			return walked
		}
	}
	switch missed := h.Fetch(); {
	case missed:
		return fetched
	case r.Err == nil, h.Pending():
	case errors.Is(r.Err, ErrLacksLock):
		return lackedLock
	case errors.Is(r.Err, request.ErrClockCeiling):
		return nearCeiling // the caller has slept for long, or a row is stamped ahead of the clock
	}
	return none
}

// restart readies the request for another try, and returns the time. No other function restarts an operation.
func (m *Machine) restart(why reason) timing.Time {
	r := m.req
	r.Finished, r.Err = false, nil
	switch why {
	case nearCeiling, fetched, lackedLock:
		return m.node.Time()
	case walked:
		r.ReadsLong = false // if the names are evicted already, the core walks
	case queueFull:
		m.latest = math.MaxInt64 // an earlier recovery limits no further try
	}
	m.host.Prepare()
	now := m.node.Time()
	if m.latest != 0 {
		m.setDeadline(r, now)
	}
	return now
}

// rerun is Start for an operation whose caller has begun to wait.
func (m *Machine) rerun(why reason) {
	m.Start(m.restart(why))
	m.host.Commit()
}

// Finish waits until the operation may be answered. It reports whether Recover may still change the result.
// REQUIRES: the host's batches are being committed.
func (m *Machine) Finish() (recoverable bool) {
	r, waited := m.req, false
	for pause := pauses.First; m.host.Pending(); pause = pauses.Next(pause) {
		waited = true
		m.awaitCore()
		if r.Err == nil {
			return false // the core has waited for the disk
		}
		if errors.Is(r.Err, request.ErrClockCeiling) && m.node.Time()+pause < r.Deadline {
			m.host.Sleep(pause) // the ceiling may be another node's, for which no try can wait
			m.rerun(nearCeiling)
		}
	}
	if r.Err == nil {
		r.Err = m.awaitDurable()
	}
	return r.Err != nil && (waited || r.AvoidsSelf) && m.latest != 0
}

// awaitCore ends a pending try. The core keeps a try beyond its deadline only after its last evaluation, usually for this node's disk.
func (m *Machine) awaitCore() {
	for r := m.req; ; {
		deadline := r.Deadline
		m.host.Await()
		if !m.host.Pending() {
			return
		}
		waits := r.Deadline > deadline || m.waitForBusyDisk()
		if !waits {
			r.Finished, r.Err = true, m.afterDiskError(m.host.Abandon())
			return
		}
	}
}

func (m *Machine) awaitDurable() error {
	for {
		err := m.host.AwaitDurable()
		if err == nil {
			return nil
		}
		_, late := errors.AsType[*request.TimeoutError](err)
		waits := late && m.waitForBusyDisk()
		if !waits {
			return m.afterDiskError(err)
		}
	}
}

// AwaitCeiling waits as long as a new operation would, for work that takes a stamp outside any partition. await is like Disk.AwaitCeiling.
func (n *Node) AwaitCeiling(await func(deadline timing.Time) error) error {
	m := Machine{req: &request.Request{Deadline: n.Time() + n.Timeout}, node: n}
	return m.awaitCeiling(func() error { return await(m.req.Deadline) })
}

func (m *Machine) awaitCeiling(await func() error) error {
	for {
		err := await()
		waits := errors.Is(err, request.ErrClockCeiling) && m.waitForBusyDisk()
		if !waits {
			return err
		}
	}
}

// waitForBusyDisk is called at the deadline. If the node is busy, a large batch may be ahead of the operation's batch. The deadline
// then moves, and the result is true.
func (m *Machine) waitForBusyDisk() bool {
	until := m.node.BusyUntil()
	return until > m.node.Time() && m.req.Postpone(until-m.req.Deadline, request.ForWaiting) > 0
}

// Refused reports whether a full queue of any node has refused a finished operation that may get a new timeout.
func (m *Machine) Refused() bool {
	return m.latest != 0 && !m.req.FixedDeadline && errors.Is(m.req.Err, request.ErrOverloaded)
}

// Pipeline is the caller of operations that wait for full queues together.
type Pipeline interface {
	// KeepWaiting follows each pause. An error ends the wait, and becomes the result of the refused operations.
	KeepWaiting(waited timing.Time) error
	// Finish commits, finishes and recovers the operations of a round.
	Finish(round []*Machine)
}

// AwaitQueues gives Refused operations further tries, until none is refused or the pipeline gives up. Each round starts them in their order.
// It overwrites the slice, which must not be empty.
func AwaitQueues(refused []*Machine, p Pipeline) {
	host, now := refused[0].host, refused[0].node.Time
	for began, pause := now(), pauses.First; len(refused) > 0; pause = pauses.Next(pause) {
		host.Sleep(pause)
		err := p.KeepWaiting(now() - began)
		if err != nil {
			for _, m := range refused {
				m.req.Err = err
			}
			return
		}
		for _, m := range refused {
			m.Start(m.restart(queueFull))
		}
		p.Finish(refused)
		refused = slices.DeleteFunc(refused, func(m *Machine) bool { return !m.Refused() })
	}
}

// Peers does the I/O of a recovery.
type Peers interface {
	// Observe moves the node's hybrid clock up to a reading.
	Observe(clock object.HLC) error
	// Ask sends a question to a node, which may be this node, and returns its recovery.Answer.
	Ask(node object.NodeID, question []byte, timeout timing.Time) ([]byte, error)
	// Run runs another request through a Machine of its own, and returns its error.
	Run(r request.Request) error
}

// Recovery describes a finished recovery.
type Recovery struct {
	Path   []recovery.Decision
	Latest error // of its last try
}

// Recover gives the final result to an operation for which Finish has returned true.
func (m *Machine) Recover(op request.Recoverable, peers Peers) (done Recovery) {
	r := m.req
	steps := recovery.New(recovery.Call{Op: op, Slot: r.Slot, Atomic: r.Atomic, Deadline: r.Deadline, Err: r.Err}, m.node.View)
	for s := range steps.Steps {
		switch s.Kind {
		case recovery.Sleep:
			m.host.Sleep(s.Duration)
		case recovery.AdvanceClock:
			s.Err = peers.Observe(s.Clock)
		case recovery.Ask:
			s.Answer, s.Err = peers.Ask(s.Node, s.Question, s.Duration)
		case recovery.Rerun, recovery.Resend, recovery.Write:
			s.Err = m.runStep(s, peers)
			done.Latest = s.Err
		}
	}
	r.Err, done.Path = steps.Err(), steps.Path()
	return done
}

// runStep runs a try of a recovery. Only a Rerun uses the operation's own request, because a reply may point into that request's memory.
func (m *Machine) runStep(s *recovery.Step, peers Peers) error {
	r := m.req
	m.latest = s.Until
	if s.Kind == recovery.Rerun {
		m.rerun(recovering)
		m.Finish()
		return r.Err
	}
	other := request.Request{Op: s.Op, Slot: r.Slot, Write: true, ReadLevel: r.ReadLevel, WriteLevel: r.WriteLevel}
	if s.Kind == recovery.Resend {
		other.Op, other.Atomic, other.Bytes, other.Repeat = r.Op, r.Atomic, r.Bytes, &s.Try
	}
	m.setDeadline(&other, m.node.Time())
	return peers.Run(other)
}

// afterDiskError returns the result of a try that has waited for this node's disk in vain. A plain read has changed nothing and needs no
// primary, so its recovery runs it at another replica.
func (m *Machine) afterDiskError(err error) error {
	r := m.req
	timeout, late := errors.AsType[*request.TimeoutError](err)
	if !late || r.Write || r.Route.Path != route.Quorum || r.Op.Reads().Frequency || m.liveReplicas() < 2 {
		return err
	}
	r.AvoidsSelf = true
	return &request.TimeoutError{Acks: timeout.Acks, Progress: request.NotStarted}
}

func (m *Machine) liveReplicas() (alive int) {
	for _, id := range m.node.Ring().Lookup(ring.Slot(m.req.Slot)) {
		if m.node.Alive(object.NodeID(id)) {
			alive++
		}
	}
	return alive
}
