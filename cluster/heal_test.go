package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

// brittle is a store whose rows can be damaged.
type brittle struct {
	*memstore.Locked
	suspect chan struct{}

	mu           sync.Mutex
	damaged, off []object.Span // off: lost
	unreachable  []object.Span
}

func newBrittle() *brittle {
	return &brittle{Locked: memstore.WithLock(memstore.New()), suspect: make(chan struct{}, 1)}
}

func (b *brittle) check(lo, hi []byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range slices.Concat(b.damaged, b.off) {
		if _, some := s.Clip(object.Span{Lo: lo, Hi: hi}); some {
			return fmt.Errorf("brittle: %w", object.ErrCorrupt)
		}
	}
	return b.reachLocked(lo, hi)
}

func (b *brittle) reachLocked(lo, hi []byte) error {
	for _, s := range b.unreachable {
		if _, some := s.Clip(object.Span{Lo: lo, Hi: hi}); some {
			return object.ErrUnreachable
		}
	}
	return nil
}

func (b *brittle) Get(dst, key []byte) ([]byte, error) {
	if k, err := object.ParseRowKey(key); err != nil || !k.Database {
		if err := b.check(key, append(slices.Clip(key), 0)); err != nil {
			return nil, err
		}
	}
	return b.Locked.Get(dst, key)
}

func (b *brittle) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	if err := b.check(lo, hi); err != nil {
		return err
	}
	return b.Locked.Scan(lo, hi, fn)
}

func (b *brittle) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	if err := b.check(lo, hi); err != nil {
		return err
	}
	return b.Locked.ScanBack(lo, hi, fn)
}

func (b *brittle) ScrubSuspects(_ context.Context, found func(object.Span)) error {
	b.mu.Lock()
	damaged := slices.Clone(b.damaged)
	b.mu.Unlock()
	for _, s := range damaged {
		found(s)
	}
	return nil
}

func (b *brittle) Suspect() <-chan struct{} { return b.suspect }

func (b *brittle) Lose(span object.Span, keep []object.Write) error {
	b.mu.Lock()
	b.off = object.JoinSpans(append(b.off, span))
	b.damaged = without(b.damaged, span)
	b.mu.Unlock()
	_, err := b.DropRange(span.Lo, span.Hi, keep)
	return err
}

func (b *brittle) Quarantine(span object.Span) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.off = object.JoinSpans(append(b.off, span))
	return nil
}

func without(spans []object.Span, gone object.Span) (left []object.Span) {
	for _, s := range spans {
		left = append(left, s.Without(gone)...)
	}
	return left
}

func (b *brittle) Lost() []object.Span {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.off)
}

func (b *brittle) Regain(span object.Span) (object.Commit, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.off = without(b.off, span)
	return nil, nil
}

func (b *brittle) Left() object.Rows { return leftRows{b.Locked, b} }

type leftRows struct {
	object.Rows
	of *brittle
}

func (l leftRows) Get(dst, key []byte) ([]byte, error) {
	l.of.mu.Lock()
	err := l.of.reachLocked(key, append(slices.Clip(key), 0))
	l.of.mu.Unlock()
	if err != nil {
		return nil, err
	}
	return l.Rows.Get(dst, key)
}

// TestDamageIsReplaced damages the rows of some partitions of one node: all are served meanwhile, counted and listed, and in the end they are there again.
func TestDamageIsReplaced(t *testing.T) { synctest.Test(t, testDamageIsReplaced) }

