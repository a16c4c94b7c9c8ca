package cluster

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/member/keeper"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

// hamlet is a set of nodes with keepers, whose ring changes. Each message is delivered at once, by a goroutine of its own.
type hamlet struct {
	t      *testing.T
	mu     sync.Mutex
	homes  map[object.NodeID]*cottage
	out    sync.WaitGroup
	closed bool           // under mu: messages are lost
	tune   func(*Options) // may be nil
}

type cottage struct {
	nobody
	hamlet *hamlet
	id     object.NodeID
	keeper *keeper.Keeper
	epoch  atomic.Uint64 // of the latest document
	node   *Node
	ready  chan *ring.Document // the document that a node without a ring adopts first
	gone   chan struct{}
}

func (h *cottage) Send(to object.NodeID, m wire.Message) bool {
	v := h.hamlet
	v.mu.Lock()
	defer v.mu.Unlock()
	there := v.homes[to]
	if there == nil || v.closed {
		return false
	}
	m, err := wire.Decode(wire.AppendFrame(nil, m))
	if err != nil {
		panic(err)
	}
	v.out.Go(func() {
		if r, ok := m.(*wire.Ring); ok {
			there.keeper.Receive(h.id, r)
			return
		}
		v.mu.Lock()
		n := there.node
		v.mu.Unlock()
		if n != nil {
			n.Receive(h.id, []wire.Message{m})
		}
	})
	return true
}

func (h *cottage) Linked(to object.NodeID) bool {
	h.hamlet.mu.Lock()
	defer h.hamlet.mu.Unlock()
	return h.hamlet.homes[to] != nil
}

func member(id object.NodeID) ring.Member {
	return ring.Member{Node: ring.Node{ID: ring.NodeID(id), Weight: 1}, Client: fmt.Sprintf("h:%d", id)}
}

// settler makes a node. With a document it serves at once; without one it waits for admission.
func (v *hamlet) settler(id object.NodeID, d *ring.Document) *cottage {
	h := &cottage{hamlet: v, id: id, ready: make(chan *ring.Document, 16), gone: make(chan struct{}, 16)}
	k, err := keeper.New(keeper.Options{
		Self: id, Inc: 1, Document: d, Auto: true, Seed: uint64(id), Limits: epoch.Limits{StableFor: epoch.Second},
		Send: h.Send, Save: func(epoch.Save) error { return nil },
		Adopt: func(d *ring.Document) bool {
			h.epoch.Store(uint64(d.Epoch))
			v.mu.Lock()
			n := h.node
			v.mu.Unlock()
			if n == nil {
				h.ready <- d
				return false
			}
			r, err := d.Ring()
			if err != nil {
				v.t.Error(err)
				return false
			}
			n.SwitchRing(r)
			return true
		},
		Event: func(e epoch.Event) {
			if e.Kind == epoch.EventRemoved {
				h.gone <- struct{}{}
			}
		},
	})
	if err != nil {
		v.t.Fatal(err)
	}
	h.keeper = k
	v.mu.Lock()
	v.homes[id] = h
	v.mu.Unlock()
	if d != nil {
		h.epoch.Store(uint64(d.Epoch))
		h.serve(d)
	}
	k.Start()
	return h
}

func (h *cottage) serve(d *ring.Document) {
	v := h.hamlet
	r, err := d.Ring()
	if err != nil {
		v.t.Fatal(err)
	}
	o := Options{
		Store: memstore.WithLock(memstore.New()), ID: h.id, Inc: 1, Secret: object.Secret{K0: 1, K1: 2}, SlotsPerPartition: 1024,
		RaiseCeiling: func(object.HLC) error { return nil },
		Member:       &Member{Ring: r, Links: h, Parse: parseForwardedText, Keeper: h.keeper},
	}
	if v.tune != nil {
		v.tune(&o)
	}
	n, err := newTestNode(o)
	if err != nil {
		v.t.Fatal(err)
	}
	confirmTime(n)
	v.mu.Lock()
	h.node = n
	v.mu.Unlock()
}

