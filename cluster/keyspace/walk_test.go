package keyspace

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

const shardedNodes = 12

// sharded is a cluster in which each node stores only the keys of its partitions.
type sharded struct {
	nodes
	t         *testing.T
	questions atomic.Int64
}

// onSharded runs a test on a new cluster, on a virtual clock.
func onSharded(t *testing.T, test func(t *testing.T, c *sharded)) {
	synctest.Test(t, func(t *testing.T) {
		c := &sharded{nodes: newNodes(t, shardedNodes), t: t}
		for _, n := range c.nodes {
			n.asked = func() { c.questions.Add(1) }
		}
		test(t, c)
	})
}

// place stores keys at some positions of their preference lists.
func (c *sharded) place(prefix string, count int, alive bool, slotOf func(int) object.Slot, at replicaSet) {
	c.storeWhere(prefix, count, alive, slotOf, func(n *node, slot object.Slot) bool {
		v := voters{ids: n.o.Ring().Lookup(ring.Slot(slot))}
		return v.bit(n.o.ID)&at != 0
	})
}

// wantQuestions limits the mean number of questions that a node has got since the last call.
func (c *sharded) wantQuestions(command string, most int64) {
	c.t.Helper()
	if got := c.questions.Swap(0); got > most*shardedNodes {
		c.t.Errorf("%s took %d questions, want at most %d for each node", command, got, most)
	}
}

func (c *sharded) wantListed(want int) {
	c.t.Helper()
	seen, names := map[string]bool{}, 0
	err := c.nodes[0].atQuorum(new(client)).Keys(All, 0, func(name []byte) bool {
		seen[string(name)], names = true, names+1
		return true
	})
	if len(seen) != want || names != want || err != nil {
		c.t.Errorf("%d keys in %d names, want %d: %v", len(seen), names, want, err)
	}
}

func TestFewQuestionsForFewKeys(t *testing.T) {
	onSharded(t, func(t *testing.T, c *sharded) {
		r := c.nodes[0].atQuorum(new(client))
		if _, found, err := r.RandomKey(All, 0); found || err != nil {
			t.Error(found, err)
		}
		c.wantQuestions("RANDOMKEY without keys", 2)
		c.place("a", 100, true, spread, 0b111)
		c.wantListed(100)
		c.wantQuestions("KEYS", 1)
		wantKeys(t, r, 25, 100)
		c.wantQuestions("four SCANs", 10)

		l, keys := c.nodes[0].List(0, quorum.Choice{Level: quorum.Quorum}, slotOfName), []Listed(nil)
		for more := true; more; {
			var err error
			if keys, more, err = l.Next(keys); err != nil || !more && len(keys) != 100 {
				t.Fatalf("%d keys: %v", len(keys), err)
			}
		}
		c.wantQuestions("a Listing", 1)

		c.place("d", 3000, false, lastSlot, 0b111)
		wantKeys(t, r, 200, 100)
		c.wantQuestions("SCAN before many dead rows", 3)
		c.nodes[5].unreachable = true
		c.wantListed(100)
		c.wantQuestions("KEYS with an unreachable node", 3)
	})
}

func TestFewQuestionsForManyKeys(t *testing.T) {
	onSharded(t, func(t *testing.T, c *sharded) {
		const keys, copies = 8000, 2
		c.place("a", keys, true, spread, 0b111)
		c.wantListed(keys)
		c.wantQuestions("KEYS", 3)
		if rows := c.rowsRead(); rows > copies*keys+100 {
			t.Errorf("KEYS read %d rows", rows)
		}
		before := c.rowsRead()
		wantKeys(t, c.nodes[0].atQuorum(new(client)), 500, keys)
		if rows := c.rowsRead() - before; rows > copies*keys*3/2 {
			t.Errorf("SCAN read %d rows", rows)
		}
	})
}

func TestFewQuestionsIfReplicasDiffer(t *testing.T) {
	onSharded(t, func(t *testing.T, c *sharded) {
		c.place("a", 500, true, spread, 0b111)
		c.place("b", 100, true, spread, 0b011)
		c.place("c", 100, true, spread, 0b110)
		c.place("x", 100, true, spread, 0b001)
		c.wantListed(700)
		c.wantQuestions("KEYS", 2)
		wantSize(t, c.nodes[0].atQuorum(new(client)), 700)
		c.wantQuestions("DBSIZE", 9)
	})
}

func TestMalformedGaps(t *testing.T) {
	for _, body := range [][]byte{{0, 1, 0}, gaps{{5, 5}}.append(nil), gaps{{5, 9}, {8, 10}}.append(nil), gaps{{5, object.SlotCount + 1}}.append(nil)} {
		r := codec.NewReader(body, ask.ErrMalformed)
		if g := readGaps(&r); r.End() == nil {
			t.Errorf("%x is read as %v", body, g)
		}
	}
}
