package sim

import (
	"github.com/rondokv/rondo/cluster/clock/hlc"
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

// Alive is what the failure detector says.
func (n *node) Alive(id object.NodeID) bool { return n.alive(n.w.nodeOf(id)) }

// HintRoom keeps to the run's bound. Who has said that he has nothing left takes no hints any more.
func (n *node) HintRoom() bool {
	return !n.emptied() && (n.w.plan.hintBytes == 0 || n.hints < n.w.plan.hintBytes)
}

// Random returns 64 bits.
func (n *node) Random() uint64 { return n.random.Uint64() }
