package stream

import (
	"encoding/binary"
	"iter"

	"github.com/rondokv/rondo/datatype/object"
)

// State is what a stream's writer rows add up to.
type State struct {
	Last    ID     // the last generated id
	Floor   ID     // the entries up to this id, inclusive, are trimmed; rows of some may still be stored
	Deleted ID     // the greatest id that XDEL has deleted
	Added   uint64 // how many entries were ever added
}

// EndsBy reports whether the state rules out an entry above an id.
func (s *State) EndsBy(id ID) bool { return !Later(id, s.Floor).Before(s.Last) }

// Stream is a stream during one evaluation of an operation. State follows the operation's changes. The entries that a Reader returns do not.
type Stream struct {
	State

	in      *object.Input
	k       *object.KeyState
	key     int
	self    WriterID
	writers []writer
	highest ID  // no entry ever had a greater id
	based   ID  // the last id that XSETID or RESTORE has set
	saved   int // 1 + the index of the change that writes the own row; 0 for none
	first   answer[ID]
	length  answer[int]
}

// Open reads the state of the stream under a key of the view. A missing key is an empty stream.
// REQUIRES: the operation reads what Reader.Reads returns.
func Open(in *object.Input, v *object.View, key int) *Stream {
	k := &v.Keys[key]
	s := &Stream{in: in, k: k, key: key, self: writerOf(in, k)}
	var seen []writer
	for sub, value := range k.InRun(StateRows()) {
		d := decoder{b: value}
		if len(sub) == len(baseSub()) { // it sorts first
			s.State, seen = decodeBase(&d)
			s.highest, s.based = d.id(), s.Last
			continue
		}
		w := decodeWriter(sub, &d)
		i, _ := k.FindElement(sub)
		w.written = k.Elements[i].Row.Stamp.HLC
		s.writers = append(s.writers, w)
		s.include(&w, seen)
	}
	return s
}

// StateOf returns what the rows under SubWriterRows add up to. They come in the order of their subs.
func StateOf(rows iter.Seq2[[]byte, []byte]) State {
	var s Stream
	var seen []writer
	for sub, value := range rows {
		d := decoder{b: value}
		if len(sub) == len(baseSub()) {
			s.State, seen = decodeBase(&d)
			continue
		}
		w := decodeWriter(sub, &d)
		s.include(&w, seen)
	}
	return s.State
}

func decodeWriter(sub []byte, d *decoder) writer {
	name := decoder{b: sub[len(baseSub()):]}
	return writer{id: name.writer(), tally: d.tally(), last: d.id(), floor: d.id(), deleted: d.id()}
}

// StateRows returns the rows that StateOf and Open need.
func StateRows() *object.Run {
	return &object.Run{From: baseSub(), To: []byte{object.SubStreamState, SubWriterRows + 1}}
}

func decodeBase(d *decoder) (base State, seen []writer) {
	base = State{Last: d.id(), Floor: d.id(), Deleted: d.id(), Added: d.uvarint()}
	for range d.count() {
		seen = append(seen, writer{id: d.writer(), tally: d.tally()})
	}
	return base, seen
}

// include adds to the state what a writer has done that the base row had not seen.
func (s *Stream) include(w *writer, seen []writer) {
	var known tally
	for i := range seen {
		if seen[i].id == w.id {
			known = seen[i].tally
		}
	}
	if w.adds > known.adds {
		s.Last, s.Added = Later(s.Last, w.last), s.Added+w.adds-known.adds
	}
	if w.trims > known.trims {
		s.Floor = Later(s.Floor, w.floor)
	}
	if w.deletes > known.deletes {
		s.Deleted = Later(s.Deleted, w.deleted)
	}
	// A writer may have trimmed entries of another writer whose row has not arrived. A new id must not be under the floor.
	s.Last, s.highest = Later(s.Last, s.Floor), Later(s.highest, w.last)
}

// own returns the row of the operation's writer.
func (s *Stream) own() *writer {
	for i := range s.writers {
		if s.writers[i].id == s.self {
			return &s.writers[i]
		}
	}
	s.writers = append(s.writers, writer{id: s.self})
	return &s.writers[len(s.writers)-1]
}

