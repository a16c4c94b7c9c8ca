package dynamo

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// scratch is the room that reading and storing the rows of one operation takes.
type scratch struct {
	key    []byte
	rows   []byte // rows as read: what the operation saw points into it
	out    []byte // keys and rows to store, where nothing is sent
	before []Presence
	had    []bool // the store had a row of that key

	pack     []byte // see keyWrite
	readOnly bool   // nothing will be stored: before and had are not needed
	mayLong  bool   // the driver reads the elements of long collections itself
	peek     bool   // reading a key is no use of it
	long     bool   // the view has such a collection
}

// maxIdleScratch is how many bytes of each kind an idle scratch keeps.
const maxIdleScratch = 4 << 10

// keep lets the buffers go that have more than most bytes.
func (s *scratch) keep(most int) {
	if cap(s.rows) > most {
		s.rows = nil
	}
	if cap(s.pack) > most {
		s.pack = nil
	}
	if cap(s.out) > most {
		s.out = nil
	}
}

// load reads the database rows and the mark.
func (p *Partition) load() error {
	var key []byte
	for db := range object.DBCount {
		key = p.appendDatabaseKey(key[:0], uint8(db))
		row, err := p.host.Get(nil, key)
		var r object.DatabaseRow
		if err == nil && row != nil {
			err = r.DecodeRow(row)
		}
		if err != nil {
			// What was cleared is not known, so nothing of the partition may be shown or written.
			return fmt.Errorf("read the row of database %d: %w", db, err)
		}
		p.SetDatabaseRow(uint8(db), r)
	}
	return p.loadMark()
}

func (p *Partition) appendDatabaseKey(dst []byte, db uint8) []byte {
	return object.AppendDatabaseKey(dst, p.firstSlot, db)
}

// source is where rows of a key are read from.
type source uint8

const (
	fromData  source = iota // this node's own rows
	fromHints               // what the node keeps for replicas, as one
)

// loadView reads the keys of an operation. Rows that cannot be read are an error: they are not absent.
func (p *Partition) loadView(x *Execution, s *scratch, slot object.Slot, rs *object.ReadSet, from source) error {
	x.Begin(len(rs.Keys))
	s.long, s.peek = false, rs.Frequency && p.opts.Peek != nil
	s.before, s.had = s.before[:0], s.had[:0]
	room := s.rows[:0]
	for i := range rs.Keys {
		k := &x.View.Keys[i]
		k.Scope = object.ScopeType
		var err error
		if from == fromHints {
			err = p.loadHints(k, s, slot, rs.Keys[i])
		} else {
			room, err = p.loadKey(k, s, room, slot, rs.Keys[i], i == 0)
		}
		if err != nil {
			return err
		}
		if !s.readOnly {
			s.before = append(s.before, presenceOf(k))
		}
	}
	if len(rs.Elements) > 0 {
		if err := p.loadElements(x, s, slot, rs, from); err != nil {
			return err
		}
	}
	for i := range rs.Keys {
		if from == fromHints {
			// No row says how many elements the hints of a key have.
			if k := &x.View.Keys[i]; k.Scope != object.ScopeElements && !k.AllElements {
				if err := p.loadWhole(k, slot, rs.Keys[i], from); err != nil {
					return err
				}
			}
			continue
		}
		if err := p.readyElements(&x.View.Keys[i], slot, rs.Keys[i]); err != nil {
			return err
		}
	}
	return nil
}

// loadKey reads a key row into k, in room if that is enough.
func (p *Partition) loadKey(k *object.KeyState, s *scratch, room []byte, slot object.Slot, ref object.KeyRef, first bool) ([]byte, error) {
	s.key = object.AppendHashedKey(s.key[:0], slot, ref, k.KeyHash(&p.opts.Secret, ref.Name))
	var row []byte
	var err error
	if s.peek {
		row, err = p.opts.Peek(room, s.key)
	} else {
		row, err = p.host.Get(room, s.key)
	}
	if err != nil {
		return room, fmt.Errorf("read key: %w", err)
	}
	if !s.readOnly {
		s.had = append(s.had, row != nil)
	}
	k.Database = p.tombstones[ref.DB]
	p.tellWindows(k, ref.Name)
	if row == nil {
		return room, nil
	}
	switch {
	case cap(row) == cap(room):
		room = row[len(row):] // what is left of it
	case first:
		s.rows = row[:0] // there was no room: keep what was made for the next operation
		room = row[len(row):]
	}
	if err := k.Row.DecodeRowIn(k.Arena, row); err != nil {
		return room, fmt.Errorf("read key: %w", err)
	}
	return room, nil
}

