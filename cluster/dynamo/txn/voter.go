package txn

import (
	"cmp"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/prefetch"
)

// Each partition has a Paxos register, whose versions hold one entry for each running transaction. Every replica votes on these versions.
// register.Acceptor has the rules of the votes, and this file connects it to the store and the links. An entry locks its keys until this
// replica has stored its rows, so a replica reminds the leader of entries that stay too long. See docs/design/transactions.md#a-write.

// Voter is this node's part in the partition's register as an owner: it stores what its acceptor takes, and says which keys are locked.
type Voter struct {
	acceptor  *register.Acceptor // nil until the partition has a transaction, as most never do
	lost      *refetch           // nil unless the stored register is damaged
	en        *local.Env
	forwarder Forwarder
	deciding  *decisiveVote // whose next step is on the agenda; nil: none
	reminder  *reminder     // nil until there is an entry
	early     *earlyRows    // nil until rows have come before their entry
	pause     *pause        // nil unless a backup keeps new entries out: see Partition.Pause
}

// pause is a backup's pause of the register.
type pause struct {
	until    timing.Time
	proposed bool // during the pause, a version of this node's own ballot has had an open entry
}

// Forwarder answers this node's clients with the replies that a decisive Accept carries.
type Forwarder interface {
	ReceiveForwardReply(timing.Time, object.NodeID, *wire.ForwardReply)
}

// NewVoter returns a voter without a register. Load reads the stored register.
func NewVoter(en *local.Env, fw Forwarder) Voter { return Voter{en: en, forwarder: fw} }

// Load reads the stored register. If that fails, the register is fetched from the other owners.
func (v *Voter) Load() {
	if v.lost != nil {
		return
	}
	en := v.en
	v.early = nil // the store may have refused these rows
	stored, err := register.Load(en.Host, en.Place.FirstSlot, en.Host.Now())
	if err != nil {
		v.lose()
		return
	}
	if v.acceptor = stored; stored != nil {
		en.Votes = true
		en.Agenda.Wake(1)
	}
}

// need returns the acceptor, and makes it if there is none.
func (v *Voter) need() *register.Acceptor {
	if v.acceptor == nil {
		v.acceptor, v.en.Votes = register.NewAcceptor(v.en.Place.FirstSlot), true
	}
	return v.acceptor
}

func (v *Voter) promised() wire.Ballot {
	if v.acceptor == nil {
		return wire.Ballot{}
	}
	return v.acceptor.Promised()
}

// Entries returns the entries of the accepted version.
func (v *Voter) Entries() []*wire.Entry {
	if v.acceptor == nil {
		return nil
	}
	return v.acceptor.Entries()
}

// Exists reports whether the partition has a register at this node.
func (v *Voter) Exists() bool { return v.acceptor != nil }

// IsLost reports whether the register is damaged, and not fetched yet.
func (v *Voter) IsLost() bool { return v.lost != nil }

// Linear reports whether the partition has had a write at LINEAR.
func (v *Voter) Linear() bool { return v.acceptor != nil && v.acceptor.Linear() }

// Rows returns the stored form of the register.
func (v *Voter) Rows() []object.Write {
	if v.acceptor == nil {
		return nil
	}
	return v.acceptor.Rows()
}

// OpenEntries returns the transactions whose rows this node has not stored. missed is register.Acceptor.Missed.
func (v *Voter) OpenEntries(since object.HLC) (open []object.Stamp, missed bool) {
	if v.acceptor == nil {
		return nil, false
	}
	return v.acceptor.OpenStamps(), v.acceptor.Missed(since)
}

func (v *Voter) store(c register.Change) {
	for _, w := range c.Writes {
		v.en.Out.Put(w.Key, w.Row)
	}
	v.en.Out.Ready.Sync = v.en.Out.Ready.Sync || c.Sync
	v.en.Out.Undo.Adds = v.en.Out.Undo.Adds || c.Adds
}

// Sync makes the step's batch a synced one, and makes a batch if there is none.
func (v *Voter) Sync() {
	if v.en.Out.Step.Batch {
		v.en.Out.Ready.Sync = true
		return
	}
	if v.lost != nil {
		v.store(register.Sync(v.en.Place.FirstSlot))
		return
	}
	v.store(v.need().Touch())
}

