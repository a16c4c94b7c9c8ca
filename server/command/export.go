package command

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/rondokv/rondo/datatype/jsonrows"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
	"github.com/rondokv/rondo/resp"
)

// Export reads a key for an RDB file: a string, or some runs of the elements of a collection. No client can send it. Its reply is a bulk
// string, so that it can run on another node:
//
//	page = type u8 | expiry | lacking | the string, to the end
//	     = type u8 | expiry | born u64 | latest u64 | count | size | (next | rows)...     one pair for each run; both are bytes
//	row  = sub | value | expiry                                                           sub and value are bytes
//
// Numbers without a width are uvarints, and bytes are as in a body.
type Export struct {
	OneKey
	runs []object.Run
}

// Page is the reply of an Export.
type Page struct {
	Type     object.Type
	ExpireAt int64
	String   []byte
	Lacking  int // older siblings that String does not stand for

	// No element of the collection was written before Born, or after Latest. So the collection was replaced between two pages if the
	// second was born after the latest write of the first.
	Born, Latest object.HLC
	Count, Size  int64 // about how many elements the collection has, and their bytes
	Runs         []PageRun
}

// PageRun is the living elements of a run, in its order.
type PageRun struct {
	Rows []byte // see CutRow
	// Next is the bound of the part that is not read yet: its From, or its To if the run has Last. It is nil if the run is complete.
	Next []byte
}

// Row is one element as it is stored.
type Row struct {
	Sub, Value []byte
	ExpireAt   int64
}

// NewExport returns the operation. The runs have only From, To, Most and Last, each lies within one type byte, and they do not overlap.
func NewExport(key object.KeyRef, runs []object.Run) *Export {
	return &Export{OneKey: OnKey(key.Name, key.DB), runs: runs}
}

// Reads implements Op.
func (o *Export) Reads() object.ReadSet {
	reads := object.ReadSet{Keys: o.Keys[:], Strings: true}
	for i := range o.runs {
		reads.Elements = append(reads.Elements, object.ElementRef{Run: &o.runs[i]})
	}
	return reads
}

// Eval implements Op.
func (o *Export) Eval(_ *object.Input, v *object.View, _ *object.Mutation) resp.Value {
	k := &v.Keys[0]
	t := k.Type()
	var value []byte
	var lacking int
	if t == object.TypeString {
		value, lacking = k.SingleValue()
	}
	page := binary.AppendUvarint(append(object.Room(1+2*binary.MaxVarintLen64+len(value)), byte(t)), uint64(k.ExpireAt()))
	if t.Kind() == 0 {
		return resp.Bulk(append(binary.AppendUvarint(page, uint64(lacking)), value...))
	}
	var oldest object.HLC
	var count, size int64
	for kind, end := Kinds(t); kind < end; kind++ {
		s, _ := k.Counted(kind)
		if count, size = count+int64(s.Count), size+max(s.Bytes, 0); s.Count > 0 && (oldest == 0 || s.Oldest.HLC < oldest) {
			oldest = s.Oldest.HLC
		}
	}
	born := max(oldest, k.Clear.HLC)
	page = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(page, uint64(born)), uint64(max(born, k.Latest().HLC)))
	page = binary.AppendUvarint(binary.AppendUvarint(page, uint64(count)), uint64(size))
	for i := range o.runs {
		seen, ok := seenPart(k, o.runs[i])
		if !ok {
			return resp.Error("ERR the elements of an export were not loaded").Value()
		}
		run := exportRun(k, &o.runs[i], &seen)
		page = AppendBytes(AppendBytes(page, run.Next), run.Rows)
	}
	return resp.Bulk(page)
}

// seenPart returns the beginning of a run, as far as the view has all its elements.
func seenPart(k *object.KeyState, r object.Run) (object.Run, bool) {
	if k.SeesAll() {
		return r, true
	}
	for _, in := range k.Runs {
		switch {
		case r.Last && bytes.Equal(in.To, r.To):
			r.From = object.MaxKey(r.From, in.From)
			return r, true
		case !r.Last && bytes.Equal(in.From, r.From):
			r.To = object.MinKey(r.To, in.To)
			return r, true
		}
	}
	return r, false
}

// exportRun returns up to r.Most elements of its seen part. That has fewer if other replicas know of deletions, although more may follow.
func exportRun(k *object.KeyState, r, seen *object.Run) (out PageRun) {
	switch {
	case !bytes.Equal(seen.From, r.From):
		out.Next = seen.From
	case !bytes.Equal(seen.To, r.To):
		out.Next = seen.To
	}
	left := r.Most
	for sub, value := range k.InRun(seen) {
		if left--; left < 0 {
			if out.Next = sub; r.Last {
				out.Next = append(bytes.Clone(sub), 0)
			}
			break
		}
		out.Rows = AppendRow(out.Rows, Row{Sub: sub, Value: value, ExpireAt: k.ElementExpiry(sub)})
	}
	return out
}

