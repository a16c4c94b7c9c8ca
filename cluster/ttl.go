package cluster

import (
	"math/rand/v2"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/engine/object"
)

// ttlSampleBytes is about how many bytes of key rows one sample reads.
const ttlSampleBytes = 32 << 10

// SampleTTLs calls fn with the time to live, in ms, of up to limit expiring keys of each database, from a slot on.
// It reads key rows, because the expiry index would show only the shortest times.
func (n *Node) SampleTTLs(from object.Slot, limit int, fn func(db uint8, ttl int64)) error {
	if n.prefetcher.warmer.Tiered() && n.NowMillis()/1000%60 != 0 {
		return nil // a sample costs requests to the storage tier, so one second of each minute must do
	}
	for db, counts := range n.keys.Databases() {
		s := ttlSample{node: n, db: uint8(db), keys: limit, bytes: ttlSampleBytes, take: fn}
		for slot := from; counts.Expires > 0 && slot < object.SlotCount && s.wantsMore(); slot++ {
			if err := s.readSlot(slot); err != nil {
				return err
			}
		}
	}
	return nil
}

// ttlSample samples one database.
type ttlSample struct {
	node        *Node
	db          uint8
	keys, bytes int // that are left to take and to read
	take        func(db uint8, ttl int64)
}

func (s *ttlSample) wantsMore() bool { return s.keys > 0 && s.bytes > 0 }

func (s *ttlSample) readSlot(slot object.Slot) error {
	n, hash := s.node, uint64(0)
	counts := n.counts.In(slot, s.db)
	if counts.Expires == 0 {
		return nil
	}
	if counts.Bytes > ttlSampleBytes && counts.Keys > counts.Expires { // the first keys may have no expiry
		hash = rand.Uint64N(1 << object.HashBits)
	}
	p := n.partitions.of(slot)
	p.mu.Lock()
	tombstone, now := p.tombstoneLocked(s.db), n.clock.Read()
	p.mu.Unlock()
	lo, hi := object.AppendScanKey(nil, slot, s.db, hash), object.AppendDatabaseKey(nil, slot, s.db+1)
	return keyspace.ScanKeyRows(n.store, lo, hi, func(_ object.RowKey, key, row []byte) (bool, error) {
		s.bytes -= len(key) + len(row)
		k := object.KeyState{Database: tombstone}
		if err := k.Row.DecodeRow(row); err != nil {
			return false, err
		}
		k.Look(now)
		if at := k.ExpireAt(); at != 0 && k.Exists() {
			s.keys--
			s.take(s.db, at-now.UnixMilli())
		}
		return s.wantsMore(), nil
	})
}
