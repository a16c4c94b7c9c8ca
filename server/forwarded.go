package server

import (
	"runtime/debug"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/internal/push"
	"github.com/rondokv/rondo/server/script"
)

// bodyAppender is an operation made of several commands. AppendBody encodes it for another node.
type bodyAppender interface {
	AppendBody(dst []byte) []byte
}

var _ cluster.ForwardedOp = (*step)(nil)

// AppendBody implements cluster.ForwardedOp.
func (t *step) AppendBody(dst []byte) []byte {
	if t.body != nil {
		return t.body.AppendBody(dst)
	}
	c := command.Invocation{Name: t.e.cmd.Name, DB: t.db, Args: t.args}
	return c.AppendBody(dst)
}

// Bytes returns the size of the arguments.
func (t *step) Bytes() (n int) {
	if b, ok := withoutOptions(t.body).(*multiBody); ok {
		for i := range b.commands {
			n += command.SizeOf(b.commands[i].Args)
		}
	}
	return n + command.SizeOf(t.args)
}

// AppendReply implements cluster.ForwardedOp. It is not used, since a step belongs to a client of this node, and no other node
// waits for its reply.
func (t *step) AppendReply(dst []byte) []byte { return resp.AppendCompact(dst, &t.reply) }

// TakeReply implements cluster.ForwardedOp.
func (t *step) TakeReply(reply []byte) { t.reply = takenReply(t.op, reply) }

const errBadReply resp.Error = "ERR the node that ran the operation answered what this version cannot read; it was done"

func takenReply(op command.Op, b []byte) resp.Value {
	v, err := command.TakeReply(op, b)
	if err != nil {
		return errBadReply.Value()
	}
	return v
}

// multiBody is a transaction, to be sent to another node.
type multiBody struct {
	commands []command.Invocation
	watched  []command.Watched
}

// AppendBody implements bodyAppender.
func (b *multiBody) AppendBody(dst []byte) []byte {
	return command.AppendMultiBody(dst, b.commands, b.watched)
}

// optionsBody is a script or a transaction with its options, to be sent to another node.
type optionsBody struct {
	bodyAppender
	options command.Options
}

func withOptions(body bodyAppender, o command.Options) bodyAppender {
	if o == (command.Options{}) {
		return body
	}
	return &optionsBody{body, o}
}

func withoutOptions(body bodyAppender) bodyAppender {
	if b, ok := body.(*optionsBody); ok {
		return b.bodyAppender
	}
	return body
}

// AppendBody implements bodyAppender.
func (b *optionsBody) AppendBody(dst []byte) []byte { return b.options.AppendBody(dst, b.bodyAppender) }

// ForwardedOptions are the options of ForwardedParser.
type ForwardedOptions struct {
	MaxString int64 // as Settings.MaxBulk; 0: Redis's 512 MB
	// StoreError returns the reply to an error of the store, as Options.StoreError; nil: such errors are not recognized.
	StoreError func(error) (resp.Error, bool)
	// OnPanic is called when the evaluation of an operation panicked. Its client has got an error, and nothing was changed. nil:
	// not called.
	OnPanic func(cause any, stack []byte)
	// Layout is that of Options.
	Layout command.Layout
	// Scripts runs the scripts of other nodes' clients; nil: an engine of its own.
	Scripts *script.Engine
	// Events tells what becomes of keys; nil: nothing is told.
	Events *KeyEvents
	// Full reports that commands which need room are refused; nil: never.
	Full func() bool
	// LiveMaxString, Encodings and IdleTimes are those of command.Limits.
	LiveMaxString func() int64
	Encodings     func() command.Encodings
	IdleTimes     command.IdleTimes
}

// ForwardedParser returns a function that makes operations from the bodies that other nodes forward. The operation keeps the
// body, which must not change afterwards. Any goroutine may call the function.
func ForwardedParser(o ForwardedOptions) func(slot object.Slot, body []byte) (cluster.ForwardedOp, error) {
	limits := command.DefaultLimits()
	if o.MaxString > 0 {
		limits.MaxString = o.MaxString
	}
	limits.Events, limits.Full, limits.Layout = o.Events.notifier().Classes, o.Full, o.Layout
	limits.LiveMaxString, limits.Encodings, limits.IdleTimes = o.LiveMaxString, o.Encodings, o.IdleTimes
	table := command.New(limits)
	if o.Scripts == nil {
		o.Scripts = script.NewEngine(script.Options{Layout: o.Layout})
	}
	o.Scripts.ExtendPassed(table)
	return func(slot object.Slot, body []byte) (cluster.ForwardedOp, error) {
		op, err := command.ParseBody(table, o.Layout, slot, body)
		if err != nil {
			return nil, err
		}
		return &forwardedOp{op: op, body: body, storeError: o.StoreError, onPanic: o.OnPanic, events: o.Events.notifier()}, nil
	}
}

// forwardedOp is an operation that a client of another node sent.
type forwardedOp struct {
	op         command.Op
	body       []byte
	reply      resp.Value
	storeError func(error) (resp.Error, bool)
	onPanic    func(cause any, stack []byte)
	events     *push.Notifier
	batched    command.MemberState
}

var _ cluster.ErrorWriter = (*forwardedOp)(nil)

// AppendError implements cluster.ErrorWriter.
func (o *forwardedOp) AppendError(dst []byte, err error) []byte {
	return StoreErrors(o.storeError).AppendError(dst, err)
}

// StoreErrors makes cluster.Options.Errors from an Options.StoreError.
type StoreErrors func(error) (resp.Error, bool)

// AppendError implements cluster.ErrorWriter. The client of another node gets the same error text as a client of this node.
func (f StoreErrors) AppendError(dst []byte, err error) []byte {
	if words, ok := errorWords(err, f); ok {
		return append(dst, words...)
	}
	return append(dst, err.Error()...)
}

// Reads implements cluster.ForwardedOp.
func (o *forwardedOp) Reads() object.ReadSet { return o.op.Reads() }

// Eval implements cluster.ForwardedOp. It is called under a lock that other operations need. So it recovers from a panic, replies
// with an error and changes nothing.
func (o *forwardedOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	defer func() {
		if cause := recover(); cause != nil {
			m.Reset()
			o.reply = errInternal.Value()
			if o.onPanic != nil {
				o.onPanic(cause, debug.Stack())
			}
		}
	}()
	o.batched.Unchanged = false
	o.reply = o.op.Eval(in, v, m)
	m.Fits(o.replyCost())
}

// AppendBody implements cluster.ForwardedOp.
func (o *forwardedOp) AppendBody(dst []byte) []byte { return append(dst, o.body...) }

// AppendReply implements cluster.ForwardedOp.
func (o *forwardedOp) AppendReply(dst []byte) []byte { return command.AppendReply(dst, o.op, &o.reply) }

// Concludes implements dynamo.Concluder.
func (o *forwardedOp) Concludes() bool { return command.Concludes(o.op) }

// Conclude implements dynamo.Concluder.
func (o *forwardedOp) Conclude() { command.Conclude(o.op) }

// TakeReply implements cluster.ForwardedOp.
func (o *forwardedOp) TakeReply(reply []byte) { o.reply = takenReply(o.op, reply) }