// look gives all keepers the same view.
func (v *hamlet) look(waiting []ring.Member, leaving ...ring.NodeID) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, h := range v.homes {
		h.keeper.View(epoch.View{Waiting: waiting, Leaving: leaving})
		for _, other := range v.homes {
			if other != h {
				h.keeper.Newer(other.id, ring.Epoch(other.epoch.Load()))
			}
		}
	}
}

func (v *hamlet) close() {
	for _, h := range v.homes {
		h.keeper.Close()
	}
	v.mu.Lock()
	v.closed = true
	v.mu.Unlock()
	v.out.Wait()
	for _, h := range v.homes {
		if h.node != nil {
			h.node.Close()
		}
	}
	v.out.Wait()
}

func (h *cottage) do(text string, level quorum.Choice) (string, error) {
	op := parseTextOp(text)
	c := &Call{Request: request.Request{Op: op, Slot: object.Slot(len(op.key)) * 4321 % object.SlotCount, Write: op.verb == "SET", ReadLevel: level, WriteLevel: level}}
	h.node.Start(c)
	h.node.Finish([]*Call{c})
	return op.reply, c.Err
}

func hamletKeys() []string { return []string{"a", "bb", "ccc", "dddd", "eeeee"} }

// writeAll writes all keys at level ALL.
func (h *cottage) writeAll(t *testing.T, value string) {
	t.Helper()
	for _, k := range hamletKeys() {
		if _, err := h.do("SET "+k+" "+value, quorum.Choice{Level: quorum.All}); err != nil {
			t.Fatalf("%s: %v", k, err)
		}
	}
}

// readAll expects the value of all keys on all replicas.
func (h *cottage) readAll(t *testing.T, value string) {
	t.Helper()
	for _, k := range hamletKeys() {
		if got, err := h.do("GET "+k, quorum.Choice{Level: quorum.All}); err != nil || got != value {
			t.Fatalf("%s: %q, %v; want %s", k, got, err, value)
		}
	}
}

// admit shows all nodes that h waits for admission, until stop is called. Once h is a member it serves.
func (v *hamlet) admit(h *cottage) (stop func()) {
	stopped := make(chan struct{})
	v.out.Go(func() {
		for {
			select {
			case <-stopped:
				return
			case <-time.After(100 * time.Millisecond):
				v.look([]ring.Member{member(h.id)})
			}
		}
	})
	admitted := <-h.ready
	h.serve(admitted)
	h.keeper.Adopted(admitted.Epoch)
	return func() { close(stopped) }
}

// A node that is alone admits another one while it serves, and is alone again after that one has left. Neither ever lacks an
// acknowledged write, and the first node sweeps and flushes by itself only while it is alone.
func TestAloneAndNotAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := &hamlet{t: t, homes: map[object.NodeID]*cottage{}}
		defer v.close()
		d, err := ring.Found(ring.Founding{Cluster: "aa", Name: "n", Replicas: 2, Slots: 1024, Members: []ring.Member{member(1)}})
		if err != nil {
			t.Fatal(err)
		}
		first := v.settler(1, d)
		first.writeAll(t, "1")
		second := v.settler(2, nil)
		stop := v.admit(second)
		for second.node.Ring().Epoch() < 4 {
			first.writeAll(t, "2")
			time.Sleep(50 * time.Millisecond)
		}
		stop()
		if first.node.view.Alone() || len(second.node.Ring().Members()) != 2 {
			t.Fatal("there are not two members")
		}
		joint := &Joint{All: true, flush: object.DBSetOf(0)}
		joint.Op, joint.Write = flushOp(joint.flush), true
		if joint.start(first.node); !errors.Is(joint.Err, ErrNotAlone) {
			t.Errorf("a node of two flushes by itself: %v", joint.Err)
		}
		first.readAll(t, "2")
		second.readAll(t, "2")
		second.writeAll(t, "3")
		if err := first.node.Flush(1, quorum.Choice{Level: quorum.All}); err != nil {
			t.Error(err)
		}

		out, err := second.keeper.Do(t.Context(), epoch.Command{Kind: epoch.CommandChange, Changes: []ring.Change{{Kind: ring.Leave, ID: 1}}})
		if err != nil || out.Code != epoch.CodeOK {
			t.Fatal(err, out.Code, out.Text)
		}
		<-first.gone
		if s, err := first.keeper.Status(t.Context()); err != nil || !s.Removed {
			t.Errorf("its keeper does not tell others any more what it knows: %+v, %v", s, err)
		}
		synctest.Wait()
		if !second.node.view.Alone() || second.node.Ring().Epoch() < 8 {
			t.Fatalf("epoch %d, alone %v", second.node.Ring().Epoch(), second.node.view.Alone())
		}
		second.readAll(t, "3")
		if size, err := second.node.Keyspace().Size(keyspace.All, 0); err != nil || size != int64(len(hamletKeys())) {
			t.Errorf("%d keys, %v", size, err)
		}
		if err := second.node.Flush(-1, quorum.Choice{}); err != nil {
			t.Error(err)
		}
	})
}

