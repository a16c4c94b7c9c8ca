package sim

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/envelope"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// outbox packs the messages of one input into envelopes, as a node of release 0.4 does. They also stand for one write of a link.
// The parts of an envelope are then lost, repeated and delayed together.
type outbox struct {
	n      *node
	open   bool
	packer envelope.Packer
}

// begin opens a bundle. end must be called in the same event.
func (o *outbox) begin() (end func()) {
	o.open, o.packer.MaxBytes = len(o.n.parts) > 0, o.n.w.plan.limits.LongBytes/2
	return func() {
		o.open = false
		o.packer.Flush(o)
	}
}

func (o *outbox) add(e dynamo.Envelope) {
	if held := o.open && o.packer.Add(o, e.To, e.Message); !held {
		o.n.w.send(o.n, e)
	}
}

// Send implements envelope.Sender.
func (o *outbox) Send(to object.NodeID, m wire.Message) bool {
	o.n.w.send(o.n, dynamo.Envelope{To: to, Message: m})
	return true
}

// start starts calls in one bundle.
func (o *outbox) start(calls []*call) {
	defer o.begin()()
	for _, c := range calls {
		c.start()
	}
}

// anyPart reports whether match is true of a message, or of a part if it is an envelope.
func anyPart(m wire.Message, match func(wire.Message) bool) bool {
	if e, ok := m.(*wire.Envelope); ok {
		return slices.ContainsFunc(e.Parts, match)
	}
	return match(m)
}

func carries(m wire.Message, k wire.Kind) bool {
	return anyPart(m, func(part wire.Message) bool { return part.Kind() == k })
}
