package stream

import (
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
)

// The second byte of the subs under object.SubStreamState.
const (
	SubConsumer   = 'c'                     // a consumer of a group
	SubGroup      = 'g'                     // a group
	SubOwned      = 'o'                     // a pending entry, by group, consumer and id
	SubPending    = 'p'                     // a pending entry, by group and id
	SubTimed      = 't'                     // a pending entry, by group and time of delivery
	SubWriterRows = object.StreamWriterRows // the base row and the writer rows
)

// EntrySub returns the sub of an entry.
func EntrySub(id ID) []byte {
	return id.Append(append(make([]byte, 0, 2+IDLen), object.SubStreamEntry))
}

// subAfter returns the least sub behind an entry's.
func subAfter(id ID) []byte {
	if id == MaxID() {
		return []byte{object.SubStreamEntry + 1}
	}
	return append(EntrySub(id), 0)
}

func baseSub() []byte { return []byte{object.SubStreamState, SubWriterRows} }

func writerSub(w WriterID) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, 10), object.SubStreamState, SubWriterRows), uint64(w))
}

// WriterSubOf returns the sub of the writer row that was written with an entry, given the entry's value.
func WriterSubOf(entry []byte) []byte {
	d := decoder{b: entry}
	return writerSub(d.writer())
}

// Entry is one entry of a stream. It points into the view.
type Entry struct {
	ID     ID
	writer WriterID
	prev   ID // the id that the writer had added before; zero for none
	fields []byte
}

// EntryOf decodes the row of an entry.
func EntryOf(sub, value []byte) Entry {
	d := decoder{b: value}
	e := Entry{ID: IDOf(sub[1:]), writer: d.writer(), prev: d.id()}
	e.fields = d.b
	return e
}

// Fields returns the entry's names and values, alternating.
func (e *Entry) Fields() [][]byte {
	d := decoder{b: e.fields}
	fields := make([][]byte, d.count())
	for i := range fields {
		fields[i] = d.bytes(d.count())
	}
	return fields
}

// Size returns about how many bytes the entry's fields have.
func (e *Entry) Size() int { return len(e.fields) }

func entryValue(w WriterID, prev ID, fields [][]byte) []byte {
	size := 8 + 3*binary.MaxVarintLen64
	for _, f := range fields {
		size += len(f) + 2
	}
	b := appendID(appendWriter(make([]byte, 0, size), w), prev)
	b = binary.AppendUvarint(b, uint64(len(fields)))
	for _, f := range fields {
		b = append(binary.AppendUvarint(b, uint64(len(f))), f...)
	}
	return b
}

// tally is how often a writer has changed each id of its row.
type tally struct{ adds, trims, deletes uint64 }

// writer is the row that only one incarnation of a node writes.
type writer struct {
	id WriterID
	tally
	last, floor, deleted ID
	written              object.HLC // of the stored row
}

func (w *writer) value() []byte {
	return appendID(appendID(appendID(appendTally(make([]byte, 0, 40), w.tally), w.last), w.floor), w.deleted)
}

func appendTally(dst []byte, t tally) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(dst, t.adds), t.trims), t.deletes)
}

func appendID(dst []byte, id ID) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, id.Ms), id.Seq)
}

func appendWriter(dst []byte, w WriterID) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(w))
}

// decoder reads values. Past their end it returns zeros and sets short.
type decoder struct {
	b     []byte
	short bool
}

func (d *decoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.b)
	if n <= 0 {
		d.b, d.short = nil, true
		return 0
	}
	d.b = d.b[n:]
	return v
}

// count reads a number of things that take a byte or more each.
func (d *decoder) count() int {
	n := d.uvarint()
	if n > uint64(len(d.b)) {
		d.b, d.short = nil, true
		return 0
	}
	return int(n)
}

func (d *decoder) bytes(n int) []byte {
	b := d.b[:n:n]
	d.b = d.b[n:]
	return b
}

func (d *decoder) writer() WriterID {
	if len(d.b) < 8 {
		d.b, d.short = nil, true
		return 0
	}
	return WriterID(binary.BigEndian.Uint64(d.bytes(8)))
}

func (d *decoder) id() ID { return ID{d.uvarint(), d.uvarint()} }

func (d *decoder) tally() tally { return tally{d.uvarint(), d.uvarint(), d.uvarint()} }
