package txn

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/coord"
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
	e.Sync = NeedsSync(r, tx.Opts)
	for i, ref := range op.Reads.Keys {
		k := &r.Exec.View.Keys[i]
		ref.Name = bytes.Clone(ref.Name)
		e.Keys, t.notes = append(e.Keys, ref), append(t.notes, wire.KeyNote{Owns: object.Owns(k), Leftovers: rows.NewsOf(k).Leftovers})
		if send[i] {
			e.Rows = op.AppendSent(e.Rows, i, ref, nil)
			e.Rows = local.AppendDatabaseRow(e.Rows, ref.DB, k.Database)
		}
	}
	if err := addReceipts(r, tx, e); err != nil {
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
	err := tx.mergeEntry(e.Entry, notes)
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

// mergeEntry merges the rows of an entry into this node's own. notes is by key of the entry, or nil.
func (tx *Transactions) mergeEntry(e *wire.Entry, notes []wire.KeyNote) error {
	var index local.RefIndex
	err := tx.MergeEntry(e, func(ref object.KeyRef, k *object.KeyState) {
		if notes != nil {
			object.Continue(k, notes[index.Find(e.Keys, ref)].Owns)
		}
	})
	if err != nil || !slices.ContainsFunc(notes, func(n wire.KeyNote) bool { return n.Leftovers != object.TypeNone }) {
		return err
	}
	for i := range tx.Ready.Counts {
		c := &tx.Ready.Counts[i]
		if key, err := object.ParseRowKey(c.Key); err == nil && c.News.Leftovers == object.TypeNone {
			c.News.Leftovers = notes[index.Find(e.Keys, key.Ref)].Leftovers
		}
	}
	return nil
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

// addReceipts gives an entry the receipts of a request, or of its members. Call it in the step that stages the entry. After an error the
// entry must not be staged.
func addReceipts(r *request.Call, tx *Transactions, e *wire.Entry) error {
	for member := range r.Each {
		e.Linear = e.Linear || member.Linear()
		switch {
		case !member.Write:
		case member.PastLimit(e.Stamp):
			return request.ErrPastLimit
		case !tx.tries.permits(member):
			return request.ErrOtherTry
		case member.From.Origin.Node != 0:
			e.Receipts = append(e.Receipts, *member.Receipt())
		case member.From.Node == 0: // the reply is in the member's Op
			member.Origin = member.Try().Origin
			if member.Repeat == nil {
				member.Origin = wire.Origin{Node: tx.Opts.ID, Inc: tx.Opts.Inc, ID: tx.Out.NextID()}
			}
			e.Receipts = append(e.Receipts, wire.Receipt{Origin: member.Origin})
		}
	}
	return nil
}

// NeedsSync returns wire.Commit.Sync for the entries of a request that was evaluated.
//
// In a power cut each node loses its own unsynced batches. Rows cannot be taken back, and they spread one by one: by reads, by hints, and
// inside later writes. So a transaction of several rows is split for good if one row survives while a majority forgets the entry:
//
//	a, b, c  store T, which changes the keys x and y
//	a, b     lose T in a power cut
//	a        reads x with c, and repairs it
//	a        reads y with b, and writes a new value above that of T
func NeedsSync(r *request.Call, o *local.Options) bool {
	if !changesSeveralRows(r.Exec.Mutation.Changes) || !o.SyncTransactions() {
		return false
	}
	for member := range r.Each {
		if c := member.Op.Needs().Compound; c != nil && c.IsCompound() {
			return true
		}
	}
	return false
}

func changesSeveralRows(changes []object.Change) bool {
	return slices.ContainsFunc(changes, func(c object.Change) bool { return c.Key != changes[0].Key || !bytes.Equal(c.Sub, changes[0].Sub) })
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
