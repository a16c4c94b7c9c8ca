package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/register"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// voter is this node's part in the partition's register as an owner: it stores what its acceptor takes, and says which keys are locked.
type voter struct {
	acceptor  *register.Acceptor // nil until the partition has a transaction, as most never do
	lost      *refetch           // nil unless the stored register is damaged
	en        *env
	forwarder replyTaker
	deciding  *decisiveVote // whose next step is on the agenda; nil: none
	reminder  *reminder     // nil until there is an entry
	settleAt  Time          // settle does nothing before: the store has refused it

	led         bool // this node has a ballot
	pausedUntil Time // see Partition.Pause; 0: not paused
}

// load reads the stored register. If that fails, the register is fetched from the other owners.
func (v *voter) load() {
	if v.lost != nil {
		return
	}
	en := v.en
	stored, err := register.Load(en.host, en.place.firstSlot, en.host.Now())
	if err != nil {
		v.lose()
		return
	}
	if v.acceptor = stored; stored != nil {
		en.votes = true
		en.agenda.wake(1)
	}
}

// need returns the acceptor, and makes it if there is none.
func (v *voter) need() *register.Acceptor {
	if v.acceptor == nil {
		v.acceptor, v.en.votes = register.NewAcceptor(v.en.place.firstSlot), true
	}
	return v.acceptor
}

func (v *voter) promised() wire.Ballot {
	if v.acceptor == nil {
		return wire.Ballot{}
	}
	return v.acceptor.Promised()
}

// entries returns the entries of the accepted version.
func (v *voter) entries() []*wire.Entry {
	if v.acceptor == nil {
		return nil
	}
	return v.acceptor.Entries()
}

func (v *voter) store(c register.Change) {
	for _, w := range c.Writes {
		v.en.out.put(w.Key, w.Row)
	}
	v.en.out.ready.Sync = v.en.out.ready.Sync || c.Sync
	v.en.out.undo.adds = v.en.out.undo.adds || c.Adds
}

// sync makes the step's batch a synced one, and makes a batch if there is none.
func (v *voter) sync() {
	if v.en.out.step.batch {
		v.en.out.ready.Sync = true
		return
	}
	if v.lost != nil {
		v.store(register.Sync(v.en.place.firstSlot))
		return
	}
	v.store(v.need().Touch())
}

// receivePrepare promises a ballot, unless a higher one was promised. It replies with the accepted version.
func (v *voter) receivePrepare(from object.NodeID, m *wire.Prepare) {
	out := &v.en.out
	if v.en.place.self < 0 {
		out.reject(from, m, wire.StatusNotReplica)
		return
	}
	reply := new(wire.Promise)
	if v.acceptor != nil || m.Ballot != (wire.Ballot{}) {
		v.store(v.need().Prepare(m.Ballot))
		reply = v.acceptor.Promise()
	}
	reply.Header = out.reply(&m.Header)
	out.sendDurable(from, reply)
}

// receiveAccept votes on a version of the register.
func (v *voter) receiveAccept(now Time, from object.NodeID, m *wire.Accept) {
	switch out := &v.en.out; {
	case v.en.place.self < 0:
		out.reject(from, m, wire.StatusNotReplica)
	case v.en.outdatedRows(m.HLC):
		out.reject(from, m, wire.StatusExpired)
	default:
		reply := v.accept(now, m)
		reply.Header = out.reply(&m.Header)
		if !v.decides(m, reply) {
			out.sendDurable(from, reply)
			return
		}
		v.deciding = &decisiveVote{voter: v, leader: from, accept: m, reply: reply}
		v.decide(now)
	}
}

func (v *voter) accept(now Time, m *wire.Accept) *wire.Accepted {
	reply, change := v.need().AcceptIn(&v.en.heads, m)
	v.store(change)
	if len(change.Writes) > 0 {
		r := v.needReminder()
		r.restart(now + v.patience().shortest)
		if v.keepsIdle() {
			r.idleAt = r.at + dropAfter
		}
		v.wake()
	}
	return reply
}

