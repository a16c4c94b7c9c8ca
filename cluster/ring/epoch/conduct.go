package epoch

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/paxos"
)

// conduct is the state of the conductor.
type conduct struct {
	proposing  bool // this node has a proposal under way
	hash       ring.Hash
	since      Time
	pending    *task      // one at a time
	asked      bool       // the proposal is for that task
	answered   []answered // the last commands, to recognize repeated ones
	wait       *ring.Wait
	unfinished Time // since when this node holds an accepted value whose fate it does not know; 0: none

	// filled are the receivers that were full when their plan was aborted. The abort frees their space, but the plans that take its place
	// must not fill them again.
	filled []ring.NodeID

	// The conductor evaluates after each report and each change in gossip, so it keeps the ring of the document.
	ring   *ring.Ring
	ringOf *ring.Document
}

// order is a command and the node that sent it.
type order struct {
	from    ring.NodeID
	inc, id uint64
	cmd     Command
}

func (o *order) same(x *order) bool { return o.from == x.from && o.inc == x.inc && o.id == x.id }

type answered struct {
	order   order // without its command
	outcome Outcome
}

// maxAnswered bounds how many answered commands are remembered, to recognize repeated ones.
const maxAnswered = 64

// Conductor returns the conductor in the view of this node: the live voter with the least id; 0: no voter is alive.
func (m *Machine) Conductor() ring.NodeID {
	if m.doc == nil {
		return 0
	}
	for _, v := range m.doc.Voters {
		if m.alive(v) && !(v == m.self && m.removed) {
			return v
		}
	}
	return 0
}

// evaluate makes the next proposal, if this node is the conductor or has a command to carry out.
func (m *Machine) evaluate(now Time) {
	c := &m.conduct
	if m.doc == nil || m.removed {
		return
	}
	if c.proposing {
		if now >= c.since+m.limits.ProposeTimeout {
			m.withdraw()
		}
		return
	}
	c.wait = nil
	conductor := m.Conductor() == m.self
	if !conductor && c.pending == nil || m.recovery != nil {
		return
	}
	if c.unfinished != 0 && now < c.unfinished+m.limits.ProposeTimeout/2 {
		return // another proposer seems to be at work
	}
	if c.pending != nil {
		m.obey(now)
		return
	}
	if c.ringOf != m.doc {
		r, err := m.doc.Ring()
		if err != nil {
			return // a document that was decoded or made here has a ring
		}
		c.ring, c.ringOf = r, m.doc
	}
	next, wait := c.ring.Next(m.doc, m.fact)
	c.wait = wait
	if next == nil && m.auto {
		c.pending = m.replacer.task(now, m.planner(), m.limits, m.event)
		if c.pending == nil {
			c.pending = m.detour(now)
		}
	}
	switch {
	case next != nil:
		m.propose(now, next)
	case c.pending != nil:
		m.obey(now)
	case wait != nil && m.hopeless(now, wait):
		if next, err := m.doc.Abort(); err == nil {
			m.event(Event{Kind: EventGaveUp, Epoch: m.doc.Epoch, Stage: m.doc.Stage, Text: wait.String()})
			m.propose(now, next)
		}
	case m.doc.Stage == ring.Stable && m.auto:
		m.plan(now)
	}
}

// propose begins a proposal of d, once the document before d is saved. Otherwise a sole voter could decide both in one step, and
// no node would ever have the first one.
func (m *Machine) propose(now Time, d *ring.Document) {
	if m.save != nil && m.save.Document != nil {
		m.conduct.asked = false
		m.tickAt = now // tries again as soon as it is saved
		return
	}
	value, err := d.Encode()
	if err != nil || len(value) > paxos.MaxValue {
		m.fail(CodeRefused, fmt.Sprintf("a document of %d bytes cannot be decided: %v", len(value), err))
		return
	}
	c := &m.conduct
	c.proposing, c.hash, c.since = true, d.Hash(), now
	m.event(Event{Kind: EventProposed, Epoch: d.Epoch, Stage: d.Stage, Node: m.self, Text: note(d)})
	m.proposeValue(now, value)
}

