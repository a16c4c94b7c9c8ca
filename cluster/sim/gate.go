package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/spangate"
	"github.com/rondokv/rondo/cluster/span"
	"github.com/rondokv/rondo/engine/object"
)

// spanCall is an operation on keys of several slots.
type spanCall struct {
	span.Transaction
	op     *op
	client *client
	ran    bool // err is its result
	err    error
}

// gateEvent is what has happened to a ticket.
type gateEvent uint8

const (
	gateWaited gateEvent = iota
	gateBypassed
	gateFollowed
	gatePipelined
	gateLeftOut
	gateFailed
	gateEvents = iota
)

func (e gateEvent) String() string {
	return [gateEvents]string{"waited", "bypassed", "in another's batch", "pipelined batches", "shrunk batches", "failed batches"}[e]
}

// openGate makes the gate for a life of the node.
func (s *spanning) openGate() {
	core := *s.opts
	core.Batch = s.batchOf
	s.gate = spangate.New(spangate.Options[*spanCall]{Core: &core, Describe: func(c *spanCall) (dynamo.Op, spangate.Settings) {
		return c.Op, spangate.Settings{Write: c.Write, ReadLevel: c.ReadLevel, WriteLevel: c.WriteLevel, Limits: c.Limits}
	}})
}

// coordinator runs the pipeline of one client, as a real node does.
type coordinator struct {
	task
	calls []*spanCall
}

// coordinate starts a pipeline at a node. Only a run with gates has pipelines of several calls.
func coordinate(calls []*spanCall, n *node) {
	first := calls[0]
	co := &coordinator{task: task{node: n, rec: first.op.rec, timeout: first.Timeout, ambush: first.client.ambush}, calls: calls}
	co.start(co.drive, co.answer)
}

func (co *coordinator) drive() error {
	g, counts := co.node.spans.gate, &co.node.w.totals.gate
	if g == nil {
		co.work(co.calls[0].Op, co.calls)
		return nil
	}
	for t := g.NewTicket(co.calls); t.Next(); {
		done, waits := t.Done(), g.Enter(t)
		if waits {
			co.await(t)
			counts[gateWaited]++
			counts[gateFollowed] += b2u(!t.Runs())
		}
		for t.Runs() {
			g.Finish(t, co.work(t.Work()))
		}
		counts[gatePipelined] += b2u(t.Done() > done+1)
	}
	return nil
}

func (co *coordinator) await(t *spangate.Ticket[*spanCall]) {
	n, woken := co.node, false
	t.Wake = func() {
		woken = true
		co.wake(0)
	}
	var expire func()
	expire = func() {
		if !woken {
			n.w.totals.gate[gateBypassed] += b2u(n.spans.gate.Expire(t))
			n.w.after(n.w.plan.deadline, n, expire)
		}
	}
	n.w.after(n.w.plan.deadline, n, expire)
	co.wait()
}

// work runs one transaction or a batch, and returns how many members have their results.
func (co *coordinator) work(op dynamo.Op, members []*spanCall) int {
	totals, tx := &co.node.w.totals, members[0].Transaction
	tx.Op, tx.Detach = op, co.detach
	err := tx.Run(co)
	answered := spangate.Answered(op, len(members), err)
	for _, c := range members[:answered] {
		c.ran, c.err = true, err
	}
	totals.SpanAttempts += uint64(tx.Attempts)
	totals.gate[gateFailed] += b2u(answered == 0)
	totals.gate[gateLeftOut] += b2u(0 < answered && answered < len(members))
	return answered
}

// answer answers the pipeline. broken is errBroken if the node has crashed.
//
// I43: the gate lets no transaction go before it has run, and a client's writes run in their order.
func (co *coordinator) answer(broken error) {
	w := co.node.w
	var previous object.Stamp
	for _, c := range co.calls {
		rec := c.op.rec
		if broken != nil {
			c.err = broken
		} else if !c.ran {
			w.fail("I43 gate", rec.commands[0].key, "it has left the gate without a run: %v", rec)
			return
		}
		w.conclude(rec, c.err, c.op.results)
		w.totals.Spans[rec.outcome]++
		if rec.outcome == succeeded && rec.write {
			if !previous.Before(rec.results[0].stamp) {
				w.fail("I43 gate", rec.commands[0].key, "it has overtaken an earlier write of its pipeline: %v", rec)
			}
			previous = rec.results[0].stamp
		}
		if rec.outcome == succeeded {
			w.chaser.chase(rec)
		}
		c.client.answered(rec)
	}
}

// spanBatch is a batch of transactions on the keys of a group. Some batches leave out their last members, or all, as a real batch does
// that turns out slow or large.
type spanBatch struct {
	members batchOp
	kept    int
	keys    []int // the keys of the view
}

// batchOf is dynamo.Options.Batch for the gate.
func (s *spanning) batchOf(ops []dynamo.Op) (dynamo.Op, int) {
	b := new(spanBatch)
	for _, each := range ops {
		o, ok := each.(*op)
		if !ok || o.rec.script || o.w.plan.groupOf(o.rec.commands[0].key) == nil {
			break
		}
		b.members = append(b.members, o)
		for _, c := range o.rec.commands {
			if !slices.Contains(b.keys, c.key) {
				b.keys = append(b.keys, c.key)
			}
		}
	}
	n := len(b.members)
	b.kept = oneOf(s.random, n, n, s.random.between(0, n))
	return b, n
}

// Needs implements dynamo.Operation.
func (b *spanBatch) Needs() dynamo.Needs { return dynamo.Needs{Compound: b.members} }

// Outcome implements dynamo.Operation.
func (b *spanBatch) Outcome() dynamo.Outcome { return dynamo.Outcome{Batch: true, Members: b.kept} }

// Reads implements dynamo.Op. It asks for all elements of all keys.
func (b *spanBatch) Reads() object.ReadSet {
	rs := object.ReadSet{Ticks: b.members.Reads().Ticks}
	for at, key := range b.keys {
		rs.Keys, rs.Elements = append(rs.Keys, b.members[0].w.plan.keys[key].ref()), append(rs.Elements, object.ElementRef{Key: at})
	}
	return rs
}

// Eval implements dynamo.Op.
func (b *spanBatch) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	kept := b.members[:b.kept]
	for _, o := range kept {
		o.viewKeys, o.rec.batchKeys = b.keys, b.keys
	}
	kept.Eval(in, v, m)
	for _, o := range kept {
		o.viewKeys = nil
	}
}
