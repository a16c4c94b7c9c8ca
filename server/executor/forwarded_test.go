package executor

import (
	"testing"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/push"
)

// panickingOp panics when it is evaluated.
type panickingOp struct{ command.Defaults }

func (panickingOp) Reads() object.ReadSet { return object.ReadSet{} }

func (panickingOp) Eval(*object.Input, *object.View, *object.Mutation) resp.Value { panic("here") }

func TestPanicOfAPassedOperation(t *testing.T) {
	var told any
	o := &forwardedOp{op: panickingOp{}, receiver: &Receiver{OnPanic: func(cause any, _ []byte) { told = cause }}}
	var m object.Mutation
	m.Set(0, []byte("x"), 0)
	o.Eval(new(object.Input), new(object.View), &m)
	if len(m.Changes) > 0 || told != "here" {
		t.Errorf("%d changes stand, told %v", len(m.Changes), told)
	}
	if v, err := resp.ParseCompact(o.AppendReply(nil)); err != nil || v.Str != string(ErrInternal) {
		t.Errorf("%+v, %v", v, err)
	}
}

// A node that has just returned, or that relays for a cut link, forwards a forwarded write once more.
func TestRelayKeepsTheCopiesOfEffects(t *testing.T) {
	sent := effects{
		messages: []command.Message{{Channel: []byte("news"), Payload: []byte("x")}},
		tag:      push.Tag{ID: 7, Copy: pubsub.Spare},
	}
	reply := resp.AppendCompact(sent.appendCopies(nil), new(resp.Int(1)))
	relay := &forwardedOp{op: panickingOp{}, receiver: new(Receiver)}
	relay.TakeReply(reply)
	relay.Conclude()

	client := &Step{op: panickingOp{}}
	client.TakeReply(relay.AppendReply(nil))
	if client.Reply.Int != 1 || client.effects == nil || client.effects.tag != sent.tag || len(client.effects.messages) != 1 {
		t.Errorf("the client's node gets %+v with the effects %+v", client.Reply, client.effects)
	}
}
