package cluster

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/readahead"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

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
	earlier *[]*Call        // see Call.Earlier
	running *dynamo.Request // nil during a rehearsal
	runs    int
}

// newTierWait returns nil on a node without a tier.
func newTierWait(n *Node, earlier *[]*Call) *tierWait {
	if w := n.prefetcher.warmer; w.Tiered() {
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
	h, needs := t.rehearsalOf(c), dynamo.NeedsOf(c.Op)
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
func (t *tierWait) rehearseMessage(m wire.Message, op dynamo.Op) {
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
