package cluster

import (
	"fmt"

	"github.com/rondokv/rondo/cluster/dynamo"
)

// fastDriver is the dynamo.FastDriver of one partition at a time, whose mutex is held.
type fastDriver struct {
	path   dynamo.FastPath
	part   *partition
	stored stored // zero: no batch was stored
}

// offerLocked offers an input to the fast path, and appends the batch that it stores. It returns false if the input needs a step.
// REQUIRES: p.present is current.
func (p *partition) offerLocked(batches []stored, offer func(*dynamo.FastPath) bool) (_ []stored, taken bool) {
	if p.alone || p.watch.Moving { // the mover waits for steps
		return batches, false
	}
	d, ok := p.node.workspaces.fast.Get().(*fastDriver)
	if !ok {
		d = new(fastDriver)
		d.path.Driver, d.path.CopiedBytes = d, p.node.workspaces.copiedBytes
	}
	d.part = p
	taken = offer(&d.path)
	if d.stored.part != nil {
		batches, d.stored = append(batches, d.stored), stored{}
	}
	p.node.workspaces.fast.Put(d)
	if taken {
		p.setTimerLocked()
	}
	return batches, taken
}

// Store implements dynamo.FastDriver.
func (d *fastDriver) Store(r *dynamo.Ready) error {
	commit, err := d.part.storeLocked(r.Change(), false)
	if err != nil {
		return fmt.Errorf("store: %w", err)
	}
	d.stored = d.part.storedLocked(r, commit)
	for _, op := range r.Stored {
		op.Stored()
	}
	return nil
}

// Send implements dynamo.FastDriver.
func (d *fastDriver) Send(e dynamo.Envelope) bool {
	n := d.part.node
	n.receipts.trail.Sent(e.To, e.Message)
	return n.links.Send(e.To, e.Message)
}

// Done implements dynamo.FastDriver.
func (*fastDriver) Done(r *dynamo.Request) { r.Owner.(*coreRequest).wake() }
