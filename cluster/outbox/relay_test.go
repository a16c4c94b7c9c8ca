package outbox

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

const (
	nodeA, nodeB, nodeC object.NodeID = 1, 2, 3

	testPage     = 3
	testPatience = 100
)

var errInjected = errors.New("injected")

// testNode is the Host and the Sink of a relay. The tests name each record by the millisecond of its stamp.
type testNode struct {
	*memstore.Store
	t     *testing.T
	id    object.NodeID
	box   *Outbox
	relay Relay
	now   int64
	open  int64     // the oldest open transaction
	peer  *testNode // the only node that answers; may be nil

	beforeSkim, afterSkim func() // each runs once
	applyErr, deliverErr  error
	noQuorum              []int64 // the records that Confirm leaves waiting
	confirmed, delivered  []int64
}

func newTestNode(t *testing.T, id object.NodeID) *testNode {
	n := &testNode{Store: memstore.New(), t: t, id: id}
	n.restart()
	n.must(n.relay.Load())
	n.now = 50
	return n
}

// restart keeps only the store, and does not load it.
func (n *testNode) restart() {
	n.box = New(n.id, n.Now())
	n.relay = Relay{Section: &n.box.Feed, Host: n, Sink: n, Limits: Limits{PageRecords: testPage, PageBytes: 1 << 20, PatienceMillis: testPatience}}
}

