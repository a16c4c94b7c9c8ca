package sim

import (
	"bytes"
	"errors"
	"hash/fnv"

	"github.com/rondokv/rondo/datatype/object"
)

// spy checks every row that a node stores, hints included.
//
// I7: a stamp, a counter's name with its count, and a dot each stand for one thing, wherever and whenever they are seen. A node
// that forgot rows must not use a name again, and two nodes never share one.
//
// I8: no row holds anything of an operation that was answered "nothing was stored". Values carry tokens, which name their
// operation. Clears, expiries and increments are known by their stamps.
type spy struct {
	strings map[thing][]byte // the detached strings, by key and stamp
	things  map[thing]uint64 // hash of what it stands for
	rows    map[rowMark]bool // rows seen before: replicas hold the same
}

type thing struct {
	key     int
	element byte
	field   byte
	stamp   object.Stamp
	n       uint64
}

type rowMark struct {
	key, length int
	sub         byte
	crc         uint32
}

func (s *spy) start() {
	s.things, s.rows, s.strings = map[thing]uint64{}, map[rowMark]bool{}, map[thing][]byte{}
}

func (s *spy) look(w *world, n *node, writes []object.Write) {
	for i := range writes {
		wr := &writes[i]
		if wr.Row == nil || wr.Key[0] == object.SpaceState || wr.Key[0] == object.SpaceOutbox || object.IsSide(wr.Key) {
			continue
		}
		at := wr.Key
		if at[0] == object.SpaceHint {
			at = at[object.HintPrefixLen:]
			w.totals.HintRows++
		}
		if object.InIndex(at) {
			continue
		}
		if object.IsStringRow(at) { // it is a version of the key row
			at = object.KeyStart(at)
		}
		rk, err := object.ParseRowKey(at)
		if err != nil {
			w.fail("I7 unique", -1, "node %d stores a row under %x: %v", n.index, wr.Key, err)
			return
		}
		if rk.Database {
			var d object.DatabaseRow
			if err := d.DecodeRow(wr.Row); err != nil {
				w.fail("I7 unique", -1, "node %d stores a database row %x: %v", n.index, wr.Row, err)
				return
			}
			s.stamp(w, d.Tombstone)
			continue
		}
		key := w.keyNamed(rk.Ref.Name)
		if key < 0 {
			w.fail("I7 unique", -1, "node %d stores a row of %q", n.index, rk.Ref.Name)
			return
		}
		if s.seen(key, rk.Sub, wr.Row) {
			continue
		}
		err = s.lookAt(w, key, rk.Sub, wr.Row)
		if err == nil {
			err = s.lookInside(w, key, at, wr.Row)
		}
		if err != nil {
			w.fail("I7 unique", key, "node %d stores %x: %v", n.index, wr.Row, err)
		}
	}
}

func (w *world) keyNamed(name []byte) int {
	for i := range w.plan.keys {
		if string(w.plan.keys[i].name) == string(name) {
			return i
		}
	}
	return -1
}

func (s *spy) seen(key int, sub, row []byte) bool {
	m := rowMark{key: key, length: len(row), sub: fieldOf(sub)}
	for _, b := range row[max(0, len(row)-4):] {
		m.crc = m.crc<<8 | uint32(b)
	}
	if s.rows[m] {
		return true
	}
	s.rows[m] = true
	return false
}

// lookInside looks at the elements that are packed in a key row.
func (s *spy) lookInside(w *world, key int, at, row []byte) error {
	var bad error
	_, err := object.EachPacked(at, row, func(element, row []byte) bool {
		bad = s.lookAt(w, key, bytes.Clone(element[len(at):]), bytes.Clone(row))
		return bad == nil
	})
	return errors.Join(err, bad)
}

func (s *spy) lookAt(w *world, key int, sub, row []byte) error {
	if len(sub) > 0 {
		var e object.ElementRow
		if err := e.DecodeRow(row); err != nil {
			return err
		}
		if w.plan.keys[key].class.forVisitors() { // one operation writes many rows, and their values end with no token
			if e.Key == nil { // else the stamp names only the latest of its parts
				name := thing{key: key, field: 'S', stamp: e.Stamp, n: hashOf(sub, object.Stamp{}, 0)}
				s.is(w, name, hashOf(e.Value, e.Replaced, b2u(e.Tombstone)))
			}
			s.stamp(w, e.Stamp)
			if key == w.stream.key {
				w.stream.stored(sub, &e)
			}
			return nil
		}
		if e.Key != nil {
			s.lookAtKey(w, key, sub[1], e.Key)
			return nil
		}
		name := thing{key: key, field: fieldOf(sub), stamp: e.Stamp}
		if w.renewals[e.Stamp] { // a renewal writes several elements of a list
			name.n = hashOf(sub, object.Stamp{}, 0)
		}
		s.is(w, name, hashOf(e.Value, e.Replaced, b2u(e.Tombstone)))
		s.token(w, e.Value, e.Stamp)
		s.stamp(w, e.Stamp)
		return nil
	}
	var k object.KeyRow
	if err := k.DecodeRow(row); err != nil {
		return err
	}
	s.lookAtKey(w, key, 0, &k)
	return nil
}

