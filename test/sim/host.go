package sim

import (
	"errors"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// The methods of local.Host.

// Get returns a row. In some runs it copies it into dst, so that a core which keeps rows beyond their time is found out.
func (n *node) Get(dst, key []byte) ([]byte, error) {
	failed := len(key) > object.ScanKeyLen && n.w.tier.fails(n, key) // the rows of databases stay local
	if failed {
		return nil, object.ErrUnreachable
	}
	row, err := n.store.Get(nil, key)
	if row == nil || err != nil || !n.w.plan.copyRows {
		return row, err
	}
	return append(dst, row...), nil
}

// packedHead implements rows.PackedHead. It offers a head for every packed key, so the core must decide when a head is enough.
func (n *node) packedHead(key []byte) (head object.KeyRow, packBytes int) {
	row, err := n.store.Get(nil, key)
	if err != nil || row == nil || head.DecodeRow(row) != nil {
		return head, 0
	}
	head.Packed, packBytes = nil, len(head.Packed)
	return head, packBytes
}

// stringHead implements rows.StringHead. It offers a head for strings of any length.
func (n *node) stringHead(dst, key []byte) []byte {
	if d, _ := n.store.Deferral(key); d.Row != nil {
		return nil
	}
	var head object.KeyRow
	row, err := n.store.Get(nil, key)
	if err != nil || row == nil || head.DecodeRow(row) != nil || head.Value.Len() == 0 || head.Siblings != nil || head.HasElements {
		return nil
	}
	head.Value.Detach()
	return head.AppendHead(dst, object.PeekDetached(row) != 0)
}

// Scan walks over rows.
func (n *node) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return n.w.tier.scan(n, n.store.Scan, object.Span{Lo: lo, Hi: hi}, fn)
}

// ScanBack walks over rows backward.
func (n *node) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	return n.w.tier.scan(n, n.store.ScanBack, object.Span{Lo: lo, Hi: hi}, fn)
}

// Now reads the clock.
func (n *node) Now() object.HLC { return n.clock.Read() }

// Tick issues readings. After a crash the clock may be behind a row's stamp: what it is to be above it observes, so that the
// ceiling goes there too.
func (n *node) Tick(above object.HLC, count int) (object.HLC, bool) {
	if n.clock.Observe(above) != nil || n.meetsCeiling() {
		return 0, false
	}
	before := n.clock.Read()
	first, ok := n.clock.Tick(n.clock.Physical(), count)
	if ok {
		n.w.checkCarry(n, before, count)
	}
	return first, ok
}

// Observe takes in a peer's reading, and puts a durable ceiling above it before anything that it came with is stored or answered.
func (n *node) Observe(peer object.HLC) error {
	if err := n.clock.Observe(peer); err != nil {
		return err
	}
	if n.clock.HasRoom(n.clock.Physical()) {
		return nil
	}
	return n.clock.MakeRoom(hlc.Margin)
}

// Peer implements local.Host.
func (n *node) Peer(id object.NodeID) local.Peer {
	other := n.w.nodeOf(id)
	return local.Peer{Alive: n.alive(other), HeldDown: n.holdsDown(other), Overdue: n.overdue(id), Sickness: n.sicknessOf(id)}
}

// Alive is what the failure detector says.
func (n *node) Alive(id object.NodeID) bool { return n.alive(n.w.nodeOf(id)) }

// HintRoom keeps to the run's bound. Who has said that he has nothing left takes no hints any more.
func (n *node) HintRoom() bool {
	return !n.emptied() && (n.w.plan.hintBytes == 0 || n.hints < n.w.plan.hintBytes)
}

// Random returns 64 bits.
func (n *node) Random() uint64 { return n.random.Uint64() }

// fastDriver is the dynamo.FastDriver of a node.
type fastDriver struct {
	path dynamo.FastPath
	node *node
	part int
}

// offer offers an input to the fast path, and returns false if the input needs a step. Some plans leave out offers, which promotes
// the operations under way at any point.
func (n *node) offer(p int, input func(*dynamo.FastPath, *dynamo.Partition) bool) bool {
	if !n.w.offers.chance(n.w.plan.offers) {
		return false
	}
	d := &n.fast
	d.path.Driver, d.node, d.part = d, n, p
	if n.w.plan.codec {
		d.path.CopiedBytes = wire.LongAbove
	}
	n.w.offering = true
	taken := input(&d.path, n.parts[p])
	n.w.offering = false
	if taken {
		n.arm(p)
		n.watchTransfer(p)
		n.stepped()
	}
	return taken
}

// Store implements dynamo.FastDriver.
func (d *fastDriver) Store(r *dynamo.Ready) error {
	n := d.node
	if n.full() || n.w.disks != nil && (diskView{n}).Full(n.id) {
		return errFull
	}
	n.storeBatch(d.part, r)
	return nil
}

// Send implements dynamo.FastDriver.
func (d *fastDriver) Send(e local.Envelope) bool {
	if d.path.CopiedBytes > 0 {
		var err error
		if e.Message, err = wire.Decode(wire.AppendFrame(nil, e.Message)); err != nil {
			panic(err)
		}
	}
	d.node.w.send(d.node, e)
	return true
}

// Done implements dynamo.FastDriver.
func (d *fastDriver) Done(r *request.Request) {
	d.node.w.totals.effects[fastAnswers]++
	d.node.done(r)
}

// parked is a request of a newer epoch than its partition's.
type parked struct {
	from    *node
	message wire.Message
}

const maxParked = 64

// receiveRing takes a message that is about the ring, or that its partition is too early for. It reports whether nothing more is
// to be done with it.
func (n *node) receiveRing(from *node, m wire.Message) bool {
	head := m.Head()
	if r, ok := m.(*wire.Ring); ok {
		n.conduct(func(m *epoch.Machine) {
			if err := m.Receive(n.now(), ring.NodeID(from.id), r.Body); errors.Is(err, epoch.ErrConflict) {
				n.w.fail("I18 epochs", -1, "node %d: %v", n.index, err)
			}
		})
		return true
	}
	if ring.Epoch(head.Epoch) > n.epoch() {
		n.newer(from.id, ring.Epoch(head.Epoch))
	}
	if len(n.parts) == 0 {
		return true // it waits to be admitted
	}
	p := int(head.Partition)
	if p >= len(n.parts) || ring.Epoch(head.Epoch) <= n.works[p] || !wire.IsRequest(m) {
		return false
	}
	g := &n.w.plan.rings
	if !g.parks || len(n.parked) >= maxParked {
		return false
	}
	n.w.totals.Parked++
	n.parked = append(n.parked, parked{from, m})
	n.w.after(min(g.park, Time(head.Budget)*millisecond), n, func() {
		for i := range n.parked {
			if n.parked[i].message == m {
				n.parked = append(n.parked[:i:i], n.parked[i+1:]...)
				n.receive(from, p, m)
				return
			}
		}
	})
	return true
}

// unpark hands a partition's requests on that are not of a newer epoch any more.
func (n *node) unpark(p int) {
	var ready []parked
	kept := n.parked[:0:0]
	for _, x := range n.parked {
		if h := x.message.Head(); int(h.Partition) == p && ring.Epoch(h.Epoch) <= n.works[p] {
			ready = append(ready, x)
		} else {
			kept = append(kept, x)
		}
	}
	n.parked = kept
	for _, x := range ready {
		n.receive(x.from, p, x.message)
	}
}
