package expiry

import (
	"math/rand/v2"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/datatype/object"
)

// ttlSampleBytes is about how many bytes of key rows one sample reads.
const ttlSampleBytes = 32 << 10

// SampleTTLs implements cluster.Node.SampleTTLs. It reads key rows, because the expiry index would show only the shortest times.
func SampleTTLs(o *Options, keys *keyspace.Keyspace, from object.Slot, limit int, fn func(db uint8, ttl int64)) error {
	if o.Warmer.Tiered() && o.View.Clock.Read().UnixMilli()/1000%60 != 0 {
		return nil // a sample costs requests to the storage tier, so one second of each minute must do
	}
	for db, counts := range keys.Databases() {
		s := ttlSample{Options: o, db: uint8(db), keys: limit, bytes: ttlSampleBytes, take: fn}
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
	*Options
	db          uint8
	keys, bytes int // that are left to take and to read
	take        func(db uint8, ttl int64)
}

func (s *ttlSample) wantsMore() bool { return s.keys > 0 && s.bytes > 0 }

func (s *ttlSample) readSlot(slot object.Slot) error {
	counts, hash := s.Counts.In(slot, s.db), uint64(0)
	if counts.Expires == 0 {
		return nil
	}
	if counts.Bytes > ttlSampleBytes && counts.Keys > counts.Expires { // the first keys may have no expiry
		hash = rand.Uint64N(1 << object.HashBits)
	}
	tombstone, now := tombstoneOf(s.partitionOf(slot), s.db), s.View.Clock.Read()
	lo, hi := object.AppendScanKey(nil, slot, s.db, hash), object.AppendDatabaseKey(nil, slot, s.db+1)
	return keyspace.ScanKeyRows(s.Store, lo, hi, func(_ object.RowKey, key, row []byte) (bool, error) {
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
