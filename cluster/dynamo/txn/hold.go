package txn

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// doubtAfter is how long a prepared entry waits for its coordinator before the home slot is asked, and how often it is asked again.
const doubtAfter = 250 * timing.Millisecond

// hold is the keys that a transaction over several slots has locked in one slot. Until it has an entry it is in memory only, and may end
// at any time: the transaction then fails its check, and begins again.
type hold struct {
	id        object.Stamp
	slot      object.Slot
	home      wire.Home        // see wire.Step.Home
	ticket    locks.Ticket     // granted. Its op is the hold's token, and names no operation
	losses    uint64           // permission.LossCount when it began: after a loss another primary may have written the keys
	databases []lockedDatabase // of its keys

	yieldAt, endAt timing.Time
	prolonged      timing.Time // how far prolong has moved endAt
	yields         bool        // yieldAt has passed
	checked        bool        // the transaction waits for no more keys, so older transactions need not take these

	entry   *register.Proposal // nil: none yet
	notes   []wire.KeyNote
	doubtAt timing.Time // of a prepared entry

	// Most holds have one key, so these arrays spare them two allocations.
	firstKey      [1]locks.KeyID
	firstDatabase [1]lockedDatabase
}

// lockedDatabase is a database, with its tombstone at the time when a hold first locked one of its keys.
type lockedDatabase struct {
	db        uint8
	tombstone object.Stamp
}

// holds are the holds of one ballot. Deadlocks are avoided by wound-wait (Rosenkrantz, Stearns and Lewis, 1978): a transaction waits for
// older ones, and ends the holds of younger ones.
type holds struct {
	*local.Env
	queue  *locks.Queue
	all    []*hold
	held   int                   // the keys of all holds
	owners map[locks.KeyID]*hold // nil until a key is looked up among many
	unsent []unsent
	// sweepAt is when the register is searched for decisions that their coordinators have left behind; 0: it has none.
	sweepAt timing.Time
}

func (hs *holds) find(id object.Stamp, slot object.Slot) *hold {
	if i := slices.IndexFunc(hs.all, func(h *hold) bool { return h.id == id && h.slot == slot }); i >= 0 {
		return hs.all[i]
	}
	return nil
}

// add makes a hold without keys.
func (hs *holds) add(id object.Stamp, slot object.Slot, age object.Stamp) *hold {
	h := &hold{id: id, slot: slot, ticket: locks.Ticket{Op: hs.Out.NextID(), Age: age, Granted: true, Held: true}}
	h.ticket.Keys, h.databases = h.firstKey[:0], h.firstDatabase[:0]
	hs.all = append(hs.all, h)
	hs.queue.Add(&h.ticket)
	return h
}

// searchedKeys is up to how many held keys are searched without a map.
const searchedKeys = 16

// owner returns the hold that has a key; nil if there is none. Adopted entries may share a key, which the later hold then owns.
func (hs *holds) owner(k locks.KeyID) *hold {
	if hs.owners == nil && hs.held > searchedKeys {
		hs.owners = make(map[locks.KeyID]*hold, hs.held)
		for _, h := range hs.all {
			hs.index(h, h.ticket.Keys)
		}
	}
	if hs.owners != nil {
		return hs.owners[k]
	}
	for _, h := range slices.Backward(hs.all) {
		if slices.Contains(h.ticket.Keys, k) {
			return h
		}
	}
	return nil
}

func (hs *holds) index(h *hold, keys []locks.KeyID) {
	for _, k := range keys {
		hs.owners[k] = h
	}
}

// lacking returns the keys that a hold, which may be nil, does not have.
func (hs *holds) lacking(h *hold, keys []object.KeyRef) []locks.KeyID {
	return slices.DeleteFunc(locks.KeyIDs(hs.Opts.Secret, keys), func(k locks.KeyID) bool { return h != nil && hs.owner(k) == h })
}

// give adds keys to a hold.
func (hs *holds) give(h *hold, keys []locks.KeyID) {
	hs.held += len(keys)
	if hs.owners != nil {
		hs.index(h, keys)
	}
	for _, k := range keys {
		if db := k.Database(); !slices.ContainsFunc(h.databases, func(d lockedDatabase) bool { return d.db == db }) {
			h.databases = append(h.databases, lockedDatabase{db, hs.Tombstones.Of(db)})
		}
	}
	h.ticket.Keys = append(h.ticket.Keys, keys...)
	hs.queue.Want(keys)
	hs.queue.Take(keys)
}

// flushed reports whether a flush has cleared keys of a hold since they were locked. A flush takes no locks, so the transaction must begin
// again: it could write the old data above the tombstone. An entry is safe, since its stamp reached this node's clock before the flush.
func (hs *holds) flushed(h *hold) bool {
	return slices.ContainsFunc(h.databases, func(d lockedDatabase) bool { return d.tombstone != hs.Tombstones.Of(d.db) })
}

// end ends a hold, which may be nil. Its keys are free in the next pass.
func (hs *holds) end(h *hold) {
	if h == nil || !h.ticket.Held {
		return
	}
	h.ticket.Held = false
	hs.held -= len(h.ticket.Keys)
	for _, k := range h.ticket.Keys {
		if hs.owners[k] == h {
			delete(hs.owners, k)
		}
	}
	if hs.all = slices.DeleteFunc(hs.all, func(o *hold) bool { return o == h }); len(hs.all) == 0 {
		hs.owners = nil
	}
}

