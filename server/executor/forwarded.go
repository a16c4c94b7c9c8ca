package executor

import (
	"bytes"
	"runtime/debug"
	"slices"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/server/push"
)

// Receiver decodes the operations that other nodes forward. Any goroutine may use it.
type Receiver struct {
	Table  command.Table
	Layout command.Layout
	// The fields below may be nil.
	Events     *push.Notifier
	StoreError func(error) (resp.Error, bool)
	// OnPanic is called after an evaluation has panicked. The client gets ErrInternal, and nothing is changed.
	OnPanic func(cause any, stack []byte)
}

// Parse implements cluster.Member.Parse. The operation keeps the body, which must not change afterwards.
func (r *Receiver) Parse(slot object.Slot, body []byte) (request.ForwardedOp, error) {
	if slot == cluster.AnySlot {
		return r.parseSpanning(body)
	}
	op, err := corecmd.NewDecoder(r.Table).ParseBody(r.Layout, slot, body)
	if err != nil {
		return nil, err
	}
	return &forwardedOp{op: op, body: body, receiver: r}, nil
}

func (r *Receiver) parseSpanning(body []byte) (request.ForwardedOp, error) {
	op, err := corecmd.NewDecoder(r.Table).ParseSpanning(body)
	if err != nil {
		return nil, err
	}
	return &forwardedOp{op: op, body: body, receiver: r, batched: command.MemberState{Spans: true}}, nil
}

// forwardedOp is the operation of another node's client.
type forwardedOp struct {
	op       command.Op
	body     []byte
	reply    resp.Value
	receiver *Receiver
	batched  command.MemberState

	id        uint64 // of the push.Tag; valid if tagged
	tagged    bool
	announced bool // the messages are published
	concluded bool

	// relayed says that another node has run the operation for this node. copies are the effects in that node's reply.
	relayed bool
	copies  *effects
}

var _ request.Op = (*forwardedOp)(nil)

// Needs implements request.Op.
func (o *forwardedOp) Needs() request.Needs {
	needs := request.Needs{Forward: o, Stored: o, Effects: o, Errors: o, Long: o, Compound: o, Events: o, Guess: o, Rehearsal: o}
	needs.Notifies = o.receiver.Events.Classes()&^(command.EventExpired|command.EventEvicted) != 0
	if o.batched.Spans {
		needs.Spanning = o
		if p := ProgramOf(o.op); p != nil {
			needs.Discovery = p
		}
	}
	return needs
}

// Likely implements request.Guesser, so that the declared keys of a script are read from the disk before the lock.
func (o *forwardedOp) Likely() []object.KeyRef { return command.LikelyOf(o.op) }

// SlotOf implements request.SpanningOp.
func (o *forwardedOp) SlotOf(key object.KeyRef) object.Slot { return o.receiver.Layout.Slot(key) }

// IsCompound implements request.Compounder.
func (o *forwardedOp) IsCompound() bool { return command.Compound(o.op) }

// Reads implements request.Op.
func (o *forwardedOp) Reads() object.ReadSet { return o.op.Reads() }

// Eval implements request.Op. After a panic it changes nothing, and replies with ErrInternal.
func (o *forwardedOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	defer func() {
		if cause := recover(); cause != nil {
			m.Reset()
			o.panicked(cause)
		}
		o.batched.Unchanged = len(m.Changes) == 0
	}()
	o.batched.Begin(in)
	o.reply = o.op.Eval(in, v, m)
	m.Fits(o.replyCost())
}

// Searches implements request.Rehearser.
func (o *forwardedOp) Searches() bool { return command.Searches(o.op) }

// Rehearse implements request.Rehearser. REQUIRES: the operation is a copy that is never run.
func (o *forwardedOp) Rehearse(in *object.Input, v *object.View, m *object.Mutation) {
	if p := ProgramOf(o.op); p != nil {
		p.MarkCopy()
	}
	rehearse(o.op, in, v, m)
}

func (o *forwardedOp) panicked(cause any) {
	o.reply = ErrInternal.Value()
	if o.receiver.OnPanic != nil {
		o.receiver.OnPanic(cause, debug.Stack())
	}
}

// Outcome implements request.Op.
func (o *forwardedOp) Outcome() request.Outcome { return request.Outcome{Left: command.Left(o.op)} }

// AppendBody implements request.ForwardedOp.
func (o *forwardedOp) AppendBody(dst []byte) []byte { return append(dst, o.body...) }

