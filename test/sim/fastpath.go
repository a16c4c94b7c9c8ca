package sim

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
)

// fastDriver is the dynamo.FastDriver of a node.
type fastDriver struct {
	path dynamo.FastPath
	node *node
	part int
}

// offer offers an input to the fast path, and returns false if the input needs a step. Some plans leave out offers, which promotes
// the operations under way at any point.
func (n *node) offer(p int, input func(*dynamo.FastPath, *dynamo.Partition) bool) bool {
	if !n.w.offers.chance(n.w.plan.offers) {
		return false
	}
	d := &n.fast
	d.path.Driver, d.node, d.part = d, n, p
	if n.w.plan.codec {
		d.path.CopiedBytes = wire.LongAbove
	}
	n.w.offering = true
	taken := input(&d.path, n.parts[p])
	n.w.offering = false
	if taken {
		n.arm(p)
		n.watchTransfer(p)
		n.stepped()
	}
	return taken
}

// Store implements dynamo.FastDriver.
func (d *fastDriver) Store(r *dynamo.Ready) error {
	n := d.node
	if n.full() || n.w.disks != nil && (diskView{n}).Full(n.id) {
		return errFull
	}
	n.storeBatch(d.part, r)
	return nil
}

// Send implements dynamo.FastDriver.
func (d *fastDriver) Send(e local.Envelope) bool {
	if d.path.CopiedBytes > 0 {
		var err error
		if e.Message, err = wire.Decode(wire.AppendFrame(nil, e.Message)); err != nil {
			panic(err)
		}
	}
	d.node.w.send(d.node, e)
	return true
}

// Done implements dynamo.FastDriver.
func (d *fastDriver) Done(r *request.Request) {
	d.node.w.totals.effects[fastAnswers]++
	d.node.done(r)
}