// endFor ends the hold of an entry, and returns its notes; nil if there is no hold.
func (hs *holds) endFor(e *register.Proposal) []wire.KeyNote {
	if e.Span == nil {
		return nil
	}
	h := hs.find(e.Span.ID, e.Slot)
	if h == nil {
		return nil
	}
	hs.end(h)
	return h.notes
}

// intact reports whether a hold, which may be nil, has had its keys without a gap since a lock returned the token, and has no entry yet.
func (h *hold) intact(token uint64) bool {
	return h != nil && h.ticket.Op == token && h.entry == nil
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
func (hs *holds) wound(t *locks.Ticket) (some bool) {
	if len(hs.all) == 0 {
		return false
	}
	for _, k := range t.Keys {
		if h := hs.owner(k); h.givesWayTo(t) {
			hs.Stats.Wounded++
			hs.end(h)
			some = true
		}
	}
	return some
}

// mayWound reports whether wound would end a hold.
func (hs *holds) mayWound(t *locks.Ticket) bool {
	return len(hs.all) > 0 && slices.ContainsFunc(t.Keys, func(k locks.KeyID) bool { return hs.owner(k).givesWayTo(t) })
}

// givesWayTo reports whether a ticket may take the keys of a hold, which may be nil.
func (h *hold) givesWayTo(t *locks.Ticket) bool {
	return h != nil && h.entry == nil && (h.yields || !h.checked && !h.ticket.Age.Before(t.Age))
}

// haveAny reports whether one of the keys is held.
func (hs *holds) haveAny(keys []object.KeyRef) bool {
	return len(hs.all) > 0 && slices.ContainsFunc(locks.KeyIDs(hs.Opts.Secret, keys), func(k locks.KeyID) bool { return hs.owner(k) != nil })
}

// endedUpTo reports whether all holds have ended that began before an id was given out.
func (hs *holds) endedUpTo(id uint64) bool { return len(hs.all) == 0 || hs.all[0].ticket.Op > id }

// adopt locks the keys of the prepared entries that a new ballot has adopted, and asks about them at once.
func (hs *holds) adopt(now timing.Time, p *register.Proposer) {
	for _, e := range p.Proposals() {
		if e.Prepared() {
			h := hs.add(e.Span.ID, e.Slot, object.Stamp{})
			hs.give(h, locks.KeyIDs(hs.Opts.Secret, e.Keys))
			h.entry = e
		} else if e.Span != nil {
			hs.sweepAt = now
		}
	}
	hs.tick(now, p)
	hs.wake()
}

// peerDown ends the holds of a coordinator that is down, and asks about its prepared entries.
func (hs *holds) peerDown(now timing.Time, node object.NodeID) {
	hs.endIf(func(h *hold) bool { return h.id.Node == node && h.entry == nil })
	for _, h := range hs.all {
		if h.id.Node == node {
			h.doubtAt = now
		}
	}
	hs.wake()
}

// tick ends the holds whose time is up, and reports the entries that need the driver's help.
func (hs *holds) tick(now timing.Time, p *register.Proposer) {
	hs.endIf(func(h *hold) bool { return h.entry == nil && h.endAt <= now })
	for _, h := range hs.all {
		if h.yields = h.yieldAt <= now; h.inDoubt() && h.doubtAt <= now {
			h.doubtAt = now + doubtAfter
			hs.Doubt(h.entry.Entry)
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
		if !p.InRound(e) && !e.Decided { // its carrier may have failed
			p.Confirm()
		}
		if hs.sweepAt = now + doubtAfter; e.Spread && hs.Host.Now() > e.Span.Until {
			hs.Doubt(e.Entry)
		}
	}
}

func (h *hold) inDoubt() bool { return h.entry != nil && h.entry.Undecided() }

func (hs *holds) wake() {
	if hs.sweepAt != 0 {
		hs.Agenda.Wake(hs.sweepAt)
	}
	for _, h := range hs.all {
		hs.wakeFor(h)
	}
	for _, u := range hs.unsent {
		hs.Agenda.Wake(u.sendAt)
	}
}

func (hs *holds) wakeFor(h *hold) {
	switch {
	case h.inDoubt():
		hs.Agenda.Wake(h.doubtAt)
	case h.entry != nil:
	case h.yields:
		hs.Agenda.Wake(h.endAt)
	default:
		hs.Agenda.Wake(min(h.yieldAt, h.endAt))
	}
}

// rivalOf returns wire.StepReply.Rival for the keys of a lock. It leaves out conflicts that the coordinator sees by itself.
func (hs *holds) rivalOf(s *request.SpanStep, keys []locks.KeyID) (rival wire.Home) {
	for _, k := range keys {
		if h := hs.owner(k); h != nil && (h.id.Node != s.ID.Node || h.home != s.Home) {
			rival = rival.Min(h.home).Min(wire.HomeAt(h.slot))
		}
	}
	return rival
}

// A long script over several slots keeps its coordinator busy: see local.Peer.BusyUntil. Meanwhile its holds do not yield, and the operations
// that wait for them do not time out. Only time is at stake, since any hold may end at any moment.

// prolong puts off the times at which the holds of busy coordinators yield and end. That has a limit, since a Release may have been lost.
func (hs *holds) prolong(now timing.Time) {
	for _, h := range hs.all {
		if h.entry != nil || min(h.yieldAt, h.endAt) > now {
			continue
		}
		until := hs.PeerState(h.id.Node).BusyUntil
		more := max(min(until-h.endAt, timing.MaxBusyWait-h.prolonged), 0)
		h.yieldAt, h.endAt, h.prolonged = max(h.yieldAt, until), h.endAt+more, h.prolonged+more
	}
}