// Requests of a later epoch than the node's wait until the node has adopted it, within bounds, and no longer than their sender
// waits.
func TestParked(t *testing.T) { synctest.Test(t, testParked) }

func testParked(t *testing.T) {
	v := &hamlet{t: t, homes: map[object.NodeID]*cottage{}}
	d, err := ring.Found(ring.Founding{Cluster: "aa", Name: "n", Replicas: 2, Slots: 1024, Members: []ring.Member{member(1), member(2)}})
	if err != nil {
		t.Fatal(err)
	}
	h := v.settler(1, d)
	defer v.close()
	read := func(budget uint32) *wire.Read { return &wire.Read{Header: wire.Header{Epoch: 2, Budget: budget}} }
	if !h.node.inbox.router.park(2, read(500)) || !h.node.inbox.router.park(2, &wire.Write{Header: wire.Header{Epoch: 2}}) {
		t.Error("requests are not parked")
	}
	if h.node.inbox.router.park(2, &wire.ReadReply{Header: wire.Header{Epoch: 2}}) {
		t.Error("a reply is parked: it needs no epoch")
	}
	if h.node.inbox.router.park(2, &wire.Read{Header: wire.Header{Epoch: 1}}) {
		t.Error("what is of the present epoch is parked")
	}
	q := &h.node.inbox.router.parked
	if due := q.take(h.node.Time()+600*timing.Millisecond, 1); len(q.waiting) != 1 || len(due) != 1 {
		t.Errorf("after 600 ms %d wait, and %d are due", len(q.waiting), len(due))
	}
	for range maxParked + 10 {
		h.node.inbox.router.park(2, read(900))
	}
	if len(q.waiting) != maxParked {
		t.Errorf("%d wait", len(q.waiting))
	}
	if due := q.take(h.node.Time(), 2); len(due) != maxParked || q.bytes != 0 {
		t.Errorf("after the adoption %d are due, and %d bytes wait", len(due), q.bytes)
	}
}

// refusalLinks counts the reads that are refused for their epoch.
type refusalLinks struct {
	Links
	refused atomic.Int32
}

func (l *refusalLinks) Send(to object.NodeID, m wire.Message) bool {
	if r, ok := m.(*wire.ReadReply); ok && to == 2 && r.ID == 77 && r.Status == wire.StatusEpoch {
		l.refused.Add(1)
	}
	return true
}

