package txn

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/coord"
	"github.com/rondokv/rondo/cluster/dynamo/eval"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// propose stages the entry of a transaction that has changed rows. Nothing enters the data before the commit.
func (tx *Transactions) propose(now timing.Time, op *inflight.Op, send []bool) {
	r, t := op.Req, stateOf(op)
	e := &wire.Entry{Stamp: op.Replicate.Stamp, Last: op.Last(), Slot: op.Slot, Record: r.Exec.Record}
	e.Sync = eval.NeedsSync(r, tx.Opts)
	for i, ref := range op.Reads.Keys {
		k := &r.Exec.View.Keys[i]
		ref.Name = bytes.Clone(ref.Name)
		e.Keys, t.notes = append(e.Keys, ref), append(t.notes, wire.KeyNote{Owns: object.Owns(k), Leftovers: rows.NewsOf(k).Leftovers})
		if send[i] {
			e.Rows = op.AppendSent(e.Rows, i, ref, nil)
			e.Rows = local.AppendDatabaseRow(e.Rows, ref.DB, k.Database)
		}
	}
	if err := tx.ops.AddReceipts(r, e, tx.tries.permits); err != nil {
		tx.dispatcher.Drop(now, op, err)
		return
	}
	if !tx.leader.proposer.Add(e, op.ID, request.MaxSendBytes) {
		tx.dispatcher.Drop(now, op, request.ErrOverloaded)
		return
	}
	op.Phase = inflight.Proposing
	op.Forward.Repeatable = true
	tx.ops.Extend(op, 2*timing.WorkOfRows(e.Rows).Time())
	tx.Kick()
}

// answersAtCommit reports whether a request is answered before a majority has its rows.
func (tx *Transactions) answersAtCommit(r *request.Call) bool {
	s := r.SpanStep()
	return tx.commitMeets(r) && (s == nil || s.Kind != wire.StepFinish)
}

// commitMeets reports whether every read that must see a transaction asks a majority, and so meets its entry. Otherwise the answer waits
// until the rows meet the level: with two replicas, a read at ONE sees a write at QUORUM.
func (tx *Transactions) commitMeets(r *request.Call) bool {
	_, level := tx.levels(r)
	return r.Linear() || level.Level == quorum.Quorum && len(tx.Place.IDs)%2 == 1 && len(tx.Place.IDs) == tx.Place.Least()
}

// apply stores the rows of a committed entry, sends them to the other owners, and answers the transaction if it still waits.
func (tx *Transactions) apply(now timing.Time, e *register.Proposal) {
	e.State, tx.Out.Undo.Applies = register.Applied, now
	tx.Stats.Commits++
	if e.Adopted && (!isDecision(e.Entry) || !tx.voter.hasApplied(e.Entry)) {
		tx.recovered++
	}
	var r *request.Call
	notes := tx.lender.endFor(e)
	if waiting := tx.ops.Find(e.Op); waiting != nil && waiting.Phase == inflight.Proposing {
		r, notes = waiting.Req, stateOf(waiting).notes
		stateOf(waiting).ticket.Served = true
		tx.ops.Detach(waiting)
	}
	err := tx.MergeEntry(e.Entry, notes)
	if err != nil {
		tx.notStored(e, err)
	} else {
		tx.voter.Applied(e.Stamp, &e.Commit)
	}
	op := tx.spreader(now, e)
	if r != nil {
		for member := range r.Each {
			tx.Out.Stored(member.Op)
		}
		if tx.answersAtCommit(r) {
			tx.ops.Answer(r, nil, 0)
		} else {
			op.Adopt(r, now+timing.DeadlineGroup)
		}
	}
	tx.spread(now, op, e, tx.offers.attach(op, e), err == nil)
}

// spreader returns the operation that sends the rows of an applied entry.
func (tx *Transactions) spreader(now timing.Time, e *register.Proposal) *inflight.Op {
	op := tx.ops.CreateIn(e.Slot, now+timing.SpreadTimeout)
	op.Write, op.Phase, op.Watcher = true, inflight.Awaiting, &spreading{tx: tx, entry: e, ballot: tx.leader.proposer.Ballot()}
	op.Replicate.Stamp, op.Replicate.Ticks = e.Stamp, int(e.Last-e.Stamp.HLC)+1
	return op
}

