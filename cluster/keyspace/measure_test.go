package keyspace

import (
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

func (n *node) measureAll(sample int64, prefixes ...string) *Measurement {
	var names [][]byte
	for _, p := range prefixes {
		names = append(names, []byte(p))
	}
	m := n.Measure(names, sample)
	for !m.Done() {
		m.Step()
	}
	return m
}

func isReplica(n *node, slot object.Slot) bool {
	return slices.Contains(n.o.Ring().Lookup(ring.Slot(slot)), ring.NodeID(n.o.ID))
}

func keysOf(shares []Share) (keys []int64) {
	for _, s := range shares {
		keys = append(keys, s.Keys)
	}
	return keys
}

// brokenRows fails each scan from a point on.
type brokenRows struct {
	rowsOf
	after int64 // rows
}

func (b brokenRows) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	if b.read.Load() >= b.after {
		return errors.New("damaged")
	}
	return b.rowsOf.Scan(lo, hi, fn)
}

func TestMeasurementCountsEachKeyOnce(t *testing.T) {
	for name, fault := range map[string]func(all nodes){
		"all nodes are up":    func(nodes) {},
		"two nodes are down":  func(all nodes) { all[1].unreachable, all[2].unreachable = true, true },
		"a scan fails midway": func(all nodes) { all[1].o.Rows = brokenRows{rowsOf{all[1]}, 100} },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				all := newNodes(t, 5)
				all.storeWhere("a:", 700, true, spread, isReplica)
				all.storeWhere("a:long:", 3000, true, lastSlot, isReplica)
				all.storeWhere("a:expired", 50, false, spread, isReplica)
				all.storeWhere("z", 30, true, spread, isReplica)
				fault(all)
				m := all[0].measureAll(10_000, "a:", "a:long:", "unused")
				if got := keysOf(m.Shares[0]); !slices.Equal(got, []int64{700, 3000, 0, 30}) || m.Unread != 0 || !m.Sampled.Empty() {
					t.Errorf("keys %v, %d unread partitions, sampled %v", got, m.Unread, m.Sampled)
				}
				if len(m.Largest) != MaxLargest || len(m.Largest[MaxLargest-1].Name) != len("a:long:1000") {
					t.Errorf("the largest keys have the longest names, but they are %v", m.Largest)
				}
			})
		})
	}
}

func TestMeasurementReportsUnreadPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newNodes(t, 5)
		for _, n := range all[1:] {
			n.unreachable = true
		}
		want := 0
		for slot := object.Slot(0); slot < object.SlotCount; slot += 16 {
			if !isReplica(all[0], slot) {
				want++
			}
		}
		if got := all[0].measureAll(0).Unread; got != want || want == 0 {
			t.Errorf("%d unread partitions, want %d", got, want)
		}
	})
}

// One prefix has one hash tag, so a sample of slots would miss it or multiply it.
func TestSampleIsUnbiasedAndSmall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const each, sample = 20_000, 10_000
		all := newNodes(t, 1)
		all.store("{tag}", each, true, lastSlot)
		all.store("spread", each, true, func(i int) object.Slot { return spread(i % 500) })
		m := all[0].measureAll(sample, "{tag}", "spread")
		for _, keys := range keysOf(m.Shares[0]) {
			if math.Abs(float64(keys-each)) > 0.05*each {
				t.Errorf("an estimate of %d for %d keys", keys, each)
			}
		}
		if len(m.Shares[0]) != 2 || !m.Sampled.Has(0) || all.rowsRead() > sample*12/10 {
			t.Errorf("%v after %d rows, sampled %v", m.Shares[0], all.rowsRead(), m.Sampled)
		}
	})
}

func TestSampleFindsAKeyThatDominatesItsSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newNodes(t, 1)
		n := all[0]
		all.store("small", 10_000, true, func(i int) object.Slot { return spread(i % 100) })
		all.store(strings.Repeat("h", 1<<20), 1, true, func(int) object.Slot { return spread(7) })
		for key := range maps.Keys(n.rows) {
			slot, _, _ := object.ParseScanKey([]byte(key))
			n.counts.Add(slot, 0, Tally{Bytes: int64(len(key) + len(n.rows[key]))})
		}
		m := n.measureAll(200)
		huge := m.Largest[0]
		if got, want := float64(m.Shares[0][0].Bytes), float64(n.counts.Bytes()); huge.NameBytes != 1<<20+1 || len(huge.Name) != largeNameBytes || math.Abs(got-want) > want/10 {
			t.Errorf("%.0f bytes, want %.0f; the largest key has a name of %d bytes", got, want, huge.NameBytes)
		}
	})
}