// applied is called in the step that stores the rows of a committed entry.
func (v *voter) applied(name object.Stamp, c *wire.Commit) {
	if v.acceptor != nil {
		v.acceptor.Applied(name)
		v.en.agenda.stale = true
	}
	if c.Synced() {
		v.sync()
	}
}

// locked reports whether one of the keys is in an open entry.
func (v *voter) locked(keys []object.KeyRef) bool {
	return len(v.entries()) > 0 && slices.ContainsFunc(keys, func(k object.KeyRef) bool { return len(v.acceptor.Locks(k)) > 0 })
}

// lockedByOwn reports whether one of the keys is in an open entry that this incarnation has made.
func (v *voter) lockedByOwn(keys []object.KeyRef) bool {
	own := func(e *wire.Entry) bool {
		if maker := v.acceptor.Version().Ballot; e.Span != nil { // its stamp is the coordinator's
			return maker.Node == v.en.opts.ID && maker.Inc == v.en.opts.Inc
		}
		return e.Stamp.Node == v.en.opts.ID && e.Stamp.Inc == v.en.opts.Inc
	}
	return len(v.entries()) > 0 && slices.ContainsFunc(keys, func(k object.KeyRef) bool { return slices.ContainsFunc(v.acceptor.Locks(k), own) })
}

// hides reports whether this node's rows may lack a committed transaction that the sender of a request does not know.
func (v *voter) hides(from object.NodeID, h *wire.Header, keys []object.KeyRef) bool {
	if v.acceptor == nil {
		return false
	}
	return v.acceptor.Missed(h.HLC) || !v.acceptor.KnownTo(from, h) && v.locked(keys)
}

// refuses reports whether a Read is answered with StatusLocked.
func (v *voter) refuses(from object.NodeID, m *wire.Read, keys []object.KeyRef) bool {
	switch {
	case v.acceptor == nil, m.Guard == wire.GuardNone:
		return false
	case m.Guard == wire.GuardBallot:
		return v.acceptor.Promised().Compare(m.Ballot) > 0
	}
	return m.Guard == wire.GuardLeases && v.acceptor.Linear() || v.hides(from, &m.Header, keys)
}

// holdsUpTo reports whether the register has an entry with a stamp up to a reading.
func (v *voter) holdsUpTo(h object.HLC) bool {
	return slices.ContainsFunc(v.entries(), func(e *wire.Entry) bool { return e.Stamp.HLC <= h })
}

// keepsIdle reports whether applied entries may stay for dropAfter. A cache purges by the clock, so after a short grace a new leader could
// bring back a deleted key from such an entry.
func (v *voter) keepsIdle() bool {
	o := v.en.opts
	return o.Limits.CacheGrace > 3*dropAfter || !o.HasCache()
}

// allApplied reports whether no entry is open.
func (v *voter) allApplied() bool { return v.acceptor == nil || v.acceptor.AllApplied() }

// needReminder returns the reminder, and makes it if there is none.
func (v *voter) needReminder() *reminder {
	if v.reminder == nil {
		v.reminder = new(reminder)
	}
	return v.reminder
}

// remindAt returns when the primary is reminded of the entries.
func (v *voter) remindAt() Time { return v.needReminder().due(v.allApplied() && !v.paused()) }

// hurry reminds the primary at once of entries that only wait to be dropped.
func (v *voter) hurry(now Time) {
	if r := v.reminder; r != nil && r.idleAt != 0 {
		*r = reminder{at: now}
		v.wake()
	}
}

// peerDown shortens the pauses between reminders again, since the primary may be another node now.
func (v *voter) peerDown(now Time) {
	if r := v.reminder; r != nil && r.first != 0 {
		r.restart(min(r.at, now+remindAfter))
		v.wake()
	}
}

