package cluster

import (
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// occupancy says, by partition, which databases may have keys. A flush needs no tombstone for the other databases.
type occupancy []object.DBSet

const allDatabases = object.DBSet(1<<object.DBCount - 1)

// occupancyFinder finds the occupancy of a whole cluster.
type occupancyFinder struct {
	partitions []partition
	counts     *keyspace.Counts
	asks       *ask.Exchange
	ring       func() *ring.Ring
}

// find returns the occupancy of all members together. If one does not answer, all databases count as occupied: that member may have rows or
// hints that no other member has. A slow member gets the full timeout, since a flush of all partitions would slow it down further.
//
// Members answer at different times, so a hint may be delivered after its target has answered and before its keeper does. A second pass finds
// these rows at the target.
func (f *occupancyFinder) find() occupancy {
	r := f.ring()
	sum := make(occupancy, len(f.partitions))
	for range 2 {
		if !f.pass(r, sum) {
			return slices.Repeat(occupancy{allDatabases}, len(sum))
		}
	}
	return sum
}

// pass adds the occupancy of each member to sum. It reports whether all have answered for the same ring.
func (f *occupancyFinder) pass(r *ring.Ring, sum occupancy) bool {
	if len(f.asks.Peers()) < len(r.Members())-1 {
		return false
	}
	answers := 0
	add := func(answer []byte, err error) {
		if err != nil || len(answer) != 8+2*len(sum) || ring.Epoch(binary.BigEndian.Uint64(answer)) != r.Epoch() {
			return
		}
		answers++
		for i := range sum {
			sum[i] |= object.DBSet(binary.BigEndian.Uint16(answer[8+2*i:]))
		}
	}
	add(f.answer(0, nil))
	f.asks.AskAll(ask.Occupancy, nil, ask.Timeout, add)
	return answers == len(r.Members())
}

// answer is the handler of ask.Occupancy.
func (f *occupancyFinder) answer(object.NodeID, []byte) ([]byte, error) {
	r := f.ring()
	answer := binary.BigEndian.AppendUint64(make([]byte, 0, 8+2*len(f.partitions)), uint64(r.Epoch()))
	for i := range f.partitions {
		answer = binary.BigEndian.AppendUint16(answer, uint16(f.occupied(r, &f.partitions[i])))
	}
	return answer, nil
}

// occupied returns the databases that may have keys at this node. It trusts the counts only if the partition is at rest.
func (f *occupancyFinder) occupied(r *ring.Ring, p *partition) (dbs object.DBSet) {
	idle := p.mu.TryLock()
	if !idle {
		return allDatabases
	}
	defer p.mu.Unlock()
	if !p.open.Load() || p.dark || p.inventory.Counting() || !p.core.AtRest() || p.durable.Load() < p.core.Applied() || r.Moving(ring.Partition(p.number)) != nil {
		return allDatabases
	}
	slots := r.SlotsPerPartition()
	for db := range uint8(object.DBCount) {
		for i := 0; i < slots && f.counts.Keys(db) != 0 && !dbs.Has(db); i++ {
			if f.counts.In(object.Slot(p.number*slots+i), db).Keys != 0 {
				dbs |= object.DBSetOf(db)
			}
		}
	}
	return dbs
}
