package keyspace

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/coretest"
)

// node is a Keyspace over rows in memory.
type node struct {
	*Keyspace
	counts Counts
	keys   []string // of rows, sorted
	rows   map[string][]byte
	read   atomic.Int64 // rows that scans have seen

	unreachable bool   // although it counts as alive
	asked       func() // is called before it gets a question
}

func (n *node) Tombstone(uint8) (object.Stamp, error) { return object.Stamp{}, nil }
func (n *node) AwaitDurable() error                   { return nil }

type rowsOf struct{ *node }

func (n rowsOf) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	i, _ := slices.BinarySearch(n.keys, string(lo))
	for ; i < len(n.keys) && n.keys[i] < string(hi); i++ {
		n.read.Add(1)
		if !fn([]byte(n.keys[i]), n.rows[n.keys[i]]) {
			break
		}
	}
	return nil
}

// nodes are the members of a ring.
type nodes []*node

func newNodes(t testing.TB, count int) nodes {
	var members []ring.Node
	for i := range count {
		members = append(members, ring.Node{ID: ring.NodeID(i + 1), Weight: 1})
	}
	r, err := ring.Build(members, ring.Options{Replicas: min(count, 3), SlotsPerPartition: 16})
	if err != nil {
		t.Fatal(err)
	}
	all := make(nodes, count)
	for i := range all {
		id, n := object.NodeID(i+1), &node{rows: map[string][]byte{}}
		asks := ask.New(t.Context(), ask.Options{
			Header: func() wire.Header { return wire.Header{Asker: 1} },
			Send: func(to object.NodeID, m wire.Message) bool {
				if all[to-1].unreachable {
					return false
				}
				switch m := m.(type) {
				case *wire.Ask:
					if all[to-1].asked != nil {
						all[to-1].asked()
					}
					all[to-1].o.Asks.Receive(id, m)
				case *wire.Answer:
					all[to-1].o.Asks.Answered(m)
				}
				return true
			},
		})
		n.Keyspace = New(Options{
			ID: id, Rows: rowsOf{n}, Counts: &n.counts, Asks: asks, Ring: func() *ring.Ring { return r },
			Now: func() object.HLC { return object.HLCOf(1000) }, Partition: func(object.Slot) Partition { return n },
			ReadRange: func(_, _ []byte, read func(object.Scanner) error) error { return read(n.o.Rows) },
			Busy:      func(time.Duration) bool { return false }, Registers: slowRegisters{},
			Lost: func(_, _ object.Slot) bool { return false }, Peer: coretest.AllAlive,
		})
		all[i] = n
	}
	return all
}

// store adds keys named prefix and a number to all nodes. Dead keys have an expiry that has passed.
func (all nodes) store(prefix string, count int, alive bool, slotOf func(i int) object.Slot) {
	all.storeWhere(prefix, count, alive, slotOf, func(*node, object.Slot) bool { return true })
}

func (all nodes) storeWhere(prefix string, count int, alive bool, slotOf func(i int) object.Slot, where func(*node, object.Slot) bool) {
	stamp := object.Stamp{HLC: object.HLCOf(1), Node: 1, Inc: 1}
	for i := range count {
		var k object.KeyState
		var m object.Mutation
		if m.Set(0, []byte("v"), 0); !alive {
			m.Expire(0, 500)
		}
		k.Look(stamp.HLC)
		for c := range m.Changes {
			k.Apply(&m.Changes[c], stamp)
		}
		key := string(object.AppendRowKey(nil, object.Secret{}, slotOf(i), object.KeyRef{Name: fmt.Append(nil, prefix, i)}, nil))
		for _, n := range all {
			if !where(n, slotOf(i)) {
				continue
			}
			n.rows[key] = k.Row.AppendRow(nil)
			n.counts.Add(slotOf(i), 0, Tally{Keys: 1})
			n.counts.AddName([]byte(key), true)
		}
	}
	for _, n := range all {
		n.keys = slices.Sorted(maps.Keys(n.rows))
	}
}

func spread(i int) object.Slot { return object.Slot(i * 131 % object.SlotCount) }

func onEachRing(t *testing.T, test func(t *testing.T, all nodes)) {
	for _, count := range []int{1, 3} {
		t.Run(fmt.Sprint(count, " nodes"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newNodes(t, count)) })
		})
	}
}

