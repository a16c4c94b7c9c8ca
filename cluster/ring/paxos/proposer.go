package paxos

import (
	"bytes"
	"fmt"
	"math/bits"
	"slices"

	"github.com/rondokv/rondo/internal/backoff"
	"github.com/rondokv/rondo/internal/invariants"
)

// phase is where a proposal stands.
type phase uint8

const (
	idle      phase = iota
	preparing       // phase 1: the proposer collects promises
	accepting       // phase 2: the value is fixed
)

// maxDoublings keeps shifts in range; RetryMax is the bound that matters.
const maxDoublings = 20

// proposal is the state of the proposer. It is not stored: after a restart the next ballot is above the promised one, and so
// above every ballot that this node began.
type proposal struct {
	phase    phase
	want     []byte // proposed by this node, if no value was accepted before
	value    []byte // accepting: the value of the ballot
	ballot   Ballot
	found    Ballot // preparing: the greatest accepted ballot among the promises; value is what it accepted
	answered uint8  // bit i: voter i has answered in this phase
	outbid   bool   // a voter has promised a later ballot
	round    uint64 // the greatest round in rejections
	waits    int    // number of waits that ran out
	at       Time   // when the present wait runs out
}

// Propose begins a ballot for value. If a ballot is under way, value is used for the next one that is free to choose. The
// register may be decided with another value, so the caller must check the result.
func (r *Register) Propose(now Time, value []byte) error {
	if len(value) == 0 || len(value) > MaxValue {
		return fmt.Errorf("%w: %d bytes", ErrValue, len(value))
	}
	if r.state.Decided {
		return nil
	}
	r.proposal.want = value
	if r.proposal.phase == idle {
		r.begin(now)
	}
	return nil
}

// Withdraw ends a proposal. Its value may still be accepted and decided, also through other proposers.
func (r *Register) Withdraw() { r.proposal = proposal{} }

// NextTimer returns when Tick has something to do; false if no timer is running.
func (r *Register) NextTimer() (Time, bool) { return r.proposal.at, r.proposal.phase != idle }

// Tick does what is due. When the wait of a proposer has run out, it asks the silent voters again or, if it was outbid, begins a
// later ballot. Calling Tick early or twice does no harm.
func (r *Register) Tick(now Time) {
	p := &r.proposal
	if p.phase == idle || now < p.at {
		return
	}
	p.waits = min(p.waits+1, maxDoublings)
	if p.outbid || r.state.Promised != p.ballot {
		r.begin(now)
		return
	}
	r.stats.Resent++
	r.ask()
	p.at = now + r.wait()
}

// begin starts phase 1 under a ballot that was never used.
//
// Invariant: this node has durably promised every ballot that it began, before the first Prepare left. (This includes a node that
// is no voter, whose promise has no other effect.) So no round above the promised one was ever used here, in any life.
func (r *Register) begin(now Time) {
	if invariants.Enabled {
		defer r.state.assertSince(r.state)
	}
	p := &r.proposal
	round := max(r.state.Promised.Round, p.round) + 1
	p.at = now + r.wait()
	p.phase, p.answered, p.outbid, p.ballot, p.found, p.value = preparing, 0, false, Ballot{}, Ballot{}, nil
	if round > MaxRound {
		return // only possible after a fault; no ballot may wrap around
	}
	p.ballot = Ballot{Round: round, Node: r.cfg.Self}
	r.state.Promised, r.changed = p.ballot, true
	r.stats.Ballots++
	r.ask()
	if r.me >= 0 {
		r.promised(r.me, r.state.Accepted, r.state.Value)
	}
}

// ask sends the phase's request to the voters that have not answered it.
func (r *Register) ask() {
	p := &r.proposal
	m := Message{Kind: Prepare, Ballot: p.ballot}
	if p.phase == accepting {
		m.Kind, m.Value = Accept, p.value
	}
	for i, v := range r.cfg.Voters {
		if i != r.me && p.answered&(1<<i) == 0 {
			m.To = v
			r.send(m)
		}
	}
}

// answer handles a voter's reply to this node's ballot. Replies to earlier ballots and phases are ignored.
func (r *Register) answer(now Time, m *Message) error {
	voter := slices.Index(r.cfg.Voters, m.From)
	if voter < 0 {
		return ErrNotVoter
	}
	p := &r.proposal
	if p.phase == idle || m.Ballot != p.ballot {
		return nil
	}
	switch {
	case m.Kind == Promise && p.phase == preparing:
		if !m.AcceptedBallot.IsZero() && m.AcceptedBallot == p.found && !bytes.Equal(m.Value, p.value) {
			return ErrConflict
		}
		r.promised(voter, m.AcceptedBallot, m.Value)
	case m.Kind == Accepted && p.phase == accepting:
		r.accepted(voter)
	case m.Kind == Reject:
		r.rejected(now, m.Promised)
	}
	return nil
}

// promised counts a promise. With a majority the value is fixed. If any of them has accepted a value, it is that of the greatest
// ballot among the promises, since that one may be decided. Otherwise it is the proposer's own.
func (r *Register) promised(voter int, accepted Ballot, value []byte) {
	p := &r.proposal
	if p.answered&(1<<voter) != 0 {
		return
	}
	p.answered |= 1 << voter
	if p.found.Less(accepted) {
		p.found, p.value = accepted, value
	}
	if !r.majority() {
		return
	}
	if p.found.IsZero() {
		p.value = p.want
	}
	p.phase, p.answered = accepting, 0
	r.ask()
	if r.me >= 0 && r.state.Promised == p.ballot {
		r.state.Accepted, r.state.Value, r.changed = p.ballot, p.value, true
		r.accepted(r.me)
	}
}

// accepted counts an acceptance. When a majority has accepted one ballot, its value is decided, and all voters are told.
func (r *Register) accepted(voter int) {
	p := &r.proposal
	p.answered |= 1 << voter
	if !r.majority() {
		return
	}
	value := p.value
	r.mustLearn(value)
	for i, v := range r.cfg.Voters {
		if i != r.me {
			r.send(Message{Kind: Decided, To: v, Value: value})
		}
	}
}

// mustLearn records a value that this node itself found to be decided. A decided register has no proposal, so there is no
// conflict.
func (r *Register) mustLearn(value []byte) {
	if err := r.learn(value); err != nil {
		panic("paxos: a proposal at a decided register")
	}
}

// rejected records that a voter has promised a later ballot. The present one may still reach its majority until the wait runs
// out.
func (r *Register) rejected(now Time, promised Ballot) {
	p := &r.proposal
	p.round = max(p.round, promised.Round)
	if !p.outbid {
		p.outbid = true
		r.stats.Outbid++
		p.at = now + r.wait()
	}
}

func (r *Register) majority() bool {
	return bits.OnesCount8(r.proposal.answered) > len(r.cfg.Voters)/2
}

// wait returns how long to wait for answers, or until the next ballot. It doubles each time that a wait ran out, and is drawn
// from half of that to one and a half. So of proposers that outbid each other one soon has enough time to finish.
func (r *Register) wait() Time {
	pauses := backoff.Doubling[Time]{First: r.cfg.Retry, Longest: r.cfg.RetryMax}
	d := max(pauses.Doubled(r.proposal.waits), 2)
	return d/2 + Time(r.rng.Int64N(int64(d)))
}
