package request

import (
	"bytes"
	"errors"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// HomeOp asks the leader of its slot to coordinate a transaction over several slots. Its Request sets Write and Atomic, so it is forwarded,
// batched and repeated like any transaction. The core reads neither Body nor Reply.
type HomeOp struct {
	Body     []byte
	ReadOnly bool        // the transaction changes nothing, and joins only a batch of such transactions
	Local    bool        // it must not be forwarded
	Recovery Recoverable // see Needs

	// Reply is valid once the request has succeeded. It is empty if the leader has declined: the transaction has not run, and never will.
	Reply []byte
}

var _ Op = (*HomeOp)(nil)

// The body of a forwarded HomeOp begins with one of these marks.
const homeWriteMark, homeReadMark = "\x00\xfd", "\x00\xfc"

// parseHomeOp returns nil if a body is that of another operation.
func parseHomeOp(body []byte) *HomeOp {
	mark := string(body[:min(len(body), len(homeWriteMark))])
	if mark != homeWriteMark && mark != homeReadMark {
		return nil
	}
	return &HomeOp{Body: body[len(mark):], ReadOnly: mark == homeReadMark}
}

// HomeOp returns the operation of a request, or of the first member of a batch; nil if that is no HomeOp.
func (r *Call) HomeOp() *HomeOp {
	o, _ := r.Op.(*HomeOp)
	return o
}

// Needs implements Op.
func (o *HomeOp) Needs() Needs { return Needs{Bytes: len(o.Body), Forward: o, Recovery: o.Recovery} }

// Outcome implements Op.
func (*HomeOp) Outcome() Outcome { return Outcome{} }

// Reads implements Op.
func (*HomeOp) Reads() object.ReadSet { return object.ReadSet{} }

// Eval implements Op. Only a standalone node evaluates the operation, and so declines it.
func (o *HomeOp) Eval(*object.Input, *object.View, *object.Mutation) { o.Reply = nil }

// AppendBody implements ForwardedOp.
func (o *HomeOp) AppendBody(dst []byte) []byte {
	if o.ReadOnly {
		return append(append(dst, homeReadMark...), o.Body...)
	}
	return append(append(dst, homeWriteMark...), o.Body...)
}

// AppendReply implements ForwardedOp. It adds a byte, since an empty reply in a receipt means that the operation holds its reply already.
func (o *HomeOp) AppendReply(dst []byte) []byte { return append(append(dst, 0), o.Reply...) }

// TakeReply implements ForwardedOp.
func (o *HomeOp) TakeReply(reply []byte) { o.Reply = bytes.Clone(reply[min(len(reply), 1):]) }

// HomeBatch is the HomeOps that the driver is to run as one transaction.
type HomeBatch struct {
	ID                    uint64 // for SpanStep.Batch
	Slot                  object.Slot
	ReadOnly              bool
	ReadLevel, WriteLevel quorum.Choice
	Until                 timing.Time // after that, the driver gives up at any failure except a conflict
	Bodies                [][]byte
}

// ErrBatchEnded says that the HomeBatch of a step cannot be committed any more. Nothing was stored.
var ErrBatchEnded = errors.New("dynamo: the home has given up the batch")
