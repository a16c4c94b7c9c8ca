package snapshot

import (
	"bytes"
	"cmp"
	"fmt"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// readTimeout is how long a replica may take for a page, which may lie in a storage tier and end with a string of 512 MB.
const readTimeout = 30 * time.Second

// Visitor is what Reader.Next needs of its caller. Next calls it on the caller's goroutine, and returns its errors.
type Visitor interface {
	// Tick is called before each page.
	Tick() error
	// Wants reports whether a key is read.
	Wants(object.KeyRef) (bool, error)
	// Element gets the living elements of the key in the order of their subs, except the pages of a string. They may be of several types,
	// of which Key.Type names the one that shows. expireAt is 0 for none.
	Element(sub, value []byte, expireAt int64) error
}

// Key is one key of a snapshot.
type Key struct {
	Ref      object.KeyRef
	Type     object.Type // TypeNone: the key is dead, or not wanted
	ExpireAt int64       // 0: never
	String   []byte
	Lacking  int // older siblings that String does not stand for
}

// Reader reads the keys of a snapshot in the order of their slots. One goroutine uses it.
type Reader struct {
	group    *group
	now      object.HLC // decides what has expired
	stop     func()     // ends renewing
	renewing sync.WaitGroup

	partition ring.Partition
	position  []byte    // the keys before this engine key are read; nil at the start of a partition
	cursors   []*cursor // of the replicas that are read; nil: they must be chosen
	// failed are the replicas that are not asked again while the others suffice: each question could take its timeout.
	failed map[object.NodeID]error
}

// Close gives up the snapshot on all nodes.
func (r *Reader) Close() {
	r.stop()
	r.group.broadcast(stepClose)
	r.renewing.Wait()
}

// Next reads the next key. more is false, and there is no key, after the last key. After an error, a further call reads the same key from
// its start, if possible from other replicas.
func (r *Reader) Next(v Visitor) (k Key, more bool, err error) {
	for ; int(r.partition) < r.group.ring.Partitions(); r.partition++ {
		if k, more, err = r.nextInPartition(v); err != nil {
			r.cursors = nil
			return Key{}, true, fmt.Errorf("read partition %d: %w", r.partition, err)
		}
		if more {
			return k, true, nil
		}
		r.position, r.cursors = nil, nil
	}
	return Key{}, false, nil
}

func (r *Reader) nextInPartition(v Visitor) (k Key, more bool, err error) {
	if r.cursors == nil {
		if err := r.seek(); err != nil {
			return k, false, err
		}
	}
	var first []byte
	for _, c := range r.cursors {
		row, err := c.peek(v)
		if err != nil {
			return k, false, err
		}
		if row != nil && (first == nil || bytes.Compare(row.Key, first) < 0) {
			first = row.Key
		}
	}
	if first == nil {
		return k, false, nil
	}
	at, err := object.ParseRowKey(first)
	if err != nil || at.Database || at.Ref.DB >= object.DBCount {
		return k, false, cmp.Or(err, ask.ErrMalformed)
	}
	m := merge{visitor: v, cursors: r.cursors, ref: at.Ref, key: first[:len(first)-len(at.Sub)], now: r.now}
	r.position = m.key
	if k, err = m.run(); err != nil {
		return k, false, err
	}
	_, r.position = object.ElementRange(m.key)
	return k, true, nil
}

// seek chooses the replicas of the partition, and puts their cursors at the position.
func (r *Reader) seek() error {
	chosen, err := r.group.choose(r.partition, r.failed)
	if err != nil {
		for _, id := range r.group.ring.PreferenceList(r.partition) {
			if cause := r.failed[object.NodeID(id)]; cause != nil {
				err = fmt.Errorf("%w; node %016x: %w", err, uint64(id), cause)
			}
		}
		clear(r.failed)
		return err
	}
	span := spanOf(r.group.ring, r.partition)
	for _, id := range chosen {
		r.cursors = append(r.cursors, &cursor{reader: r, node: id, end: span.Hi, page: page{next: object.MaxKey(span.Lo, r.position)}})
	}
	return nil
}

// cursor is a position in the rows that one replica has of a partition.
type cursor struct {
	page
	reader *Reader
	node   object.NodeID
	end    []byte // of the partition
}

// peek returns the next row; nil at the end of the partition. Its bytes stay valid.
func (c *cursor) peek(v Visitor) (*object.Write, error) {
	for len(c.rows) == 0 {
		if bytes.Compare(c.next, c.end) >= 0 {
			return nil, nil
		}
		if err := v.Tick(); err != nil {
			return nil, err
		}
		if err := c.fetch(); err != nil {
			c.reader.failed[c.node] = err
			return nil, err
		}
	}
	return &c.rows[0], nil
}

func (c *cursor) fetch() error {
	g := c.reader.group
	answer, err := g.ask(c.node, encodeQuestion(stepRead, g.id, c.next), readTimeout)
	if err != nil {
		return err
	}
	c.page, err = decodePage(answer)
	return err
}

// peekIn returns the sub and the bytes of the next row, if that belongs to the key with this engine key.
func (c *cursor) peekIn(v Visitor, key []byte) (sub, row []byte, found bool, err error) {
	next, err := c.peek(v)
	if next == nil {
		return nil, nil, false, err
	}
	sub, found = bytes.CutPrefix(next.Key, key)
	return sub, next.Row, found, nil
}

// skip leaves the row that peek has returned.
func (c *cursor) skip() { c.rows = c.rows[1:] }