// AppendReply implements request.ForwardedOp.
func (o *forwardedOp) AppendReply(dst []byte) []byte {
	if o.relayed {
		return command.AppendReply(o.copies.appendCopies(dst), o.op, &o.reply)
	}
	switch e := o.effects(); {
	case o.batched.Spans:
		dst = e.appendOfHome(dst)
	case o.concluded:
		e.tag.Copy = pubsub.Spare
		dst = e.appendCopies(dst)
	default: // a receipt, which is needed only if this node fails
		e.tag.Copy = pubsub.Substitute
		dst = e.appendCopies(dst)
	}
	return command.AppendReply(dst, o.op, &o.reply)
}

// effects returns the effects of the latest evaluation. Their tag is chosen once, so the originals and the copies agree.
func (o *forwardedOp) effects() effects {
	e := effects{messages: o.receiver.Events.MessagesOf(o.op)}
	if !o.batched.Unchanged {
		e.events = o.receiver.Events.EventsOf(o.op)
	}
	if len(e.events)+len(e.messages) == 0 {
		return e
	}
	if !o.tagged && !o.batched.Spans {
		o.id, o.tagged = o.receiver.Events.NewTag(e.messages).ID, true
	}
	e.tag.ID = o.id
	e.tag.Order = o.batched.Order
	return e
}

// TakeReply implements request.ForwardedOp.
func (o *forwardedOp) TakeReply(reply []byte) {
	o.copies, reply, _ = cutCopies(reply) // after an error, the reply is empty and gives ErrBadReply
	o.reply, o.relayed = decodeReply(o.op, reply), true
}

// AppendError implements request.ErrorWriter.
func (o *forwardedOp) AppendError(dst []byte, err error) []byte {
	return AppendError(dst, err, o.receiver.StoreError)
}

// Stored publishes the events of the write, and also its messages if it is committed.
func (o *forwardedOp) Stored() {
	e := o.effects()
	if !o.batched.Final || o.announced {
		e.messages = nil
	}
	o.announced = o.announced || len(e.messages) > 0
	e.publish(o.receiver.Events)
}

// Author implements request.Storer. The client is on another node.
func (*forwardedOp) Author() (author any, sole [][]byte) { return nil, nil }

// AddEvents implements request.Needs.Events.
func (o *forwardedOp) AddEvents(to *outbox.Events) { command.AddEvents(to, o.op) }

// Concludes implements request.Concluder.
func (o *forwardedOp) Concludes() bool { return len(command.MessagesOf(o.op)) > 0 }

// Conclude implements request.Concluder. It publishes the messages that Stored does not, and may precede Stored.
func (o *forwardedOp) Conclude() {
	o.concluded = true
	leftToStored := o.batched.Final && !o.batched.Unchanged
	if leftToStored || o.announced || o.relayed || !o.Concludes() {
		return
	}
	o.announced = true
	e := o.effects()
	o.receiver.Events.Publish(nil, e.messages, e.tag)
}

// Unfinished implements request.LongOp.
func (o *forwardedOp) Unfinished() bool { return longOf(o.op) != nil }

// Finish implements request.LongOp. It reads the whole reply into memory, since the reply travels in one message.
func (o *forwardedOp) Finish(from request.ElementSource) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			o.panicked(cause)
		}
	}()
	l := longOf(o.op)
	o.reply, err = wholeReply(from(l.Key, l.Kind, l.Clear, l.At), l)
	return err
}

// replyCost returns roughly the bytes of memory that it takes to complete and send the reply.
func (o *forwardedOp) replyCost() int {
	const copies, elementCost = 2, 300 // the reply is encoded, and put into a frame
	l := longOf(o.op)
	switch {
	case l == nil:
		return copies * ReplySize(&o.reply)
	case !l.Values && l.Kind == object.SubHashField: // HKEYS: most of Bytes may be values
		return l.Count * elementCost
	}
	return (1+copies)*l.Bytes + l.Count*elementCost
}

// wholeReply returns the reply that shows all elements of a long collection.
func wholeReply(all command.Elements, l *command.Long) (resp.Value, error) {
	v := resp.Value{Kind: l.As}
	if l.Sorted != nil {
		values, err := l.Sorted(all)
		if err == nil {
			v.Elems = slices.Collect(values)
		}
		return v, err
	}
	err := all.Each(func(name []byte, e *object.ElementRow) bool {
		if l.Names {
			v.Elems = append(v.Elems, resp.Bulk(bytes.Clone(name)))
		}
		if l.Values {
			v.Elems = append(v.Elems, resp.Bulk(bytes.Clone(e.Value)))
		}
		return true
	})
	return v, err
}
