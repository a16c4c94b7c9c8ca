package executor

import (
	"errors"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/admission"
	"github.com/rondokv/rondo/server/command"
)

// staleAfter is the wait after which a client may have given up, and repeated its commands at another node.
const staleAfter = time.Second

// pass is an executor's way through the gate of a cluster's node. The steps that are started and not finished are a round, and share one ticket.
type pass struct {
	gate   *admission.Gate // of the present round
	ticket admission.Ticket
	round  admission.Cost

	batch int // how many commands arrived together, which may join a round
	// admitted says that the present command has begun, so that its further rounds do not wait.
	admitted bool
	// refusal is the error of all further commands of the batch, which must neither overtake a refused command nor wait as long again.
	refusal error
	gaveUp  bool // the refusal lasts, since more commands of the client may wait in the socket

	client Client
	long   bool // the present wait has become long
	stayed bool // the client was still there when the present wait became long
}

func (p *pass) beginWait() { p.long, p.stayed = false, false }

// WaitsLong implements admission.Owner. A client that has closed its side by now sends and closes on purpose, and its commands must run.
func (p *pass) WaitsLong() { p.long, p.stayed = true, !p.client.PeerClosed() }

// dropIfGivenUp refuses all further commands with replies if the client has closed its connection during a long wait.
func (x *Executor) dropIfGivenUp(waited time.Duration) bool {
	p := &x.pass
	if x.Silent {
		return false
	}
	if p.stayed && waited >= staleAfter && p.client.PeerClosed() {
		p.refusal, p.gaveUp = ErrClientGone, true
		x.shared.opt.Totals.GivenUp.Add(1)
	}
	return p.gaveUp
}

// persists reports whether a command waits on after admission.MaxWait.
func (x *Executor) persists() bool { return x.Silent && !x.pass.client.Ended() }

func (p *pass) beginBatch(commands int) {
	if p.batch = commands; !p.gaveUp {
		p.refusal = nil
	}
}

func costOf(t *Step, op command.Op) admission.Cost {
	return admission.CostOf(max(len(t.commands()), len(op.Reads().Keys)), t.argumentBytes())
}

// slotsOf returns the distinct slots of an operation. first is the slot by which it is routed, since a script's read set may be empty.
func (x *Executor) slotsOf(op command.Op, first object.Slot) []object.Slot {
	slots := []object.Slot{first}
	for _, key := range op.Reads().Keys {
		slots = append(slots, x.shared.slotOf(key))
	}
	slices.Sort(slots)
	return slices.Compact(slots)
}

// bypassesStall reports whether a command would escape the wait for a write stall by joining the running round.
func (x *Executor) bypassesStall(t *Step, op command.Op, slot object.Slot) bool {
	if len(x.calls) == 0 || x.pass.admitted || x.Topology.Standalone() {
		return false
	}
	return admission.CostOf(1, t.argumentBytes()).Bulk() && x.pass.gate.Stalled(x.slotsOf(op, slot))
}

// admit waits until a step may start. After an error it must not start.
func (x *Executor) admit(t *Step, op command.Op, slot object.Slot, d decision) error {
	p := &x.pass
	switch {
	case x.Topology.Standalone(): // its steps take effect when they start, and have no deadline
		return nil
	case x.InTurn: // other clients yield to a blocked client whose turn it is
		return nil
	case p.refusal != nil && !x.persists():
		return p.refusal
	case p.admitted || p.ticket.Held() || len(x.calls) > 0:
		p.admitted = true
		return nil
	}
	o, level := &x.shared.opt, levelOf(d.levels, t.write)
	if level.Level.Local() && (d.Path == route.Register || d.Path == route.TwoPhase) {
		level.Level = quorum.Quorum // a transaction needs a majority of all replicas
	}
	p.gate = o.Gate
	if o.Node.Remote(slot, level) {
		p.gate = o.RemoteGate
	}
	cost := costOf(t, op)
	cost.Places = max(cost.Places, min(p.batch, maxPending))
	p.ticket.User, p.ticket.Slots = x.User, nil
	if cost.Bulk() {
		p.ticket.Slots = x.slotsOf(op, slot)
	}
	p.beginWait()
	waited, ok := p.gate.Enter(&p.ticket, cost, p)
	for !ok && x.persists() {
		_, ok = p.gate.Enter(&p.ticket, cost, nil)
	}
	if waited > 0 {
		x.presentFor = 0
	}
	p.admitted = true
	switch {
	case !ok:
		p.refusal = request.ErrOverloaded
	case x.dropIfGivenUp(waited):
		p.leave(nil)
	default:
		return nil
	}
	return p.refusal
}

// nextCommand says that the next step belongs to a command that has not begun.
func (p *pass) nextCommand() { p.admitted = false }

// hold counts the steps of a round, before they are awaited.
func (p *pass) hold(user string) {
	p.beginWait()
	if p.round.Places > 0 {
		p.ticket.User = user
		p.gate.Hold(&p.ticket, p.round)
	}
}

// leave ends a round, whose calls are finished.
func (p *pass) leave(calls []*cluster.Call) {
	if p.ticket.Held() {
		p.gate.Leave(&p.ticket, slices.ContainsFunc(calls, func(c *cluster.Call) bool { return c.Err != nil }))
	}
	p.round = admission.Cost{}
}

// crowdedOut reports whether a call has stored nothing because a queue of this node or of another node was full.
func crowdedOut(c *cluster.Call) bool {
	return c.Err != nil && c.Multi == nil && !c.FixedDeadline && errors.Is(c.Err, request.ErrOverloaded)
}

// patience lets the calls of an executor wait for full queues as long as they would wait at the gate.
type patience struct{ x *Executor }

// KeepWaiting implements cluster.Patience.
func (w patience) KeepWaiting(waited time.Duration) error {
	switch x, p := w.x, &w.x.pass; {
	case waited >= admission.MaxWait && !x.persists():
		p.refusal = request.ErrOverloaded
		return p.refusal
	case waited >= admission.LongWait && !p.long:
		p.WaitsLong()
	case x.dropIfGivenUp(waited):
		return ErrClientGone
	}
	return nil
}