// If the node does not get the epoch in time, the sender learns that, and can ask another replica.
func TestExpiredParkedRequestIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		links := new(refusalLinks)
		v := &hamlet{t: t, homes: map[object.NodeID]*cottage{}, tune: func(o *Options) { links.Links, o.Links = o.Links, links }}
		d, err := ring.Found(ring.Founding{Cluster: "aa", Name: "n", Replicas: 2, Slots: 1024, Members: []ring.Member{member(1), member(2)}})
		if err != nil {
			t.Fatal(err)
		}
		n := v.settler(1, d).node
		defer v.close()
		n.Receive(2, []wire.Message{&wire.Read{Header: wire.Header{Epoch: 2, HLC: n.Present(), ID: 77, Asker: 1, Budget: 5000}}})
		for _, want := range []int32{0, 1, 1} {
			time.Sleep(time.Duration(parkFor) * 2 / 3)
			if got := links.refused.Load(); got != want {
				t.Fatalf("%d refusals, want %d", got, want)
			}
		}
	})
}

// A switch stores hints for owners that have not acked, and handles the parked requests. Neither may wait for the disk, since
// operations wait for the switch.
func TestSwitchWaitsForNoDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newHeldStore()
		n := silent(t, store, 3, 0, raised)
		defer n.Close()
		defer store.Release()
		answered := 0
		for slot := object.Slot(0); slot < object.SlotCount; slot += 512 {
			if n.Ring().Lookup(ring.Slot(slot))[0] != 1 {
				continue
			}
			c := textCall("SET", slot, quorum.One)
			n.Start(c)
			n.Finish([]*Call{c})
			answered++
		}
		store.mu.Lock()
		store.held = true
		store.mu.Unlock()
		for i := range 8 {
			n.inbox.router.parked.waiting = append(n.inbox.router.parked.waiting, parkedMessage{from: object.NodeID(2 + i%2), until: n.Time() + parkFor, message: &wire.Write{
				Header: wire.Header{Epoch: 2, HLC: n.Present(), ID: uint64(i + 1), Asker: 1, Budget: 800, Partition: uint16(i)}, Slot: object.Slot(i * 512),
				Rows: []wire.Row{{Ref: object.KeyRef{Name: []byte("x")}, Bytes: (&object.KeyRow{Tombstone: object.Stamp{HLC: 5, Node: 2, Inc: 1}}).AppendRow(nil)}},
			}})
		}
		next, err := ring.Rebuild(n.Ring(), n.Ring().Members()[:2], ring.Options{Replicas: 2})
		if err != nil {
			t.Fatal(err)
		}
		switched := false
		go func() {
			n.SwitchRing(next)
			switched = true
		}()
		synctest.Wait()
		if !switched {
			t.Error("the switch waits")
		}
		store.mu.Lock()
		waits := len(store.queue)
		store.held = false
		store.mu.Unlock()
		if waits < answered+8 {
			t.Errorf("%d batches wait for the disk, those of %d operations and 8 messages should", waits, answered)
		}
	})
}

// scannedStore counts scans.
type scannedStore struct {
	*heldStore
	scans atomic.Int64
}

func (s *scannedStore) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	s.scans.Add(1)
	return s.heldStore.Scan(lo, hi, fn)
}

// holdingKeeper stops the mover in its first report, until the channel is closed. So the mover's scans do not count as those of a switch.
type holdingKeeper chan struct{}

func (holdingKeeper) Receive(object.NodeID, *wire.Ring) {}
func (holdingKeeper) Newer(object.NodeID, ring.Epoch)   {}

func (k holdingKeeper) Progress(epoch.Progress) bool {
	<-k
	return true
}

// With data beyond memory, one scan for each partition would hold up the requests of the new epoch for seconds.
func TestSwitchScansNoPartitionOfOtherNodes(t *testing.T) {
	synctest.Test(t, testSwitchScansNoPartitionOfOtherNodes)
}

