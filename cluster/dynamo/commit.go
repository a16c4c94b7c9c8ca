package dynamo

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/register"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// spreadTimeout is how long the rows of a committed entry may take to reach a majority. After that the leader takes a new ballot, which
// sends them again.
const spreadTimeout = 800 * Millisecond

// committed links an operation that sends the rows of an entry to that entry, until a majority has them.
type committed struct {
	entry  *register.Proposal // nil for any other operation
	ballot wire.Ballot
	spread bool
	// The owners that need no Write, since a decisive Accept is on its way to them, or they have stored its rows.
	offered, stored nodeSet
}

// propose stages the entry of a transaction that has changed rows. Nothing enters the data before the commit.
func (tx *transactions) propose(now Time, op *operation, send []bool) {
	r := op.req
	e := &wire.Entry{Stamp: op.replicate.stamp, Last: op.last(), Slot: op.slot}
	e.Sync = r.needsSync(tx.opts)
	for i, ref := range op.reads.Keys {
		k := &r.exec.View.Keys[i]
		ref.Name = bytes.Clone(ref.Name)
		e.Keys, op.txn.notes = append(e.Keys, ref), append(op.txn.notes, wire.KeyNote{Owns: object.Owns(k), Leftovers: rows.NewsOf(k).Leftovers})
		if send[i] {
			e.Rows = op.appendSent(e.Rows, i, ref, nil)
			e.Rows = appendDatabaseRow(e.Rows, ref.DB, k.Database)
		}
	}
	if err := r.addReceipts(tx, e); err != nil {
		tx.co.drop(now, op, err)
		return
	}
	if !tx.leader.proposer.Add(e, op.id, maxSendBytes) {
		tx.co.drop(now, op, ErrOverloaded)
		return
	}
	op.phase, op.forward.ring, op.forward.repeatable = proposing, tx.place.ring, tx.repeatable()
	tx.ops.extend(op, 2*workOfRows(e.Rows).Time())
	tx.kick()
}

// answersAtCommit reports whether a request is answered before a majority has its rows.
func (tx *transactions) answersAtCommit(r *call) bool {
	s := r.spanStep()
	return tx.commitMeets(r) && (s == nil || s.Kind != wire.StepFinish)
}

// commitMeets reports whether every read that must see a transaction asks a majority, and so meets its entry. Otherwise the answer waits
// until the rows meet the level: with two replicas, a read at ONE sees a write at QUORUM.
func (tx *transactions) commitMeets(r *call) bool {
	_, level := tx.levels(r)
	return r.linear() || level.Level == quorum.Quorum && len(tx.place.ids)%2 == 1 && len(tx.place.ids) == tx.place.least()
}

// apply stores the rows of a committed entry, sends them to the other owners, and answers the transaction if it still waits.
func (tx *transactions) apply(now Time, e *register.Proposal) {
	e.State, tx.out.undo.applies = register.Applied, now
	tx.stats.Commits++
	if e.Adopted {
		tx.recovered++
	}
	if e.Span != nil {
		tx.lender.end(tx.lender.find(e.Span.ID, e.Slot))
	}
	var r *call
	var notes []wire.KeyNote
	if waiting := tx.ops.find(e.Op); waiting != nil && waiting.phase == proposing {
		r, notes = waiting.req, waiting.txn.notes
		tx.ops.detach(waiting)
	}
	err := tx.mergeEntry(e.Entry, notes)
	if err != nil {
		tx.rollBack()
		tx.notStored(e, err)
	} else {
		tx.voter.applied(e.Stamp, &e.Commit)
	}
	op := tx.ops.createIn(e.Slot, now+spreadTimeout)
	op.write = true
	level := quorum.Choice{Level: quorum.Quorum}
	if r != nil {
		for member := range r.each {
			tx.out.stored(member.Op)
		}
		if tx.answersAtCommit(r) {
			tx.ops.answer(r, nil, 0)
		} else {
			_, level = tx.levels(r)
			op.req, op.deadline = r, max(r.Deadline, now+group)
		}
	}
	op.phase, op.committed = awaiting, committed{entry: e, ballot: tx.leader.proposer.Ballot()}
	op.replicate.stamp, op.replicate.ticks = e.Stamp, int(e.Last-e.Stamp.HLC)+1
	tx.offers.attach(op)
	tx.co.spread(now, op, level, err == nil)
}

// mergeEntry merges the rows of an entry into this node's own. notes is by key of the entry, or nil.
func (tx *transactions) mergeEntry(e *wire.Entry, notes []wire.KeyNote) error {
	reads := tx.rowRefs(e.Rows)
	x := &tx.local
	defer x.Release()
	var index refIndex
	_, err := tx.mergeKeys(x, e.Slot, &reads, &wire.Write{Rows: e.Rows}, func(ref object.KeyRef, k *object.KeyState) {
		if notes != nil {
			object.Continue(k, notes[index.find(e.Keys, ref)].Owns)
		}
	})
	if err != nil || !slices.ContainsFunc(notes, func(n wire.KeyNote) bool { return n.Leftovers != object.TypeNone }) {
		return err
	}
	for i := range tx.ready.Counts {
		c := &tx.ready.Counts[i]
		if key, err := object.ParseRowKey(c.Key); err == nil && c.News.Leftovers == object.TypeNone {
			c.News.Leftovers = notes[index.find(e.Keys, key.Ref)].Leftovers
		}
	}
	return nil
}

// disown keeps a write from taking a number that an entry of an ended ballot has taken. It continues no total and no actor from before. A write
// that meets no entries also gets a later millisecond, for the ids of streams. It returns false if the clock's ceiling is in the way.
func (co *coordinator) disown(r *call) bool {
	for i := range r.exec.View.Keys {
		object.Disown(&r.exec.View.Keys[i], co.disowned)
	}
	last := object.LastOf(co.disowned.Millis())
	if co.place.exclusive(r) || co.host.Now() > last {
		return true
	}
	_, ok := co.host.Tick(last, 1)
	return ok
}

// counted drops an entry once a majority has acknowledged its rows.
func (tx *transactions) counted(now Time, op *operation) {
	c := &op.committed
	if c.spread || !majority(op.nodes, op.tally.Acked) {
		return
	}
	if c.spread = true; tx.leader.holds(c.ballot) {
		if c.entry.Spread = true; c.entry.Done() {
			tx.leader.drop(now, c.entry.Stamp)
		}
		if len(tx.queue.tickets) > 0 {
			tx.kick() // a Barrier or a SpanStep may wait
		}
	}
}

// ended is called for an operation that ends or is answered, if it has a ticket or an entry.
func (tx *transactions) ended(op *operation) {
	if c := &op.committed; c.entry != nil && !c.spread && tx.leader.holds(c.ballot) {
		tx.stuck = c.ballot
	}
	tx.kick()
}