// ReceivePrepare promises a ballot, unless a higher one was promised. It replies with the accepted version.
func (v *Voter) ReceivePrepare(from object.NodeID, m *wire.Prepare) {
	out := &v.en.Out
	if v.en.Place.Self < 0 {
		out.Reject(from, m, wire.StatusNotReplica)
		return
	}
	reply := new(wire.Promise)
	if v.acceptor != nil || m.Ballot != (wire.Ballot{}) {
		v.store(v.need().Prepare(m.Ballot))
		reply = v.acceptor.Promise()
	}
	reply.Header = out.Reply(&m.Header)
	out.SendDurable(from, reply)
}

// ReceiveAccept votes on a version of the register.
func (v *Voter) ReceiveAccept(now timing.Time, from object.NodeID, m *wire.Accept) {
	switch out := &v.en.Out; {
	case v.en.Place.Self < 0:
		out.Reject(from, m, wire.StatusNotReplica)
	case v.en.OutdatedRows(m.HLC):
		out.Reject(from, m, wire.StatusExpired)
	default:
		reply := new(v.accept(now, m))
		reply.Header = out.Reply(&m.Header)
		if !v.decides(m, reply) {
			out.SendDurable(from, reply)
			return
		}
		v.deciding = &decisiveVote{voter: v, leader: from, accept: m, reply: reply}
		v.Decide(now)
	}
}

// ReceiveWhileLost handles all messages about the register. REQUIRES: IsLost.
func (v *Voter) ReceiveWhileLost(from object.NodeID, m wire.Message) { v.lost.receive(from, m) }

// Copy takes over the register of an old owner.
func (v *Voter) Copy(m *wire.Promise) {
	v.store(v.need().Copy(m))
	v.Wake()
}

// VoteRefused takes back a decisive vote whose batch the store has refused.
func (v *Voter) VoteRefused() {
	u := &v.en.Out.Undo
	v.deciding = nil
	v.en.Out.Reject(u.ReplyTo, u.Vote, wire.StatusFull)
}

func (v *Voter) accept(now timing.Time, m *wire.Accept) wire.Accepted {
	reply, change := v.need().AcceptIn(&v.en.Heads, m)
	v.store(change)
	if len(change.Writes) > 0 {
		v.early.close(v.acceptor, m.Entries)
		if v.Paused() && v.proposes() {
			v.pause.proposed = true
		}
		r := v.needReminder()
		r.restart(now + v.patience().Shortest)
		if v.keepsIdle() {
			r.idleAt = r.at + dropAfter
		}
		v.Wake()
	}
	return reply
}

// Applied is called in the step that stores the rows of a committed entry.
func (v *Voter) Applied(name object.Stamp, c *wire.Commit) {
	if v.acceptor != nil {
		v.acceptor.Applied(name)
		v.en.Agenda.Stale = true
	}
	if !slices.ContainsFunc(v.Entries(), func(e *wire.Entry) bool { return e.Stamp == name }) {
		if v.early == nil {
			v.early = new(earlyRows)
		}
		v.early.add(name)
	}
	if c.Synced() {
		v.Sync()
	}
}

// Locked reports whether one of the keys is in an open entry.
func (v *Voter) Locked(keys []object.KeyRef) bool {
	return len(v.Entries()) > 0 && slices.ContainsFunc(keys, func(k object.KeyRef) bool { return len(v.acceptor.Locks(k)) > 0 })
}

// LockedByOwn reports whether one of the keys is in an open entry that this incarnation has made.
func (v *Voter) LockedByOwn(keys []object.KeyRef) bool {
	own := func(e *wire.Entry) bool {
		if maker := v.acceptor.Version().Ballot; e.Span != nil { // its stamp is the coordinator's
			return maker.Node == v.en.Opts.ID && maker.Inc == v.en.Opts.Inc
		}
		return e.Stamp.Node == v.en.Opts.ID && e.Stamp.Inc == v.en.Opts.Inc
	}
	return len(v.Entries()) > 0 && slices.ContainsFunc(keys, func(k object.KeyRef) bool { return slices.ContainsFunc(v.acceptor.Locks(k), own) })
}

// Prefetch prefetches the memory that Hides reads.
func (v *Voter) Prefetch() {
	if v.acceptor != nil {
		prefetch.Of(v.acceptor)
	}
}

// Hides reports whether this node's rows may lack a committed transaction that the sender of a request does not know.
func (v *Voter) Hides(from object.NodeID, h *wire.Header, keys []object.KeyRef) bool {
	if v.acceptor == nil {
		return false
	}
	return v.acceptor.Missed(h.HLC) || !v.acceptor.KnownTo(from, h) && v.Locked(keys)
}

