package sim

import (
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/home"
	"github.com/rondokv/rondo/cluster/internal/recovery"
	"github.com/rondokv/rondo/cluster/receipt"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/span"
	"github.com/rondokv/rondo/engine/object"
)

// homeEvent is what has happened to a transaction on hot keys.
type homeEvent uint8

const (
	homeAnswered homeEvent = iota
	homeDeclined
	homeRecovered
	homeBatched
	homeLeftOut
	homeEvents = iota
)

func (e homeEvent) String() string {
	return [homeEvents]string{"answered", "declined", "answered after a recovery", "batches", "shrunk batches"}[e]
}

// coordinator returns the product's coordinator, which waits as a task.
func (t *task) coordinator() *home.Coordinator {
	n, w := t.node, t.node.w
	opts := *n.spans.opts
	opts.Batch = n.spans.batchOf
	return &home.Coordinator{
		Host: t, Options: &opts, Send: t.sendHome, Parse: t.parseSpanning, SlotsPerPartition: object.SlotCount / len(n.parts),
		Directory: func(fn func(*home.Directory)) { fn(&n.spans.directory) },
		Leads:     func(s object.Slot) bool { return w.ringOf(n.target).Lookup(ring.Slot(s))[0] == ring.NodeID(n.id) },
		Transact: func(tx *span.Transaction) error {
			tx.Options, tx.Timeout, tx.Detach = n.spans.opts, t.timeout, t.detach
			err := tx.Run(t)
			w.totals.SpanAttempts += uint64(tx.Attempts)
			return err
		},
	}
}

// coordinate starts a client's operation on keys of several slots.
func (c *client) coordinate(n *node, rec *record) {
	w, o := n.w, &op{w: n.w, rec: rec}
	rec.spans, rec.atomic = true, rec.write && rec.transacts
	tx := span.Transaction{Op: o, Write: rec.write, ReadLevel: rec.levels[0], WriteLevel: rec.levels[1], SlotOf: o.SlotOf}
	tx.Limits = w.drawSpanLimits(n.spans.random)
	if rec.script {
		tx.Op = drawSpanScript(o, n.spans.random)
	}
	t := &task{node: n, rec: rec, timeout: rec.timeout, ambush: c.ambush}
	t.start(func() error {
		_, err := t.coordinator().Run(&tx, w.plan.has(featureHomes))
		return err
	}, func(err error) {
		w.conclude(rec, err, o.results)
		w.totals.Spans[rec.outcome]++
		w.totals.effects[mixedSpans] += b2u(rec.outcome == succeeded && w.plan.groupOf(rec.commands[0].key) == nil)
		if rec.outcome == succeeded {
			w.chaser.chase(rec)
		}
		c.answered(rec)
	})
}

// SlotOf implements home.Op.
func (o *op) SlotOf(ref object.KeyRef) object.Slot { return o.w.plan.keys[o.w.keyNamed(ref.Name)].slot }

// parseSpanning is home.Coordinator.Parse.
func (t *task) parseSpanning(body []byte) (home.Op, error) {
	n := t.node
	id, _ := binary.Uvarint(body)
	o := &op{w: n.w, rec: n.w.records[id]}
	if o.rec.script {
		return drawSpanScript(o, n.spans.random), nil
	}
	return o, nil
}

// recoveredHomeOp implements recovery.Op.
type recoveredHomeOp struct{ *dynamo.HomeOp }

func (recoveredHomeOp) Abandoned() bool                                     { return false }
func (recoveredHomeOp) WantsReceipt() bool                                  { return false }
func (recoveredHomeOp) Pops() bool                                          { return false }
func (recoveredHomeOp) Renewal(object.HLC) dynamo.ForwardedOp               { return nil }
func (recoveredHomeOp) Repeat(object.HLC, *receipt.Receipt) recovery.Repeat { return nil }

// sendHome is home.Coordinator.Send.
func (t *task) sendHome(req *dynamo.Request, _ dynamo.Op) error {
	o, counts := req.Op.(*dynamo.HomeOp), &t.node.w.totals.homes
	c := t.newCall(t.stepRecord(t.rec.commands[0].key), *req)
	recoverable := c.run()
	if recoverable {
		c.runRecovery(recoveredHomeOp{o})
	}
	err := c.Err
	counts[homeRecovered] += b2u(recoverable && err == nil && len(o.Reply) > 0)
	counts[homeAnswered] += b2u(err == nil && len(o.Reply) > 0)
	counts[homeDeclined] += b2u(err == nil && len(o.Reply) == 0)
	return err
}

// serveHome handles a dynamo.EventHome.
func (t *task) serveHome(b *dynamo.HomeBatch) {
	n := t.node
	var replies [][]byte
	t.start(func() error {
		replies = t.coordinator().Serve(b)
		n.w.totals.homes[homeBatched] += b2u(len(replies) > 1)
		n.w.totals.homes[homeLeftOut] += b2u(0 < len(replies) && len(replies) < len(b.Bodies))
		return nil
	}, func(crashed error) {
		if crashed == nil {
			n.step(n.w.partitionOf(b.Slot), func(p *dynamo.Partition) { b.End(p, n.time(), replies) })
		}
	})
}

// spanBatch is a batch of transactions on the keys of a group. Some batches leave out their last members, or all, as a real batch does
// that turns out slow or large.
type spanBatch struct {
	members batchOp
	kept    int
	keys    []int // the keys of the view
}

// batchOf is dynamo.Options.Batch for a home.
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
