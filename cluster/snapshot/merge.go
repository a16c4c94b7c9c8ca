package snapshot

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// merge reads one key from several replicas, one element at a time.
type merge struct {
	visitor Visitor
	cursors []*cursor
	ref     object.KeyRef
	key     []byte // the engine key of the key row
	now     object.HLC

	state    object.KeyState
	replicas []replica // by cursor
	// newest is the living element with the greatest stamp, which decides the type. pages are the living pages of a string.
	newest object.ElementState
	pages  []object.ElementState
}

// replica is what one replica has of the key.
type replica struct {
	row    object.KeyRow
	packed []object.ElementState // of row, except those that are merged
	head   object.ElementState   // the next element; Sub is nil if there is none
}

// run leaves all cursors behind the key.
func (m *merge) run() (k Key, err error) {
	k.Ref = m.ref
	wanted, err := m.visitor.Wants(m.ref)
	if err != nil {
		return k, err
	}
	if !wanted {
		return k, m.skipAll()
	}
	if err = m.mergeKeyRows(); err == nil {
		err = m.mergeElements()
	}
	if err != nil {
		return k, fmt.Errorf("key %.100q of database %d: %w", m.ref.Name, m.ref.DB, err)
	}
	s := &m.state
	s.Elements = m.pages
	if m.newest.Sub != nil && m.newest.Sub[0] != object.SubStringPage {
		s.Elements = []object.ElementState{m.newest}
	}
	k.Type, k.ExpireAt = s.Type(), s.ExpireAt()
	if k.Type == object.TypeString {
		k.String, k.Lacking = s.SingleValue()
	}
	return k, nil
}

func (m *merge) skipAll() error {
	for _, c := range m.cursors {
		for {
			_, _, found, err := c.peekIn(m.visitor, m.key)
			if err != nil {
				return err
			}
			if !found {
				break
			}
			c.skip()
		}
	}
	return nil
}

func (m *merge) mergeKeyRows() error {
	s := &m.state
	m.replicas = make([]replica, len(m.cursors))
	for i, c := range m.cursors {
		r := &m.replicas[i]
		if err := m.readKeyRow(c, &r.row); err != nil {
			return err
		}
		r.packed = r.row.Packed.AppendElements(nil)
		s.Database = object.MaxOf(s.Database, c.tombstones.Of(m.ref.DB))
	}
	// Only a row's local fields show that an expiry had passed before the time was set back. So the row with the last expiry comes first.
	s.Row = slices.MaxFunc(m.replicas, func(a, b replica) int { return a.row.Expiry.Stamp.Compare(b.row.Expiry.Stamp) }).row
	for i := range m.replicas {
		other := m.replicas[i].row.Wire()
		if _, err := s.Row.Merge(&other); err != nil {
			return err
		}
	}
	s.Look(m.now)
	s.Row.StripLocal()
	s.AllElements = true
	return nil
}

// readKeyRow reads a replica's key row with its string. It leaves r empty if the replica lacks the key.
func (m *merge) readKeyRow(c *cursor, r *object.KeyRow) error {
	sub, row, found, err := c.peekIn(m.visitor, m.key)
	if !found || len(sub) > 0 {
		return err
	}
	c.skip()
	if err := r.DecodeRow(row); err != nil || r.Value.Unloaded == 0 {
		return err
	}
	var detached object.KeyRow
	next, err := c.peek(m.visitor)
	if next != nil && object.IsStringRow(next.Key) {
		c.skip()
		err = detached.DecodeRow(next.Row)
	}
	if err != nil {
		return err
	}
	return r.Value.Attach(&detached.Value)
}

func (m *merge) mergeElements() error {
	for i := range m.replicas {
		if err := m.advance(i); err != nil {
			return err
		}
	}
	for sub := m.leastSub(); sub != nil; sub = m.leastSub() {
		m.state.Elements = m.state.Elements[:0]
		for i := range m.replicas {
			if head := m.replicas[i].head; bytes.Equal(head.Sub, sub) {
				if _, err := m.state.MergeElement(sub, &head.Row); err != nil {
					return err
				}
				if err := m.advance(i); err != nil {
					return err
				}
			}
		}
		if err := m.emit(); err != nil {
			return err
		}
	}
	return nil
}

func (m *merge) leastSub() (least []byte) {
	for i := range m.replicas {
		if sub := m.replicas[i].head.Sub; sub != nil && (least == nil || bytes.Compare(sub, least) < 0) {
			least = sub
		}
	}
	return least
}

// advance sets the head of a replica. A key has either a pack or rows of elements.
func (m *merge) advance(i int) error {
	r := &m.replicas[i]
	r.head = object.ElementState{}
	if len(r.packed) > 0 {
		r.head, r.packed = r.packed[0], r.packed[1:]
		return nil
	}
	sub, row, found, err := m.cursors[i].peekIn(m.visitor, m.key)
	if !found {
		return err
	}
	m.cursors[i].skip()
	if len(sub) == 0 || sub[0] < object.FirstKind {
		return object.ErrCorrupt
	}
	r.head.Sub = sub
	return r.head.Row.DecodeRow(row)
}

// emit passes on the merged element, if it is alive.
func (m *merge) emit() error {
	s := &m.state
	if len(s.Elements) == 0 { // a clear covers it
		return nil
	}
	e := &s.Elements[0]
	value, expireAt, alive := s.Shown(e)
	if !alive {
		return nil
	}
	if m.newest.Sub == nil || s.ShownStamp(&m.newest.Row).Before(s.ShownStamp(&e.Row)) {
		m.newest = *e
	}
	if e.Sub[0] == object.SubStringPage {
		m.pages = append(m.pages, *e)
		return nil
	}
	return m.visitor.Element(e.Sub, value, expireAt)
}
