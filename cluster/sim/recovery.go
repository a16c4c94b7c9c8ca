package sim

import (
	"errors"
	"fmt"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/recovery"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// recoverer carries out the steps of a recovery.Machine, as a real node does.
//
// I37: the machine's result becomes the client's answer. So all other checks require that a write never shows if its recovery says
// that it has stored nothing, and that a committed transaction shows with the reply of its receipt.
type recoverer struct {
	*task
	call *call
	op   recovery.Op
}

const keepReceipts = 10 * time.Second

// needsRecovery reports whether a call that has ended is recovered. A recovery run recovers all that a real node does. Other runs recover
// only transactions, and leave a quarter of them open for the checks of unknown outcomes.
func (c *call) needsRecovery() bool {
	if c.node.w.plan.has(featureRecovery) {
		return c.Err != nil && c.pending
	}
	timeout, ok := errors.AsType[*dynamo.TimeoutError](c.Err)
	return ok && timeout.Attempt.Ring != nil && c.rec.id%4 != 0
}

// startRecovery hands the call over to a task, which answers its client.
func (c *call) startRecovery() {
	c.gone = true
	r := &recoverer{task: &task{node: c.node, rec: c.rec, timeout: c.node.w.plan.deadline}, call: c, op: c.op}
	r.start(r.drive, c.finish)
}

func (r *recoverer) drive() error {
	c, n, w := r.call, r.node, r.node.w
	m := recovery.New(
		recovery.Call{Op: r.op, Slot: c.Slot, Atomic: c.Atomic, Deadline: c.Deadline, Epoch: c.rec.epoch, Err: c.Err},
		recovery.View{
			Timeout: r.timeout, Time: n.time, Clock: n.Now, Alive: n.Alive,
			Ring:   func() *ring.Ring { return w.ringOf(n.target) },
			Linked: func(id object.NodeID) bool { return n.linked(w.nodeOf(id)) },
		},
	)
	for s := range m.Steps {
		r.do(s)
		w.trace.line(w.now, n.index, onRecover, [3]uint64{uint64(c.rec.id), uint64(s.Kind), b2u(s.Err == nil)}, func() string {
			return fmt.Sprintf("#%d %q: %v %x", c.rec.id, m.Path(), s.Err, s.Answer)
		})
	}
	c.rec.decisions = m.Path()
	for _, d := range m.Path() {
		w.totals.recoveries[d]++
		w.totals.Checks[checkCommitted] += b2u(d == recovery.Resent)
	}
	w.totals.Checks[checkAborted] += b2u(c.Write && recovery.Transient(m.Err()))
	return m.Err()
}

func (r *recoverer) do(s *recovery.Step) {
	c := r.call
	switch s.Kind {
	case recovery.Sleep:
		r.Sleep(s.Duration)
	case recovery.AdvanceClock:
		s.Err = r.node.Observe(s.Clock)
	case recovery.Ask:
		s.Answer, s.Err = r.ask(s)
	case recovery.Write:
		s.Err = r.try(s.Until, dynamo.Request{Op: s.Op, Write: true, ReadLevel: c.ReadLevel, WriteLevel: c.WriteLevel})
	case recovery.Resend:
		s.Err = r.try(s.Until, dynamo.Request{Op: c.Op, Write: true, ReadLevel: c.ReadLevel, WriteLevel: c.WriteLevel, Repeat: &s.Try})
	case recovery.Rerun:
		s.Err = r.try(s.Until, dynamo.Request{
			Op: c.Op, Write: c.Write, ReadLevel: c.ReadLevel, WriteLevel: c.WriteLevel, Atomic: c.Atomic, Aside: c.Aside,
		})
	}
}

// try runs a request in the call's slot, and waits for its result.
func (r *recoverer) try(until Time, req dynamo.Request) error {
	req.Slot = r.call.Slot
	rec := r.stepRecord(r.rec.commands[0].key)
	rec.timeout = max(min(r.timeout, until-r.Time()), 1)
	c := &call{Request: req, rec: rec, node: r.node, stepped: func(error) { r.wake(0) }}
	c.submit()
	r.wait()
	return c.Err
}

var errNoAnswer = errors.New("sim: a node has not answered")

// ask asks a node for a receipt. The question and its answer take time, and may be lost.
func (r *recoverer) ask(s *recovery.Step) ([]byte, error) {
	n, w, peer := r.node, r.node.w, r.node.w.nodeOf(s.Node)
	if peer == n {
		return recovery.Answer(n.receipts, n.trail, s.Question)
	}
	clock, delay := n.Now(), w.plan.netMin+w.questions.around(w.plan.netMean)
	r.Sleep(delay)
	lost := w.phase == chaos && (w.link(n, peer).cuts+w.link(peer, n).cuts > 0 || w.questions.chance(w.loss()))
	if lost || !peer.up || peer.pausedUntil > w.now {
		r.Sleep(max(s.Duration-delay, 0))
		return nil, errNoAnswer
	}
	var answer []byte
	err := peer.Observe(clock)
	if err == nil {
		answer, err = recovery.Answer(peer.receipts, peer.trail, s.Question)
	}
	r.Sleep(delay)
	return answer, err
}