// Refuses reports whether a Read is answered with StatusLocked.
func (v *Voter) Refuses(from object.NodeID, m *wire.Read, keys []object.KeyRef) bool {
	switch {
	case v.acceptor == nil, m.Guard == wire.GuardNone:
		return false
	case m.Guard == wire.GuardBallot:
		return v.acceptor.Promised().Compare(m.Ballot) > 0
	}
	return m.Guard == wire.GuardLeases && (v.acceptor.Linear() || v.Fenced()) || v.Hides(from, &m.Header, keys)
}

// HoldsUpTo reports whether the register has an entry with a stamp up to a reading.
func (v *Voter) HoldsUpTo(h object.HLC) bool {
	return slices.ContainsFunc(v.Entries(), func(e *wire.Entry) bool { return e.Stamp.HLC <= h })
}

// keepsIdle reports whether applied entries may stay for dropAfter. A cache purges by the clock, so after a short grace a new leader could
// bring back a deleted key from such an entry.
func (v *Voter) keepsIdle() bool {
	o := v.en.Opts
	return o.Limits.CacheGrace > 3*dropAfter || !o.HasCache()
}

// allApplied reports whether no entry is open.
func (v *Voter) allApplied() bool { return v.acceptor == nil || v.acceptor.AllApplied() }

// needReminder returns the reminder, and makes it if there is none.
func (v *Voter) needReminder() *reminder {
	if v.reminder == nil {
		v.reminder = new(reminder)
	}
	return v.reminder
}

// awaitsLeader reports whether the register has something that only a later version ends.
func (v *Voter) awaitsLeader() bool { return len(v.Entries()) > 0 || v.Fenced() }

// remindAt returns when the primary is reminded of the entries.
func (v *Voter) remindAt() timing.Time {
	return v.needReminder().due(v.allApplied() && !v.Paused() && !v.Fenced())
}

// Hurry reminds the primary at once of entries that only wait to be dropped.
func (v *Voter) Hurry(now timing.Time) {
	if r := v.reminder; r != nil && r.idleAt != 0 {
		*r = reminder{at: now}
		v.Wake()
	}
}

// PeerDown shortens the pauses between reminders again, since the primary may be another node now.
func (v *Voter) PeerDown(now timing.Time) {
	if r := v.reminder; v.Reminds() {
		r.restart(min(r.at, now+remindAfter))
		v.Wake()
	}
}

// Reminds reports whether a reminder is due at some time.
func (v *Voter) Reminds() bool { return v.reminder != nil && v.reminder.first != 0 }

// Wake lets the next tick come when the register needs it.
func (v *Voter) Wake() {
	if v.lost != nil {
		v.en.Agenda.Wake(max(v.lost.againAt, v.settleAt(), 1))
		return
	}
	if v.Paused() {
		v.en.Agenda.Wake(v.pause.until)
	}
	if v.Unsettled() {
		v.en.Agenda.Wake(v.settleAt())
	} else if v.awaitsLeader() {
		v.en.Agenda.Wake(v.remindAt())
	}
}

// Tick reminds the primary of entries that have stayed for long. It reports whether this node is that primary.
func (v *Voter) Tick(now timing.Time) (own bool) {
	en := v.en
	if v.Paused() && now >= v.pause.until {
		v.Unpause()
	}
	if v.DoubtAlone(); v.Unsettled() {
		en.Agenda.Add(local.Work{Kind: local.WorkSettle})
		return false
	}
	if !v.awaitsLeader() || now < v.remindAt() {
		return false
	}
	v.reminder.sent(now, v.patience())
	if en.Alone {
		return false
	}
	primary := en.PrimaryIndex()
	if primary >= 0 && primary != en.Place.Self {
		en.Out.Send(en.Place.IDs[primary], &wire.Remind{Header: en.Out.Header(0, 0)})
		if !v.Paused() && en.PeerState(en.Opts.ID).Sickness.Impaired() {
			v.reminder.at = now + timing.SickRest
		}
	}
	return en.IsPrimary()
}

// Unsettled reports whether a ring change has left this node with a register that no leader will empty, or the register is damaged.
func (v *Voter) Unsettled() bool {
	switch {
	case v.lost != nil:
		return true
	case v.acceptor == nil || v.en.Place.Self < 0:
		return v.acceptor != nil
	case v.en.Alone:
		return v.acceptor.Open() != nil || slices.ContainsFunc(v.Entries(), func(e *wire.Entry) bool { return e.Span == nil })
	}
	return v.en.Single && len(v.Entries()) > 0 && !v.en.Led && !v.Spans()
}