func (m *Machine) proposeValue(now Time, value []byte) {
	if err := m.register.Propose(paxos.Time(now), value); err != nil {
		m.conduct.proposing = false
		m.fail(CodeRefused, err.Error())
		return
	}
	m.drain(now)
}

// note describes a document for logs.
func note(d *ring.Document) string {
	if d.Plan == nil {
		return d.Stage.String()
	}
	return fmt.Sprintf("%v: %d changes by %q, %d partitions, %d vnodes move", d.Stage, len(d.Plan.Changes), d.Plan.By, len(d.Moving), d.Plan.Moves)
}

// withdraw ends a proposal that took too long, so that the next one fits what is known then.
func (m *Machine) withdraw() {
	m.register.Withdraw()
	m.conduct.proposing = false
	m.event(Event{Kind: EventWithdrawn, Epoch: m.doc.Epoch + 1, Stage: m.doc.Stage, Node: m.self})
	if m.conduct.asked {
		m.fail(CodeUnknown, "")
	}
}

// noteUnfinished records since when this node holds an accepted value of unknown fate.
func (m *Machine) noteUnfinished(now Time) {
	c := &m.conduct
	switch {
	case m.register == nil || m.register.Unfinished() == nil:
		c.unfinished = 0
	case c.unfinished == 0:
		c.unfinished = max(now, 1)
	}
}

// finishOthers proposes a value again that this node accepted long ago: its proposer is gone, and the value may be decided.
// Voters do so at different times.
func (m *Machine) finishOthers(now Time) {
	m.noteUnfinished(now)
	c := &m.conduct
	if c.unfinished == 0 || c.proposing || m.removed || m.recovery != nil {
		return
	}
	rank := slices.Index(m.doc.Voters, m.self)
	if rank < 0 || now < c.unfinished+m.limits.ProposeTimeout/2+Time(rank)*m.limits.ReportEvery {
		return
	}
	value := m.register.Unfinished()
	if d, err := m.judge(value); err == nil {
		c.proposing, c.hash, c.since, c.asked = true, d.Hash(), now, false
		m.event(Event{Kind: EventProposed, Epoch: d.Epoch, Stage: d.Stage, Node: m.self, Text: "again: " + note(d)})
		m.proposeValue(now, value)
	}
}

// settle ends the present proposal, since there is a new document.
func (m *Machine) settle(now Time) {
	c := &m.conduct
	mine := c.proposing && c.asked && c.hash == m.hash
	c.proposing, c.asked, c.unfinished, c.wait = false, false, 0, nil
	if mine {
		m.answer(Outcome{Epoch: m.doc.Epoch, Text: c.pending.notice})
	}
	m.lookAround(now)
}

// take accepts a command at the node that is to carry it out.
func (m *Machine) take(now Time, o order) {
	c := &m.conduct
	if c.pending != nil && c.pending.has(&o) {
		return
	}
	for i := range c.answered {
		if c.answered[i].order.same(&o) {
			m.tell(o, c.answered[i].outcome)
			return
		}
	}
	switch {
	case m.doc == nil || m.removed || !slices.Contains(m.doc.Voters, m.self):
		m.tell(o, Outcome{Code: CodeElsewhere})
	case o.cmd.Kind == CommandStatus:
		s := m.Status()
		m.tell(o, Outcome{Epoch: m.doc.Epoch, Status: &s})
	case o.cmd.Kind == CommandPlan:
		m.tell(o, m.show(o.cmd))
	case o.cmd.Kind != CommandChange && o.cmd.Kind != CommandAbort:
		m.tell(o, Outcome{Code: CodeRefused, Text: fmt.Sprintf("unknown command %d", o.cmd.Kind)})
	case c.pending != nil:
		shared := c.pending.share(now, o, m.doc, c.asked)
		if !shared {
			m.tell(o, Outcome{Code: CodeBusy})
		}
	default:
		c.pending = &task{cmd: o.cmd, orders: []order{o}, first: now, last: now}
		m.evaluate(now)
	}
}

