package cluster

import (
	"github.com/rondokv/rondo/cluster/internal/expiry"
	"github.com/rondokv/rondo/cluster/internal/readahead"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Disk lets a node wait for the disk before it locks a partition. engine.Warmer implements it.
type Disk = readahead.Disk

// warm waits for the rows that the call will read on this node. A cluster's calls on several slots wait in their parts.
func (c *Call) warm(n *Node) {
	w, v := n.prefetcher.warmer, n.view
	if !w.Cold() {
		return
	}
	c.tier = newTierWait(n, c.Earlier)
	switch r := v.Ring(); {
	case c.MultiRead != nil, c.Multi != nil && !v.Alone():
		return
	case v.Alone():
	case c.Write && !v.IsPrimary(c.Slot), !r.Holds(r.PartitionOf(ring.Slot(c.Slot)), ring.NodeID(v.ID)):
		return // it is forwarded
	}
	rows := w.Rows()
	rows.AddOp(c.Op, c.slotOf)
	if _, sweeps := c.Op.(*expiry.Op); sweeps && c.tier != nil {
		rows.SkipHead(0, object.Stamp{HLC: v.Clock.Read()})
	}
	if pending := c.tier != nil && w.Fetch(rows); pending {
		commitEarlier(c.Earlier, n.commitWaiters)
	}
	w.Wait(rows)
	// In a cluster, later steps load the rows too, and these cannot start again.
	if c.tier != nil && !v.Alone() && readahead.NeedsRehearsal(c.Op) {
		c.tier.rehearseCall(c)
	}
	c.Present = 0 // the disk may have taken long
}

func (c *Call) slotOf(key object.KeyRef) object.Slot {
	if c.Multi != nil {
		return c.Multi.SlotOf(key)
	}
	return c.Slot
}

// Tiered reports whether the node has a storage tier, and a Disk to fetch from it.
func (n *Node) Tiered() bool { return n.prefetcher.warmer.Tiered() && n.prefetcher.warmer.Cold() }

// FetchAhead begins to fetch the row of a key that a pipeline will need, if this node stores it. It does not wait. REQUIRES: Tiered.
func (n *Node) FetchAhead(key object.KeyRef, slot object.Slot) {
	if r := n.view.Ring(); r.Holds(r.PartitionOf(ring.Slot(slot)), ring.NodeID(n.id)) {
		n.prefetcher.warmer.FetchKey(slot, key)
	}
}

// warm waits for the rows of a request.
func (r *slotReader) warm(m *wire.MultiRead) {
	w := r.prefetcher.warmer
	if !w.Cold() {
		return
	}
	rows := w.Rows()
	for i := range m.Slots {
		s := &m.Slots[i]
		for key, ref := range s.Keys {
			rows.AddKeyRow(s.Slot, ref, !s.States)
			if key < len(s.Elements) && w.Tiered() {
				rows.AddRefs(s.Slot, ref, s.Elements[key])
			}
		}
	}
	r.waitFor(rows)
}

// waitFor waits for the named rows of a request over several slots, and then for its ranges.
func (r *slotReader) waitFor(rows *readahead.Rows) {
	ranges := rows.Ranges
	r.prefetcher.warmer.Wait(rows)
	for i := range ranges {
		slot := ranges[i].Slot
		newTierWait(r.partitions.of(slot).node, nil).rehearsalIn(slot).Load(&ranges[i].Reads)
	}
}

// receiveWarmed runs the step of a message that has waited for the disk.
func (in *Inbox) receiveWarmed(from object.NodeID, m wire.Message) {
	p, at := in.router.partitions.namedBy(m), readClocks(in.view)
	in.ticker.Standstill.Check(at.now)
	if postponed := p.backlog.Load() != nil && in.postpone(p, from, m, &at); !postponed {
		in.commitWaiters.hand(p.receive(from, m, &at, nil))
	}
}

// watchedRows counts the scans under a partition's lock that read from the disk.
type watchedRows struct {
	object.Rows
	warmer *readahead.Warmer
}

func (w *watchedRows) Scan(lo, hi []byte, fn func(key, row []byte) bool) (err error) {
	w.warmer.WatchScan(func() { err = w.Rows.Scan(lo, hi, fn) })
	return err
}

func (w *watchedRows) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) (err error) {
	w.warmer.WatchScan(func() { err = w.Rows.ScanBack(lo, hi, fn) })
	return err
}

// watch returns where a scan under the lock reads.
func (f *prefetcher) watch(rows object.Rows) object.Rows {
	if f.warmer.Cold() {
		return &watchedRows{rows, f.warmer}
	}
	return rows
}
