package command

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Message is a PUBLISH or an SPUBLISH of a script or a transaction. An evaluation only notes it, since the evaluation may not count.
type Message struct {
	Shard            bool
	Channel, Payload []byte
	// Place is how many keyspace events of its operation precede the message.
	Place int
}

// publication is a PUBLISH or an SPUBLISH among the operations of a transaction.
type publication struct {
	Defaults
	message Message
}

// NewPublication returns a PUBLISH or an SPUBLISH as an operation for NewTransaction; nil for any other command. Its reply is OK, because
// the client's node counts the subscribers.
func NewPublication(c Invocation) Op {
	if c.Name != "publish" && c.Name != "spublish" || len(c.Args) != 3 {
		return nil
	}
	return &publication{message: Message{Shard: c.Name == "spublish", Channel: c.Args[1], Payload: c.Args[2]}}
}

// Reads implements Op. It asks for nothing, so the transaction costs as much as without the message.
func (*publication) Reads() object.ReadSet {
	return object.ReadSet{Blind: true, Heads: true, KeepsStrings: true}
}

// Eval implements Op.
func (*publication) Eval(*object.Input, *object.View, *object.Mutation) resp.Value { return resp.OK() }

func isPublication(op Op) bool {
	_, is := op.(*publication)
	return is
}

// MayPublish reports whether an evaluation of an operation could leave messages.
func MayPublish(op Op) bool {
	switch op := Inner(op).(type) {
	case *Program:
		return !ReadOnly(op)
	case *Multi:
		return slices.ContainsFunc(op.Ops, isPublication)
	}
	return false
}

// MessagesOf returns the messages of an operation's latest evaluation, if that has come to its end at this node. Do not change the result.
func MessagesOf(op Op) []Message {
	switch op := Inner(op).(type) {
	case *Program:
		return op.messages
	case *Multi:
		return op.messages
	}
	return nil
}

// forgetMessages drops the messages of an operation that another node has run.
func forgetMessages(op Op) {
	switch op := Inner(op).(type) {
	case *Program:
		op.messages = nil
	case *Multi:
		op.messages = nil
	}
}

// noteMessages is called when an evaluation has run all operations.
func (t *Multi) noteMessages() {
	if !slices.ContainsFunc(t.Ops, isPublication) {
		return
	}
	events := 0
	for _, op := range t.Ops {
		events += len(op.Events())
		if p, is := op.(*publication); is {
			m := p.message
			m.Place = events
			t.messages = append(t.messages, m)
		}
	}
}

// noteMessage keeps a message of the running program.
func (s *Steps) noteMessage(m Message) {
	m.Place = len(s.p.events)
	s.messages = append(s.messages, m)
}
