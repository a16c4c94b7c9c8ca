package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
)

// blind is a brittle store of which the rows of databases cannot be read either, in one span.
type blind struct {
	*brittle
	span object.Span
	heal bool
}

func (b *blind) Get(dst, key []byte) ([]byte, error) {
	if b.span.Has(key) && !b.heal {
		return nil, fmt.Errorf("blind: %w", object.ErrCorrupt)
	}
	return b.brittle.Get(dst, key)
}

func (b *blind) Lose(span object.Span, keep []object.Write) error {
	b.heal = b.heal || span.Has(b.span.Lo)
	return b.brittle.Lose(span, keep)
}

// TestUnreadableDatabase starts a node again that cannot read what was cleared of a database in a partition: it shows nothing of the partition until it has
// fetched all of it.
func TestUnreadableDatabase(t *testing.T) { synctest.Test(t, testUnreadableDatabase) }

func testUnreadableDatabase(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	c.must(0, "SET key10 flushed", quorum.All, "OK")
	if err := c.nodes[0].Flush(keyspace.All, 0, Level{Level: quorum.All}); err != nil {
		t.Fatal(err)
	}
	c.must(0, "SET key11 v", quorum.All, "OK")
	old := c.nodes[2]
	c.Down[2].Store(true)
	old.Close()
	store := &blind{brittle: c.stores[2], span: old.partitions.span(old.partitions.of(slotOf("key10")).number)}
	store.damaged = []object.Span{store.span}
	n := c.newNode(2, func(o *Options) { o.Store, o.Inc = store, 1000 })
	for i := range n.partitions {
		if err := n.partitions[i].unreadable; err != nil {
			t.Fatal("a partition is not served:", err)
		}
	}
	c.nodes[2] = n
	c.Attach(2, n.Receive)
	c.Down[2].Store(false)
	for end := time.Now().Add(30 * time.Second); len(store.Lost()) > 0 || n.scrubber.Status().Healed == 0; <-time.After(time.Millisecond) {
		if got, err := c.run(2, "GET key10", quorum.One); err != nil || got != "" {
			t.Fatalf("a flushed key: %q, %v", got, err)
		}
		c.must(2, "GET key11", quorum.One, "v")
		if time.Now().After(end) {
			t.Fatalf("%+v", n.scrubber.Status())
		}
	}
	if n.partitions.of(slotOf("key10")).core.DatabaseTombstone(0).IsZero() {
		t.Error("what was cleared is not known again")
	}
	c.must(2, "GET key11", quorum.One, "v")
	c.must(2, "GET key10", quorum.One, "")
}
