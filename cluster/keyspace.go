package cluster

import (
	"slices"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/datatype/object"
)

// Keyspace returns the operations that count and list keys.
func (n *Node) Keyspace() *keyspace.Keyspace { return n.keys }

// awaitMerged implements keyspace.Options.AwaitMerged with a barrier at each slot.
func (n *Node) awaitMerged(slots []object.Slot) error {
	for window := range slices.Chunk(slots, barrierWindow) {
		for try := 1; len(window) > 0; try++ {
			failed := slices.DeleteFunc(n.runBarriers(window), func(c *Call) bool { return c.Err == nil })
			window = nil
			for _, c := range failed {
				if try == barrierTries {
					return c.Err
				}
				window = append(window, c.Slot)
			}
		}
	}
	return nil
}

// Tombstone implements keyspace.Partition.
func (p *partition) Tombstone(db uint8) (object.Stamp, error) {
	if !p.open.Load() {
		return object.Stamp{}, p.unreadable
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.core.DatabaseTombstone(db), nil
}

// AwaitDurable implements keyspace.Partition.
func (p *partition) AwaitDurable() error {
	p.mu.Lock()
	seq := p.core.Applied()
	p.mu.Unlock()
	return p.await(seq, noDeadline)
}

// OpenEntries implements keyspace.Registers.
func (t partitionTable) OpenEntries(slot object.Slot, since object.HLC) (open []object.Stamp, missed bool) {
	p := t.of(slot)
	if !p.open.Load() {
		return nil, true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.core.OpenEntries(since)
}