// spread lets a spreader send the rows of its entry. stored says whether this node has stored them.
func (tx *Transactions) spread(now timing.Time, op *inflight.Op, e *register.Proposal, skip coord.Skip, stored bool) {
	level := quorum.Choice{Level: quorum.Quorum}
	if op.Req != nil {
		_, level = tx.levels(op.Req)
	}
	tx.co.JoinFallbacks(op)
	if err := tx.ops.Require(op, level, true); err != nil {
		panic("dynamo: a level that was possible under this ballot is not: " + err.Error())
	}
	if !stored {
		op.Fail(op.Self)
	}
	tx.ops.List(op)
	tx.ops.Extend(op, timing.WorkOfRows(e.Rows).Time())
	m := local.WriteOf(tx.Out.Header(op.ID, op.Budget(now)), e.Entry)
	tx.KeepReceipt(m)
	tx.co.Send(now, op, m, skip)
}

// spreading is the inflight.Watcher of a spreader.
type spreading struct {
	tx     *Transactions
	entry  *register.Proposal
	ballot wire.Ballot
}

// Counted drops the entry once a majority has acknowledged its rows.
func (s *spreading) Counted(now timing.Time, op *inflight.Op) (waits bool) {
	if !local.Majority(op.Nodes, op.Tally.Acked) {
		return op.Req != nil && op.Req.SpanStep() != nil // LOCAL_QUORUM may be met, but two-phase commit counts on a majority
	}
	op.Watcher = nil
	if tx := s.tx; tx.leader.holds(s.ballot) {
		if s.entry.Spread = true; s.entry.Done() {
			tx.leader.drop(now, s.entry.Stamp)
		}
		if len(tx.queue.Tickets) > 0 {
			tx.Kick() // a Barrier or a SpanStep may wait
		}
	}
	return false
}

// Abandon leaves the entry to the next ballot.
func (s *spreading) Abandon() {
	if s.tx.leader.holds(s.ballot) {
		s.tx.stuck = s.ballot
	}
	s.tx.Kick()
}

// unstored is a committed entry that the leader could not merge into its own rows, because these were unreadable. The leader sends the
// entry's rows all the same. But its own rows may be readable again before a majority has the entry's:
//
//	a commits INCR, and cannot store the result. Neither can b
//	the storage tier returns
//	a gathers the old value from itself and b, and commits the same result again
//
// So no transaction reads the entry's keys until a majority has the rows. Other keys do not wait.
type unstored struct {
	entry *register.Proposal
	err   error
}

func (u unstored) hasAny(keys []object.KeyRef) bool {
	var index local.RefIndex
	return slices.ContainsFunc(keys, func(k object.KeyRef) bool { return index.Find(u.entry.Keys, k) >= 0 })
}

// notStored records an entry that this node could not merge. Operations that are reading its keys begin again.
func (tx *Transactions) notStored(e *register.Proposal, err error) {
	tx.Out.Event(local.Event{Kind: local.EventCorrupt, Ref: e.Keys[0], Err: err})
	u := unstored{e, err}
	tx.unstored = append(tx.unstored, u)
	if !tx.Single {
		tx.OutOfSync.Add(tx.Opts.ID) // the entry is dropped once the followers have its rows, and no node keeps a hint for the leader
	}
	tx.Disowned = tx.Host.Now() // the entry may have the next number of a total or an actor
	tx.ops.ForEach(local.Work{Kind: local.WorkSwitch}, func(op *inflight.Op) bool { return op.Phase == inflight.Gathering && u.hasAny(op.Reads.Keys) })
}

// unreadable returns why a transaction must not gather its keys yet; nil if it may.
func (tx *Transactions) unreadable(op *inflight.Op) error {
	tx.unstored = slices.DeleteFunc(tx.unstored, func(u unstored) bool { return u.entry.Spread })
	for _, u := range tx.unstored {
		if u.hasAny(op.Reads.Keys) {
			return u.err
		}
	}
	return nil
}