// loadHints merges what the node keeps of a key for replicas.
func (p *Partition) loadHints(k *object.KeyState, s *scratch, slot object.Slot, ref object.KeyRef) error {
	s.had = append(s.had, false)
	k.Database = p.tombstones[ref.DB]
	for _, id := range p.ids {
		var in object.KeyState
		var d object.DatabaseRow
		s.key = p.appendDatabaseKey(object.AppendHintPrefix(s.key[:0], id), ref.DB)
		if err := p.loadHint(&d, s.key); err != nil {
			return err
		}
		k.Database = object.MaxOf(k.Database, d.Tombstone)
		s.key = object.AppendRowKey(object.AppendHintPrefix(s.key[:0], id), p.opts.Secret, slot, ref, nil)
		if err := p.loadHint(&in.Row, s.key); err != nil {
			return err
		}
		if _, err := k.Merge(&in); err != nil {
			return fmt.Errorf("read hint: %w", err)
		}
	}
	return nil
}

// loadHint reads the row of one hint, if there is any.
func (p *Partition) loadHint(r interface{ DecodeRow([]byte) error }, key []byte) error {
	row, err := p.host.Get(nil, key)
	if err == nil && row != nil {
		err = r.DecodeRow(row)
	}
	if err != nil {
		return fmt.Errorf("read hint: %w", err)
	}
	return nil
}

func presenceOf(k *object.KeyState) Presence {
	if !k.Row.Stored(k.Database) {
		return Presence{}
	}
	return Presence{Stored: true, Expires: k.ExpiresEver(), Size: k.Row.Size(k.Database)}
}

// put adds a write to the step's batch. key and row are the batch's for good.
func (p *Partition) put(key, row []byte) {
	if !p.step.batch {
		p.step.batch, p.undo.messages = true, len(p.ready.Messages)
		p.applied++
		p.ready.Batch = p.applied
	}
	p.step.some = true
	p.touch(key)
	p.opts.Elements.Put(key, row)
	p.ready.Writes = append(roomForOne(p.ready.Writes), object.Write{Key: key, Row: row})
}

// remove adds to the step's batch that elements of one key go: the one under key, or where end is set all from it on, before end.
func (p *Partition) remove(key, end []byte) {
	p.put(key, nil)
	if end != nil {
		last := &p.ready.Writes[len(p.ready.Writes)-1]
		last.End = end
		p.opts.Elements.Forget([]object.Write{*last})
	}
}

// keyWrite is what storing one key needs.
type keyWrite struct {
	slot   object.Slot
	ref    object.KeyRef
	k      *object.KeyState
	before Presence
	had    bool
	s      *scratch // where the packed elements may be written, for a view that is not stored again
}

// putKey adds the dirty rows of a key to the batch, written to the spare room of buf, which it returns.
func (p *Partition) putKey(w keyWrite, buf []byte, g object.HLC) []byte {
	packed := false
	if w.k.Row.HasElements && changed(w.k) {
		p.sumElements(&w, g)
		room := new([]byte)
		if w.s != nil {
			room = &w.s.pack
		}
		if packed = w.k.Pack(p.opts.Limits.PackBytes, room); !packed {
			p.putIndex(&w, w.k.Row.Packed != nil)
			p.countPlaces(&w)
			buf = p.unpack(&w, buf)
		}
	}
	if w.k.Dirty() {
		start := len(buf)
		if g != 0 && w.k.Row.Collect(w.k.Database, g) && !w.k.Row.HasElements {
			if !w.had {
				return buf
			}
			buf = object.AppendRowKey(buf, p.opts.Secret, w.slot, w.ref, nil)
			p.put(buf[start:len(buf):len(buf)], nil)
			p.count(w, buf[start:])
		} else {
			buf = object.Grow(buf, object.RowKeyLen(w.ref)+w.k.Row.EncodedLen())
			start = len(buf)
			buf = p.appendOwner(buf, &w)
			end := len(buf)
			buf = w.k.Row.AppendRow(buf)
			p.put(buf[start:end:end], buf[end:len(buf):len(buf)])
			p.count(w, buf[start:end:end])
		}
	}
	for i := range w.k.Elements {
		if e := &w.k.Elements[i]; e.Dirty() && !packed {
			buf = p.putElement(&w, e.Sub, &e.Row, buf)
		}
	}
	if w.k.Track {
		p.noteRecent(object.AppendRowKey(nil, p.opts.Secret, w.slot, w.ref, nil), w.k)
	}
	return buf
}

// appendOwner appends the engine key of the key row.
func (p *Partition) appendOwner(dst []byte, w *keyWrite) []byte {
	return object.AppendHashedKey(dst, w.slot, w.ref, w.k.KeyHash(&p.opts.Secret, w.ref.Name))
}

// putElement adds the row of an element to the batch, or its removal, written to the spare room of buf, which it returns.
func (p *Partition) putElement(w *keyWrite, sub []byte, e *object.ElementRow, buf []byte) []byte {
	buf = object.Grow(buf, object.RowKeyLen(w.ref)+len(sub)+e.EncodedLen())
	start := len(buf)
	buf = append(p.appendOwner(buf, w), sub...)
	end := len(buf)
	if e.IsZero() {
		p.put(buf[start:end:end], nil)
		return buf
	}
	p.widenEdges(w.ref, sub)
	buf = e.AppendRow(buf)
	p.put(buf[start:end:end], buf[end:len(buf):len(buf)])
	return buf
}