func TestScopes(t *testing.T) {
	onEachRing(t, func(t *testing.T, all nodes) {
		const keys = 500
		all.store("key", keys-1, true, spread)
		all.store("last", 1, true, func(int) object.Slot { return object.SlotCount - 1 })
		for scope, askers := range map[Scope]nodes{All: all[:1], Own: all} {
			for _, count := range []int{1, 7, 1000} {
				seen, returned, size := map[string]bool{}, 0, int64(0)
				for _, n := range askers {
					for cursor, first := uint64(0), true; first || cursor != 0; first = false {
						next, err := n.Scan(scope, 0, cursor, count, func(name []byte, _ object.Type) { seen[string(name)], returned = true, returned+1 })
						if err != nil || next != 0 && next <= cursor {
							t.Fatalf("cursor %d after %d: %v", next, cursor, err)
						}
						cursor = next
					}
					own, err := n.Size(scope, 0)
					if size += own; err != nil {
						t.Fatal(err)
					}
				}
				if len(seen) != keys || returned != keys || size != keys {
					t.Errorf("scope %d, count %d: %d keys in %d names, size %d", scope, count, len(seen), returned, size)
				}
			}
		}
	})
}

// One page of a SCAN does not read all dead rows that lie before the next living key.
func TestScanLimitsItsWork(t *testing.T) {
	onEachRing(t, func(t *testing.T, all nodes) {
		all.store("dead", 5000, false, spread)
		next, err := all[0].Scan(All, 0, 0, 10, func(name []byte, _ object.Type) { t.Errorf("%s is dead", name) })
		if err != nil || next == 0 || all[0].read.Load() > 10*scanEffort+1 {
			t.Errorf("cursor %d after %d rows: %v", next, all[0].read.Load(), err)
		}
	})
}

// Keys with one hash tag, or in a one-slot database, are not behind one gap that hides all but the first.
func TestRandomKeyWithinOneSlot(t *testing.T) {
	onEachRing(t, func(t *testing.T, all nodes) {
		all.store("key", 1000, true, func(int) object.Slot { return 77 })
		for _, n := range all {
			seen := map[string]bool{}
			for range 50 {
				name, ok, err := n.RandomKey(All, 0)
				if seen[string(name)] = true; !ok || err != nil {
					t.Fatal(ok, err)
				}
			}
			if len(seen) < 10 {
				t.Errorf("50 draws gave %d keys", len(seen))
			}
		}
	})
}

// BenchmarkSize is what the known sum saves a standalone node: a member of a cluster adds up its slots.
func BenchmarkSize(b *testing.B) {
	for _, count := range []int{1, 2} {
		b.Run(fmt.Sprint(count, " nodes"), func(b *testing.B) {
			all := newNodes(b, count)
			all.store("key", 50_000, true, spread)
			for b.Loop() {
				if _, err := all[0].Size(Own, 0); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// The server reports an error of an unknown type as a failed store, so a node that does not answer must give an UnavailableError.
func TestSizeWithoutAnAnswer(t *testing.T) { synctest.Test(t, testSizeWithoutAnAnswer) }

func testSizeWithoutAnAnswer(t *testing.T) {
	all := newNodes(t, 3)
	all[1].unreachable = true
	var unavailable *quorum.UnavailableError
	if _, err := all[0].At(quorum.Choice{Level: quorum.All}, nil).Size(All, 0); !errors.As(err, &unavailable) {
		t.Errorf("got %v, want an UnavailableError", err)
	}
}

// Every slot is counted at exactly one node, whenever another node comes back during the count.
func TestSizeWhileANodeComesBack(t *testing.T) { synctest.Test(t, testSizeWhileANodeComesBack) }

func testSizeWhileANodeComesBack(t *testing.T) {
	all := newNodes(t, 3)
	all.store("key", 1000, true, spread)
	for _, downFor := range []int{1, 10, 500} {
		looks := 0
		all[0].o.Peer = coretest.Alive(func(id object.NodeID) bool {
			if id == 3 {
				looks++
			}
			return id != 3 || looks > downFor
		})
		if size, err := all[0].Size(All, 0); size != 1000 || err != nil {
			t.Errorf("node 3 is down for %d checks: size %d, %v", downFor, size, err)
		}
	}
}

// AddName adds a key's hash to the digest of its slot, or subtracts it if the key is not stored any more. key is the engine key of its
// row. REQUIRES: Add has counted the change.
func (c *Counts) AddName(key []byte, stored bool) {
	slot, db, keyHash := object.ParseScanKey(key)
	if !stored {
		keyHash = -keyHash
	}
	c.Replace(slot, db, c.In(slot, db), c.Digest(slot, db)+keyHash)
}