// Page decodes the reply of Eval, and points into it. It returns false for any other reply.
func (o *Export) Page(reply []byte) (p Page, ok bool) {
	r := codec.NewReader(reply, errMalformed)
	p.Type, p.ExpireAt = object.Type(r.Uint8()), int64(r.Uvarint(math.MaxInt64))
	if p.Type.Kind() == 0 {
		p.Lacking = int(r.Uvarint(math.MaxInt32))
		p.String = r.Rest()
		return p, r.Err() == nil && p.Type < object.TypeCount
	}
	p.Born, p.Latest = object.HLC(r.Uint64()), object.HLC(r.Uint64())
	p.Count, p.Size = int64(r.Uvarint(math.MaxInt64)), int64(r.Uvarint(math.MaxInt64))
	p.Runs = make([]PageRun, len(o.runs))
	for i := range p.Runs {
		if next := r.Bytes(); len(next) > 0 {
			p.Runs[i].Next = next
		}
		p.Runs[i].Rows = r.Bytes()
	}
	return p, r.End() == nil
}

// AppendRow appends a row as CutRow reads it.
func AppendRow(dst []byte, r Row) []byte {
	return binary.AppendUvarint(AppendBytes(AppendBytes(dst, r.Sub), r.Value), uint64(r.ExpireAt))
}

// CutRow returns the first row and its length, which is 0 if rows does not begin with a whole row.
func CutRow(rows []byte) (row Row, n int) {
	r := codec.NewReader(rows, errMalformed)
	row = Row{Sub: r.Bytes(), Value: r.Bytes(), ExpireAt: int64(r.Uvarint(math.MaxInt64))}
	if r.Err() != nil || len(row.Sub) == 0 {
		return Row{}, 0
	}
	return row, len(rows) - r.Len()
}

// Spool holds the rows of the pages of one key.
type Spool interface {
	// Each yields the rows between two offsets, each with the section that holds just this row. Their bytes stay valid.
	Each(from, to int64, yield func(Section, Row) bool)
}

// Section is the rows of a spool between two offsets. The zero Section has none.
type Section struct {
	Spool    Spool
	From, To int64
}

// Rows yields as Spool.Each does.
func (s Section) Rows(yield func(Section, Row) bool) {
	if s.From < s.To {
		s.Spool.Each(s.From, s.To, yield)
	}
}

// Through returns the section that goes on to the end of a later one.
func (s Section) Through(later Section) Section {
	if s.From < s.To {
		later.From = s.From
	}
	return later
}

// ErrPartial says that WriteCollection has written nothing, because the rows belong to different versions of a value.
var ErrPartial = jsonrows.ErrPartial

// Kinds returns the range of the type bytes of the rows that hold a collection.
func Kinds(t object.Type) (first, end byte) {
	first, end = t.Kind(), t.Kind()
	for first != 0 && object.TypeOfKind(first-1) == t {
		first--
	}
	for end != 0 && object.TypeOfKind(end) == t {
		end++
	}
	return first, end
}

// AppendBody appends the operation as ParseBody reads it.
func (o *Export) AppendBody(dst []byte) []byte {
	dst = binary.AppendUvarint(AppendKey(append(dst, BodyVersion, bodyExport), o.Keys[0]), uint64(len(o.runs)))
	for _, r := range o.runs {
		var last byte
		if r.Last {
			last = 1
		}
		dst = append(binary.AppendUvarint(AppendBytes(AppendBytes(dst, r.From), r.To), uint64(r.Most)), last)
	}
	return dst
}

func (r *BodyReader) export() Op {
	const mostRuns = 2 // one for each kind of a type
	key := r.Key()
	runs := make([]object.Run, r.Count(6, mostRuns))
	for i := range runs {
		run := object.Run{From: r.Bytes(), To: r.Bytes(), Most: int(r.Uvarint(math.MaxInt32)), Last: r.Uint8() == 1}
		r.Require(run.Most > 0 && bytes.Compare(run.From, run.To) < 0 && len(run.From) > 0 && object.TypeOfKind(run.From[0]).Kind() != 0)
		if r.Err() != nil {
			return nil
		}
		r.Require(bytes.Compare(run.To, []byte{run.From[0] + 1}) <= 0 && (i == 0 || runs[i-1].From[0] < run.From[0]))
		runs[i] = run
	}
	return NewExport(key, runs)
}