// tell answers a command.
func (m *Machine) tell(o order, x Outcome) {
	if o.from == m.self {
		if x.Code != CodeElsewhere {
			m.finish(o.id, x)
		}
		return
	}
	text, err := json.Marshal(x)
	if err != nil || len(text) > MaxCommand {
		text, _ = json.Marshal(Outcome{Code: x.Code, Epoch: x.Epoch, Text: "the answer is too long"})
	}
	m.send(o.from, appendForwarded(nil, kindAnswer, passed{o.inc, o.id, text}))
}

// answer ends the command that is being carried out.
func (m *Machine) answer(x Outcome) {
	c := &m.conduct
	orders := c.pending.orders
	c.pending, c.asked = nil, false
	for _, o := range orders {
		m.conclude(o, x)
	}
}

// conclude answers an order, and remembers the answer for a repetition.
func (m *Machine) conclude(o order, x Outcome) {
	c := &m.conduct
	m.tell(o, x)
	o.cmd = Command{}
	if len(c.answered) == maxAnswered {
		c.answered = slices.Delete(c.answered, 0, 1)
	}
	c.answered = append(c.answered, answered{o, x})
}

// sift refuses those orders of a shared task that make its plan impossible. The other orders begin at the next tick.
func (m *Machine) sift(t *task, p planner) {
	var groups [][]ring.Change
	for _, o := range t.orders {
		groups = append(groups, o.cmd.Changes)
	}
	possible, errs := p.sift(t.cmd, groups)
	orders := t.orders
	t.cmd.Changes, t.orders = possible, nil
	for i, o := range orders {
		if err := errs[i]; err != nil {
			m.conclude(o, Outcome{Code: codeOf(err), Text: err.Error(), Epoch: m.doc.Epoch})
		} else {
			t.orders = append(t.orders, o)
		}
	}
	if len(t.orders) == 0 {
		m.conduct.pending = nil
	}
}

// fail ends the task, if there is one. A failure that no operator waits for is logged.
func (m *Machine) fail(code Code, text string) {
	t := m.conduct.pending
	if t == nil || len(t.orders) == 0 {
		m.event(Event{Kind: EventRefused, Epoch: m.doc.Epoch, Stage: m.doc.Stage, Text: cmp.Or(text, code.String())})
	}
	if t != nil {
		m.answer(Outcome{Code: code, Text: text, Epoch: m.doc.Epoch})
	}
}

// show computes the effects of a plan.
func (m *Machine) show(c Command) Outcome {
	p, err := m.planner().plan(c)
	if err != nil {
		return Outcome{Code: codeOf(err), Text: err.Error(), Epoch: m.doc.Epoch}
	}
	f := &Figures{
		Moves: p.Moves, Bound: p.Bound, Partitions: p.Partitions, Reordered: p.Reordered, Nodes: p.Nodes,
		NothingElse: p.Next.Stage == ring.Stable,
	}
	if m.doc.Peers == 0 && !slices.ContainsFunc(c.Changes, func(x ring.Change) bool { return x.Kind == ring.SetPeers }) {
		for i := range f.Nodes { // without a limit, the preview has no columns for peers
			f.Nodes[i].PeersBefore, f.Nodes[i].Peers = 0, 0
		}
	}
	for _, w := range p.Warnings {
		f.Warnings = append(f.Warnings, w.String())
	}
	o := Outcome{Epoch: m.doc.Epoch, Figures: f}
	if m.doc.Stage == ring.Copying {
		o.Text = abortNotice
	}
	return o
}

func codeOf(err error) Code {
	var dead *deadError
	switch {
	case errors.As(err, &dead):
		return CodeDead
	case errors.Is(err, ring.ErrPlanned):
		return CodePlanned
	case errors.Is(err, ring.ErrLoss):
		return CodeLoss
	}
	return CodeRefused
}

