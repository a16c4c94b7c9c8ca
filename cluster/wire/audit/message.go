package audit

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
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

// Stage is how far the audit of one range is. The numbers lie above the stages of a repair round, whose kind of message they share.
type Stage uint8

// The stages, in their order.
const (
	Open   Stage = iota + 32 // the owners report their records
	Gather                   // the primary copies the rows that it lacks
	Spread                   // the other owners copy the rows that they lack
	Store                    // the owners store the new position
)

// Request asks an owner to do its part in a stage.
type Request struct {
	Stage Stage
	// Token is that of the owner's Reply to Open.
	Token uint64
	// Routine says that all owners are audited, so none should lack an old row.
	Routine bool
	Range   object.Span
}

// IsRequest reports whether the body of a round's question is for ParseRequest.
func IsRequest(body []byte) bool { return len(body) > 0 && Stage(body[0]) >= Open }

// Append appends the request's bytes.
func (q *Request) Append(dst []byte) []byte {
	dst = appendBool(binary.BigEndian.AppendUint64(append(dst, byte(q.Stage)), q.Token), q.Routine)
	return appendKey(appendKey(dst, q.Range.Lo), q.Range.Hi)
}

// ParseRequest reads a request about a partition's span. Its keys point into body.
func ParseRequest(body []byte, partition object.Span) (Request, error) {
	r := codec.NewReader(body, ErrMalformed)
	q := Request{Stage: Stage(r.Uint8()), Token: r.Uint64(), Routine: r.Uint8() == 1, Range: object.Span{Lo: r.Bytes(), Hi: r.Bytes()}}
	r.Require(q.Stage == Open || q.Stage == Spread || q.Stage == Store)
	r.Require(partition.Has(q.Range.Lo) && bytes.Compare(q.Range.Lo, q.Range.Hi) <= 0 && bytes.Compare(q.Range.Hi, partition.Hi) <= 0)
	return q, r.End()
}

// Reply says that an owner has done its part, or refuses it.
type Reply struct {
	// Token changes whenever the owner may have lost rows or journal entries. It is 0 in a refusal.
	Token uint64
	// Audited and Position are those of its Record.
	Audited  bool
	Position []byte
}

// Append appends the reply's bytes.
func (a *Reply) Append(dst []byte) []byte {
	return appendKey(appendBool(binary.BigEndian.AppendUint64(dst, a.Token), a.Audited), a.Position)
}

// ParseReply reads a reply about a partition's span. A malformed reply counts as a refusal.
func ParseReply(body []byte, partition object.Span) Reply {
	r := codec.NewReader(body, ErrMalformed)
	a := Reply{Token: r.Uint64(), Audited: r.Uint8() == 1, Position: r.Bytes()}
	if r.End() != nil || !partition.Has(a.Position) {
		return Reply{}
	}
	return a
}