// wake lets the next tick come when the register needs it.
func (v *voter) wake() {
	if v.lost != nil {
		v.en.agenda.wake(max(v.lost.againAt, v.settleAt, 1))
		return
	}
	if v.paused() {
		v.en.agenda.wake(v.pausedUntil)
	}
	if v.unsettled() {
		v.en.agenda.wake(v.settleAt)
	} else if len(v.entries()) > 0 {
		v.en.agenda.wake(v.remindAt())
	}
}

// tick reminds the primary of entries that have stayed for long. It reports whether this node is that primary.
func (v *voter) tick(now Time) (own bool) {
	en := v.en
	if now >= v.pausedUntil {
		v.pausedUntil = 0
	}
	if v.doubtAlone(); v.unsettled() {
		en.agenda.add(work{kind: workSettle})
		return false
	}
	if len(v.entries()) == 0 || now < v.remindAt() {
		return false
	}
	v.reminder.sent(now, v.patience())
	if en.alone {
		return false
	}
	primary := en.primaryIndex()
	if primary >= 0 && primary != en.place.self {
		en.out.send(en.place.ids[primary], &wire.Remind{Header: en.out.header(0, 0)})
		if !v.paused() && en.sickness(en.opts.ID).Impaired() {
			v.reminder.at = now + sickRest
		}
	}
	return en.isPrimary()
}

// unsettled reports whether a ring change has left this node with a register that no leader will empty, or the register is damaged.
func (v *voter) unsettled() bool {
	switch {
	case v.lost != nil:
		return true
	case v.acceptor == nil || v.en.place.self < 0:
		return v.acceptor != nil
	case v.en.alone:
		return v.acceptor.Open() != nil || slices.ContainsFunc(v.entries(), func(e *wire.Entry) bool { return e.Span == nil })
	}
	return v.en.single && len(v.entries()) > 0 && !v.led && !v.spans()
}

// spans reports whether the register has an entry of a transaction over several slots.
func (v *voter) spans() bool {
	return slices.ContainsFunc(v.entries(), func(e *wire.Entry) bool { return e.Span != nil })
}

// doubtAlone reports such entries on a standalone node, which has no leader to do so.
func (v *voter) doubtAlone() {
	for _, e := range v.entries() {
		if e.Span != nil && v.en.alone {
			v.en.doubt(e)
		}
	}
}

// settle deletes the register of a former owner. The only owner is a majority by itself, so it applies all entries, one in each step.
func (v *voter) settle(now Time) {
	if !v.unsettled() || now < v.settleAt {
		return
	}
	if v.lost != nil {
		v.lost.step(now)
		return
	}
	en, a := v.en, v.acceptor
	en.out.undo.settles = now
	switch e := a.Open(); {
	case en.place.self < 0:
		v.store(a.Erase())
		v.acceptor = nil
	case e != nil:
		if err := v.applyAlone(e); err != nil {
			v.settleAt = now + settlePause
			v.wake()
			return
		}
		en.agenda.first(work{kind: workSettle})
	default:
		v.keepAlone(func(e *wire.Entry) bool { return e.Span != nil })
	}
}

// applyAlone stores the rows of an entry at the only owner. After an error the entry must stay.
func (v *voter) applyAlone(e *wire.Entry) error {
	en := v.en
	if err := en.mergeRows(e.Slot, e.Rows); err != nil {
		en.out.event(localEvent{Kind: EventCorrupt, Ref: e.Keys[0], Err: err})
		if !errors.Is(err, object.ErrCorrupt) { // no other node can replace damaged rows, so their entry is given up
			return err
		}
	}
	en.keepReceipt(writeOf(en.out.header(0, 0), e))
	v.applied(e.Stamp, &e.Commit)
	return nil
}

// keepAlone drops all but some entries at the only owner.
func (v *voter) keepAlone(keeps func(*wire.Entry) bool) {
	m := new(wire.Accept)
	m.Version = wire.RegisterVersion{Ballot: wire.Ballot{Counter: v.promised().Counter + 1, Node: v.en.opts.ID, Inc: v.en.opts.Inc}, Number: 1}
	for _, e := range v.entries() {
		if keeps(e) {
			m.Kept = append(m.Kept, e.Stamp)
		}
	}
	_, change := v.acceptor.Accept(m)
	v.store(change)
}