// unpack gives the packed elements of a key rows of their own, for they have become too many.
func (p *Partition) unpack(w *keyWrite, buf []byte) []byte {
	for sub, e := range w.k.Row.Packed.All() {
		if i, known := w.k.FindElement(sub); !known || !w.k.Elements[i].Dirty() {
			buf = p.putElement(w, sub, e, buf)
		}
	}
	w.k.Unpacked()
	return buf
}

func (p *Partition) count(w keyWrite, key []byte) {
	p.ready.Counts = append(p.ready.Counts, Count{Slot: w.slot, DB: w.ref.DB, Key: key, Before: w.before, After: presenceOf(w.k)})
}

// putDatabase raises the tombstone of a database to what a peer knows.
func (p *Partition) putDatabase(db uint8, tombstone object.Stamp) {
	if !p.tombstones[db].Before(tombstone) {
		return
	}
	p.ready.Clears = append(p.ready.Clears, Clear{First: p.firstSlot, DB: db, Before: p.tombstones[db], After: tombstone})
	row := object.DatabaseRow{Tombstone: tombstone, Leftover: true}
	p.SetDatabaseRow(db, row)
	p.put(p.appendDatabaseKey(nil, db), row.AppendRow(nil))
}

// appendKeyRows appends the rows of a key as they go on the wire: the key row, and the elements in the view. The key's
// name is not copied. encoded is the key row's bytes as they go on the wire, nil when they are not there yet.
func appendKeyRows(dst []wire.Row, ref object.KeyRef, k *object.KeyState, encoded []byte) []wire.Row {
	dst = appendKeyRow(dst, ref, k, encoded)
	for i := range k.Elements {
		dst = appendElementRow(dst, ref, &k.Elements[i])
	}
	return dst
}

func appendKeyRow(dst []wire.Row, ref object.KeyRef, k *object.KeyState, encoded []byte) []wire.Row {
	if k.Row.IsZero() {
		return dst
	}
	if encoded == nil {
		encoded = k.Row.AppendWireRow(object.Room(k.Row.EncodedLen()))
	}
	return append(dst, wire.Row{Ref: ref, Bytes: encoded})
}

func appendElementRow(dst []wire.Row, ref object.KeyRef, e *object.ElementState) []wire.Row {
	if e.Row.IsZero() {
		return dst
	}
	return append(dst, wire.Row{Ref: ref, Sub: bytes.Clone(e.Sub), Bytes: e.Row.AppendWireRow(nil)}) // a packed one's sub is in the scratch
}

// appendDatabaseRow appends the row of a key's database when there is a clear.
func appendDatabaseRow(dst []wire.Row, db uint8, tombstone object.Stamp) []wire.Row {
	if tombstone.IsZero() {
		return dst
	}
	for i := range dst {
		if dst[i].Database && dst[i].Ref.DB == db {
			return dst
		}
	}
	r := object.DatabaseRow{Tombstone: tombstone}
	return append(dst, wire.Row{Ref: object.KeyRef{DB: db}, Database: true, Bytes: r.AppendRow(nil)})
}

func sameRef(a, b object.KeyRef) bool { return a.DB == b.DB && bytes.Equal(a.Name, b.Name) }

// keyStates appends the states that rows on the wire give to the keys, one for each of the refs, in their order. Rows of other
// keys are an error.
func keyStates(dst []object.KeyState, refs []object.KeyRef, rows []wire.Row) ([]object.KeyState, error) {
	states := slices.Grow(dst, len(refs))[:len(refs)]
	clear(states)
	var index refIndex
	for i := range rows {
		r := &rows[i]
		if r.Database {
			var d object.DatabaseRow
			if err := d.DecodeRow(r.Bytes); err != nil {
				return nil, err
			}
			for j := range refs {
				if refs[j].DB == r.Ref.DB {
					states[j].Database = object.MaxOf(states[j].Database, d.Tombstone)
				}
			}
			continue
		}
		j := index.find(refs, r.Ref)
		if j < 0 {
			return nil, fmt.Errorf("%w: a row of a key that was not asked for", object.ErrCorrupt)
		}
		states[j].Elements = roomForOne(states[j].Elements)
		if err := decodeInto(&states[j], r); err != nil {
			return nil, err
		}
	}
	return states, nil
}

// decodeInto adds one row on the wire to the state of its key.
func decodeInto(k *object.KeyState, r *wire.Row) error {
	if len(r.Sub) > 0 {
		var e object.ElementRow
		if err := e.DecodeRow(r.Bytes); err != nil {
			return err
		}
		_, err := k.MergeElement(r.Sub, &e)
		return err
	}
	var in object.KeyState
	if err := in.Row.DecodeRow(r.Bytes); err != nil {
		return err
	}
	in.Row.StripLocal()
	in.Row.HasElements = k.Row.HasElements // an element row came first
	k.Row = in.Row
	return nil
}
