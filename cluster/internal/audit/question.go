package audit

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/rondokv/rondo/cluster/codec"
)

const (
	// questionTag begins a Question. The questions of a journal have higher values.
	questionTag = 2
	// maxLeaves limits the leaves of a Question.
	maxLeaves = 1024
)

// ErrMalformed reports bytes that this package has not written.
var ErrMalformed = errors.New("audit: malformed bytes")

// Question asks a replica whether it has the same rows in some adjacent ranges of engine keys.
type Question struct {
	From   []byte
	Leaves []Leaf // at least one
}

// Leaf is the rows from the end of the previous leaf up to, but without, End.
type Leaf struct {
	End  []byte
	Hash uint64 // the XOR of the rows' hashes; 0 for no rows
}

// Verdict is a replica's answer about one leaf.
type Verdict = byte

// The verdicts.
const (
	Differs Verdict = iota // or the replica has too many rows there to tell in one step
	Same
	Empty // it differs, and the replica has no rows there
)

// Judge returns the verdict of a replica whose rows in the leaf have the given hash.
func (l Leaf) Judge(hash uint64) Verdict {
	switch hash {
	case l.Hash:
		return Same
	case 0:
		return Empty
	}
	return Differs
}

// End returns the end of the last leaf.
func (q Question) End() []byte { return q.Leaves[len(q.Leaves)-1].End }

// Root returns the question about the same rows as one leaf.
func (q Question) Root() Question {
	root := Leaf{End: q.End()}
	for _, l := range q.Leaves {
		root.Hash ^= l.Hash
	}
	return Question{From: q.From, Leaves: []Leaf{root}}
}

// Append appends the question's bytes.
func (q Question) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(appendKey(append(dst, questionTag), q.From), uint64(len(q.Leaves)))
	for _, l := range q.Leaves {
		dst = binary.BigEndian.AppendUint64(appendKey(dst, l.End), l.Hash)
	}
	return dst
}

// IsQuestion reports whether the body of a wire.Compare is for ParseQuestion.
func IsQuestion(body []byte) bool { return len(body) > 0 && body[0] == questionTag }

// ParseQuestion reads a question. Its keys point into body, and are in rising order.
func ParseQuestion(body []byte) (Question, error) {
	r := codec.NewReader(body, ErrMalformed)
	r.Require(r.Uint8() == questionTag)
	q := Question{From: r.Bytes()}
	last := q.From
	for range r.Count(1+8, maxLeaves) {
		l := Leaf{End: r.Bytes(), Hash: r.Uint64()}
		r.Require(bytes.Compare(last, l.End) < 0)
		q.Leaves, last = append(q.Leaves, l), l.End
	}
	r.Require(len(q.Leaves) > 0)
	return q, r.End()
}

func appendKey(dst, key []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(key))), key...)
}