// HasWriters reports whether the stream has a writer row, which keeps the key a stream without entries and groups.
func (s *Stream) HasWriters() bool { return len(s.writers) > 0 }

// Create makes the key a stream, even without entries. Every other change does that too.
func (s *Stream) Create(m *object.Mutation) {
	value := s.own().value()
	if s.saved > 0 {
		m.Changes[s.saved-1].Bytes = value
		return
	}
	m.SetElement(s.key, writerSub(s.self), value)
	s.saved = len(m.Changes)
}

// Add adds an entry; fields are names and values, alternating. REQUIRES: id is above s.Last. An id that the client has chosen is named in the
// read set (EntrySub), and for a generated id Reader.MayAdd was true.
func (s *Stream) Add(m *object.Mutation, id ID, fields [][]byte) {
	w := s.own()
	prev := w.last
	if !prev.Before(id) { // XSETID has lowered the last id
		prev = ID{}
	}
	m.SetElement(s.key, EntrySub(id), entryValue(s.self, prev, fields))
	w.adds, w.last = w.adds+1, id
	s.Last, s.Added = id, s.Added+1
	s.Create(m)
}

// Trim raises the floor: the entries up to an id, inclusive, show no more. Their rows stay until Drop removes them. REQUIRES: through is the id
// of an entry, or below one.
func (s *Stream) Trim(m *object.Mutation, through ID) {
	if !s.Floor.Before(through) {
		return
	}
	w := s.own()
	w.trims, w.floor, s.Floor = w.trims+1, through, through
	s.Create(m)
}

// Drop removes the row of a trimmed entry. REQUIRES: the view has the row, or this operation has added it.
func (s *Stream) Drop(m *object.Mutation, id ID) { m.DropElement(s.key, EntrySub(id)) }

// Entry returns the entry with an id; false if there is none, or it is trimmed. REQUIRES: the read set names it (EntrySub).
func (s *Stream) Entry(id ID) (Entry, bool) {
	sub := EntrySub(id)
	value, ok := s.k.Element(sub)
	if !ok || !s.Floor.Before(id) {
		return Entry{}, false
	}
	return EntryOf(sub, value), true
}

// Delete removes an entry, as XDEL does. REQUIRES: Entry has returned it.
func (s *Stream) Delete(m *object.Mutation, id ID) {
	s.Drop(m, id)
	if s.Deleted.Before(id) {
		w := s.own()
		w.deletes, w.deleted, s.Deleted = w.deletes+1, id, id
	}
	s.Create(m) // also for a lower id, since WATCH looks only at the writer rows
}

// Set replaces the state, for XSETID and RESTORE. What writers do without knowing of it counts on top. A floor above to.Last is lowered to it.
// REQUIRES: no entry that shows is above to.Last, and the operation drops the trimmed rows above to.Last.
func (s *Stream) Set(m *object.Mutation, to State) {
	to.Floor = Earlier(to.Floor, to.Last)
	b := binary.AppendUvarint(appendID(appendID(appendID(nil, to.Last), to.Floor), to.Deleted), to.Added)
	b = binary.AppendUvarint(b, uint64(len(s.writers)))
	for i := range s.writers {
		b = appendTally(appendWriter(b, s.writers[i].id), s.writers[i].tally)
	}
	m.SetElement(s.key, baseSub(), appendID(b, s.highest))
	s.State, s.based = to, to.Last
}

// MayHaveRemoved reports whether the state explains why an entry is missing. A later entry may be on its way from another replica.
func (s *Stream) MayHaveRemoved(id ID) bool {
	return !Later(Later(s.Floor, s.Deleted), s.based).Before(id)
}

// New returns an empty stream for a key that the operation has cleared, as RESTORE does.
func New(in *object.Input, key int) *Stream {
	k := &object.KeyState{AllElements: true}
	return &Stream{in: in, k: k, key: key, self: writerOf(in, k)}
}

// Now returns the time of the operation, in ms since the Unix epoch.
func (s *Stream) Now() int64 { return s.in.Now() }
