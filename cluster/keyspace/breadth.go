package keyspace

import (
	"bytes"
	"encoding/binary"
	"hash/fnv"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// breadth says which slots a node's SCAN lists for a cluster client, besides those of which the node is the primary when all nodes are
// healthy. A value between the two constants adds the slots of the nodes for which breadthOf returns it.
//
// The client scans the nodes in turn, and skips a node that its map lacks. docs/design/node.md#scan says why it still finds every key.
type breadth uint8

const (
	ownSlots breadth = 0
	allSlots breadth = 255
)

// breadthOf returns the breadth that adds a node's slots. Nodes may share a value, which only causes duplicates.
func breadthOf(node object.NodeID) breadth { return breadth(1 + node%object.NodeID(allSlots-1)) }

// with returns the least breadth that includes two breadths.
func (b breadth) with(other breadth) breadth {
	switch {
	case b == ownSlots:
		return other
	case other == ownSlots || other == b:
		return b
	}
	return allSlots
}

// The cursor of a broader scan has its breadth in place of the last bits of the key hash, and so still fits a double.
const (
	broadCursor = object.SlotCount << object.HashBits
	breadthMask = 0xff
)

func splitCursor(cursor uint64) (position uint64, b breadth) {
	if b = breadth(cursor & breadthMask); cursor/broadCursor != 1 || b == ownSlots {
		return cursor, ownSlots
	}
	return cursor % broadCursor &^ breadthMask, b
}

// cursor returns the cursor for a position. A broader scan may go on a little before the position.
func (b breadth) cursor(position uint64) uint64 {
	if b == ownSlots {
		return position
	}
	return broadCursor | position&^breadthMask | uint64(b)
}

// coverage reports whether a scan lists a slot.
type coverage func(v view, slot uint64) bool

// scanInTurn is Scan for a client that also scans the other nodes. The scan starts again whenever it must become broader.
func (r Reader) scanInTurn(scope Scope, x extent, b breadth, fn func(name []byte, t object.Type)) (next uint64, err error) {
	k, v := r.keys, r.keys.view()
	usual, layout := v.healthy(), k.scans.layoutOf(v.Ring)
	needed := b
	if b != allSlots {
		needed = b.with(v.displaced(usual, scope, k.o.ID))
	}
	for _, node := range r.clientMap().Missing {
		if node != k.o.ID {
			needed = needed.with(breadthOf(node))
		}
	}
	if needed != allSlots && !k.admits(v, layout, x.cursor == 0) {
		needed = allSlots
	}
	if needed != b {
		x.cursor, b = 0, needed
	}
	covers := func(_ view, slot uint64) bool {
		node := usual.server(scope, k.o.ID, slot)
		return b == allSlots || node == k.o.ID || b == breadthOf(node)
	}
	for start := x.cursor; ; x.cursor = next {
		next, err = r.scan(covers, x, nil, fn)
		switch {
		case err != nil:
			return 0, err
		case b != allSlots && k.scans.layoutOf(k.o.Ring()) != layout:
			return allSlots.cursor(0), nil
		case next == 0:
			return 0, nil
		case b == ownSlots || b.cursor(next) != b.cursor(start): // otherwise the next call would return the same page
			return b.cursor(next), nil
		}
	}
}

// healthy returns the view of the same ring in which all nodes are up, and none is sick.
func (v view) healthy() view {
	all := view{Ring: v.Ring}
	for _, m := range v.Members() {
		all.alive = append(all.alive, object.NodeID(m.ID))
	}
	return all
}

// displaced returns the breadth that adds the slots of all other nodes that do not serve their usual slots now.
func (v view) displaced(usual view, scope Scope, self object.NodeID) (b breadth) {
	if len(v.alive) == len(usual.alive) && len(v.sick) == 0 {
		return ownSlots
	}
	for slot := uint64(0); slot < object.SlotCount && b != allSlots; slot = v.partitionEnd(slot) {
		if node := usual.server(scope, self, slot); node != self && node != v.server(scope, self, slot) {
			b = b.with(breadthOf(node))
		}
	}
	return b
}

const (
	// scanPause is how long a client may pause between two SCANs, and still find the slots that a join or a leave has moved meanwhile.
	scanPause = 5 * time.Minute
	// scannedWait is how long a node waits for each answer to ask.Scanned. Without the answer it lists all slots.
	scannedWait = time.Second
)

// admits reports whether a page may leave out the slots of other nodes, and records the page if so. It may not if the client can
// have scanned any node under another layout.
func (k *Keyspace) admits(v view, layout uint64, first bool) bool {
	last, recent := k.scans.last()
	switch {
	case first && k.standalone():
	case last == layout && (recent || !first):
	case last != 0 && (recent || !first), k.othersScanned(v, layout):
		return false
	}
	k.scans.record(layout)
	return true
}

// othersScanned reports whether another node may have served a page under another layout within scanPause.
func (k *Keyspace) othersScanned(v view, layout uint64) (scanned bool) {
	poll, same, open := k.o.Asks.Poll(), binary.BigEndian.AppendUint64(nil, layout), 0
	defer poll.Close()
	for _, node := range v.alive {
		if node == k.o.ID || slices.Contains(v.sick, ring.NodeID(node)) {
			continue
		}
		open++
		poll.Ask(node, ask.Scanned, nil, func(answer []byte, err error) {
			scanned = scanned || err != nil || len(answer) > 0 && !bytes.Equal(answer, same)
		})
	}
	for ; open > 0 && !scanned; open-- {
		answered := poll.Next(scannedWait)
		if !answered {
			return true
		}
	}
	return scanned
}

// answerScanned is the handler of ask.Scanned.
func (k *Keyspace) answerScanned(object.NodeID, []byte) (answer []byte, _ error) {
	if layout, recent := k.scans.last(); recent {
		answer = binary.BigEndian.AppendUint64(nil, layout)
	}
	return answer, nil
}

// scanLog remembers the latest page that has relied on other nodes to list their slots. It is safe for concurrent use.
type scanLog struct {
	mu     sync.Mutex
	layout uint64 // of that page; 0: there was no page
	at     time.Time

	hashed *ring.Ring
	hash   uint64 // the layout of hashed
}

func (l *scanLog) record(layout uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.layout, l.at = layout, time.Now()
}

// last returns the layout of the latest page, and whether that page was served within scanPause.
func (l *scanLog) last() (layout uint64, recent bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.layout, l.layout != 0 && time.Since(l.at) < scanPause
}

// layoutOf returns a hash of a ring's preference lists and datacenters, which is never 0. Many epochs change neither.
func (l *scanLog) layoutOf(r *ring.Ring) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hashed == r {
		return l.hash
	}
	var b []byte
	for p := range r.Partitions() {
		for _, id := range r.PreferenceList(ring.Partition(p)) {
			b = append(binary.BigEndian.AppendUint64(b, uint64(id)), r.DC(id)...)
		}
	}
	h := fnv.New64a()
	_, _ = h.Write(b) // never fails
	l.hashed, l.hash = r, h.Sum64()|1
	return l.hash
}
