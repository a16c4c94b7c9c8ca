package register

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/invariants"
)

// Proposer is a leader in one ballot. Owners are named by their index. The leader is one of them, and votes through its own Acceptor.
//
// It works in rounds. Round 1 is the Prepare. Each later round is an Accept, and carries the whole version, so a vote counts for all earlier
// rounds too. The driver discards the Proposer when an owner shows a higher promise, or when the owners change.
type Proposer struct {
	ballot wire.Ballot
	votes  quorum.Tally // the rule of a majority; while preparing, the promises
	voted  []uint64     // by owner: the latest round in which it has voted
	holds  []uint64     // by owner: the number of the latest version that it has acknowledged

	adopted   wire.RegisterVersion // the highest version among the promises so far
	proposals []*Proposal          // the entries of the next version
	sent      []*Proposal          // the entries of the latest version
	number    uint64               // of the latest version
	issued    uint64               // the highest number of any version. Only this field counts the versions of Carry
	sync      bool                 // the latest version must be synced
	linear    bool                 // it has a LINEAR entry
	sentBytes int                  // of sent
	bytes     int                  // of proposals

	begun, ended uint64 // rounds, the Prepare among them
	wanted       bool   // somebody waits for the next round
	changed      bool   // proposals differs from sent

	fences      bool   // the next version is fenced
	fencedSince uint64 // the number from which all versions up to the latest are fenced; 0: the latest is not
	fenced      uint64 // a bit for each owner that has acknowledged such a version since Fence
}

// State is how far an entry is.
type State uint8

// The states, in their order.
const (
	Staged    State = iota // only the leader's memory has the entry
	Proposed               // owners may have it
	Committed              // a majority has it
	Applied                // the leader has stored its rows, and sends them to the owners
)

// Proposal is an entry at the leader.
type Proposal struct {
	*wire.Entry
	State   State
	Adopted bool   // an earlier ballot has proposed it
	Op      uint64 // the driver's name of the operation that waits for it; 0: none
	Offer   uint64 // the driver's name of the first decisive round that has had it; 0: none
	Spread  bool   // a majority has stored its rows
	// Decided, of a prepared entry, says that its transaction is committed. Forgotten, of a decision, says that nobody will ask for it.
	Decided, Forgotten bool

	carried bool   // see Carry
	since   uint64 // the number of the first version that has it
	round   uint64 // the first round that has it
	size    int
}

// Undecided reports whether the entry is prepared, and must not be applied yet.
func (e *Proposal) Undecided() bool { return e.Prepared() && !e.Decided }

// Done reports whether the entry may be dropped.
func (e *Proposal) Done() bool { return e.Spread && (e.Span == nil || e.Prepared() || e.Forgotten) }

// NewProposer begins a ballot with its Prepare.
func NewProposer(b wire.Ballot, owners []quorum.Node) (*Proposer, error) {
	p := &Proposer{ballot: b, voted: make([]uint64, len(owners)), holds: make([]uint64, len(owners)), begun: 1}
	return p, p.votes.Start(quorum.Requirement{Choice: quorum.Choice{Level: quorum.Quorum}, Nodes: owners})
}

// Ballot returns the proposer's ballot.
func (p *Proposer) Ballot() wire.Ballot { return p.ballot }

// First reports whether the promises have shown no version. Then no earlier ballot has committed anything. REQUIRES: not Preparing.
func (p *Proposer) First() bool { return p.adopted == wire.RegisterVersion{} }

// Preparing reports whether promises are missing.
func (p *Proposer) Preparing() bool { return p.ended == 0 }

// InFlight reports whether a round waits for votes.
func (p *Proposer) InFlight() bool { return p.begun > p.ended }

// Voted reports whether an owner has voted in the latest round.
func (p *Proposer) Voted(owner int) bool { return p.voted[owner] == p.begun }

// Round returns the number of the latest round.
func (p *Proposer) Round() uint64 { return p.begun }