func (n *testNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// flushAt names the record that is a flush.
const flushAt = 48

func recordAt(owner object.NodeID, ms int64) *wire.Record {
	events := Events{Filter: &Filter{DB: 1, Classes: ClassGeneric}}
	if ms == flushAt {
		events.AddFlush(object.DBSetOf(0), 0, 15)
	}
	return &wire.Record{Stamp: object.Stamp{HLC: object.HLCOf(ms), Node: owner}, Owner: owner, Events: fmt.Appendf(events.Payload, "events of %d", ms)}
}

func (n *testNode) store(owner object.NodeID, times ...int64) {
	for _, ms := range times {
		r := recordAt(owner, ms)
		ws := []object.Write{{Key: []byte("data"), Row: []byte("row")}, Write(Feed, owner, IDOf(r), r.Events)}
		n.must(n.Apply(ws))
		n.box.Stored(ws)
	}
}

// Skim takes the rows of odd records for long.
func (n *testNode) Skim(lo, hi []byte, fn func(key, row []byte, size int) bool) error {
	if before := n.beforeSkim; before != nil {
		n.beforeSkim = nil
		before()
	}
	if after := n.afterSkim; after != nil {
		n.afterSkim = nil
		defer after()
	}
	return n.Scan(lo, hi, func(key, row []byte) bool {
		if _, _, id := ParseKey(key); id.HLC.UnixMilli()%2 == 1 {
			return fn(key, nil, len(row))
		}
		return fn(key, row, len(row))
	})
}

func (n *testNode) Apply(ws []object.Write) error {
	if n.applyErr != nil {
		return n.applyErr
	}
	_, err := n.Store.Apply(ws)
	return err
}

func (n *testNode) Ask(owner object.NodeID, question []byte) ([]byte, error) {
	if n.peer == nil || n.peer.id != owner {
		return nil, errInjected
	}
	return n.peer.box.Answer(n.id, question)
}

func (n *testNode) Now() object.HLC { return object.HLCOf(n.now) }

func (n *testNode) OldestEntry(object.Slot) object.HLC { return object.HLCOf(n.open) }

func (n *testNode) Confirm(records []Record) (waits []bool) {
	for _, ms := range n.timesOf(records) {
		n.confirmed, waits = append(n.confirmed, ms), append(waits, slices.Contains(n.noQuorum, ms))
	}
	return waits
}

func (n *testNode) Deliver(records []Record) error {
	if n.deliverErr == nil {
		n.delivered = append(n.delivered, n.timesOf(records)...)
	}
	return n.deliverErr
}

func (n *testNode) timesOf(records []Record) (times []int64) {
	for _, r := range records {
		times = append(times, r.HLC.UnixMilli())
		if want := recordAt(r.Node, r.HLC.UnixMilli()).Events; !slices.Equal(r.Payload, want) {
			n.t.Errorf("the payload is %q, want %q", r.Payload, want)
		}
	}
	return times
}

// wantDelivery runs each step of the relay until it has no more to do.
func (n *testNode) wantDelivery(want ...int64) {
	n.t.Helper()
	n.confirmed, n.delivered = nil, nil
	for _, step := range []func() (bool, error){n.relay.DeliverOwn, n.relay.CheckSpares, n.relay.DeliverOrphans} {
		for more := true; more; {
			var err error
			more, err = step()
			n.must(err)
		}
	}
	n.equal("delivered", n.delivered, want...)
}

func (n *testNode) equal(what string, got []int64, want ...int64) {
	n.t.Helper()
	if !slices.Equal(got, want) {
		n.t.Fatalf("%s %v, want %v", what, got, want)
	}
}

// wantStored also compares the section's figures with the store.
func (n *testNode) wantStored(want ...int64) {
	n.t.Helper()
	var times []int64
	var size int64
	n.must(n.Scan(Span().Lo, Span().Hi, func(key, row []byte) bool {
		_, _, id := ParseKey(key)
		times, size = append(times, id.HLC.UnixMilli()), size+int64(len(key)+len(row))
		return true
	}))
	slices.Sort(times)
	n.equal("stored", times, want...)
	s := n.box.Feed.Stats()
	n.equal("records, bytes and oldest", []int64{s.Records, s.Bytes, s.Oldest.UnixMilli()}, int64(len(times)), size, append(times, 0)[0])
	if n.box.Empty() != (len(want) == 0) {
		n.t.Fatalf("Empty is %t with the records %v", n.box.Empty(), want)
	}
}

func TestOwnRecordsAreDeliveredInOrder(t *testing.T) {
	a := newTestNode(t, nodeA)
	a.store(nodeA, 8, 2, 5, 3, 7, 4, 6)
	a.store(nodeB, 1)
	a.wantStored(1, 2, 3, 4, 5, 6, 7, 8)
	a.equal("undelivered since", []int64{a.box.Feed.Stats().Undelivered.UnixMilli()}, 2)
	a.wantDelivery(2, 3, 4, 5, 6, 7, 8)
	a.equal("confirmed", a.confirmed)
	a.wantStored(1)
	if s := a.box.Feed.Stats(); s.Delivered != 7 || s.Undelivered != 0 {
		t.Errorf("%+v", s)
	}
}

func TestPageEndsAtEitherLimit(t *testing.T) {
	for pageBytes, left := range map[int][]int64{1 << 20: {4, 5}, 1: {2, 3, 4, 5}} {
		a := newTestNode(t, nodeA)
		a.relay.Limits.PageBytes = pageBytes
		a.store(nodeA, 1, 2, 3, 4, 5)
		if more, err := a.relay.DeliverOwn(); !more || err != nil {
			t.Fatal(more, err)
		}
		a.wantStored(left...)
	}
}

func TestDeliveryWaitsForTheQuorum(t *testing.T) {
	r := recordAt(nodeA, 2)
	for name, c := range map[string]struct {
		end       func(*testNode)
		confirmed []int64
	}{
		"acknowledged": {func(a *testNode) { a.box.Replicated(r); a.box.Abandoned(r) }, nil},
		"failed":       {func(a *testNode) { a.box.Abandoned(r) }, []int64{2}},
		"late":         {func(a *testNode) { a.now += testPatience }, []int64{2}},
		"too many writes": {func(a *testNode) {
			for i := range object.NodeID(maxUnreplicated) {
				a.box.Replicating(recordAt(nodeB+i, 1))
			}
		}, []int64{2}},
	} {
		t.Run(name, func(t *testing.T) {
			a := newTestNode(t, nodeA)
			a.box.Replicating(r)
			a.store(nodeA, 1, 2, 3, 4)
			a.wantDelivery(1)
			a.wantStored(2, 3, 4)
			c.end(a)
			a.wantDelivery(2, 3, 4)
			a.equal("confirmed", a.confirmed, c.confirmed...)
		})
	}
}

func TestRecordWithoutQuorumHoldsUpNoOther(t *testing.T) {
	a := newTestNode(t, nodeA)
	a.noQuorum = []int64{1, 2, 3, 4, 5}
	for _, ms := range a.noQuorum {
		a.box.Replicating(recordAt(nodeA, ms))
		a.box.Abandoned(recordAt(nodeA, ms))
	}
	a.store(nodeA, 1, 2, 3, 4, 5, 6)
	a.wantDelivery(6)
	a.noQuorum = []int64{1, 2, 3, 5} // a whole page of orphans stays
	a.wantDelivery(4)
	a.wantStored(1, 2, 3, 5)
	a.noQuorum = nil
	a.wantDelivery(1, 2, 3, 5)
	a.wantStored()
}

func TestScanIsRepeatedForAnEarlierRecord(t *testing.T) {
	a := newTestNode(t, nodeA)
	a.store(nodeA, 5)
	a.beforeSkim = func() { a.store(nodeA, 3, 6) }
	a.wantDelivery(3, 5, 6)
	a.store(nodeA, 1)
	a.wantDelivery(1)
	a.wantStored()
}

func TestHeldFlushFollowsTheEarlierTransaction(t *testing.T) {
	a := newTestNode(t, nodeA)
	a.open = 2
	a.store(nodeA, 1, flushAt)
	a.wantDelivery(1)
	a.store(nodeA, 2)
	a.afterSkim = func() {
		a.store(nodeA, 3)
		a.open = 0
	}
	a.wantDelivery(2)
	a.wantDelivery(3, flushAt)
}

func TestRecordStoredTwiceIsDeliveredOnce(t *testing.T) {
	a := newTestNode(t, nodeA)
	a.store(nodeA, 1, 1, 2)
	a.wantDelivery(1, 2)
	a.wantStored()
	a.store(nodeA, 2)
	a.wantDelivery()
	a.wantStored()
}

func TestFailureKeepsTheRecords(t *testing.T) {
	a, b := newTestNode(t, nodeA), newTestNode(t, nodeB)
	b.peer = a
	a.store(nodeA, 1, 2)
	b.store(nodeA, 1, 2)
	for _, failure := range []*error{&a.deliverErr, &a.applyErr} {
		b.wantDelivery()
		b.wantStored(1, 2)
		*failure = errInjected
		if more, err := a.relay.DeliverOwn(); more || !errors.Is(err, errInjected) {
			t.Fatal(more, err)
		}
		*failure = nil
		a.wantStored(1, 2)
	}
	a.equal("delivered", a.delivered, 1, 2)
	a.wantDelivery()
	a.wantStored()
}

func TestSparesWaitForASlowOwner(t *testing.T) {
	a, b := newTestNode(t, nodeA), newTestNode(t, nodeB)
	b.peer = a
	a.store(nodeA, 1, 2, 3, 4)
	b.store(nodeA, 1, 2, 3, 4)
	b.store(nodeC, 5)
	b.wantDelivery()
	b.now += 10 * testPatience
	b.wantDelivery(5)
	b.wantStored(1, 2, 3, 4)
	a.wantDelivery(1, 2, 3, 4)
	b.wantDelivery()
	b.wantStored()
}

func TestTakeover(t *testing.T) {
	for name, owner := range map[string]*testNode{"silent owner": nil, "owner without the records": newTestNode(t, nodeA)} {
		t.Run(name, func(t *testing.T) {
			b := newTestNode(t, nodeB)
			b.peer = owner
			b.store(nodeA, 1, 2, 3, 4)
			b.wantDelivery()
			b.now += testPatience - 1
			young := b.now
			b.store(nodeA, young)
			b.wantDelivery()
			b.now++
			b.wantDelivery(1, 2, 3, 4)
			b.equal("confirmed", b.confirmed, 1, 2, 3, 4)
			b.wantStored(young)
		})
	}
}

func TestAnswerEndsTheDoubt(t *testing.T) {
	a, b := newTestNode(t, nodeA), newTestNode(t, nodeB)
	a.store(nodeA, 1)
	b.store(nodeA, 1)
	for _, b.peer = range []*testNode{nil, a, nil} {
		b.wantDelivery()
		b.now += testPatience
	}
	b.wantDelivery(1)
}

func TestRestart(t *testing.T) {
	a, b := newTestNode(t, nodeA), newTestNode(t, nodeB)
	b.peer = a
	a.store(nodeA, 1, 2)
	a.store(nodeC, 3)
	b.store(nodeA, 1)
	a.restart()
	if a.box.Empty() {
		t.Fatal("the outbox is empty before it is counted")
	}
	b.wantDelivery()
	b.now += testPatience
	b.wantDelivery()
	a.must(a.relay.Load())
	a.wantStored(1, 2, 3)
	a.store(nodeA, a.now+1)
	a.wantDelivery(1, 2, a.now+1)
	a.equal("confirmed", a.confirmed, 1, 2)
	a.wantStored(3)
}

func TestFullOutboxRefusesOnlyEvents(t *testing.T) {
	a, r := newTestNode(t, nodeA), recordAt(nodeA, 9)
	a.store(nodeA, 1, 2)
	a.must(a.box.Admit(r))
	size := a.box.Feed.Stats().Bytes
	a.box.SetMaxBytes(size + 1)
	a.must(a.box.Admit(r))
	a.box.SetMaxBytes(size)
	if err := a.box.Admit(r); !errors.Is(err, ErrFull) {
		t.Fatalf("at the limit: %v", err)
	}
	a.must(a.box.Admit(nil))
	a.wantDelivery(1, 2)
	a.must(a.box.Admit(r))
}

func TestFirstRecordWakesTheDriver(t *testing.T) {
	a, wakes := newTestNode(t, nodeA), 0
	before := a.box.Feed.NotifyIfEmpty(func() { wakes++ })
	a.store(nodeB, 1)
	after := a.box.Feed.NotifyIfEmpty(func() { wakes++ })
	a.store(nodeB, 2)
	if !before || after || wakes != 1 {
		t.Errorf("empty %t, then %t; %d wakes", before, after, wakes)
	}
}

func TestOwnerRemembersRecentDeliveries(t *testing.T) {
	s := &New(nodeA, 0).Feed
	for i := range object.HLC(2*leastRemembered + 1) {
		s.noteDelivered([]Record{{ID: ID{HLC: i}}})
	}
	_, old := s.inspect(ID{})
	_, recent := s.inspect(ID{HLC: leastRemembered + 1})
	if old || !recent {
		t.Errorf("it remembers the old delivery: %t, and the recent delivery: %t", old, recent)
	}
}

func TestMalformedQuestions(t *testing.T) {
	for _, question := range [][]byte{nil, {byte(Feed), 1}, appendID([]byte{0xff}, ID{})} {
		if answer, err := New(nodeA, 0).Answer(nodeB, question); !errors.Is(err, errQuestion) {
			t.Errorf("%x: %x, %v", question, answer, err)
		}
	}
}
