package txn

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/coord"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// The steps of a wire.MultiStep are no operations, and never wait in the lock queue. They use the same holds and entries as the lender:
//
//	Lend ──> hold ── Prepare, or carry.go ──> entry ── ApplySpan ──> unsent ─┬─ DropStored: it is dropped
//	                                                                         └─ Finish, or doubtAfter: its rows are sent as usual

// maxLentBytes limits the keys or entries in the reply to a MultiStep. Each step gets an equal share.
const maxLentBytes = 4 << 20

// unsent is an entry whose rows the leader has stored, but not sent. The coordinator has the other owners store them.
type unsent struct {
	entry  *register.Proposal
	sendAt timing.Time
}

// lends reports whether the ballot leads, and has given its adopted entries their holds. tx may be nil.
func (tx *Transactions) lends() bool {
	return tx != nil && tx.leader.leads() && tx.leader.holds(tx.lender.ballot)
}

// mayLend reports whether the first lock of a slot would get its keys at once. REQUIRES: lends.
func (tx *Transactions) mayLend(id object.Stamp, slot object.Slot, keys []object.KeyRef) bool {
	if tx.voter.Paused() || len(tx.unstored) > 0 || tx.lender.find(id, slot) != nil || tx.Contested(keys) {
		return false
	}
	if tx.Out.Order != nil { // the followers must not apply the entry before a long write of its keys
		return false
	}
	return !tx.ops.Offers(keys)
}

// Lend is wire.SlotLock or wire.SlotOverwrite. The clock's reading in the reply reaches the follower that compares, so a majority knows of
// a passed expiry. tx may be nil.
func (tx *Transactions) Lend(now timing.Time, m *wire.MultiStep, step *wire.SlotStep) (declined wire.SlotResult) {
	s := request.SpanStep{Step: wire.Step{
		Kind: wire.StepLock, ID: m.Attempt, Age: m.Attempt, Patience: m.Patience, Lasts: m.Lasts, Home: m.Home,
		Keys: step.Keys, Heads: m.Heads, MaxBytes: uint32(maxLentBytes / len(m.Steps)),
	}}
	s.Overwrites = step.Kind == wire.SlotOverwrite
	if !tx.lends() || !tx.permission.Undisputed() || s.DecodeReads() != nil {
		return declined
	}
	keys := s.Reads().Keys
	if !tx.mayLend(s.ID, step.Slot, keys) {
		return wire.SlotResult{Busy: s.Overwrites}
	}
	issued, ok := tx.Host.Tick(0, 1)
	lent := wire.NewLent(len(keys))
	if m.Unread && s.Overwrites {
		tx.Bufs.Overwritten = issued // the coordinator's stamp will be later
	}
	ok = ok && tx.lendOwnRows(&s, step.Slot, issued, lent.Digests)
	if tx.Bufs.Overwritten = 0; !ok {
		return declined // a StepLock reports an error
	}
	h := tx.lender.begin(&s, step.Slot)
	tx.lender.give(h, locks.KeyIDs(tx.Opts.Secret, keys))
	tx.lender.renew(now, h, &s, issued)
	r := &s.Reply
	lent.Token, lent.Lender, lent.Disowned = r.Token, r.Lender, r.Disowned
	copy(lent.Keys, r.Keys)
	return wire.SlotResult{Done: true, Crowded: tx.crowded(), First: r.First, Lent: lent}
}

// skipsGather reports whether a lock has put this node's rows into its reply, in place of a gather. Without every permission, only a gather
// behind the fence finds the writes of the other owners.
func (tx *Transactions) skipsGather(s *request.SpanStep, slot object.Slot, issued object.HLC) bool {
	usual := tx.permission.Undisputed() && tx.Place.TwoDecide() && len(tx.unstored) == 0 && !tx.Lost.Any()
	return s.Overwrites && usual && tx.lendOwnRows(s, slot, issued, nil)
}

// lendOwnRows puts this node's rows into the reply of a lock, and reports whether they may stand for a gather. It fills the digests of the
// keys, unless the lock overwrites them.
func (tx *Transactions) lendOwnRows(s *request.SpanStep, slot object.Slot, issued object.HLC, digests []uint64) bool {
	reads, x := s.Reads(), &tx.Local
	if s.Overwrites {
		reads = object.ReadSet{Keys: reads.Keys, Heads: true}
	}
	defer x.Release()
	if err := tx.LoadView(x, &tx.Bufs, slot, &reads, local.FromData); err != nil || !lendable(x.View.Keys, int(s.MaxBytes)) {
		return false
	}
	for i := range x.View.Keys {
		if !s.Overwrites {
			digests[i] = x.View.Keys[i].Digest(tx.Opts.Secret)
		}
		x.View.Keys[i].Look(issued)
	}
	s.Eval(nil, &x.View, nil)
	return s.Reply.Verdict == wire.VerdictDone
}