// Introduces reports whether the latest round is the first that has an entry.
func (p *Proposer) Introduces(e *Proposal) bool { return e.round == p.begun }

// Light reports whether the latest version has neither a LINEAR entry nor more than so many bytes, and follows the adoption.
func (p *Proposer) Light(bytes int) bool { return !p.linear && p.sentBytes <= bytes && p.Leads() }

// Leads reports whether the leader may evaluate operations. Then all transactions of earlier ballots are aborted, in its own rows, or in the
// rows of a majority. The exception is prepared entries, whose keys the leader has to keep locked.
func (p *Proposer) Leads() bool {
	return p.ended > 1 && !slices.ContainsFunc(p.proposals, func(e *Proposal) bool { return e.Adopted && e.State != Applied && !e.Prepared() })
}

// Promised counts an owner's promise of this ballot.
func (p *Proposer) Promised(owner int, m *wire.Promise) {
	if !p.Preparing() {
		return
	}
	if m.Version.Compare(p.adopted) > 0 {
		p.adopted, p.proposals, p.bytes = m.Version, nil, 0
		for _, e := range m.Entries {
			size := e.Size()
			p.proposals, p.bytes = append(p.proposals, &Proposal{Entry: e, State: Proposed, Adopted: true, size: size}), p.bytes+size
		}
	}
	p.voted[owner] = p.begun
	if p.votes.Ack(owner) == quorum.Won {
		p.ended, p.changed, p.wanted = 1, true, true
	}
}

// Add stages an entry for the next round. It returns false if the register would have more than limit bytes. REQUIRES: Leads.
func (p *Proposer) Add(e *wire.Entry, op uint64, limit int) bool {
	if invariants.Enabled {
		invariants.Assert(p.Leads(), "register: an entry is added before the adoption has ended")
	}
	size := e.Size()
	if len(p.proposals) > 0 && p.bytes+size > limit || len(p.proposals) == wire.MaxEntries {
		return false
	}
	p.proposals, p.bytes = append(p.proposals, &Proposal{Entry: e, Op: op, size: size}), p.bytes+size
	p.changed, p.wanted = true, true
	return true
}

// Drop leaves an entry out of the next version. REQUIRES: it is Done, or its transaction is aborted.
func (p *Proposer) Drop(name object.Stamp) {
	if i := slices.IndexFunc(p.proposals, func(e *Proposal) bool { return e.Stamp == name }); i >= 0 {
		if invariants.Enabled {
			e := p.proposals[i]
			invariants.Assert(e.Done() || e.Undecided(), "register: an entry is dropped before a majority has its rows")
		}
		p.bytes -= p.proposals[i].size
		p.proposals = slices.Delete(p.proposals, i, i+1)
	}
	p.changed = true
}

// Proposals returns the entries that are not dropped. The caller may advance a committed one to Applied.
func (p *Proposer) Proposals() []*Proposal { return p.proposals }

// Bytes returns the size of the entries that are not dropped.
func (p *Proposer) Bytes() int { return p.bytes }

// FindSpan returns the entry of a slot in a transaction over several slots; nil if there is none.
func (p *Proposer) FindSpan(id object.Stamp, slot object.Slot) *Proposal {
	if i := slices.IndexFunc(p.proposals, func(e *Proposal) bool { return e.Span != nil && e.Span.ID == id && e.Slot == slot }); i >= 0 {
		return p.proposals[i]
	}
	return nil
}

// Confirm asks for a round that begins after this call, and returns its number for Confirmed.
func (p *Proposer) Confirm() (round uint64) {
	p.wanted = true
	return p.begun + 1
}

// Confirmed reports whether a majority has acknowledged a round. So no higher ballot had committed anything when that round began.
func (p *Proposer) Confirmed(round uint64) bool { return p.ended >= round }

// Due reports whether the driver should call Begin. A round that would only drop entries is not due by itself.
func (p *Proposer) Due() bool { return p.wanted && !p.InFlight() }

