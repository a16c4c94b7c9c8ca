package wire

import (
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// MaxEntries limits the entries of a register, and the receipts of an entry.
const MaxEntries = 1 << 16

// Entry is one transaction in a partition's register. It never changes.
type Entry struct {
	Stamp object.Stamp // the transaction's first stamp, which names the entry
	Last  object.HLC   // of its last stamp
	Slot  object.Slot
	Span  *Span // nil unless the transaction has other slots too
	Commit
	Keys   []object.KeyRef // all keys that it has read or written
	Rows   []Row
	Record *Record // for the outbox; may be nil
}

// Commit is the part of an entry that travels with its rows, once the entry is committed.
type Commit struct {
	Linear   bool      // the entry and its rows must be synced, whatever the policy says
	Sync     bool      // the same below LINEAR, for a transaction that a power cut could split
	Receipts []Receipt // of the operations that ran in the transaction
}

// Synced reports whether an owner must sync the entry before its vote counts, and the rows before it acknowledges them.
func (c *Commit) Synced() bool { return c.Linear || c.Sync }

// The flags of a Commit.
const (
	commitLinear = 1 << iota
	commitSync
)

const minEntry = stampLen + 8 + 2 + 4

// Size returns the length of the bytes that Append appends.
func (e *Entry) Size() int {
	var s sizer
	s.entry(e)
	return s.n
}

// Append appends the entry as it is sent and stored.
func (e *Entry) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(appendStamp(dst, e.Stamp), uint64(e.Last))
	if e.Span == nil {
		dst = binary.BigEndian.AppendUint16(dst, recordedSlot(e.Slot, e.Record))
	} else {
		dst = appendSpan(binary.BigEndian.AppendUint16(dst, recordedSlot(e.Slot, e.Record)|entrySpans), e.Span)
	}
	dst = appendCommit(dst, &e.Commit)
	dst = binary.AppendUvarint(dst, uint64(len(e.Keys)))
	for _, k := range e.Keys {
		dst = appendBytes(append(dst, k.DB), k.Name)
	}
	return appendRecord(appendRows(dst, e.Rows), e.Record)
}

// DecodeEntry reads the bytes of Append. The entry points into b.
func DecodeEntry(b []byte) (*Entry, error) {
	r := reader{Reader: codec.NewReader(b, ErrMalformed)}
	e := r.entry()
	return e, r.End()
}

func (s *sizer) entry(e *Entry) {
	s.bound(len(e.Keys), MaxKeys)
	s.add(stampLen + 8 + 2 + uvarintLen(len(e.Keys)))
	if e.Span != nil {
		s.span(e.Span)
	}
	s.commit(&e.Commit)
	for _, k := range e.Keys {
		s.add(1 + bytesLen(k.Name))
	}
	s.rows(e.Rows)
	s.record(e.Record)
}

// NewSpanEntry returns an empty entry with a Span, and with room for one key and one row. Most such entries need no further memory.
func NewSpanEntry() *Entry {
	m := new(struct {
		Entry
		span Span
		key  [1]object.KeyRef
		row  [1]Row
	})
	m.Span, m.Keys, m.Rows = &m.span, m.key[:0], m.row[:0]
	return &m.Entry
}

func (r *reader) entry() (e *Entry) {
	stamp, last, slot := r.stamp(), object.HLC(r.Uint64()), r.Uint16()
	var row *[1]Row
	if slot&entrySpans == 0 {
		e = new(Entry)
	} else {
		e = NewSpanEntry()
		row = (*[1]Row)(e.Rows[:1])
		r.span(e.Span)
	}
	e.Stamp, e.Last, e.Slot = stamp, last, object.Slot(slot&^(entrySpans|slotRecorded))
	e.Commit = r.commit()
	keys := r.Count(2, MaxKeys)
	e.Keys = slices.Grow(e.Keys, keys)[:keys]
	for i := range e.Keys {
		e.Keys[i] = object.KeyRef{DB: r.database(), Name: r.Bytes()}
	}
	e.Rows, e.Record = r.rows(row), r.record(slot)
	return e
}

func (s *sizer) entries(es []*Entry) {
	s.bound(len(es), MaxEntries)
	s.add(uvarintLen(len(es)))
	for _, e := range es {
		s.entry(e)
	}
}

func appendEntries(dst []byte, es []*Entry) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(es)))
	for _, e := range es {
		dst = e.Append(dst)
	}
	return dst
}

func (r *reader) entries() (es []*Entry) {
	for n := r.Count(minEntry, MaxEntries); n > 0 && r.Err() == nil; n-- {
		es = append(es, r.entry())
	}
	return es
}

func (s *sizer) commit(c *Commit) {
	s.bound(len(c.Receipts), MaxEntries)
	s.add(1 + uvarintLen(len(c.Receipts)))
	for i := range c.Receipts {
		s.add(originLen + bytesLen(c.Receipts[i].Reply))
	}
}

func appendCommit(dst []byte, c *Commit) []byte {
	dst = binary.AppendUvarint(append(dst, bit(c.Linear, commitLinear)|bit(c.Sync, commitSync)), uint64(len(c.Receipts)))
	for i := range c.Receipts {
		dst = appendBytes(appendOrigin(dst, c.Receipts[i].Origin), c.Receipts[i].Reply)
	}
	return dst
}

func (r *reader) commit() Commit {
	flags := r.flags(commitLinear | commitSync)
	c := Commit{Linear: flags&commitLinear != 0, Sync: flags&commitSync != 0}
	c.Receipts = sliceOf[Receipt](r.Count(originLen+1, MaxEntries))
	for i := range c.Receipts {
		c.Receipts[i] = Receipt{Origin: r.origin(), Reply: r.Bytes()}
	}
	return c
}
