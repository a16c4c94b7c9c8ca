package sim

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/home"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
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
	opts.Batch = n.batchOf
	return &home.Coordinator{
		Host: t, Options: &opts, Send: t.sendHome, Parse: w.parseSpanning, SlotsPerPartition: object.SlotCount / len(n.parts),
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
	rec.spans, rec.atomic = true, rec.write && rec.transacts
	w, o := n.w, n.w.newOp(rec)
	tx := span.Transaction{Op: o, Write: rec.write, ReadLevel: rec.levels[0], WriteLevel: rec.levels[1], SlotOf: o.SlotOf}
	tx.Limits = w.drawSpanLimits(n.spans.random)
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

// recoveredHomeOp implements request.Recoverable.
type recoveredHomeOp struct {
	*request.HomeOp
	request.NoRepeat
}

func (recoveredHomeOp) Abandoned() bool { return false }

// sendHome is home.Coordinator.Send.
func (t *task) sendHome(req *request.Request, _ request.Op) error {
	o, counts := req.Op.(*request.HomeOp), &t.node.w.totals.homes
	c := t.newCall(t.stepRecord(t.rec.commands[0].key), *req)
	recoverable := c.run()
	if recoverable {
		c.runRecovery(recoveredHomeOp{HomeOp: o})
	}
	err := c.Err
	counts[homeRecovered] += b2u(recoverable && err == nil && len(o.Reply) > 0)
	counts[homeAnswered] += b2u(err == nil && len(o.Reply) > 0)
	counts[homeDeclined] += b2u(err == nil && len(o.Reply) == 0)
	return err
}

// serveHome handles a local.EventHome.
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