// Spans reports whether the register has an entry of a transaction over several slots.
func (v *Voter) Spans() bool {
	return slices.ContainsFunc(v.Entries(), func(e *wire.Entry) bool { return e.Span != nil })
}

// DoubtAlone reports such entries on a standalone node, which has no leader to do so.
func (v *Voter) DoubtAlone() {
	for _, e := range v.Entries() {
		if e.Span != nil && v.en.Alone {
			v.en.Doubt(e)
		}
	}
}

// Settle deletes the register of a former owner. The only owner is a majority by itself, so it applies all entries, one in each step.
func (v *Voter) Settle(now timing.Time) {
	if !v.Unsettled() || now < v.settleAt() {
		return
	}
	if v.lost != nil {
		v.lost.step(now)
		return
	}
	en, a := v.en, v.acceptor
	en.Out.Undo.Settles = now
	switch e := a.Open(); {
	case en.Place.Self < 0:
		v.store(a.Erase())
		v.acceptor = nil
	case e != nil:
		if err := v.applyAlone(e); err != nil {
			v.needReminder().settleAt = now + settlePause
			v.Wake()
			return
		}
		en.Agenda.First(local.Work{Kind: local.WorkSettle})
	default:
		v.keepAlone(func(e *wire.Entry) bool { return e.Span != nil })
	}
}

// SettleRefused puts off Settle, whose batch the store has refused.
func (v *Voter) SettleRefused() {
	v.needReminder().settleAt = v.en.Out.Undo.Settles + timing.VoteAgainAfter
}

func (v *Voter) settleAt() timing.Time {
	if v.reminder == nil {
		return 0
	}
	return v.reminder.settleAt
}

// applyAlone stores the rows of an entry at the only owner. After an error the entry must stay.
func (v *Voter) applyAlone(e *wire.Entry) error {
	en := v.en
	if err := en.MergeEntry(e, nil); err != nil {
		en.Out.Event(local.Event{Kind: local.EventCorrupt, Ref: e.Keys[0], Err: err})
		if !errors.Is(err, object.ErrCorrupt) { // no other node can replace damaged rows, so their entry is given up
			return err
		}
	}
	en.KeepReceipt(local.WriteOf(en.Out.Header(0, 0), e))
	v.Applied(e.Stamp, &e.Commit)
	return nil
}

// keepAlone drops all but some entries at the only owner.
func (v *Voter) keepAlone(keeps func(*wire.Entry) bool) {
	m := new(wire.Accept)
	m.Version = wire.RegisterVersion{Ballot: wire.Ballot{Counter: v.promised().Counter + 1, Node: v.en.Opts.ID, Inc: v.en.Opts.Inc}, Number: 1}
	for _, e := range v.Entries() {
		if keeps(e) {
			m.Kept = append(m.Kept, e.Stamp)
		}
	}
	_, change := v.acceptor.Accept(m)
	v.store(change)
}

// StepAlone does a step on a node that has become standalone. Such a node only settles the entries that it still has.
func (v *Voter) StepAlone(r *request.Call, s *request.SpanStep) (err error) {
	at := slices.IndexFunc(v.Entries(), func(e *wire.Entry) bool { return e.Span != nil && e.Span.ID == s.ID && e.Slot == r.Slot })
	s.Reply = wire.StepReply{Verdict: wire.VerdictSettled}
	switch asks := s.Kind == wire.StepCommit || s.Kind == wire.StepOutcome; {
	case v.Unsettled():
		err = request.ErrOverloaded
	case s.Kind < wire.StepCommit, asks && at < 0 && (s.Last || s.Kind == wire.StepCommit): // decisions are not kept for the coordinator here
		s.Reply.Verdict = wire.VerdictAlone
	case asks && at < 0:
		s.Reply.Verdict = wire.VerdictLost
	case !asks && at >= 0 && v.Entries()[at].Prepared() == (s.Kind != wire.StepForget):
		e := v.Entries()[at]
		if s.Kind == wire.StepFinish {
			err = v.applyAlone(e)
		}
		if err == nil {
			v.keepAlone(func(o *wire.Entry) bool { return o.Stamp != e.Stamp })
		}
	}
	return err
}