// owesRows reports whether the only owner has yet to store the rows of an entry. It runs no operation until then. That takes a full disk or an
// unreachable tier, since settle comes before all other work, or an entry that waits for another slot.
func (v *voter) owesRows() bool {
	return v.acceptor != nil && (v.acceptor.Open() != nil || v.spans())
}

// writeOf returns the Write that brings the rows of a committed entry.
func writeOf(h wire.Header, e *wire.Entry) *wire.Write {
	return &wire.Write{Header: h, Slot: e.Slot, Reason: wire.ReasonClient, Stamp: e.Stamp, Last: e.Last, Commit: &e.Commit, Rows: e.Rows}
}

// OldestEntry returns the stamp of the oldest transaction in the register, except those that only wait to be dropped; 0 if there is none.
func (p *Partition) OldestEntry() object.HLC {
	stamps, _ := p.OpenEntries(0)
	for _, e := range p.coord.ops.txns.proposals() {
		stamps = append(stamps, e.Stamp)
	}
	if len(stamps) == 0 {
		return 0
	}
	return slices.MinFunc(stamps, object.Stamp.Compare).HLC
}

// OpenEntries returns the transactions in the register whose rows this node has not stored. missed is register.Acceptor.Missed.
func (p *Partition) OpenEntries(since object.HLC) (open []object.Stamp, missed bool) {
	return p.voter.openEntries(since)
}

// settlePause is how long the only owner waits before it tries again to store the rows of an entry.
const settlePause = 500 * Millisecond

// replyTaker answers this node's clients with the replies that a decisive Accept carries.
type replyTaker interface {
	receiveForwardReply(Time, object.NodeID, *wire.ForwardReply)
}

// newVoter returns a voter without a register. load reads the stored register.
func newVoter(en *env, fw replyTaker) voter { return voter{en: en, forwarder: fw} }

// exists reports whether the partition has a register at this node.
func (v *voter) exists() bool { return v.acceptor != nil }

// isLost reports whether the register is damaged, and not fetched yet.
func (v *voter) isLost() bool { return v.lost != nil }

// receiveWhileLost handles all messages about the register. REQUIRES: isLost.
func (v *voter) receiveWhileLost(from object.NodeID, m wire.Message) { v.lost.receive(from, m) }

// linear reports whether the partition has had a write at LINEAR.
func (v *voter) linear() bool { return v.acceptor != nil && v.acceptor.Linear() }

// rows returns the stored form of the register.
func (v *voter) rows() []object.Write {
	if v.acceptor == nil {
		return nil
	}
	return v.acceptor.Rows()
}

// openEntries returns the transactions whose rows this node has not stored. missed is register.Acceptor.Missed.
func (v *voter) openEntries(since object.HLC) (open []object.Stamp, missed bool) {
	if v.acceptor == nil {
		return nil, false
	}
	return v.acceptor.OpenStamps(), v.acceptor.Missed(since)
}

// copy takes over the register of an old owner.
func (v *voter) copy(m *wire.Promise) {
	v.store(v.need().Copy(m))
	v.wake()
}

// pause keeps new entries out of the register until a time.
func (v *voter) pause(now, until Time) {
	v.pausedUntil = until
	if v.reminder != nil {
		v.reminder.restart(now)
	}
}

// unpause ends a pause early.
func (v *voter) unpause() { v.pausedUntil = 0 }

// voteRefused takes back a decisive vote whose batch the store has refused.
func (v *voter) voteRefused() {
	u := &v.en.out.undo
	v.deciding = nil
	v.en.out.reject(u.replyTo, u.vote, wire.StatusFull)
}

// settleRefused puts off settle, whose batch the store has refused.
func (v *voter) settleRefused() { v.settleAt = v.en.out.undo.settles + voteAgainAfter }
