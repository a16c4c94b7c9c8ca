package keyspace

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// Listed is a key that a replica stores. Another replica may know that it is deleted, or has another type.
type Listed struct {
	Name    []byte
	Type    object.Type
	at      uint64 // its cursor
	version uint64 // see versionOf
}

// Listing lists the keys of a database in the whole ring, each at most once. It asks all healthy replicas of a partition, and
// fails unless they meet a consistency level. So it lists every lasting key that a read at this level finds. Unlike a Reader it may
// list deleted keys too, which suits a caller that reads each key anyway. One goroutine uses it.
type Listing struct {
	keys   *Keyspace
	db     uint8
	level  quorum.Choice
	slotOf func(object.KeyRef) object.Slot

	cursor uint64
	ring   *ring.Ring // under which the pages were read
	pages  map[ring.NodeID]*page
	failed map[ring.NodeID]error // replicas that are not asked again while the others suffice: each question could take its timeout
}

// List begins a listing. slotOf returns the slot of a key.
func (k *Keyspace) List(db uint8, level quorum.Choice, slotOf func(object.KeyRef) object.Slot) *Listing {
	return &Listing{keys: k, db: db, level: level, slotOf: slotOf, pages: map[ring.NodeID]*page{}, failed: map[ring.NodeID]error{}}
}

// Next appends the next keys of one partition, perhaps none. more is false after the last. After an error it may be called again.
func (l *Listing) Next(dst []Listed) (keys []Listed, more bool, err error) {
	r := l.keys.o.Ring()
	if r != l.ring {
		l.ring = r
		clear(l.pages)
	}
	slot, size := l.cursor>>object.HashBits, uint64(r.SlotsPerPartition())
	end := slot - slot%size + size
	pages, err := l.pagesOf(r.Lookup(ring.Slot(slot)), end)
	switch {
	case err != nil:
		clear(l.failed)
		return dst, true, fmt.Errorf("list the keys of slot %d: %w", slot, err)
	case l.keys.o.Ring() != r: // a node may have answered for a partition that it has given away
		return dst, true, nil
	}
	last, from := cursorAt(end)-1, len(dst)
	for _, p := range pages {
		last = min(last, p.last)
	}
	for _, p := range pages {
		for ; len(p.keys) > 0 && p.keys[0].at <= last; p.keys = p.keys[1:] {
			if p.keys[0].at >= l.cursor {
				dst = append(dst, p.keys[0])
			}
		}
	}
	slices.SortFunc(dst[from:], func(a, b Listed) int { return compareKeys(&a, &b) })
	distinct := slices.CompactFunc(dst[from:], func(a, b Listed) bool { return bytes.Equal(a.Name, b.Name) })
	l.cursor = last + 1
	return dst[:from+len(distinct)], l.cursor != 0, nil
}

// pagesOf returns the pages of a partition's replicas at the cursor. The partition ends before the slot end.
func (l *Listing) pagesOf(replicas []ring.NodeID, end uint64) (pages []*page, err error) {
	need := quorum.Requirement{Choice: l.level, Local: l.ring.DC(ring.NodeID(l.keys.o.ID))}
	for _, id := range replicas {
		need.Nodes = append(need.Nodes, quorum.Node{DC: l.ring.DC(id), Of: quorum.Before})
	}
	var tally quorum.Tally
	if err := tally.Start(need); err != nil {
		return nil, err
	}
	var damage error
	var sick []int
	read := func(i int) {
		id := replicas[i]
		if p := l.pageOf(id, end); p != nil {
			pages = append(pages, p)
			tally.Ack(i)
		} else if tally.Fail(i); !unreachable(l.failed[id]) {
			damage = cmp.Or(damage, l.failed[id])
		}
	}
	for i, id := range replicas {
		if l.keys.o.Peer(object.NodeID(id)).AnnouncesSickness() {
			sick = append(sick, i)
		} else {
			read(i)
		}
	}
	for _, i := range sick {
		if tally.Needs(i) {
			read(i)
		}
	}
	if err := tally.Check(); err != nil {
		return nil, cmp.Or(damage, err)
	}
	return pages, nil
}

func unreachable(err error) bool {
	var u *quorum.UnavailableError
	return errors.As(err, &u)
}

// pageOf returns a node's page at the cursor; nil if the node cannot be read.
func (l *Listing) pageOf(id ring.NodeID, end uint64) *page {
	if p := l.pages[id]; p != nil && p.last >= l.cursor {
		return p
	}
	if l.failed[id] != nil || !l.keys.o.Peer(object.NodeID(id)).Alive {
		return nil
	}
	// One question covers all further partitions. Next ignores any keys of partitions that the node does not own.
	p, err := l.read(id, object.SlotCount)
	if err != nil && end < object.SlotCount && !unreachable(err) { // the damage may be in a later partition
		p, err = l.read(id, end)
	}
	l.pages[id], l.failed[id] = p, err
	return p
}

func (l *Listing) read(id ring.NodeID, end uint64) (*page, error) {
	x := extent{db: l.db, cursor: l.cursor, end: end, count: keysChunk}
	var answer []byte
	var err error
	if node := object.NodeID(id); node == l.keys.o.ID {
		answer, err = l.keys.answerScan(node, x.append(nil))
	} else {
		answer, err = l.keys.ask(node, ask.Scan, x.append(nil))
	}
	if err != nil {
		return nil, err
	}
	p, err := l.keys.decodeScan(answer, x, l.slotOf)
	if err != nil {
		return nil, err
	}
	return p, nil
}