// lookAtKey looks at a key row: that of a key, or of an element that counts or expires.
func (s *spy) lookAtKey(w *world, key int, element byte, k *object.KeyRow) {
	if v := &k.Value; v.Kind != object.ValueNone && v.Unloaded == 0 {
		s.is(w, thing{key: key, element: element, field: 'V', stamp: v.Stamp}, hashOf(v.Bytes, v.Replaced, uint64(v.Int)))
		if v.Kind == object.ValueBytes {
			s.token(w, v.Bytes, v.Stamp)
		} else if v.Int%tokenBase == 0 {
			s.tokenIs(w, uint64(v.Int/tokenBase), v.Stamp)
		}
	}
	if !k.Expiry.Stamp.IsZero() {
		s.is(w, thing{key: key, element: element, field: 'E', stamp: k.Expiry.Stamp}, uint64(k.Expiry.At))
		s.stamp(w, k.Expiry.Stamp)
		w.eras.stored(&k.Expiry)
	}
	s.stamp(w, k.Tombstone)
	for _, t := range k.Totals {
		s.is(w, thing{key: key, element: element, field: 'T', stamp: t.Name, n: t.N}, hashOf(nil, t.Stamp, uint64(t.Sum)))
		s.stamp(w, t.Stamp)
	}
	if k.Siblings != nil {
		for i := range k.Siblings.Values {
			v := &k.Siblings.Values[i]
			s.is(w, thing{key: key, element: element, field: 'D', stamp: v.Dot.Actor, n: v.Dot.Seq}, hashOf(v.Bytes, v.Stamp, 0))
			s.token(w, v.Bytes, v.Stamp)
		}
	}
}

// is checks that a name stands for what it stood for.
func (s *spy) is(w *world, t thing, hash uint64) {
	w.totals.Checks[checkUnique]++
	if was, ok := s.things[t]; ok && was != hash {
		w.fail("I7 unique", t.key, "field %c @%v n %d stands for two things", t.field, t.stamp, t.n)
	}
	s.things[t] = hash
}

// token notes under which stamp a value is stored.
func (s *spy) token(w *world, value []byte, stamp object.Stamp) {
	if token, ok := lastToken(value); ok {
		s.tokenIs(w, token, stamp)
	}
}

func (s *spy) tokenIs(w *world, token uint64, stamp object.Stamp) {
	t, ok := w.byToken(token)
	if !ok {
		return
	}
	t.rec.written[t.i] = object.MaxOf(t.rec.written[t.i], stamp)
	s.belongs(w, t.rec)
	if id, ok := w.owner[stamp]; ok && id == t.rec.id {
		t.rec.noteStored(w, stamp)
	}
}

// stamp notes that something stamped so is stored.
func (s *spy) stamp(w *world, stamp object.Stamp) {
	if id, ok := w.owner[stamp]; ok {
		s.belongs(w, w.records[id])
		w.records[id].noteStored(w, stamp)
	}
}

func (s *spy) belongs(w *world, rec *record) {
	rec.stored = true
	if rec.outcome == refused {
		w.checkRefused(rec)
	}
}

// checkRefused is I8. A pop that a renewal has undone may be in a row, and I26 checks that it has taken nothing.
func (w *world) checkRefused(rec *record) {
	w.totals.Checks[checkRefused]++
	if rec.stored && !rec.renewed {
		w.fail("I8 refused", rec.commands[0].key, "answered that nothing was stored, but it is in a row: %v", rec)
	}
}

func hashOf(b []byte, s object.Stamp, x uint64) uint64 {
	h := fnv.New64a()
	h.Write(b)
	sum := h.Sum64()
	for _, w := range [4]uint64{uint64(s.HLC), uint64(s.Node), uint64(s.Inc), x} {
		sum = (sum ^ w) * 1099511628211
		sum ^= sum >> 31
	}
	return sum
}

func b2u(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}
