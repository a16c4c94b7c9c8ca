package keyspace

import (
	"bytes"
	"encoding/binary"
	"hash/fnv"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// scanPause is how long a client may pause between two SCANs, and still find the slots that a join or a leave has moved meanwhile.
	scanPause = 5 * time.Minute
	// scannedWait is how long a node waits for each answer to ask.Scanned. Without the answer it lists all slots.
	scannedWait = time.Second
)

// admit reports whether a page may leave out slots of other nodes, and records the page if so. b is the breadth of its cursor.
// If the client can have scanned any node under another layout, moved is not nil, and the scan must add these partitions.
func (k *Keyspace) admit(v view, b breadth, first bool) (moved moves, ok bool) {
	layout := k.scans.layoutOf(v.Ring)
	switch plain, broad := k.scans.last(); {
	case b == movedSlots:
		moved, ok = broad.moved, broad.layout == layout
	case first && k.standalone(), plain.layout == layout && (plain.recent() || !first):
		ok = true
	case first || plain.layout == 0:
		moved, ok = k.askScanned(v, layout)
	}
	if !ok {
		return nil, false
	}
	k.scans.record(servedPage{ring: v.Ring, layout: layout, at: time.Now(), moved: moved})
	return moved, true
}

// askScanned returns the moves since the pages that any node has served under another layout within scanPause; nil if there are no
// such pages. known is false if a node cannot tell.
func (k *Keyspace) askScanned(v view, layout uint64) (moved moves, known bool) {
	poll, same, open := k.o.Asks.Poll(), binary.BigEndian.AppendUint64(nil, layout), 0
	defer poll.Close()
	known = true
	take := func(answer []byte, err error) {
		switch {
		case err == nil && len(answer) == len(same)+v.Partitions():
			moved = moved.with(answer[len(same):])
		case err != nil, len(answer) > 0 && !bytes.Equal(answer, same):
			known = false
		}
	}
	take(k.answerScanned(k.o.ID, same))
	for _, node := range v.alive {
		if known && node != k.o.ID && !slices.Contains(v.sick, ring.NodeID(node)) {
			open++
			poll.Ask(node, ask.Scanned, same, take)
		}
	}
	for ; open > 0 && known; open-- {
		answered := poll.Next(scannedWait)
		if !answered {
			return nil, false
		}
	}
	return moved, known
}

// answerScanned is the handler of ask.Scanned.
//
// It names no moves if the layout has changed again since a scan of movedSlots. That scan's cursor does not say which moves it
// lists, so the log must keep them until the scan has started again.
func (k *Keyspace) answerScanned(_ object.NodeID, body []byte) ([]byte, error) {
	encode := func(layout uint64) []byte { return binary.BigEndian.AppendUint64(nil, layout) }
	plain, broad := k.scans.last()
	switch {
	case !plain.recent() && !broad.recent():
		return nil, nil
	case !plain.recent():
		return encode(broad.layout), nil
	}
	answer, current := encode(plain.layout), k.o.Ring()
	if broad.recent() && broad.layout != plain.layout {
		answer = encode(0)
	}
	layout := k.scans.layoutOf(current)
	if plain.layout == layout || broad.recent() && broad.layout != layout || !bytes.Equal(body, encode(layout)) {
		return answer, nil
	}
	return append(answer, movesBetween(plain.ring, current)...), nil
}

// servedPage is a page that has relied on other nodes to list their slots.
type servedPage struct {
	ring   *ring.Ring
	layout uint64 // of ring; 0: there was no page
	at     time.Time
	moved  moves // the partitions that its scan adds, or nil
}

func (p servedPage) recent() bool { return p.layout != 0 && time.Since(p.at) < scanPause }

// scanLog remembers the latest pages of cluster clients. It is safe for concurrent use.
type scanLog struct {
	mu           sync.Mutex
	plain, broad servedPage // without and with moves

	hashed *ring.Ring
	hash   uint64 // the layout of hashed
}

func (l *scanLog) record(p servedPage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p.moved == nil {
		l.plain = p
		return
	}
	if l.broad.layout == p.layout && !bytes.Equal(l.broad.moved, p.moved) { // other scans still need their moves
		p.moved = l.broad.moved.with(p.moved)
	}
	l.broad = p
}

func (l *scanLog) last() (plain, broad servedPage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.plain, l.broad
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
