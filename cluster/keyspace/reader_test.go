package keyspace

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// client finds all keys except those that begin with x, which are deleted.
type client struct{ reads int }

func (*client) Slot(k object.KeyRef) object.Slot { return slotOfName(k) }
func (*client) Stopped() error                   { return nil }

func (c *client) ReadTypes(_ uint8, keys []*Listed) error {
	c.reads += len(keys)
	for _, k := range keys {
		if k.Name[0] == 'x' {
			k.Type = object.TypeNone
		}
	}
	return nil
}

func (n *node) atQuorum(c *client) Reader { return n.At(quorum.Choice{Level: quorum.Quorum}, c) }

func lastSlot(int) object.Slot { return object.SlotCount - 1 }

func (all nodes) rowsRead() (sum int64) {
	for _, n := range all {
		sum += n.read.Load()
	}
	return sum
}

func wantSize(t *testing.T, r Reader, want int64) {
	t.Helper()
	size, err := r.Size(All, 0)
	if size != want || err != nil {
		t.Errorf("size %d, want %d: %v", size, want, err)
	}
}

func wantKeys(t *testing.T, r Reader, count, want int) {
	t.Helper()
	seen := map[string]bool{}
	for cursor, first := uint64(0), true; first || cursor != 0; first = false {
		next, err := r.Scan(All, 0, cursor, count, func(name []byte, _ object.Type) {
			if name[0] == 'x' || seen[string(name)] {
				t.Fatalf("%s is deleted, or listed twice", name)
			}
			seen[string(name)] = true
		})
		if err != nil || next != 0 && next <= cursor {
			t.Fatalf("cursor %d after %d: %v", next, cursor, err)
		}
		cursor = next
	}
	if len(seen) != want {
		t.Errorf("COUNT %d lists %d keys, want %d", count, len(seen), want)
	}
}

func TestReplicaThatIsBehind(t *testing.T) {
	for _, thirdDown := range []bool{false, true} {
		t.Run(fmt.Sprint("third down: ", thirdDown), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				all, cl := newNodes(t, 3), new(client)
				all.store("a", 100, true, spread)
				all.store("d", 20, false, spread)
				all[1:].store("b", 60, true, spread)
				all[1:].store("h", 1200, true, lastSlot)
				all[:1].store("x", 30, true, spread)
				all[2].unreachable = thirdDown
				for _, count := range []int{7, 5000} {
					wantKeys(t, all[0].atQuorum(cl), count, 1360)
				}
				size, err := all[0].atQuorum(cl).Size(All, 0)
				if size < 1360 || size > 1380 || err != nil { // expired keys may count
					t.Errorf("size %d: %v", size, err)
				}
				if !thirdDown && cl.reads > 0 {
					t.Errorf("%d keys were read although a majority agrees", cl.reads)
				}
			})
		})
	}
}

// Replicas that agree need one question. The third node is asked only in place of a node that does not answer.
func TestThreeNodesAskOnePeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newNodes(t, 3)
		all.store("a", 50, true, spread)
		var questions [3]int
		for i, n := range all {
			n.asked = func() { questions[i]++ }
		}
		for _, want := range [][3]int{{0, 2, 0}, {0, 2, 2}} {
			wantSize(t, all[0].atQuorum(new(client)), 50)
			wantKeys(t, all[0].atQuorum(new(client)), 100, 50)
			if questions != want {
				t.Errorf("the nodes got %v questions, want %v", questions, want)
			}
			all[1].unreachable = true
		}
	})
}

// After a rolling restart all replicas can have the same wrong count.
func TestEqualCountsOfDifferentKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newNodes(t, 3)
		for i, prefix := range []string{"a", "b", "c"} {
			nodes{all[i], all[(i+1)%3]}.store(prefix, 10, true, spread)
		}
		wantSize(t, all[0].atQuorum(new(client)), 30)
	})
}

// The replicas of a busy slot never have the same keys at the same moment.
func TestSizeUnderWritesReadsNoRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newNodes(t, 2)
		all.store("h", 3000, true, lastSlot)
		created := 0
		all[1].asked = func() {
			for range 5 {
				all[:1].store(fmt.Sprint("h", created, "-"), 1, true, lastSlot)
				if created >= 2 {
					all[1:].store(fmt.Sprint("h", created-2, "-"), 1, true, lastSlot)
				}
				created++
			}
		}
		size, err := all[0].atQuorum(new(client)).Size(All, 0)
		if size < 3000 || size > int64(3000+created) || err != nil || all.rowsRead() > 0 {
			t.Errorf("size %d after %d rows: %v", size, all.rowsRead(), err)
		}
	})
}

func TestSizeWhileNodesCount(t *testing.T) { synctest.Test(t, testSizeWhileNodesCount) }

func testSizeWhileNodesCount(t *testing.T) {
	all := newNodes(t, 3)
	all.store("a", 50, true, spread)
	all[0].counts.BeginRecount()
	wantSize(t, all[0].atQuorum(new(client)), 50)
	all[1].counts.BeginRecount()
	_, err := all[2].atQuorum(new(client)).Size(All, 0)
	if !errors.Is(err, ErrCounting) || all.rowsRead() > 0 {
		t.Errorf("%v after %d rows", err, all.rowsRead())
	}
}

// Nodes 2 and 3 have given their partitions to node 1 and deleted their rows. They must not outvote it while it has the old ring.
func TestFormerOwnersDoNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newNodes(t, 3)
		all[:1].store("a", 50, true, spread)
		before := all[0].o.Ring()
		after, err := ring.Rebuild(before, before.Members()[:1], ring.Options{Replicas: 1, SlotsPerPartition: 16})
		if err != nil {
			t.Fatal(err)
		}
		var questions atomic.Int64
		for _, n := range all[1:] {
			n.o.Ring, n.asked = func() *ring.Ring { return after }, func() { questions.Add(1) }
		}
		all[0].o.Ring = func() *ring.Ring {
			if questions.Load() < 6 {
				return before
			}
			return after
		}
		wantSize(t, all[0].atQuorum(new(client)), 50)
		questions.Store(0)
		wantKeys(t, all[0].atQuorum(new(client)), 100, 50)
	})
}

func BenchmarkAtQuorum(b *testing.B) {
	all := newNodes(b, 3)
	all.store("a", 50_000, true, spread)
	r := all[0].atQuorum(new(client))
	for name, run := range map[string]func() error{
		"DBSIZE": func() error { _, err := r.Size(All, 0); return err },
		"KEYS":   func() error { return r.Keys(All, 0, func([]byte) bool { return true }) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				err := run()
				if err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// The replicas have the same latest change and one member each, but together they have removed all members.
func TestVersionsOfAnEmptiedSet(t *testing.T) {
	keys := newNodes(t, 1)[0]
	version := func(removed string) uint64 {
		var m object.Mutation
		for _, member := range []string{"a", "b", "c"} {
			m.SetElement(0, object.Member([]byte(member)), nil)
		}
		m.DropElement(0, object.Member([]byte(removed)))
		m.DropElement(0, object.Member([]byte("c")))
		k := object.KeyState{Secret: new(object.Secret)}
		for i := range m.Changes {
			k.Apply(&m.Changes[i], object.Stamp{HLC: object.HLCOf(1), Node: 1, Inc: 1}.Tick(i))
		}
		return keys.versionOf(&k)
	}
	if version("a") == version("b") {
		t.Error("the replicas agree, so the set is listed")
	}
}
