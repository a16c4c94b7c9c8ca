package cluster

import (
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/datatype/object"
)

// Keyspace returns the operations that count and list keys.
func (n *Node) Keyspace() *keyspace.Keyspace { return n.keys }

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
