package audit

import (
	"bytes"
	"encoding/binary"

	"github.com/rondokv/rondo/cluster/codec"
	"github.com/rondokv/rondo/engine/object"
)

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