// lendable reports whether equal summaries at a follower are enough for some keys, and whether their rows have at most so many bytes.
func lendable(keys []object.KeyState, bytes int) bool {
	for i := range keys {
		k := &keys[i]
		bytes -= k.Row.EncodedLen()
		for j := range k.Elements {
			bytes -= k.Elements[j].Row.EncodedLen()
		}
		if rows.AfterMissing(k) != 0 {
			return false
		}
	}
	return bytes >= 0 && !needsElements(keys) && !hasPages(keys)
}

// ApplySpan is the leader's part in wire.SlotApply. It reports whether it has stored the rows. REQUIRES: this node has a ballot.
func (tx *Transactions) ApplySpan(now timing.Time, id object.Stamp, slot object.Slot) bool {
	l := &tx.lender
	h, e := l.find(id, slot), tx.leader.proposer.FindSpan(id, slot)
	switch {
	case !tx.lends() || e == nil || e.Adopted:
		return false
	case h == nil: // a round has committed the decision meanwhile
		return e.State == register.Applied && len(tx.unstored) == 0
	case e.Op != 0: // a Finish is under way
		return false
	}
	e.Decide()
	tx.Kick()
	if e.State != register.Committed { // the leader applies it when the votes of its round arrive
		return false
	}
	if err := tx.mergeEntry(e.Entry, h.notes); err != nil { // the next step will meet the error again, and report it
		return false
	}
	e.State, tx.Out.Undo.Applies = register.Applied, now
	tx.Stats.Commits++
	tx.voter.Applied(e.Stamp, &e.Commit)
	l.end(h)
	u := unsent{e, now + doubtAfter}
	// A transaction that has waited would otherwise read followers that the coordinator's message has not reached yet.
	if slices.ContainsFunc(tx.queue.Tickets, func(t *locks.Ticket) bool { return t.Blocked && !t.Overwrites }) {
		u.sendAt = now
	}
	l.unsent = append(l.unsent, u)
	tx.Agenda.Wake(u.sendAt)
	return true
}

// ApplySpan is a follower's part in wire.SlotApply. It reports whether it has stored the rows.
func (v *Voter) ApplySpan(id object.Stamp, s *wire.SlotStep) bool {
	e := s.Entry
	if e == nil {
		if e = v.SpanEntry(id, s.Slot); e == nil {
			return false
		}
	} else if v.en.OutdatedRows(e.Stamp.HLC) { // the coordinator may have stood still since before a purge
		return false
	}
	if err := v.en.MergeEntry(e, nil); err != nil { // the leader's Write will meet the error again, and report it
		return false
	}
	v.Applied(e.Stamp, &e.Commit)
	return true
}

// SpanEntry returns the accepted entry of a slot in a transaction over several slots; nil if there is none.
func (v *Voter) SpanEntry(id object.Stamp, slot object.Slot) *wire.Entry {
	if i := slices.IndexFunc(v.Entries(), func(e *wire.Entry) bool { return e.Slot == slot && e.Span != nil && e.Span.ID == id }); i >= 0 {
		return v.Entries()[i]
	}
	return nil
}

// DropStored is wire.SlotDrop. tx may be nil.
func (tx *Transactions) DropStored(now timing.Time, id object.Stamp, slot object.Slot) {
	if !tx.lends() {
		return
	}
	l := &tx.lender
	e := tx.leader.proposer.FindSpan(id, slot)
	if e == nil {
		l.end(l.find(id, slot))
	}
	l.forget(now, e)
	if i := l.findUnsent(e); i >= 0 {
		l.unsent, e.Spread, tx.Agenda.Stale = slices.Delete(l.unsent, i, i+1), true, true
		tx.leader.drop(now, e.Stamp)
	}
	if !slices.ContainsFunc(tx.Proposals(), func(e *register.Proposal) bool { return isDecision(e.Entry) }) {
		l.sweepAt = 0
	}
	if len(tx.queue.Tickets) > 0 {
		tx.Kick() // a Barrier may wait, or a transaction for the keys
	}
}

func (hs *holds) findUnsent(e *register.Proposal) int {
	return slices.IndexFunc(hs.unsent, func(u unsent) bool { return u.entry == e })
}

// sendSoon has the rows of an entry sent in the next step, if they are unsent.
func (hs *holds) sendSoon(now timing.Time, e *register.Proposal) {
	if i := hs.findUnsent(e); i >= 0 {
		hs.unsent[i].sendAt = now
	}
}

// sendsDue sends the rows of one unsent entry whose time has come. It reports whether there was such an entry.
func (l *lender) sendsDue(now timing.Time) bool {
	i := slices.IndexFunc(l.unsent, func(u unsent) bool { return u.sendAt <= now })
	if i < 0 {
		return false
	}
	e := l.unsent[i].entry
	l.unsent = slices.Delete(l.unsent, i, i+1)
	l.tx.spread(now, l.tx.spreader(now, e), e, coord.Skip{}, true)
	return true
}