func testDamageIsReplaced(t *testing.T) {
	const keys = 200 // key1 to key199, and new
	c := newTestCluster(t, 3, 3)
	c.must(0, "SET key0 flushed", quorum.All, "OK")
	if err := c.nodes[0].Flush(0, quorum.Choice{Level: quorum.All}); err != nil {
		t.Fatal(err)
	}
	for k := 1; k < keys; k++ {
		c.must(0, fmt.Sprintf("SETEX key%d v%d", k, k), quorum.All, "OK")
	}
	at := slices.IndexFunc(c.nodes, func(n *Node) bool { return n.view.IsPrimary(slotOf("key10")) }) // scans ask primaries
	n, b, other := c.nodes[at], c.stores[at], c.nodes[(at+1)%3]
	span := object.Span{Lo: object.AppendSlotKey(nil, 100), Hi: object.AppendSlotKey(nil, 16000)}
	b.mu.Lock()
	b.damaged = []object.Span{span}
	b.mu.Unlock()
	look := func(when string, least int64) {
		t.Helper()
		for k := 1; k < keys; k++ {
			for _, level := range []quorum.Level{quorum.One, quorum.Quorum} {
				c.must(at, fmt.Sprint("GET key", k), level, fmt.Sprint("v", k))
			}
		}
		names := map[string]bool{}
		if err := n.Keyspace().Keys(keyspace.All, 0, func(name []byte) bool { names[string(name)] = true; return true }); err != nil || len(names) != keys {
			t.Errorf("%s: %d keys are listed, %v", when, len(names), err)
		}
		if size, err := n.Keyspace().Size(keyspace.All, 0); size < least || size > keys || err != nil {
			t.Errorf("%s: %d keys are counted, %v", when, size, err)
		}
	}
	c.must(at, "SETEX new v", quorum.Quorum, "OK") // this node lacks it, and does not count it, until all is replaced
	look("damaged", keys-1)
	n.scrubber.Request()
	for end := time.Now().Add(30 * time.Second); n.scrubber.Status().Healed == 0 || len(b.Lost()) > 0; <-time.After(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%+v, lost: %x", n.scrubber.Status(), b.Lost())
		}
		if len(b.Lost()) > 0 {
			look("being replaced", keys-1)
		}
	}
	look("replaced", keys)
	if s := n.scrubber.Status(); s.Damaged != 0 || s.Lost != 0 || s.Found != 1 {
		t.Errorf("%+v", s)
	}
	for slot := range object.Slot(object.SlotCount) { // each replica has counted its own rows
		here, err := n.Keyspace().SlotSize(slot)
		there, err2 := other.Keyspace().SlotSize(slot)
		if here != there || err != nil || err2 != nil {
			t.Errorf("slot %d: %d keys here, %d there, %v, %v", slot, here, there, err, err2)
		}
	}
	// The expiry of a key that came meanwhile is not counted.
	if here, there := n.Keyspace().Databases()[0], other.Keyspace().Databases()[0]; here.Expires < there.Expires-1 || here.Expires > there.Expires {
		t.Errorf("%+v here, %+v there", here, there)
	}
	for i := range c.nodes {
		if i != at {
			c.Down[i].Store(true)
			n.PeerDown(object.NodeID(i + 1))
		}
	}
	for k := 1; k < keys; k++ {
		c.must(at, fmt.Sprint("GET key", k), quorum.One, fmt.Sprint("v", k))
	}
	c.must(at, "GET key0", quorum.One, "")
}

// TestDamageStays: where another owner is away damaged rows are left as they are.
func TestDamageStays(t *testing.T) { synctest.Test(t, testDamageStays) }

func testDamageStays(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	c.must(0, "SET k v", quorum.All, "OK")
	c.Down[2].Store(true)
	n, b := c.nodes[0], c.stores[0]
	b.mu.Lock()
	b.damaged = []object.Span{{Lo: object.AppendSlotKey(nil, 0), Hi: object.AppendSlotKey(nil, object.SlotCount)}}
	b.mu.Unlock()
	n.scrubber.Request()
	for n.scrubber.Status().Damaged == 0 {
		<-time.After(time.Millisecond)
	}
	if done, err := n.healer.heal(b.damaged[0]); done || err != nil || len(b.Lost()) > 0 {
		t.Errorf("healed without all owners: %v, %v", done, err)
	}
}

func TestDamagedHeadsAreCutOut(t *testing.T) { synctest.Test(t, testDamagedHeadsAreCutOut) }

func testDamagedHeadsAreCutOut(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	n, b := c.nodes[0], c.stores[0]
	for _, from := range []object.Slot{object.SlotCount, object.SlotCount - 1} { // without and with a part of the expiry index
		span := object.SideSpan(object.SpaceExpiry, from, object.SlotCount+1)
		b.mu.Lock()
		b.damaged = []object.Span{span}
		b.mu.Unlock()
		done, err := n.healer.heal(span)
		if left := b.check(span.Lo, span.Hi); !done || err != nil || left != nil {
			t.Errorf("from slot %d: healed %v, %v; a read gives %v", from, done, err, left)
		}
	}
}

// edgeChecked refuses a cut that ends in damage, like the engine.
type edgeChecked struct{ *brittle }

func (b edgeChecked) Lose(span object.Span, keep []object.Write) error {
	for _, edge := range [][]byte{span.Lo, span.Hi} {
		if err := b.check(edge, object.KeyEnd(edge)); err != nil {
			return err
		}
	}
	return b.brittle.Lose(span, keep)
}

func TestSideDamageAtBothEdgesOfAPartitionHeals(t *testing.T) {
	synctest.Test(t, testSideDamageAtBothEdgesOfAPartitionHeals)
}

func testSideDamageAtBothEdgesOfAPartitionHeals(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	n, b := c.nodes[0], c.stores[0]
	h := healer{view: n.healer.view, partitions: n.partitions, store: edgeChecked{b}, log: n.log}
	first, end := n.partitions.firstSlot(1), n.partitions.firstSlot(2)
	for space := byte(object.SpaceExpiry); space <= object.SpaceJournal; space++ {
		left, right := object.SideSpan(space, first-1, first+1), object.SideSpan(space, end-1, end+1)
		b.mu.Lock()
		b.damaged = []object.Span{left, right}
		b.mu.Unlock()
		for _, span := range []object.Span{left, right} {
			done, err := h.heal(span)
			if read := b.check(span.Lo, span.Hi); !done || err != nil || read != nil {
				t.Errorf("span %x: healed %v, %v; a read gives %v", span, done, err, read)
			}
		}
	}
}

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
	if err := c.nodes[0].Flush(0, quorum.Choice{Level: quorum.All}); err != nil {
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
