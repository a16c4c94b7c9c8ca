package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// ErrMalformed reports a message or an entry that this package did not make.
var ErrMalformed = errors.New("journal: malformed message or entry")

// Kind is the first byte of a question. Lower values belong to the comparisons of stored rows.
type Kind uint8

// The kinds of question.
const (
	Open Kind = iota + 3
	Tree
	Rows
)

// maxItems limits each list in a message.
const maxItems = 1 << 16

// Question is the body of a wire.Compare. Rows is answered by a wire.Fetched, and the other kinds by an Answer.
//
//	kind u8 | audited u8 | seal | token | size | count | keys      numbers are uvarints, and each key follows its length
type Question struct {
	Kind Kind
	// Audited asks the source to refuse if its journal may be incomplete.
	Audited bool
	// Seal, in Open, asks the source to file no more entries before this time.
	Seal object.HLC
	// Token, in Open, is from the source's answer to the asker's last Open.
	Token uint64
	// Size, in Tree, is the number of entries below each node.
	Size int
	// Keys ascend. In Tree they are the beginning and the end of each span of entries. In Rows they are engine keys.
	Keys [][]byte
}

// IsQuestion reports whether the body of a wire.Compare is about the journal.
func IsQuestion(body []byte) bool {
	return len(body) > 0 && Kind(body[0]) >= Open && Kind(body[0]) <= Rows
}

// Append appends the encoded question.
func (q *Question) Append(dst []byte) []byte {
	dst = append(dst, byte(q.Kind), 0)
	if q.Audited {
		dst[len(dst)-1] = 1
	}
	dst = appendNumbers(dst, uint64(q.Seal), q.Token, uint64(q.Size), uint64(len(q.Keys)))
	for _, key := range q.Keys {
		dst = appendKey(dst, key)
	}
	return dst
}

// ParseQuestion decodes a question about this journal. The keys point into body.
func (k Keys) ParseQuestion(body []byte) (Question, error) {
	r := codec.NewReader(body, ErrMalformed)
	q := Question{Kind: Kind(r.Uint8()), Audited: r.Uint8() != 0}
	q.Seal, q.Token, q.Size = object.HLC(r.Uvarint(math.MaxUint64)), r.Uvarint(math.MaxUint64), int(r.Uvarint(maxItems))
	var last []byte
	for range r.Count(1, maxItems) {
		key := r.Bytes()
		r.Require(bytes.Compare(last, key) < 0)
		q.Keys, last = append(q.Keys, key), key
	}
	r.Require(IsQuestion(body) && (q.Kind == Open) == (len(q.Keys) == 0))
	if section := k.Span(Changes); q.Kind == Tree && r.Err() == nil {
		r.Require(q.Size > 0 && len(q.Keys)%2 == 0 && within(section, q.Keys[0]) && within(section, last))
	}
	return q, r.End()
}

// Node is a node of a tree. It covers the entries after the node before it, up to and including Last.
type Node struct {
	Last []byte
	// Sum adds up the hashes of the entries. XOR would cancel a version that is filed under two times.
	Sum uint64
}

// Answer is the body of a wire.Compared.
//
//	token | since | end | count | (last, sum u64) ...
type Answer struct {
	// Token, for Open, names this moment in the source's journal.
	Token uint64
	// Since, for Open, is the earliest time under which the source has filed an entry since it issued the question's Token.
	Since object.HLC
	// End, for Open, follows the source's last entry. For Tree it is how far the source has read.
	End   []byte
	Nodes []Node
}

// Append appends the encoded answer.
func (a *Answer) Append(dst []byte) []byte {
	dst = appendKey(appendNumbers(dst, a.Token, uint64(a.Since)), a.End)
	dst = appendNumbers(dst, uint64(len(a.Nodes)))
	for _, n := range a.Nodes {
		dst = binary.BigEndian.AppendUint64(appendKey(dst, n.Last), n.Sum)
	}
	return dst
}

// ParseAnswer decodes an answer about this journal. The keys point into body.
func (k Keys) ParseAnswer(body []byte) (Answer, error) {
	r := codec.NewReader(body, ErrMalformed)
	a := Answer{Token: r.Uvarint(math.MaxUint64), Since: object.HLC(r.Uvarint(math.MaxUint64)), End: r.Bytes()}
	section := k.Span(Changes)
	r.Require(within(section, a.End))
	last := section.Lo
	for range r.Count(headLen+hashLen, maxItems) {
		n := Node{Last: r.Bytes(), Sum: r.Uint64()}
		r.Require(bytes.Compare(last, n.Last) < 0 && bytes.Compare(n.Last, a.End) < 0)
		a.Nodes, last = append(a.Nodes, n), n.Last
	}
	return a, r.End()
}

func within(s object.Span, key []byte) bool {
	return bytes.Compare(s.Lo, key) <= 0 && bytes.Compare(key, s.Hi) < 0
}

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

func appendKey(dst, key []byte) []byte { return append(appendNumbers(dst, uint64(len(key))), key...) }
