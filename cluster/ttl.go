package cluster

import (
	"math"

	"github.com/rondokv/rondo/engine/object"
)

// SampleTTLs calls fn with the time to live, in ms, of up to limit expiring keys that this node stores, from a slot on.
func (n *Node) SampleTTLs(from object.Slot, limit int, fn func(db uint8, ttl int64)) error {
	keys, _, err := n.store.ExpiredCandidates(math.MaxInt64, object.AppendSlotKey(nil, uint16(from)), limit)
	now := n.clock.Read()
	for _, key := range keys {
		rk, bad := object.ParseRowKey(key)
		if bad != nil || len(rk.Sub) > 0 {
			continue
		}
		p := n.partitions.of(rk.Slot)
		p.mu.Lock()
		k := object.KeyState{Database: p.tombstoneLocked(rk.Ref.DB)}
		p.mu.Unlock()
		row, bad := n.store.Get(nil, key)
		if bad != nil || row == nil || k.Row.DecodeRow(row) != nil {
			continue // it was removed meanwhile
		}
		k.Look(now)
		if at := k.ExpireAt(); at != 0 && k.Exists() {
			fn(rk.Ref.DB, at-now.Millis())
		}
	}
	return err
}
