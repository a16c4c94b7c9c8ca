package sim

import (
	"errors"
	"fmt"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/recovery"
	"github.com/rondokv/rondo/engine/object"
)

const keepReceipts = 10 * time.Second

// runRecovery gives a recoverable call its final result.
//
// I37: that result becomes the client's answer. So all other checks require that a write never shows if its recovery says
// that it has stored nothing, and that a committed transaction shows with the reply of its receipt.
func (c *call) runRecovery(op recovery.Op) {
	w, peers := c.node.w, recoveryPeers{c}
	peers.trace("first try", nil, c.Err)
	c.rec.decisions = c.machine.Recover(op, peers).Path
	for _, d := range c.rec.decisions {
		w.totals.recoveries[d]++
		w.totals.Checks[checkCommitted] += b2u(d == recovery.Resent)
	}
	w.totals.Checks[checkAborted] += b2u(c.Write && recovery.Transient(c.Err))
}

// recoveryPeers implements operation.Peers.
type recoveryPeers struct{ call *call }

func (p recoveryPeers) Sleep(t Time) { p.call.task.Sleep(t) }

func (p recoveryPeers) Observe(clock object.HLC) error { return p.call.node.Observe(clock) }

func (p recoveryPeers) Run(r dynamo.Request) error {
	t := p.call.task
	c := t.newCall(t.stepRecord(p.call.rec.commands[0].key), r)
	c.run()
	p.trace("write", nil, c.Err)
	return c.Err
}

func (p recoveryPeers) Ask(id object.NodeID, question []byte, timeout Time) ([]byte, error) {
	answer, err := p.exchange(p.call.node.w.nodeOf(id), question, timeout)
	p.trace("question", answer, err)
	return answer, err
}

func (p recoveryPeers) trace(step string, answer []byte, err error) {
	n, id := p.call.node, p.call.rec.id
	n.w.trace.line(n.w.now, n.index, onRecover, [3]uint64{uint64(id), uint64(len(answer)), b2u(err == nil)}, func() string {
		return fmt.Sprintf("#%d %s: %v %x", id, step, err, answer)
	})
}

var errNoAnswer = errors.New("sim: a node has not answered")

// exchange asks a node for a receipt. The question and its answer take time, and may be lost.
func (p recoveryPeers) exchange(peer *node, question []byte, timeout Time) ([]byte, error) {
	n, w := p.call.node, p.call.node.w
	if peer == n {
		return recovery.Answer(n.receipts, n.trail, question)
	}
	clock, delay := n.Now(), w.plan.netMin+w.questions.around(w.plan.netMean)
	p.Sleep(delay)
	lost := w.phase == chaos && (w.link(n, peer).cuts+w.link(peer, n).cuts > 0 || w.questions.chance(w.loss()))
	if lost || !peer.up || peer.pausedUntil > w.now {
		p.Sleep(max(timeout-delay, 0))
		return nil, errNoAnswer
	}
	var answer []byte
	err := peer.Observe(clock)
	if err == nil {
		answer, err = recovery.Answer(peer.receipts, peer.trail, question)
	}
	p.Sleep(delay)
	return answer, err
}
