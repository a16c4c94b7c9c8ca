package cluster

import (
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/cluster/keyspace/expiry"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// Expirer returns the part of the node that removes expired keys and fields.
func (n *Node) Expirer() *expiry.Expirer { return &n.sweeper.Expirer }

// SampleTTLs calls fn with the time to live, in ms, of up to limit expiring keys of each database, from a slot on.
func (n *Node) SampleTTLs(from object.Slot, limit int, fn func(db uint8, ttl int64)) error {
	return expiry.SampleTTLs(&n.sweeper.Options, n.keys, from, limit, fn)
}

func newSweeper(n *Node, o *Options) *expiry.Sweeper {
	return expiry.NewSweeper(expiry.Options{
		View: n.view, Store: n.store, Left: n.left, Counts: &n.counts, Warmer: n.warmer, Asks: n.asks, Logger: n.log,
		Partition: func(i int) expiry.Partition { return &n.partitions[i] },
		NewWriter: func() expiry.Writer { return &backgroundWriter{node: n} }, Workers: o.Sizes.Expirers,
		Policy: func() evict.Policy { return n.evictor.Policy() }, Rules: o.Rules,
	})
}

// backgroundWriter runs one goroutine's writes for expiry, eviction or purges. They take the same path as the writes of clients.
type backgroundWriter struct {
	node    runner
	started []*Call
}

// Start implements expiry.Writer.
func (w *backgroundWriter) Start(slot object.Slot, op request.Op, level quorum.Level) {
	at := quorum.Choice{Level: level}
	c := &Call{Request: request.Request{Op: op, Slot: slot, Write: true, ReadLevel: at, WriteLevel: at, Aside: true}}
	w.node.Start(c)
	w.started = append(w.started, c)
}

// Finish implements expiry.Writer.
func (w *backgroundWriter) Finish(ended func(i int, err error)) {
	w.node.Finish(w.started)
	for i, c := range w.started {
		ended(i, c.Err)
		c.Reset() // the next writes reuse the memory of the rows that this write has read
	}
	clear(w.started)
	w.started = w.started[:0]
}
