package cluster

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/keyspace/expiry"
	"github.com/rondokv/rondo/cluster/readahead"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

func newWarmer(n *Node, o *Options) *readahead.Warmer {
	w := readahead.New(o.Engine, n.secret)
	if o.Tier != nil {
		w.UseTier(n.store, func(m wire.Message, op request.Op) { newTierWait(n, nil).rehearseMessage(m, op) })
	}
	return w
}

// warm waits for the rows that the call will read on this node. A cluster's calls on several slots wait in their parts.
func (c *Call) warm(n *Node) {
	w, v := n.warmer, n.view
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

// Tiered reports whether the node has a storage tier.
func (n *Node) Tiered() bool { return n.warmer.Tiered() }

// FetchAhead begins to fetch the row of a key that a pipeline will need, if this node stores it. It does not wait. REQUIRES: Tiered.
func (n *Node) FetchAhead(key object.KeyRef, slot object.Slot) {
	if r := n.view.Ring(); r.Holds(r.PartitionOf(ring.Slot(slot)), ring.NodeID(n.id)) {
		n.warmer.FetchKey(slot, key)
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

const (
	// coldRuns is how often an operation is refused for cold rows, and coldProbes how often one visit of a rehearsal. After that the
	// operation waits under its locks, so it ends even if other clients keep changing which rows it needs.
	coldRuns   = 8
	coldProbes = 128
)

// tierWait lets one operation wait for the storage tier with no partition locked. See docs/design/node.md, "Reads from the tier".
type tierWait struct {
	node    *Node
	reader  readahead.Reader
	earlier *[]*Call         // see Call.Earlier
	running *request.Request // nil during a rehearsal
	runs    int
}

// newTierWait returns nil on a node without a tier.
func newTierWait(n *Node, earlier *[]*Call) *tierWait {
	if w := n.warmer; w.Tiered() {
		return &tierWait{node: n, reader: w.Reader(), earlier: earlier}
	}
	return nil
}

// refuses reports whether the present read may fail. A read for a batch may not, since a discarded batch empties the node's caches.
func (t *tierWait) refuses() bool {
	return t.running == nil || t.runs < coldRuns && t.running.Evaluating()
}

// await waits for a refused read, and reports whether there was one.
func (t *tierWait) await() bool {
	if !t.reader.Refused() {
		return false
	}
	commitEarlier(t.earlier, t.node.commitWaiters)
	t.reader.Wait()
	return true
}

// commitEarlier comes before a wait for the tier, because other clients' reads wait until the earlier writes of a pipeline are durable.
func commitEarlier(earlier *[]*Call, waiters commitWaiters) {
	if earlier != nil {
		commitCalls(*earlier, waiters)
	}
}

// fetch follows a run that has ended with err. If a refused read was the cause, it fetches the call's rows, and the call must run again.
func (t *tierWait) fetch(c *Call, err error) (again bool) {
	t.running = nil
	if refused := t.await(); !refused || err == nil {
		return false
	}
	t.runs++
	t.rehearsalOf(c).Run()
	return true
}

func (t *tierWait) rehearsalOf(c *Call) *dynamo.Rehearsal {
	h, n := t.rehearsal(c.slotOf), t.node
	h.Op, h.Write, h.ReadsLong = c.Op, c.Write, c.ReadsLong && c.Multi == nil
	h.Slot, h.ReadLevel, h.WriteLevel = c.Slot, c.ReadLevel, c.WriteLevel
	if m := c.Multi; m != nil && m.Program != nil && m.Program.NeedsAll() {
		h.Keyspace = keyspace.Locked{Keys: n.keys, SlotOf: m.SlotOf, Tombstone: func(slot object.Slot, db uint8) object.Stamp {
			p := n.partitions.of(slot)
			p.mu.Lock()
			defer p.mu.Unlock()
			return p.tombstoneLocked(db)
		}}
	}
	return h
}

func (t *tierWait) rehearsal(slotOf func(object.KeyRef) object.Slot) *dynamo.Rehearsal {
	return &dynamo.Rehearsal{Visit: func(key object.KeyRef, probe, keep dynamo.KeyLoad) (err error) {
		for range coldProbes {
			err = t.visit(slotOf(key), probe, keep)
			if refused := t.await(); !refused {
				break
			}
		}
		return err
	}}
}

func (t *tierWait) visit(slot object.Slot, probe, keep dynamo.KeyLoad) error {
	p := t.node.partitions.of(slot)
	if !p.open.Load() {
		return p.unreadable
	}
	p.mu.Lock()
	defer p.unlock()
	defer p.returnLocked(p.borrowLocked(), nil)
	p.present, p.tier = t.node.clock.Physical(), t
	err := probe(p.core, slot)
	p.tier = nil
	switch {
	case t.reader.Refused():
		return readahead.ErrCold
	case err != nil || keep == nil:
		return err
	}
	return keep(p.core, slot)
}

// rehearseCall fetches the rows of a call in one slot of a cluster. It evaluates only a copy of the operation, since an evaluation fixes a
// script's time and adds to the rows that the replicas compare.
func (t *tierWait) rehearseCall(c *Call) {
	h, needs := t.rehearsalOf(c), c.Op.Needs()
	if dynamo.Searches(c.Op) && needs.Forward != nil && needs.Bytes <= readahead.MaxParsed {
		op, err := t.node.partitions.of(c.Slot).Parse(c.Slot, needs.Forward.AppendBody(nil))
		if err == nil {
			h.Op = op
			h.Run()
			return
		}
	}
	h.Load(new(c.Op.Reads()))
}

// rehearseMessage is a readahead.Rehearse. op is a copy too, since the core parses the message again.
func (t *tierWait) rehearseMessage(m wire.Message, op request.Op) {
	switch m := m.(type) {
	case *wire.Read:
		t.rehearsalIn(m.Slot).LoadAsked(m)
	case *wire.Forward:
		t.rehearsalIn(m.Slot).RunForwarded(m, op)
	}
}

func (t *tierWait) rehearsalIn(slot object.Slot) *dynamo.Rehearsal {
	return t.rehearsal(func(object.KeyRef) object.Slot { return slot })
}

// loadRanges fetches the ranges of a request over several slots from the tier.
func (r *slotReplica) loadRanges(ranges []readahead.KeyRanges) {
	for i := range ranges {
		slot := ranges[i].Slot
		newTierWait(r.partitions.of(slot).node, nil).rehearsalIn(slot).Load(&ranges[i].Reads)
	}
}