// obey carries out the task as far as possible now.
func (m *Machine) obey(now Time) {
	t := m.conduct.pending
	aborted := t.abortedBy(m.doc)
	if aborted != nil {
		m.conduct.filled, t.filled = append(m.conduct.filled, t.filled...), nil
	}
	p := m.planner()
	p.aborted = aborted
	switch {
	case now >= t.first+2*m.limits.ProposeTimeout:
		m.fail(CodeUnknown, "") // no client waits for the command any more
	case t.cmd.Kind == CommandAbort:
		m.abort(now, t.cmd.Base)
	case p.underWay(t.cmd.Changes) && !p.interrupts(t.cmd.Changes):
		m.answer(Outcome{Epoch: m.doc.Epoch})
	case t.cmd.Base != 0 && t.cmd.Base != m.doc.Epoch && !t.resumesAt(m.doc):
		m.fail(CodeMoved, "")
	case m.doc.Stage != ring.Stable && !p.interrupts(t.cmd.Changes):
		m.fail(CodePlanned, m.doc.Stage.String())
	case gathers(t.cmd, m.doc) && now < t.gatheredAt(m.limits):
		m.tickAt = min(m.tickAt, t.gatheredAt(m.limits))
	default:
		m.begin(now, t, p)
	}
}

// begin proposes the plan of a task, or first the end of a stuck plan. A task that is refused leaves the stuck plan as it is.
func (m *Machine) begin(now Time, t *task, p planner) {
	c := &m.conduct
	overdue := now >= t.first+m.limits.ProposeTimeout
	c.wait = nil // the end of a stuck plan has no barrier
	if m.doc.Stage == ring.Stable {
		c.wait = ring.Barrier(m.doc, m.fact)
	}
	if c.wait != nil {
		if overdue {
			m.fail(CodeRefused, c.wait.String())
		}
		return
	}
	d, err := p.plan(t.cmd)
	unheard := slices.IndexFunc(t.cmd.Changes, func(x ring.Change) bool { return admits(x) && !m.alive(x.Member.ID) })
	switch {
	case err != nil && len(t.orders) > 1 && gathers(t.cmd, m.doc):
		m.sift(t, p)
	case err != nil:
		m.fail(codeOf(err), err.Error())
	case unheard >= 0:
		if x := t.cmd.Changes[unheard].Member; overdue {
			m.fail(CodeDead, fmt.Sprintf("the new node %s (%016x) cannot be reached. Start it, and try again", x.Client, x.ID))
		}
	case d.interim != nil:
		full := p.fullReceivers(m.doc)
		t.interrupted, t.filled = m.doc, full
		m.event(Event{Kind: EventGaveUp, Epoch: m.doc.Epoch, Stage: m.doc.Stage, Text: "waits for " + describe(m.doc, m.view, append(p.blockers(m.doc), full...))})
		m.propose(now, d.interim)
	default:
		if p.aborted != nil {
			t.notice = abortNotice
		}
		c.asked = true
		m.propose(now, d.Next)
	}
}

// abort gives up the plan that is copying. base is the epoch in which the operator saw that plan, or 0.
func (m *Machine) abort(now Time, base ring.Epoch) {
	next, err := m.doc.Abort()
	switch {
	case base != 0 && m.doc.Epoch == base+1 && m.doc.Stage == ring.Stable:
		m.answer(Outcome{Epoch: m.doc.Epoch}) // another conductor has aborted it
	case err != nil:
		m.fail(CodeRefused, err.Error())
	case base != 0 && m.doc.Epoch != base && m.doc.Epoch != base+1: // the plan may have gone from loading to copying
		m.fail(CodeMoved, "")
	default:
		m.conduct.asked = true
		m.propose(now, next)
	}
}

// sameChanges reports whether two plans are for the same nodes, without the fields that Propose fills in.
func sameChanges(a, b []ring.Change) bool {
	return slices.EqualFunc(a, b, func(x, y ring.Change) bool {
		return x.Kind == y.Kind && x.ID == y.ID && x.Member.ID == y.Member.ID && x.Weight == y.Weight && x.Replicas == y.Replicas &&
			maps.Equal(x.PerDC, y.PerDC) && x.Member.DC == y.Member.DC && x.Member.Rack == y.Member.Rack && x.Fallbacks == y.Fallbacks &&
			x.Peers == y.Peers
	})
}
