package dynamo

import (
	"errors"

	"github.com/rondokv/rondo/cluster/dynamo/hint"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Ready is what a step asks of its driver, in this order:
//
//  1. Writes, if any, are stored as one batch, visible to Host.Get and Host.Scan at once. When the store refuses them
//     (nothing was stored), Refused is called, and Ready again in place of this.
//  2. Messages are sent. Losing one is allowed; it never has to be sent again. What promises that something is stored is
//     among them only once it is durable.
//  3. The requests in Done are answered.
//
// All that may happen under the partition's mutex, for none of it waits. Later, without the mutex, the driver waits for the
// batch to be as durable as the policy says and then steps Durable. A batch whose commit fails stops the node.
//
// The slices, and the keys and rows of Writes, are the core's again at the next step; messages and requests are the receiver's
// for good.
type Ready struct {
	Writes   []object.Write
	Counts   []rows.Count // what Writes mean for the number of keys and their size
	Clears   object.DBSet // the databases that Writes clear
	Hints    []local.HintChange
	Batch    uint64 // the number of the batch that Writes make; 0 when there are none
	Messages []local.Envelope
	Done     []*request.Request
	Events   []Event
	Stored   []request.Storer // whose changes are among Writes for the first time; they are told once these are stored
	Sync     bool             // the batch must be synced before it counts as durable, whatever the policy says
	Purge    bool             // Writes only purge dead rows: no client sees a change, and a full disk should accept them
	More     bool             // call More before anything else: the input has more to it than fits in one batch

	load *local.LoadCounts // see Change
}

// Event is something that an operator may want to know.
type Event struct {
	Kind  local.EventKind
	Peer  object.NodeID
	Epoch ring.Epoch // EventNewer
	Ref   object.KeyRef
	Loss  *object.Loss // EventConflict
	Entry *wire.Entry  // EventDoubt
	Batch *HomeBatch   // EventHome
	Err   error
}

// Change returns the batch as the partition's inventory takes it.
func (r *Ready) Change() inventory.Change {
	c := inventory.Change{Writes: r.Writes, Counts: r.Counts, Clears: r.Clears}
	if r.load != nil {
		c.Load, c.Recount = r.load.Counted, r.load.Recount
	}
	return c
}

// Ready ends the step. See the type.
func (p *Partition) Ready() *Ready {
	p.needMemory()
	if err := p.en.Out.Undo.Unread; err != nil && p.en.Out.Step.Batch {
		p.Refused(err)
	}
	p.en.Out.Step.Open = false
	p.mem.ready.show(&p.en.Out.Ready)
	return &p.mem.ready
}

// show makes r the driver's view of a step's effects.
func (r *Ready) show(e *local.Effects) {
	r.Writes, r.Counts, r.Clears, r.Hints, r.Batch, r.load = e.Writes, e.Counts, e.Clears, e.Hints, e.Batch, e.Load
	r.Messages, r.Done, r.Stored, r.Sync, r.Purge, r.More = e.Messages, e.Done, e.Stored, e.Sync, e.Purge, e.More
	r.Events = r.Events[:0]
	for _, v := range e.Events {
		r.Events = append(r.Events, Event{
			Kind: v.Kind, Peer: v.Peer, Epoch: v.Epoch, Ref: v.Ref, Loss: v.Loss, Entry: v.Entry, Batch: (*HomeBatch)(v.Batch), Err: v.Err,
		})
	}
}

// Release lets go of what the last step and its Ready hold on to. A driver of many partitions calls it once it has done what
// Ready says: an idle partition would keep the last request and its rows alive.
func (p *Partition) Release() {
	if !p.en.Out.Step.Kept {
		return
	}
	if w := p.en.Out.Undo.Receipted; w != nil {
		p.en.KeepReceipt(w)
	}
	m := p.mem
	local.Empty(&m.ready.Events)
	m.ready, m.parsed = Ready{Events: m.ready.Events}, nil
	m.ops.Reset()
	p.en.Out.Reset()
}

// beginStep opens a step.
func (p *Partition) beginStep() {
	if p.en.Out.Step.Open {
		panic("dynamo: a step before Ready of the one before")
	}
	p.Release()
	p.needMemory()
	p.en.Out.Step.Open, p.en.Out.Step.Kept = true, true
	if !p.en.Alone { // the test saves a standalone node a cache line
		p.fast.promote(p)
	}
}

// MayUseReserve reports whether a full disk should accept the step's writes.
func (p *Partition) MayUseReserve() bool { return p.en.MayUseReserve() }

// Refused takes back what the step did because the store refused its writes: nothing was stored. Another owner runs the step's
// operation if it can. The exception is an err that wraps object.ErrMayBeStored.
func (p *Partition) Refused(err error) {
	if p.en.Out.Undo.Decided == nil { // a decided write has happened, whatever this store says
		local.Empty(&p.en.Out.Ready.Stored)
	}
	if !p.en.Out.Step.Batch {
		return
	}
	hints := hint.LostHints(p.en.Out.Ready.Writes)
	p.en.RollBack()
	err = &request.StoreError{Err: err}
	undo, op := &p.en.Out.Undo, p.dispatch.ops.Storing
	offer := undo.Receipted
	undo.Receipted = nil
	if undo.Result != nil {
		undo.Result.Done = false
	}
	switch {
	case undo.Audit: // the record is as before, and the next pass or sweep repeats the work
		p.en.Audits.Failures++
	case undo.Round != 0: // no owner may hold a version that the leader's own acceptor lacks
		p.en.Out.DropMessages()
		p.permission.storeRefused(err)
		p.dispatch.txns.EndBallot(undo.Round, err)
	case undo.Applies != 0:
		p.dispatch.txns.EndBallot(undo.Applies, err)
		p.hints.Refused(hints)
	case undo.Result != nil: // a follower's register is as before
	case undo.Vote != nil:
		p.voter.VoteRefused()
	case undo.Settles != 0:
		p.voter.SettleRefused()
	case undo.Reply != nil && offer == undo.Write && offer != nil && !errors.Is(err, object.ErrMayBeStored):
		// Without a final refusal, the primary's client would get a timeout instead of the store's error.
		p.replica().refuseOffer(offer, undo.Reply)
		if undo.Reply.Status == wire.StatusOK { // an earlier copy was stored, and may not be durable yet
			undo.Reply.Status = wire.StatusFull
		}
		p.en.Out.Send(undo.ReplyTo, undo.Reply)
	case undo.Reply != nil: // a peer's rows
		undo.Reply.Status, undo.Reply.Rows = wire.StatusFull, nil
		p.en.Out.Send(undo.ReplyTo, undo.Reply)
	case undo.Decided != nil:
		p.permission.storeRefused(err)
		p.hints.Refused(hints)
		p.dispatch.coord.NotStored(undo.Decided)
	case op != nil && op.Req != nil:
		p.dispatch.operationRefused(op, err)
	case p.en.Out.Current.Alone != nil:
		p.dispatch.ops.Answer(p.en.Out.Current.Alone, err, 0)
	case undo.Moves:
		p.transfers.Refused()
	case p.en.Out.Ready.Purge:
		p.transfers.PurgeRefused()
	default: // hints that this node was to keep, or that were delivered and could go, or the rows of a sync
		p.hints.Refused(hints)
		p.dispatch.coord.Syncs.Refused()
	}
}

// operationRefused is for an operation whose rows the store refused. One that changed nothing goes on: others may hold what it shows.
func (dp *dispatcher) operationRefused(op *inflight.Op, err error) {
	if sent := op.Replicate.Sent; sent != nil && sent.Reason == wire.ReasonWriteBack {
		dp.coord.Counted(0, op, op.Fail(op.Self))
		return
	}
	dp.Out.DropMessages()
	dp.permission.storeRefused(err)
	dp.ops.Answer(op.Req, err, 0)
	dp.ops.End(op)
}

// Unasked says that a question for permission was not sent, since there is no link to the node. A driver calls it
// while it carries out Ready, and More afterwards.
func (p *Partition) Unasked(id object.NodeID) {
	p.en.Agenda.Add(local.Work{Kind: local.WorkUnasked, Node: id})
	p.en.Out.Ready.More, p.mem.ready.More = true, true
}

// Unsent says that a link did not take a forwarded operation. A driver calls it while it carries out Ready.
func (p *Partition) Unsent(m *wire.Forward) {
	if op := p.dispatch.ops.Find(m.ID); op != nil && op.Phase == inflight.Forwarding {
		op.Forward.Unsent = true
	}
}
