package inflight

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/prefetch"
)

// Table holds the operations that are under way at this node, from their creation through their answer to their end. It also
// moves their deadlines.
type Table struct {
	*local.Env
	*Memory // the partition's own, or that of a Workspace
	All     List
	Offered []*Op  // the operations in the phase Offering
	Locks   Locker // nil until the partition has a transaction
}

// Locker is the role that runs transactions. Its locks and entries can outlive their operations.
type Locker interface {
	// Waiting reports whether the lock queue has tickets, and Kick asks for a pass over it.
	Waiting() bool
	Kick()
	// HoldsEndedUpTo reports whether all locks of transactions over several slots have ended that began before an id was given out.
	HoldsEndedUpTo(id uint64) bool
	// Uncounted reports whether an entry that has no operation may still be on its way to a majority.
	Uncounted() bool
}

// NewTable returns an empty table.
func NewTable(en *local.Env) Table { return Table{Env: en} }

// Overloaded reports whether too many clients wait, or too many operations linger for replicas that are silent.
func (ot *Table) Overloaded() bool {
	if n := ot.All.Len(); n == 0 || n < ot.Opts.Limits.InFlight {
		return false
	}
	waiting := 0
	for _, e := range ot.All.Entries {
		if e.Op != nil && e.Op.Req != nil {
			waiting++
		}
	}
	return waiting >= ot.Opts.Limits.InFlight || ot.All.Len() >= maxLingering*ot.Opts.Limits.InFlight
}

// maxLingering is how many operations there may be, answered ones among them, for each that may wait.
const maxLingering = 8

// Drained reports whether this node has no write under way that needs the permission to write.
func (ot *Table) Drained() bool {
	if len(ot.Offered) > 0 || ot.Locks != nil && ot.Locks.Uncounted() {
		return false
	}
	return !slices.ContainsFunc(ot.All.Entries, func(e Entry) bool {
		op := e.Op
		return op != nil && op.Req != nil && op.Phase != AwaitingPermission && op.Phase != Forwarding && op.Phase != Coordinating && ot.Place.NeedsPermission(op.Req)
	})
}

// Detach ends an operation without answering its request.
func (ot *Table) Detach(op *Op) {
	op.Req = nil
	ot.End(op)
}

// EndedUpTo reports whether all operations up to an id have ended. Those that another node runs hold no rows here.
func (ot *Table) EndedUpTo(id uint64) bool {
	return (ot.Locks == nil || ot.Locks.HoldsEndedUpTo(id)) && !slices.ContainsFunc(ot.All.Entries, func(e Entry) bool {
		return e.Op != nil && e.id <= id && e.Op.Phase != Forwarding && e.Op.Phase != AwaitingPermission
	})
}

// Create returns an operation with an id, not yet listed.
func (ot *Table) Create(r *request.Call) *Op {
	op := ot.CreateIn(r.Slot, 0)
	op.Req, op.Write = r, r.Write
	return op
}

// CreateIn is Create for an operation without a request.
func (ot *Table) CreateIn(slot object.Slot, deadline timing.Time) *Op {
	return ot.CreateAs(ot.Out.NextID(), slot, deadline)
}

// CreateAs is CreateIn for an operation that has its id already.
func (ot *Table) CreateAs(id uint64, slot object.Slot, deadline timing.Time) *Op {
	var op *Op
	if n := len(ot.Free); n > 0 {
		op = ot.Free[n-1]
		ot.Free = ot.Free[:n-1]
	} else {
		op = new(Op)
	}
	op.ID, op.Slot, op.limit.at = id, slot, deadline
	op.Replicas, op.Self = len(ot.Place.Replicas), ot.Place.Self
	op.Nodes = append(op.Nodes[:0], ot.Place.Replicas...)
	op.IDs = append(op.IDs[:0], ot.Place.IDs...)
	return op
}

// List makes the operation findable. It is listed last: ids ascend.
func (ot *Table) List(op *Op) {
	if !op.Listed {
		op.Listed = true
		ot.All.Add(op)
		ot.Agenda.Wake(op.Due())
	}
}

// Renumber gives a listed operation a new id.
func (ot *Table) Renumber(op *Op) {
	ot.All.Remove(op.ID)
	id := ot.Out.NextID()
	ot.Out.Held.Rename(op.ID, id) // this node's own rows may still wait for the disk
	op.ID = id
	ot.All.Add(op)
	if op.Lock != nil {
		op.Lock.Renumber(id)
	}
}

// Find returns an operation that is under way, or nil.
func (ot *Table) Find(id uint64) *Op { return ot.All.find(id) }

// End ends an operation.
func (ot *Table) End(op *Op) {
	ot.Opts.Outbox.Abandoned(op.Record())
	if op.Listed {
		ot.All.Remove(op.ID)
		ot.Agenda.Stale = true
		ot.Out.FinishWrite(op.ID, local.EveryNode)
		ot.EndOffer(op)
	}
	if op.Lock != nil {
		op.Lock.Release()
	}
	if op.Watcher != nil {
		op.Watcher.Abandon()
	}
	ot.Recycle(op)
}

// Recycle keeps an operation that is not listed for reuse.
func (ot *Table) Recycle(op *Op) {
	if !ot.wantsFree() {
		return
	}
	// All phases become zero; slices that are worth it keep their room.
	*op = Op{
		Nodes: op.Nodes[:0], IDs: op.IDs[:0], StandIn: op.StandIn[:0],
		Gather:    op.Gather.Emptied(),
		Replicate: replicate{Deposits: op.Replicate.Deposits[:0]},
		Forward:   forward{Tried: op.Forward.Tried[:0]},
	}
	ot.Free = append(ot.Free, op)
}

