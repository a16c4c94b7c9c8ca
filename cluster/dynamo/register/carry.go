package register

import (
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
)

// Carry adds an entry in a version that has no round. Another node carries that version to an owner, and counts the votes. The rounds in
// flight keep their versions, staged entries stay staged, and the next round has the entry too.
//
// It returns all entries of the version, and the version as the owner needs it beside the new entry. REQUIRES: Leads, and the register has
// room for the entry.
func (p *Proposer) Carry(e *wire.Entry, owner int) (added *Proposal, all []*wire.Entry, v *wire.Carried) {
	p.issued++
	v = &wire.Carried{Version: wire.RegisterVersion{Ballot: p.ballot, Number: p.issued}}
	all = make([]*wire.Entry, 0, len(p.proposals)+1)
	for _, o := range p.proposals {
		switch {
		case o.since == 0:
			continue
		case p.holds[owner] >= o.since:
			v.Kept = append(v.Kept, o.Stamp)
		default:
			v.Entries = append(v.Entries, o.Entry)
		}
		all = append(all, o.Entry)
	}
	added = &Proposal{Entry: e, State: Proposed, carried: true, since: p.issued, round: p.begun + 1, size: e.Size()}
	p.proposals, p.bytes, p.changed = append(p.proposals, added), p.bytes+added.size, true
	return added, append(all, e), v
}

// InRound reports whether the latest round has an entry that is not dropped.
func (p *Proposer) InRound(e *Proposal) bool { return e.since != 0 && e.round <= p.begun }

// Uncounted reports whether the register has a carried entry that a majority may lack.
func (p *Proposer) Uncounted() bool { return slices.ContainsFunc(p.proposals, (*Proposal).uncounted) }

// CountCarried asks for a round if only their carriers know the votes for some entries.
func (p *Proposer) CountCarried() {
	if slices.ContainsFunc(p.proposals, func(e *Proposal) bool { return e.uncounted() && !p.InRound(e) }) {
		p.Confirm()
	}
}

func (e *Proposal) uncounted() bool { return e.carried && e.State == Proposed }

// Decide records that the entry's transaction over several slots is committed. That proves a majority for a carried entry.
func (e *Proposal) Decide() {
	e.Decided = true
	if e.uncounted() {
		e.State = Committed
	}
}
