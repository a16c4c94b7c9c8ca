package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/register"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// doubtAfter is how long a prepared entry waits for its coordinator before the home slot is asked, and how often it is asked again.
const doubtAfter = 250 * Millisecond

// hold is the keys that a transaction over several slots has locked in one slot. Until it has an entry it is in memory only, and may end
// at any time: the transaction then fails its check, and begins again.
type hold struct {
	id        object.Stamp
	slot      object.Slot
	home      wire.Home        // see wire.Step.Home
	ticket    *ticket          // granted. Its op is the hold's token, and names no operation
	losses    uint64           // claim.lossCount when it began: after a loss another primary may have written the keys
	databases []lockedDatabase // of its keys

	yieldAt, endAt Time
	prolonged      Time // how far prolong has moved endAt
	yields         bool // yieldAt has passed
	checked        bool // the transaction waits for no more keys, so older transactions need not take these

	entry   *register.Proposal // nil: none yet
	notes   []wire.KeyNote
	doubtAt Time // of a prepared entry
}

// lockedDatabase is a database, with its tombstone at the time when a hold first locked one of its keys.
type lockedDatabase struct {
	db        uint8
	tombstone object.Stamp
}

// holds are the holds of one ballot. Deadlocks are avoided by wound-wait (Rosenkrantz, Stearns and Lewis, 1978): a transaction waits for
// older ones, and ends the holds of younger ones.
type holds struct {
	*env
	queue  *lockQueue
	all    []*hold
	owners map[keyID]*hold
	// sweepAt is when the register is searched for decisions that their coordinators have left behind; 0: it has none.
	sweepAt Time
	// recheckAt is when awaitHolders is due again; 0: never.
	recheckAt Time
}

func (hs *holds) find(id object.Stamp, slot object.Slot) *hold {
	if i := slices.IndexFunc(hs.all, func(h *hold) bool { return h.id == id && h.slot == slot }); i >= 0 {
		return hs.all[i]
	}
	return nil
}

// add makes a hold without keys.
func (hs *holds) add(id object.Stamp, slot object.Slot, age object.Stamp) *hold {
	h := &hold{id: id, slot: slot, ticket: &ticket{op: hs.out.nextID(), age: age, granted: true, held: true}}
	hs.all = append(hs.all, h)
	hs.queue.add(h.ticket)
	return h
}

// lacking returns the keys that a hold, which may be nil, does not have.
func (hs *holds) lacking(h *hold, keys []object.KeyRef) []keyID {
	return slices.DeleteFunc(keyIDs(hs.opts.Secret, keys), func(k keyID) bool { return h != nil && hs.owners[k] == h })
}

// give adds keys to a hold.
func (hs *holds) give(h *hold, keys []keyID) {
	if hs.owners == nil {
		hs.owners = make(map[keyID]*hold)
	}
	for _, k := range keys {
		hs.owners[k] = h
		if db := k.Database(); !slices.ContainsFunc(h.databases, func(d lockedDatabase) bool { return d.db == db }) {
			h.databases = append(h.databases, lockedDatabase{db, hs.tombstones.of(db)})
		}
	}
	h.ticket.keys = append(h.ticket.keys, keys...)
	hs.queue.want(keys)
	hs.queue.take(keys)
}

// flushed reports whether a flush has cleared keys of a hold since they were locked. A flush takes no locks, so the transaction must begin
// again: it could write the old data above the tombstone. An entry is safe, since its stamp reached this node's clock before the flush.
func (hs *holds) flushed(h *hold) bool {
	return slices.ContainsFunc(h.databases, func(d lockedDatabase) bool { return d.tombstone != hs.tombstones.of(d.db) })
}

