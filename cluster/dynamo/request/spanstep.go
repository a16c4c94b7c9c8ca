package request

import (
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// SpanStep is the operation that carries one step of a transaction over several slots to the primary of a slot (package span). Its Request
// does not set Write: a step may be repeated, so it needs no limit and no receipt.
type SpanStep struct {
	wire.Step
	// Reply is valid once the request has succeeded. Its Verdict is 0 if the reply could not be read.
	Reply wire.StepReply
	// Batch is the ID of a HomeBatch, in the first lock and the Commit of its slot; else 0. Such a step is never forwarded, and the lock
	// may have no keys. The Commit has the Replies of the members that it commits.
	Batch   uint64
	Replies [][]byte

	reads object.ReadSet // of a lock
	from  []int          // by key, and one more: where its references begin in reads.Elements
}

var _ Op = (*SpanStep)(nil)

// Needs implements Op.
func (s *SpanStep) Needs() Needs { return Needs{Bytes: s.Bytes(), Forward: s} }

// Outcome implements Op.
func (*SpanStep) Outcome() Outcome { return Outcome{} }

// SpanStep returns the step of a request; nil if it is another operation.
func (r *Call) SpanStep() *SpanStep {
	s, _ := r.Op.(*SpanStep)
	return s
}

// Parser is the part of a Host that reads the operations of clients. It needs no lock.
type Parser interface {
	Parse(slot object.Slot, body []byte) (ForwardedOp, error)
}

// ParseForwarded makes the operation that a peer has forwarded.
func ParseForwarded(host Parser, m *wire.Forward) (ForwardedOp, error) {
	if o := parseHomeOp(m.Body); o != nil && m.Write {
		return o, nil
	}
	if !wire.IsStep(m.Body) {
		return host.Parse(m.Slot, m.Body)
	}
	step, err := wire.DecodeStep(m.Body)
	if err != nil {
		return nil, err
	}
	s := &SpanStep{Step: step}
	return s, s.DecodeReads()
}

// DecodeReads makes the read set of a lock. Replicas always compare the count of each key, so the digest covers all its elements.
func (s *SpanStep) DecodeReads() (err error) {
	if s.Kind != wire.StepLock {
		return nil
	}
	s.reads.Keys, s.from = slices.Grow(s.reads.Keys, len(s.Keys)), make([]int, 0, len(s.Keys)+1)
	for i, k := range s.Keys {
		s.reads.Keys, s.from = append(s.reads.Keys, k.Ref), append(s.from, len(s.reads.Elements))
		s.reads.Elements = append(s.reads.Elements, object.ElementRef{Key: i, Count: true})
		if s.reads.Elements, err = object.DecodeRefs(s.reads.Elements, i, k.Refs); err != nil {
			return err
		}
	}
	s.from = append(s.from, len(s.reads.Elements))
	return nil
}

// Reads implements Op.
func (s *SpanStep) Reads() object.ReadSet {
	if s.from == nil {
		if err := s.DecodeReads(); err != nil {
			panic("dynamo: this node's own step cannot be read: " + err.Error())
		}
	}
	return s.reads
}

// Eval implements Op. Only a lock is evaluated: it lends its keys.
func (s *SpanStep) Eval(_ *object.Input, v *object.View, _ *object.Mutation) {
	s.Reply.Verdict, s.Reply.Keys = wire.VerdictDone, make([][]byte, len(v.Keys))
	left := min(int(s.MaxBytes), MaxSendBytes)
	for i := range v.Keys {
		s.Reply.Keys[i] = s.lend(&v.Keys[i], s.reads.Elements[s.from[i]:s.from[i+1]])
		if left -= len(s.Reply.Keys[i]); left < 0 {
			s.Reply.Verdict, s.Reply.Keys = wire.VerdictLarge, nil
			return
		}
	}
}

// lend encodes a key that was loaded for some references. With Heads, a long string looks as if it were detached.
func (s *SpanStep) lend(k *object.KeyState, refs []object.ElementRef) []byte {
	r := &k.Row
	plain, long := len(r.Totals) == 0 && r.Siblings == nil, len(r.Value.Bytes) > longAbove
	if s.Heads && plain && long && !slices.ContainsFunc(refs, func(e object.ElementRef) bool { return e.IsString() }) {
		defer func(loaded object.Value) { r.Value = loaded }(r.Value)
		r.Value.Detach()
	}
	return object.AppendLent(object.Room(lentBytes+r.EncodedLen()), k, refs)
}

// longAbove is the length above which Heads leaves out a string.
const longAbove = 32

// About so many bytes go to a lent key beside its rows, and to a step beside its keys and its entry.
const lentBytes, spanStepBytes = 128, 96

// Bytes returns about how many bytes the step carries.
func (s *SpanStep) Bytes() (n int) {
	if s.Entry != nil {
		return s.Entry.Size()
	}
	for _, k := range s.Keys {
		n += len(k.Ref.Name) + len(k.Refs)
	}
	return n
}

// AppendBody implements ForwardedOp.
func (s *SpanStep) AppendBody(dst []byte) []byte {
	return s.Append(slices.Grow(dst, spanStepBytes+s.Bytes()))
}

// AppendReply implements ForwardedOp.
func (s *SpanStep) AppendReply(dst []byte) []byte {
	size := 0
	for _, k := range s.Reply.Keys {
		size += binary.MaxVarintLen32 + len(k)
	}
	if size > 0 {
		dst = slices.Grow(dst, spanStepBytes+size)
	}
	return s.Reply.Append(dst)
}

// TakeReply implements ForwardedOp.
func (s *SpanStep) TakeReply(reply []byte) {
	var err error
	if s.Reply, err = wire.DecodeStepReply(reply); err != nil {
		s.Reply = wire.StepReply{}
	}
}

// MaxSendBytes leaves room in a frame for keys, and for the rows of databases.
const MaxSendBytes = wire.MaxFrame / 2
