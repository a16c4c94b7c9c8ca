package bulkload

import (
	"encoding/binary"
	"errors"

	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// ErrMalformed reports a question or a page that cannot be decoded, or that is outside its partition.
var ErrMalformed = errors.New("bulkload: malformed message")

// MaxPage is the size in bytes at which a page ends. Its last row may be of any size.
const MaxPage = 1 << 20

// Question asks for the next page: partition u16 | epoch u64 | snapshot u64 | limit u32 | from.
type Question struct {
	Partition ring.Partition
	Epoch     ring.Epoch
	// Snapshot names the snapshot that the source keeps if the page ends inside a key. A question from inside a key repeats the name.
	Snapshot uint64
	Limit    uint32 // bytes
	From     []byte // an engine key
}

// Append appends the encoded question.
func (q *Question) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint16(dst, uint16(q.Partition))
	dst = binary.BigEndian.AppendUint64(dst, uint64(q.Epoch))
	dst = binary.BigEndian.AppendUint64(dst, q.Snapshot)
	return append(binary.BigEndian.AppendUint32(dst, q.Limit), q.From...)
}

// DecodeQuestion decodes a question, which points into b.
func DecodeQuestion(b []byte) (Question, error) {
	r := codec.NewReader(b, ErrMalformed)
	q := Question{Partition: ring.Partition(r.Uint16()), Epoch: ring.Epoch(r.Uint64()), Snapshot: r.Uint64(), Limit: r.Uint32(), From: r.Rest()}
	return q, r.End()
}

// page answers a Question. Each key, row and next has a uvarint length:
//
//	length of rows u32 | (key | row)* | next | clock u64 | agreed u64 | purged u64 | unaudited u8 | (db u8 | hlc u64 | node u64 | incarnation u64)*
type page struct {
	rows []byte
	next []byte // the From of the next question; the end of the partition after the last page
	head transfer.LoadHead
}

const rowsAt = 4

func appendBytes(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.BigEndian.AppendUint64(dst, n)
	}
	return dst
}

// finishPage completes a page whose rows are b[rowsAt:].
func finishPage(b, next []byte, h *transfer.LoadHead) []byte {
	binary.BigEndian.PutUint32(b, uint32(len(b)-rowsAt))
	b = append(appendNumbers(appendBytes(b, next), uint64(h.Clock), uint64(h.Agreed), uint64(h.Purged)), 0)
	if h.Unaudited {
		b[len(b)-1] = 1
	}
	for db, s := range h.Databases {
		if !s.IsZero() {
			b = appendNumbers(append(b, byte(db)), uint64(s.HLC), uint64(s.Node), uint64(s.Inc))
		}
	}
	return b
}

func decodePage(b []byte) (*page, error) {
	r := codec.NewReader(b, ErrMalformed)
	p := &page{rows: r.Take(int(r.Uint32())), next: r.Bytes()}
	p.head = transfer.LoadHead{Clock: object.HLC(r.Uint64()), Agreed: object.HLC(r.Uint64()), Purged: object.HLC(r.Uint64()), Unaudited: r.Uint8() != 0}
	for r.Len() > 0 && r.Err() == nil {
		db := r.Uvarint(object.DBCount - 1)
		p.head.Databases.Set(uint8(db), object.Stamp{HLC: object.HLC(r.Uint64()), Node: object.NodeID(r.Uint64()), Inc: object.Incarnation(r.Uint64())})
	}
	r.Require(len(p.next) >= slotKeyLen)
	return p, r.End()
}

const slotKeyLen = 3

func slotOf(key []byte) uint16 { return binary.BigEndian.Uint16(key[1:]) }

// insideKey reports whether a position is behind the key row of its key.
func insideKey(position []byte) bool { return object.KeyRowLen(position) > 0 }

// keyOf returns the beginning of the key that a position is in.
func keyOf(position []byte) []byte {
	if insideKey(position) {
		return position[:object.KeyRowLen(position)]
	}
	return position
}