// Offers reports whether a tentative write has one of the keys.
func (ot *Table) Offers(keys []object.KeyRef) bool {
	var index local.RefIndex
	isAsked := func(k object.KeyRef) bool { return index.Find(keys, k) >= 0 }
	return slices.ContainsFunc(ot.Offered, func(op *Op) bool { return slices.ContainsFunc(op.Tentative.Keys, isAsked) })
}

// Recall is Env.Recall, except that this node abstains while the write is tentative.
func (ot *Table) Recall(m *wire.Recall) *wire.Recalled {
	reply := ot.Env.Recall(m)
	for _, op := range ot.Offered {
		if try := op.Tentative.Try; try.Origin == m.Origin || m.Origin == (wire.Origin{}) {
			reply.Horizon = max(reply.Horizon, try.Born+1)
		}
	}
	return reply
}

// EndOffer frees the keys of a tentative write.
func (ot *Table) EndOffer(op *Op) {
	if i := slices.Index(ot.Offered, op); i >= 0 {
		ot.Offered = slices.Delete(ot.Offered, i, i+1)
		if ot.Locks != nil && ot.Locks.Waiting() {
			ot.Locks.Kick()
		}
	}
}

// Linger keeps an answered operation for what comes late, as long as that is of use.
func (ot *Table) Linger(op *Op) {
	op.DropRequest()
	op.Reads = object.ReadSet{} // the request's
	if op.Lock != nil {
		op.Lock.Release()
		op.Lock = nil
	}
	if !op.Listed {
		ot.Recycle(op)
		return
	}
	if op.Watcher != nil && op.Phase == Awaiting {
		return // acks are still counted
	}
	op.Phase = Lingering
	ot.FinishLingering(op)
}

// FinishLingering lets an answered operation go once nothing is missing.
func (ot *Table) FinishLingering(op *Op) {
	if op.Phase != Lingering {
		return
	}
	switch {
	case op.Replicate.Sent == nil:
		if op.Gather.Asked&^op.Gather.Answered != 0 {
			return
		}
	case op.Replicate.Sent.Reason == wire.ReasonClient:
		if op.Replicate.Covered != 1<<op.Replicas-1 || len(op.Replicate.Deposits) > 0 {
			return
		}
	}
	ot.End(op)
}

// BeginLater lets a request begin again in a step of its own.
func (ot *Table) BeginLater(r *request.Call) { ot.ListToBegin(ot.Create(r)) }

// ListToBegin is BeginLater for the request of a new operation.
func (ot *Table) ListToBegin(op *Op) {
	op.Phase = AwaitingPermission
	ot.List(op)
	ot.Agenda.Add(local.Work{Kind: local.WorkSwitch, Op: op.ID})
	ot.Out.Ready.More = true
}

// Dissolve lets the members of a batch begin again one by one.
func (ot *Table) Dissolve(members []*request.Call) {
	for _, member := range members {
		ot.BeginLater(member)
	}
}

// ForEach adds work for every operation under way that wanted names; nil names all.
func (ot *Table) ForEach(w local.Work, wanted func(*Op) bool) {
	for _, e := range ot.All.Entries {
		if e.Op != nil && (wanted == nil || wanted(e.Op)) {
			w.Op = e.id
			ot.Agenda.Add(w)
		}
	}
}

// Require starts the tally for a level of who is to hold rows, with the nodes that are dead as failed. A replica that is held down
// counts as dead, unless the level needs it.
func (ot *Table) Require(op *Op, choice quorum.Choice, write bool) error {
	return ot.RequireOf(op, choice, write, op.Nodes)
}

// RequireOf is Require over other nodes than those of the operation.
func (ot *Table) RequireOf(op *Op, choice quorum.Choice, write bool, nodes []quorum.Node) error {
	op.Choice = choice
	err := op.Tally.Start(quorum.Requirement{Choice: choice, Write: write, Local: ot.LocalDC(op.Req), Nodes: nodes})
	if err != nil {
		return err
	}
	held := -1
	for i, id := range op.IDs {
		switch {
		case i == op.Self || ot.Alive(id):
		case held < 0 && i < op.Replicas && ot.HeldDown(id):
			held = i
		default:
			op.Tally.Fail(i)
		}
	}
	if held >= 0 {
		without := op.Tally
		without.Fail(held)
		if without.Verdict() != quorum.Lost {
			op.Tally = without
		}
	}
	if op.Self < 0 || (op.Self >= op.Replicas) != (op.From == local.FromHints) {
		panic("dynamo: an operation at a node that has no part in it")
	}
	return nil
}

// RequireNow starts the tally for a level and makes sure that enough nodes are alive.
func (ot *Table) RequireNow(op *Op, choice quorum.Choice, write bool) error {
	if err := ot.Require(op, choice, write); err != nil {
		return err
	}
	return op.Tally.Check()
}

// MayRunScript reports whether the next step may evaluate an open operation.
func (ot *Table) MayRunScript() bool {
	for _, e := range ot.All.Entries {
		if op := e.Op; op != nil && op.Req != nil && (op.Reads.Open || op.Phase == AwaitingPermission || op.Phase == Forwarding) {
			return true
		}
	}
	return false
}

// PrefetchLists prefetches the lists that an operation with other nodes reads and extends.
func (ot *Table) PrefetchLists() {
	prefetch.Front(ot.All.Entries)
	prefetch.Front(ot.Offered)
	ot.Out.PrefetchHeld()
	prefetch.Front(ot.Place.IDs)
	prefetch.Front(ot.Place.Replicas)
}