// OwesRows reports whether the only owner has yet to store the rows of an entry. It runs no operation until then. That takes a full disk or an
// unreachable tier, since settle comes before all other work, or an entry that waits for another slot.
func (v *Voter) OwesRows() bool {
	return v.acceptor != nil && (v.acceptor.Open() != nil || v.Spans())
}

// settlePause is how long the only owner waits before it tries again to store the rows of an entry.
const settlePause = 500 * timing.Millisecond

// Pause keeps new entries out of the register until a time. It may prolong a pause.
func (v *Voter) Pause(now, until timing.Time) {
	if v.pause == nil {
		v.pause = new(pause)
	}
	v.pause.until = max(v.pause.until, until)
	v.pause.proposed = v.pause.proposed || v.proposes()
	if v.reminder != nil {
		v.reminder.restart(now)
	}
}

// Unpause ends a pause early.
func (v *Voter) Unpause() { v.pause = nil }

// Paused reports whether a backup keeps new entries out of the register.
func (v *Voter) Paused() bool { return v.pause != nil }

// proposes reports whether the accepted version is of this node's own ballot, and has an open entry.
func (v *Voter) proposes() bool {
	return !v.allApplied() && v.acceptor.Version().Ballot.Node == v.en.Opts.ID
}

// Quiet reports whether all entries are decisions whose rows this node has stored. tx may be nil.
//
// A decision that was committed before the pause is in the registers of a majority, and each of these owners waits for its rows. A later
// commit can count the vote of an owner that was found quiet already. So its proposer waits until a majority has the rows, and only a leader
// learns that before the drop.
func (v *Voter) Quiet(tx *Transactions) bool {
	if v.IsLost() || !v.allApplied() || slices.ContainsFunc(v.Entries(), func(e *wire.Entry) bool { return !isDecision(e) }) {
		return false
	}
	if tx != nil && tx.leader.leads() {
		return !slices.ContainsFunc(tx.Proposals(), func(e *register.Proposal) bool { return !isDecision(e.Entry) || !e.Spread })
	}
	return len(tx.Proposals()) == 0 && (v.Paused() && !v.pause.proposed || len(v.Entries()) == 0)
}

// hasApplied reports whether this node has stored the rows of an entry. REQUIRES: the accepted version has the entry.
func (v *Voter) hasApplied(e *wire.Entry) bool {
	return !slices.Contains(v.acceptor.OpenStamps(), e.Stamp)
}

func isDecision(e *wire.Entry) bool { return e.Span != nil && !e.Prepared() }

// patience returns how long an unchanged version with entries is held before the primary is reminded.
func (v *Voter) patience() timing.Backoff {
	if v.Paused() {
		return timing.Backoff{Shortest: timing.VoteAgainAfter, Longest: timing.LongestRepeatPause}
	}
	return timing.Backoff{Shortest: remindAfter, Longest: longestRemindPause}
}

// An owner reminds the primary once it has held an unchanged version with open entries for remindAfter. A long transaction has entries in
// all partitions, so further pauses grow up to longestRemindPause.
const remindAfter, longestRemindPause = 1000 * timing.Millisecond, 8000 * timing.Millisecond

// reminder says when an owner reminds the primary of the entries in its register.
type reminder struct {
	at     timing.Time
	idleAt timing.Time // replaces at while no entry is open, if it is later
	first  timing.Time // when the first reminder of this version was sent; 0: not yet

	settleAt timing.Time // settle does nothing before: the store has refused it
}

// restart sets the time of the next reminder. The pauses after it are short again.
func (r *reminder) restart(at timing.Time) { r.at, r.first = at, 0 }

// sent sets the time of the next reminder.
func (r *reminder) sent(now timing.Time, pauses timing.Backoff) {
	r.first = cmp.Or(r.first, now)
	r.at = now + pauses.After(now-r.first)
}

// due returns the time of the next reminder. A leader leaves the entries of an idle register there for dropAfter.
func (r *reminder) due(idle bool) timing.Time {
	if idle {
		return max(r.at, r.idleAt)
	}
	return r.at
}

// Idle reports whether the register locks no key. Hides and Interrupted are then true only for requests that were sent up to floor.
func (v *Voter) Idle() (floor object.HLC, idle bool) {
	if v.acceptor == nil {
		return 0, !v.IsLost()
	}
	return max(v.acceptor.Floor(), v.acceptor.MovedAt()), !v.IsLost() && !v.acceptor.LocksAny()
}