// DueWithin is Due for a driver that lets several rounds be in flight. REQUIRES: the latest version is Light.
func (p *Proposer) DueWithin(rounds int) bool { return p.wanted && int(p.begun-p.ended) < rounds }

// Begin begins the next round. REQUIRES: Due or DueWithin.
func (p *Proposer) Begin() {
	if invariants.Enabled {
		invariants.Assert(!p.Preparing(), "register: an Accept begins before the promises of a majority")
		p.assertProgress()
	}
	p.begun++
	p.wanted = false
	if !p.changed {
		return
	}
	p.issued++
	p.number = p.issued
	if !p.fences {
		p.fencedSince = 0
	} else if p.fencedSince == 0 {
		p.fencedSince = p.number
	}
	clear(p.sent)
	p.sent, p.sentBytes = append(p.sent[:0], p.proposals...), p.bytes
	p.changed, p.sync, p.linear = false, p.number == 1, false
	for _, e := range p.sent {
		p.linear = p.linear || e.Linear
		if e.since == 0 {
			e.since, e.State, p.sync = p.number, Proposed, p.sync || e.Linear
			e.round = p.begun
		}
	}
}

// Accept returns the body of the latest round's message to an owner.
func (p *Proposer) Accept(owner int) *wire.Accept {
	m := &wire.Accept{Version: wire.RegisterVersion{Ballot: p.ballot, Number: p.number}, Sync: p.sync, Fenced: p.fencedSince != 0}
	for i, e := range p.sent {
		if p.holds[owner] >= e.since {
			m.Kept = append(slices.Grow(m.Kept, len(p.sent)-i), e.Stamp)
		} else {
			m.Entries = append(m.Entries, e.Entry)
		}
	}
	return m
}

// Holds records the number of a version that an owner has acknowledged, in any round. With 0 the owner gets all entries again.
func (p *Proposer) Holds(owner int, number uint64) {
	p.holds[owner] = number
	if p.fences && p.fencedSince != 0 && number >= p.fencedSince {
		p.fenced |= 1 << owner
	}
}

// Fence sets whether the next versions are fenced: see wire.Accept.Fenced. A change asks for a round.
func (p *Proposer) Fence(on bool) {
	if on != p.fences {
		p.fences, p.fenced, p.changed, p.wanted = on, 0, true, true
	}
}

// RenewFence lets only the acks of a new version count for the fence. An owner that restarts has lost its fence.
func (p *Proposer) RenewFence() {
	if p.fencedSince != 0 {
		p.fencedSince, p.fenced, p.changed, p.wanted = p.issued+1, 0, true, true
	}
}

// Fenced reports whether an owner has acknowledged the present fence.
func (p *Proposer) Fenced(owner int) bool { return p.fenced>>owner&1 != 0 }

// AwaitsDecision reports whether an owner holds the latest version, and that version must stay because an entry is Undecided.
func (p *Proposer) AwaitsDecision(owner int) bool {
	return p.Leads() && !p.changed && p.holds[owner] == p.number && slices.ContainsFunc(p.proposals, (*Proposal).Undecided)
}

// Accepted counts an owner's ack of the latest round.
func (p *Proposer) Accepted(owner int) { p.AcceptedIn(owner, p.begun) }

// AcceptedIn counts an owner's ack of a round.
func (p *Proposer) AcceptedIn(owner int, round uint64) {
	if p.Preparing() {
		return
	}
	if invariants.Enabled {
		defer p.assertProgress()
	}
	p.voted[owner] = max(p.voted[owner], round)
	for p.ended < round && p.won(p.ended+1) {
		p.ended++
	}
	for _, e := range p.sent {
		if e.round <= p.ended {
			e.State = max(e.State, Committed)
		}
	}
}

// won reports whether a majority has voted in a round or a later one.
func (p *Proposer) won(round uint64) bool {
	p.votes.Restart()
	for owner, latest := range p.voted {
		if latest >= round && p.votes.Ack(owner) == quorum.Won {
			return true
		}
	}
	return false
}