func testSwitchScansNoPartitionOfOtherNodes(t *testing.T) {
	store := &scannedStore{heldStore: newHeldStore()}
	keeper := make(holdingKeeper)
	r, err := ring.Build([]ring.Node{{ID: 1, Weight: 1}, {ID: 2, Weight: 1}, {ID: 3, Weight: 1}}, ring.Options{Replicas: 1, SlotsPerPartition: 512})
	if err != nil {
		t.Fatal(err)
	}
	n, err := newTestNode(Options{Store: store, ID: 1, Inc: 7, SlotsPerPartition: 512, Member: &Member{Ring: r, Links: void{}, Keeper: keeper}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	defer close(keeper)
	confirmTime(n)
	saveAuditRecords(n)
	synctest.Wait() // for the scans of the start
	first, before := n.Ring(), store.scans.Load()
	for id := ring.NodeID(4); id <= 5; id++ { // the second ring comes before the handover
		next, err := ring.Rebuild(n.Ring(), append(n.Ring().Members(), ring.Node{ID: id, Weight: 1}), ring.Options{Replicas: 1})
		if err != nil {
			t.Fatal(err)
		}
		n.SwitchRing(next)
	}
	if scans := store.scans.Load() - before; scans != 0 {
		t.Errorf("the switches have made %d scans, want none", scans)
	}
	for i := range n.partitions {
		p := ring.Partition(i)
		want := first.PreferenceList(p)[0] == 1 && n.Ring().PreferenceList(p)[0] != 1
		if got := n.partitions[i].core.Transfer().Role == transfer.Clear; got != want {
			t.Errorf("partition %d is to be handed over: %v, want %v", i, got, want)
		}
	}
}

func TestSwitchScansNoPartitionAroundItsLoad(t *testing.T) {
	synctest.Test(t, testSwitchScansNoPartitionAroundItsLoad)
}

func testSwitchScansNoPartitionAroundItsLoad(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	d, err := ring.Found(ring.Founding{Cluster: "aa", Name: "n", Replicas: 1, Slots: 512, Members: []ring.Member{member(1), member(2)}})
	check(err)
	first, err := d.Ring()
	check(err)
	store := &scannedStore{heldStore: newHeldStore()}
	keeper := make(holdingKeeper)
	n, err := newTestNode(Options{
		Store: store, ID: 1, Inc: 7, SlotsPerPartition: 512, RaiseCeiling: raised,
		Member: &Member{Ring: first, Links: void{}, Keeper: keeper},
	})
	check(err)
	defer n.Close()
	defer close(keeper)
	adopt := func(next *ring.Document) {
		r, err := next.Ring()
		check(err)
		synctest.Wait() // for the scans of earlier background work
		store.scans.Store(0)
		n.SwitchRing(r)
		if scans := store.scans.Load(); scans != 0 {
			t.Errorf("the switch to epoch %d has made %d scans, want none", next.Epoch, scans)
		}
	}
	plan, err := d.Propose([]ring.Change{{Kind: ring.Leave, ID: 2}}, ring.PlanOptions{Load: true})
	check(err)
	adopt(plan.Next)
	for i, number := range plan.Next.Moving[1:] { // the first is not loaded, like a partition with kept rows
		check(loadNothing(&n.partitions[number], &transfer.LoadHead{Unaudited: i%2 == 0}))
	}
	copying, _ := ring.Next(plan.Next, func(ring.NodeID) ring.Known {
		return ring.Known{Alive: true, Adopted: plan.Next.Epoch, Copied: plan.Next.Epoch}
	})
	adopt(copying)
}

// loadNothing completes a partition's load as if its source were empty.
func loadNothing(p *partition, source *transfer.LoadHead) error {
	var attempt transfer.LoadAttempt
	var begun, ended error
	now, load := p.node.Time(), &p.core.Load
	p.mu.Lock()
	batches := p.stepLocked(now, nil, p.core.Move)
	batches = p.stepLocked(now, batches, func(timing.Time) { attempt, begun = load.Begin(now) })
	batches = p.stepLocked(now, batches, func(timing.Time) {
		ended = load.Store(now, &attempt, &transfer.LoadBatch{Head: source, Position: attempt.Rest.Hi})
	})
	p.mu.Unlock()
	p.node.commitWaiters.hand(batches)
	return errors.Join(begun, ended)
}
