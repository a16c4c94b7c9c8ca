package txn

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// With multi-steps, the coordinator carries a version from the leader to one follower, and counts these two votes itself:
//
//	ProposeCarried at the leader ── VoteCarried at a follower ── ApplySpan at all owners
//
// The leader sends nothing, and learns of the majority with the commit. If it needs to know earlier, it begins an ordinary round.

// crowdedAbove is how many holds or entries make rounds cheaper than carried versions, of which each repeats the other entries.
const crowdedAbove = 8

// crowded returns wire.SlotResult.Crowded. REQUIRES: this node has a ballot.
func (tx *Transactions) crowded() bool {
	return max(len(tx.lender.all), len(tx.leader.proposer.Proposals())) > crowdedAbove
}

// intactHold returns the hold of a step, if its keys have been locked without a gap and two votes are a majority. tx may be nil.
func (tx *Transactions) intactHold(id object.Stamp, s *wire.SlotStep) *hold {
	if !tx.lends() || !tx.permission.Undisputed() || !tx.Place.TwoDecide() {
		return nil
	}
	if h := tx.lender.current(id, s.Slot); h.intact(s.Token) {
		return h
	}
	return nil
}

// CheckCarried is wire.SlotCheck. It returns nil if it declines. tx may be nil.
func (tx *Transactions) CheckCarried(m *wire.MultiStep, s *wire.SlotStep) *wire.Carried {
	h := tx.intactHold(m.Attempt, s)
	if h == nil {
		return nil
	}
	tx.lender.checked(h, m.Last)
	tx.Kick()
	return &wire.Carried{Version: wire.RegisterVersion{Ballot: tx.lender.ballot}}
}

// ProposeCarried is wire.SlotPropose. It returns nil if it declines, as it does if the register is too large. tx may be nil.
func (tx *Transactions) ProposeCarried(now timing.Time, m *wire.MultiStep, s *wire.SlotStep) *wire.Carried {
	h := tx.intactHold(m.Attempt, s)
	if h == nil || !tx.mayCarry(maxLentBytes/len(m.Steps)) || !slices.Contains(tx.Place.IDs, s.Peer) {
		return nil
	}
	if tx.Opts.Outbox.Admit(s.Entry.Record) != nil { // the single step reports the error
		return nil
	}
	e, v := tx.leader.carry(now, s.Entry, slices.Index(tx.Place.IDs, s.Peer))
	if v != nil {
		tx.lender.attach(now, h, e, s.Notes, m.Delay)
	}
	return v
}

// HasCarried is wire.SlotConfirm. A restart or a refused batch ends the ballot, so the vote for an entry of this ballot is among the
// partition's batches. tx may be nil.
func (tx *Transactions) HasCarried(id object.Stamp, slot object.Slot) bool {
	if !tx.lends() {
		return false
	}
	e := tx.leader.proposer.FindSpan(id, slot)
	return e != nil && !e.Adopted
}

// mayCarry reports whether a new version needs none of the rules that hold back or refuse an Accept.
func (tx *Transactions) mayCarry(bytes int) bool {
	if slices.ContainsFunc(tx.Place.IDs, tx.Opts.Disks.Full) {
		return false
	}
	return !tx.voter.Paused() && tx.Out.Order == nil && tx.Out.Removals == nil && tx.leader.proposer.Bytes() <= min(bytes, tx.Opts.Limits.LongBytes)
}

// Uncounted implements inflight.Locker.
func (tx *Transactions) Uncounted() bool {
	return tx.leader.proposer != nil && tx.leader.proposer.Uncounted()
}

// carry votes for a version with one more entry, and returns it for an owner; nil if the ballot has ended. dropAt stays, since the third
// owner drops its entries only in a round.
func (l *leader) carry(now timing.Time, e *wire.Entry, owner int) (*register.Proposal, *wire.Carried) {
	added, all, v := l.proposer.Carry(e, owner)
	v.HLC, l.dropped, l.Out.Undo.Applies = l.Host.Now(), 0, now
	if voted := l.voter.votes(now, &wire.Accept{Header: wire.Header{HLC: v.HLC}, Version: v.Version, Entries: all}); !voted {
		l.end(now, nil)
		return nil, nil
	}
	return added, v
}

// VoteCarried is wire.SlotVote. It reports whether this node has voted.
func (v *Voter) VoteCarried(now timing.Time, s *wire.SlotStep) bool {
	c := s.Carried
	if s.Entry == nil {
		return v.promised().Compare(c.Version.Ballot) <= 0
	}
	if v.en.OutdatedRows(c.HLC) {
		return false
	}
	entries := append(slices.Clip(c.Entries), s.Entry)
	return v.votes(now, &wire.Accept{Header: wire.Header{HLC: c.HLC}, Version: c.Version, Kept: c.Kept, Entries: entries})
}

func (v *Voter) votes(now timing.Time, m *wire.Accept) bool {
	reply := v.accept(now, m)
	return reply.Status == wire.StatusOK && reply.Promised == m.Version.Ballot
}

// earlyRows names the latest entries whose rows a follower has stored without having the entry. That is usual for the follower that did not
// vote. A later version may still bring the entry, which would then lock its keys until the next reminder. A forgotten name costs only that.
type earlyRows struct {
	names [crowdedAbove]object.Stamp
	next  int
}

func (r *earlyRows) add(name object.Stamp) {
	r.names[r.next], r.next = name, (r.next+1)%len(r.names)
}

// close marks the entries whose rows have come early as applied. r may be nil.
func (r *earlyRows) close(a *register.Acceptor, entries []*wire.Entry) {
	if r == nil {
		return
	}
	for _, e := range entries {
		if e.Span != nil && slices.Contains(r.names[:], e.Stamp) {
			a.Applied(e.Stamp)
		}
	}
}
