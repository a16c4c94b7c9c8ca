package register

import (
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/internal/invariants"
)

// assertSince checks an acceptor after a change, given its promise and its version before that change.
func (a *Acceptor) assertSince(promised wire.Ballot, version wire.RegisterVersion) {
	invariants.Assert(a.promised.Compare(promised) >= 0, "register: a promise has fallen")
	invariants.Assert(a.version.Compare(version) >= 0, "register: a version has gone back")
	invariants.Assert(a.version == version || a.version.Ballot.Compare(a.promised) <= 0, "register: a version is above the promise")
	invariants.Assert(len(a.states) == len(a.entries), "register: an entry has no state")
	open, keys, set := 0, 0, finder{entries: a.open.entries}
	for i, e := range a.entries {
		invariants.Assert(a.states[i].applied == (set.find(e.Stamp) < 0), "register: an entry must lock its keys exactly until it is applied")
		if !a.states[i].applied {
			open, keys = open+1, keys+len(e.Keys)
		}
	}
	invariants.Assert(open == len(a.open.entries) && keys == a.open.keys, "register: a dropped entry locks keys")
}

// assertProgress checks that no entry is further than the votes allow.
func (p *Proposer) assertProgress() {
	invariants.Assert(p.ended <= p.begun, "register: a round has ended before it began")
	invariants.Assert(p.ended <= 1 || p.won(p.ended), "register: a round has ended without a majority")
	size := 0
	for _, e := range p.proposals {
		size += e.size
		chosen := e.since != 0 && e.round <= p.ended || e.carried && e.Decided
		invariants.Assert(e.State < Committed || chosen, "register: an entry is committed or applied, but no majority has it")
		invariants.Assert(e.State < Applied || !e.Undecided(), "register: a prepared entry is applied before its decision")
		invariants.Assert(e.State == Applied || !e.Spread, "register: an entry is spread before it is applied")
	}
	invariants.Assert(size == p.bytes, "register: the size of the entries is wrong")
}
