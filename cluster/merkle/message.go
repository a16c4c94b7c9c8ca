package merkle

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/rondokv/rondo/cluster/codec"
)

const (
	messageVersion = 1

	kindQuestion = 'q'
	kindReply    = 'r'

	// MaxMessage bounds the encoded length of every message, in bytes.
	MaxMessage = 2 + 2 + 4 + 1 + 1 + 2 + MaxNodes*FanOut*(8+binary.MaxVarintLen32)
)

// ErrVersion reports bytes that a newer version of Rondo wrote.
var ErrVersion = errors.New("merkle: newer format")

func appendHead(dst []byte, kind byte, seq uint32) []byte {
	return binary.BigEndian.AppendUint32(append(dst, messageVersion, kind), seq)
}

func appendShape(dst []byte, s Shape) []byte { return append(dst, s.slotBits, s.leafBits) }

// AppendQuestion appends the bytes of a question that Walk.Next made.
func AppendQuestion(dst []byte, q *Question) []byte {
	dst = append(appendShape(appendHead(dst, kindQuestion, q.Seq), q.Shape), q.Level)
	if q.Level == 0 {
		return binary.BigEndian.AppendUint64(dst, q.Root)
	}
	dst = append(dst, byte(len(q.Nodes)))
	for _, n := range q.Nodes {
		dst = binary.BigEndian.AppendUint16(dst, n)
	}
	return dst
}

// DecodeQuestion takes apart what AppendQuestion makes, and nothing else: ErrMessage, ErrVersion.
func DecodeQuestion(b []byte) (Question, error) {
	r := reader{codec.NewReader(b, ErrMessage)}
	q := Question{Seq: r.head(kindQuestion), Shape: r.shape(), Level: r.Uint8()}
	if q.Level == 0 {
		q.Root = r.Uint64()
	} else {
		n := int(r.Uint8())
		r.Require(n <= MaxNodes && r.Len() == 2*n)
		for range r.Len() / 2 {
			q.Nodes = append(q.Nodes, r.Uint16())
		}
	}
	r.Require(q.valid())
	return q, r.end("question")
}

// AppendReply appends the bytes of an answer that Tree.Answer made.
func AppendReply(dst []byte, a *Reply) []byte {
	dst = append(appendShape(appendHead(dst, kindReply, a.Seq), a.Shape), a.Level)
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(a.Hashes)))
	for _, h := range a.Hashes {
		dst = binary.BigEndian.AppendUint64(dst, h)
	}
	for _, n := range a.Rows {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return dst
}

// DecodeReply takes apart what AppendReply makes, and nothing else: ErrMessage, ErrVersion.
func DecodeReply(b []byte) (Reply, error) {
	r := reader{codec.NewReader(b, ErrMessage)}
	a := Reply{Seq: r.head(kindReply), Shape: r.shape(), Level: r.Uint8()}
	n := int(r.Uint16())
	a.Same = n == 0
	r.Require(a.fits(n) && r.Len() >= 8*n)
	if r.Err() != nil {
		return Reply{}, r.end("answer")
	}
	for range n {
		a.Hashes = append(a.Hashes, r.Uint64())
	}
	if !a.Same && int(a.Level) == a.Shape.depth()-1 {
		for range n {
			a.Rows = append(a.Rows, uint32(r.Uvarint(math.MaxUint32)))
		}
	}
	return a, r.end("answer")
}

// fits reports whether some question is answered by n hashes.
func (a *Reply) fits(n int) bool {
	if !a.Shape.valid() || int(a.Level) >= a.Shape.depth() {
		return false
	}
	fan := a.Shape.fan(int(a.Level))
	if a.Level == 0 {
		return n == 0 || n == fan
	}
	return n > 0 && n%fan == 0 && n/fan <= MaxNodes
}

// reader reads the fields of a message.
type reader struct{ codec.Reader }

func (r *reader) shape() Shape { return Shape{slotBits: r.Uint8(), leafBits: r.Uint8()} }

func (r *reader) head(kind byte) (seq uint32) {
	if v := r.Uint8(); v > messageVersion {
		r.Fail(ErrVersion)
	} else if v != messageVersion {
		r.Fail(ErrMessage)
	}
	r.Require(r.Uint8() == kind)
	return r.Uint32()
}

// end returns the first fault; bytes left over are one.
func (r *reader) end(what string) error {
	if err := r.End(); err != nil {
		return fmt.Errorf("%w: %s", err, what)
	}
	return nil
}