// end ends a hold, which may be nil. Its keys are free in the next pass.
func (hs *holds) end(h *hold) {
	if h == nil {
		return
	}
	h.ticket.held = false
	for _, k := range h.ticket.keys {
		if hs.owners[k] == h {
			delete(hs.owners, k)
		}
	}
	if hs.all = slices.DeleteFunc(hs.all, func(o *hold) bool { return o == h }); len(hs.all) == 0 {
		hs.owners = nil
	}
}

// endIf ends the holds for which a condition is true.
func (hs *holds) endIf(ends func(*hold) bool) {
	for _, h := range slices.Clone(hs.all) {
		if ends(h) {
			hs.end(h)
		}
	}
}

// wound ends the holds that keep keys from a ticket and have to give way. It reports whether there was any.
func (hs *holds) wound(t *ticket) (some bool) {
	for _, k := range t.keys {
		if h := hs.owners[k]; h != nil && h.entry == nil && (h.yields || !h.checked && !h.ticket.age.Before(t.age)) {
			hs.stats.Wounded++
			hs.end(h)
			some = true
		}
	}
	return some
}

// haveAny reports whether one of the keys is held.
func (hs *holds) haveAny(keys []object.KeyRef) bool {
	return len(hs.all) > 0 && slices.ContainsFunc(keyIDs(hs.opts.Secret, keys), func(k keyID) bool { return hs.owners[k] != nil })
}

// endedUpTo reports whether all holds have ended that began before an id was given out.
func (hs *holds) endedUpTo(id uint64) bool { return len(hs.all) == 0 || hs.all[0].ticket.op > id }

// adopt locks the keys of the prepared entries that a new ballot has adopted, and asks about them at once.
func (hs *holds) adopt(now Time, p *register.Proposer) {
	for _, e := range p.Proposals() {
		if e.Prepared() {
			h := hs.add(e.Span.ID, e.Slot, object.Stamp{})
			hs.give(h, keyIDs(hs.opts.Secret, e.Keys))
			h.entry = e
		} else if e.Span != nil {
			hs.sweepAt = now
		}
	}
	hs.tick(now, p)
	hs.wake()
}

// peerDown ends the holds of a coordinator that is down, and asks about its prepared entries.
func (hs *holds) peerDown(now Time, node object.NodeID) {
	hs.endIf(func(h *hold) bool { return h.id.Node == node && h.entry == nil })
	for _, h := range hs.all {
		if h.id.Node == node {
			h.doubtAt = now
		}
	}
	hs.wake()
}

// tick ends the holds whose time is up, and reports the entries that need the driver's help.
func (hs *holds) tick(now Time, p *register.Proposer) {
	hs.endIf(func(h *hold) bool { return h.entry == nil && h.endAt <= now })
	for _, h := range hs.all {
		if h.yields = h.yieldAt <= now; h.inDoubt() && h.doubtAt <= now {
			h.doubtAt = now + doubtAfter
			hs.doubt(h.entry.Entry)
		}
	}
	if hs.sweepAt == 0 || now < hs.sweepAt {
		return
	}
	hs.sweepAt = 0
	for _, e := range p.Proposals() {
		if e.Span == nil || e.Prepared() {
			continue
		}
		if hs.sweepAt = now + doubtAfter; e.Spread && hs.host.Now() > e.Span.Until {
			hs.doubt(e.Entry)
		}
	}
}

func (h *hold) inDoubt() bool { return h.entry != nil && h.entry.Undecided() }

func (hs *holds) wake() {
	if hs.recheckAt != 0 {
		hs.agenda.wake(hs.recheckAt)
	}
	if hs.sweepAt != 0 {
		hs.agenda.wake(hs.sweepAt)
	}
	for _, h := range hs.all {
		hs.wakeFor(h)
	}
}

func (hs *holds) wakeFor(h *hold) {
	switch {
	case h.inDoubt():
		hs.agenda.wake(h.doubtAt)
	case h.entry != nil:
	case h.yields:
		hs.agenda.wake(h.endAt)
	default:
		hs.agenda.wake(min(h.yieldAt, h.endAt))
	}
}
