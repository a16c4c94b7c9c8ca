package stream

import (
	"cmp"
	"encoding/binary"
	"math"
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
)

// ID names an entry. No entry has the zero ID.
type ID struct{ Ms, Seq uint64 }

// MaxID returns the greatest ID.
func MaxID() ID { return ID{math.MaxUint64, math.MaxUint64} }

// Compare orders ids by millisecond, then by sequence.
func (id ID) Compare(o ID) int { return cmp.Or(cmp.Compare(id.Ms, o.Ms), cmp.Compare(id.Seq, o.Seq)) }

// Before reports whether id is less than o.
func (id ID) Before(o ID) bool { return id.Ms < o.Ms || id.Ms == o.Ms && id.Seq < o.Seq }

// IsZero reports whether id is 0-0.
func (id ID) IsZero() bool { return id == ID{} }

// Next returns the least greater ID; false for MaxID.
func (id ID) Next() (ID, bool) {
	if id.Seq < math.MaxUint64 {
		return ID{id.Ms, id.Seq + 1}, true
	}
	return ID{id.Ms + 1, 0}, id.Ms < math.MaxUint64
}

// Prev returns the greatest lesser ID; false for 0-0.
func (id ID) Prev() (ID, bool) {
	if id.Seq > 0 {
		return ID{id.Ms, id.Seq - 1}, true
	}
	return ID{id.Ms - 1, math.MaxUint64}, id.Ms > 0
}

// AppendText appends the id as clients see it: 1526919030474-55.
func (id ID) AppendText(dst []byte) []byte {
	return strconv.AppendUint(append(strconv.AppendUint(dst, id.Ms, 10), '-'), id.Seq, 10)
}

// String returns what AppendText appends.
func (id ID) String() string { return string(id.AppendText(nil)) }

// IDLen is the length of what ID.Append appends.
const IDLen = 16

// Append appends the id as bytes that sort as ids do.
func (id ID) Append(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, id.Ms), id.Seq)
}

// IDOf reads what ID.Append has appended. REQUIRES: b has IDLen bytes.
func IDOf(b []byte) ID { return ID{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])} }

// Later returns the greater of two ids.
func Later(a, b ID) ID {
	if a.Before(b) {
		return b
	}
	return a
}

// Earlier returns the lesser of two ids.
func Earlier(a, b ID) ID {
	if a.Before(b) {
		return a
	}
	return b
}

// WriterID names one incarnation of a node.
type WriterID uint64

// standalone is the writer of every standalone node. No other node writes at the same time, so a restart needs no new row.
const standalone WriterID = 1

// writerOf returns the writer of an operation on a key. For a lent key that is the primary: its lock protects its writer row, and the view
// has its entries. A write with Input.Bypass is a second writer of its node, since the view may lack entries of the first.
func writerOf(in *object.Input, k *object.KeyState) WriterID {
	if in.Alone {
		return standalone
	}
	node := cmp.Or(k.Lender, &in.Stamp)
	id := mix(mix(uint64(node.Node)) ^ uint64(node.Inc))
	if in.Bypass {
		id = mix(id)
	}
	return max(WriterID(id), standalone+1)
}

// mix is the finalizer of SplitMix64 (Steele, Lea and Flood, 2014).
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// sequences is how many ids a writer of a cluster has in each millisecond.
const sequences = 1 << 20

// firstSequence returns where the sequences of the operation begin in each millisecond. All transactions share the sequences from 0, because
// each sees the ids of the others. The first nodes of all times share them too, so only the clock keeps their ids apart. mayCollide says that
// it does not: the time was set back, or two nodes may be first at once.
func (s *Stream) firstSequence(mayCollide bool) uint64 {
	if s.in.Alone || s.in.Ordered || s.in.First && !mayCollide {
		return 0
	}
	return max(uint64(s.self)>>33, 1) * sequences
}

// chosenAhead is by how many ms the last id must be ahead of the clock to count as a client's choice. Redis continues its millisecond.
const chosenAhead = 1000

// NextID returns the id for XADD's "*"; false if the stream has the greatest id.
//
// A transaction of another node does not see the first node's writes below QUORUM, and both count from 0. So such transactions take
// the odd milliseconds, and such writes take the even milliseconds.
func (s *Stream) NextID() (ID, bool) {
	now := uint64(cmp.Or(s.in.IDTime, s.in.Now()))
	mayCollide := s.in.Stamp.HLC.Era() > 0 || s.in.NewFirst
	first := s.firstSequence(mayCollide)
	ms, step := max(now, s.Last.Ms), uint64(1)
	seesAll := s.in.Alone || s.in.Ordered && s.in.First && !mayCollide
	if first == 0 && !seesAll && ms <= now+chosenAhead {
		step = 2
		if odd := ms%2 == 1; odd != s.in.Ordered {
			ms++
		}
	}
	if id, ok := s.ownID(ms, first); ok {
		return id, true
	}
	if ms < math.MaxUint64 {
		return s.ownID(ms+step, first)
	}
	return s.Last.Next()
}

// NextIDAt returns the id for XADD's "ms-*"; false if that millisecond has no id above the last. In a split, the result may be no safer than an
// explicit id.
func (s *Stream) NextIDAt(ms uint64) (ID, bool) {
	if ms < s.Last.Ms {
		return ID{}, false
	}
	if id, ok := s.ownID(ms, s.firstSequence(false)); ok {
		return id, true
	}
	return ID{ms, s.Last.Seq + 1}, s.Last.Seq < math.MaxUint64
}

// ownID returns the least id of a millisecond that is above the last id and that no other node generates. REQUIRES: ms >= s.Last.Ms.
func (s *Stream) ownID(ms, first uint64) (ID, bool) {
	if id := (ID{ms, first}); s.Last.Before(id) {
		return id, true
	}
	// A large sequence that this node has written itself was a client's choice. Redis continues it.
	continues := s.in.Alone || s.in.First && s.own().last == s.Last
	next := s.Last.Seq + 1
	return ID{ms, next}, next != 0 && (continues || next-first < sequences)
}
