package executor

import (
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// body encodes an operation for another node.
type body interface {
	AppendBody(dst []byte) []byte
}

// AppendBody implements request.ForwardedOp.
func (t *Step) AppendBody(dst []byte) []byte {
	if t.body != nil {
		return t.body.AppendBody(dst)
	}
	c := t.forwarded()
	return c.AppendBody(dst)
}

// AppendReply implements request.ForwardedOp.
func (t *Step) AppendReply(dst []byte) []byte { return resp.AppendCompact(dst, &t.Reply) }

// TakeReply implements request.ForwardedOp.
func (t *Step) TakeReply(reply []byte) {
	var err error
	if t.batched.Spans {
		t.effects, reply, err = cutOfHome(reply)
	} else {
		t.effects, reply, err = cutCopies(reply)
	}
	if err != nil {
		reply = nil // which gives ErrBadReply
	}
	t.Reply = decodeReply(t.op, reply)
}

func decodeReply(op command.Op, b []byte) resp.Value {
	v, err := command.TakeReply(op, b)
	if err != nil {
		return ErrBadReply.Value()
	}
	return v
}

// commands returns the commands of a Group, or of a transaction without scripts.
func (t *Step) commands() []command.Invocation {
	if b, ok := withoutOptions(t.body).(*multiBody); ok {
		return b.commands
	}
	return nil
}

func (t *Step) argumentBytes() int {
	n, commands := command.SizeOf(t.Args), t.commands()
	for i := range commands {
		n += command.SizeOf(commands[i].Args)
	}
	return n
}

// multiBody is the body of several commands.
type multiBody struct {
	commands []command.Invocation
	watched  []command.Watched
}

func (b *multiBody) AppendBody(dst []byte) []byte {
	return command.AppendMultiBody(dst, b.commands, b.watched)
}

// touchedBody adds the keys that the scripts of a transaction have touched so far.
type touchedBody struct {
	inner   body
	program *command.Program
}

func (b *touchedBody) AppendBody(dst []byte) []byte {
	return command.AppendTouched(dst, b.program.Reads().Keys, b.inner)
}

func (b *touchedBody) commands() []command.Invocation {
	if multi, ok := b.inner.(*multiBody); ok {
		return multi.commands
	}
	shared, _ := b.inner.(pipelineBody)
	return shared
}

// optionsBody adds the options of a script or a transaction.
type optionsBody struct {
	inner   body
	options command.Options
}

func (b *optionsBody) AppendBody(dst []byte) []byte { return b.options.AppendBody(dst, b.inner) }

func withOptions(b body, o command.Options) body {
	if o == (command.Options{}) {
		return b
	}
	return &optionsBody{b, o}
}

func withoutOptions(b body) body {
	if outer, ok := b.(*optionsBody); ok {
		return outer.inner
	}
	return b
}
