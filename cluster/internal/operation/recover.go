package operation

import (
	"errors"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/recovery"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/route"
)

// Peers does the I/O of a recovery.
type Peers interface {
	// Observe moves the node's hybrid clock up to a reading.
	Observe(clock object.HLC) error
	// Ask sends a question to a node, which may be this node, and returns its recovery.Answer.
	Ask(node object.NodeID, question []byte, timeout dynamo.Time) ([]byte, error)
	// Run runs another request through a Machine of its own, and returns its error.
	Run(r dynamo.Request) error
}

// Recovery describes a finished recovery.
type Recovery struct {
	Path   []recovery.Decision
	Latest error // of its last try
}

// Recover gives the final result to an operation for which Finish has returned true.
func (m *Machine) Recover(op recovery.Op, peers Peers) (done Recovery) {
	r := m.req
	steps := recovery.New(recovery.Call{Op: op, Slot: r.Slot, Atomic: r.Atomic, Deadline: r.Deadline, Epoch: m.epoch, Err: r.Err}, m.node.View)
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
	other := dynamo.Request{Op: s.Op, Slot: r.Slot, Write: true, ReadLevel: r.ReadLevel, WriteLevel: r.WriteLevel}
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
	timeout, late := errors.AsType[*dynamo.TimeoutError](err)
	if !late || r.Write || r.Route.Path != route.Quorum || r.Op.Reads().Frequency || m.liveReplicas() < 2 {
		return err
	}
	r.AvoidsSelf = true
	return &dynamo.TimeoutError{Acks: timeout.Acks, Progress: dynamo.NotStarted}
}

func (m *Machine) liveReplicas() (alive int) {
	for _, id := range m.node.Ring().Lookup(ring.Slot(m.req.Slot)) {
		if m.node.Alive(object.NodeID(id)) {
			alive++
		}
	}
	return alive
}
