package dynamo

import (
	"errors"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/hint"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/dynamo/txn"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// A partition is closed until it has read its stored state. It does not know its flushes, watermarks or promises then, so it reads and stores
// no row, and casts no vote. It forwards the operations of its own clients, and refuses the reads and writes of peers, so that no client waits for it.
// Its only steps are Begin, Receive, Tick, Unreachable, SwitchRing and More.

// closure says why a partition is closed. It is smaller than an error, since every partition has one.
type closure uint8

const (
	notClosed closure = iota
	stateUnreachable
	stateUnreadable
)

func closureOf(err error) closure {
	switch {
	case err == nil:
		return notClosed
	case errors.Is(err, object.ErrUnreachable):
		return stateUnreachable
	}
	return stateUnreadable
}

// err returns the error of an operation that no other owner can run.
func (c closure) err() error {
	if c == stateUnreachable {
		return object.ErrUnreachable
	}
	return object.ErrCorrupt
}

// Open reads the stored state of a closed partition. After an error the partition stays closed, and Open may be called again. It is no step.
// If NextTimer then says that a tick is due, the driver steps Tick before any operation.
func (p *Partition) Open() error {
	en := &p.en
	err := en.Load()
	if err == nil && !en.Opts.NoHints {
		err = p.hints.Load()
	}
	p.dispatch.closed, p.fast.state = closureOf(err), unjudged
	if err != nil { // no role may act on a part of the state
		p.voter, en.Votes, p.hints = txn.NewVoter(en, &p.dispatch.forwarder), false, hint.NewStore(en)
		return err
	}
	p.permission.losePermissions(en.Place.IDs)
	p.transfers.Plan()
	en.Record.Open()
	return nil
}

// beginClosed leaves an operation to the other owners, as if this node's store had refused it.
func (dp *dispatcher) beginClosed(now timing.Time, r *request.Call) {
	self := dp.Opts.ID
	switch {
	case r.From.Node != 0 || r.StaysHere() || !(local.Reserve{Env: dp.Env}).OthersSuffice(r, self):
		dp.ops.Refuse(r, &request.StoreError{Err: dp.closed.err()})
	case dp.ops.Overloaded():
		dp.Stats.Overloaded++
		dp.ops.Refuse(r, request.ErrOverloaded)
	default:
		if !r.RefusedBy(self) {
			r.Refusers = append(r.Refusers, self)
		}
		if first := dp.choose(r); first >= 0 {
			dp.forwarder.forward(now, r, dp.Place.IDs[first])
		} else {
			dp.unavailable(r)
		}
	}
}

// ofForwarding reports whether a message is about a forwarded operation. A closed partition handles only such messages.
func ofForwarding(m wire.Message) bool {
	switch m.(type) {
	case *wire.Forward, *wire.ForwardReply, *wire.Notice:
		return true
	}
	return false
}

// refuseClosed answers the requests for which a client may wait. To votes and copies the partition is silent like a dead node, because their
// refusals say something about the stored state.
func refuseClosed(en *local.Env, from object.NodeID, m wire.Message) {
	switch m.(type) {
	case *wire.Read, *wire.Write:
		en.Out.Reject(from, m, wire.StatusUnable)
	case *wire.Ask:
		en.Out.Reject(from, m, wire.StatusError) // that counts as a permission: this node runs no writes here
	}
}
