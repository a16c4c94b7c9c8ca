package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/engine/object"
)

// primaryOfSome is a node that leads only some slots. It panics if it is asked to delete a key.
type primaryOfSome struct {
	evict.Node
	slots map[object.Slot]bool
}

func (p primaryOfSome) IsPrimary(slot object.Slot) bool { return p.slots[slot] }

func (primaryOfSome) Tombstones(object.Slot) (none [object.DBCount]object.Stamp) { return none }

// A node without a key to evict takes writes while other primaries can evict keys that it stores.
func TestLimitWhereOthersEvict(t *testing.T) {
	for _, tc := range []struct {
		name    string
		policy  evict.Policy
		leads   bool          // the node is the primary of a key without an expiry
		ttl     time.Duration // of all other keys
		percent int64         // the data as a part of the limit
		full    bool
	}{
		{"primary of nothing", evict.AllKeysLRU, false, 0, 200, false},
		{"primary of nothing, volatile", evict.VolatileLRU, false, time.Hour, 110, false},
		{"primary of no expiring key", evict.VolatileLRU, true, time.Hour, 110, false},
		{"far above the limit", evict.VolatileLRU, true, time.Hour, 130, true},
		{"no key expires", evict.VolatileLRU, false, 0, 110, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := newHeldStore()
				b := start(t, store, nil, 0)
				defer b.node.Close()
				b.set(0, "lasting", "v", 0)
				host := primaryOfSome{slots: map[object.Slot]bool{}}
				for slot := range object.Slot(object.SlotCount) {
					host.slots[slot] = tc.leads && b.node.counts.In(slot, 0).Keys > 0
				}
				for i := range 100 {
					b.set(0, fmt.Sprint("other", i), "v", tc.ttl)
				}
				e := evict.New(evict.Options{Node: host, Counts: &b.node.counts, Rows: store, SlotsPerPartition: 1, Now: func() object.HLC { return 0 }})
				e.SetLimit(evict.Limit{Bytes: b.node.DataBytes() * 100 / tc.percent, Policy: tc.policy.String(), Samples: 5})
				go e.Run(t.Context())
				synctest.Wait()
				if e.Full() != tc.full || e.Behind() {
					t.Errorf("full: %v, want %v; writes are throttled: %v", e.Full(), tc.full, e.Behind())
				}
			})
		})
	}
}
