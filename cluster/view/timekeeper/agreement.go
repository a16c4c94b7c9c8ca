package timekeeper

import (
	"cmp"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// Interval is how often Agreement.Due is to be called.
	Interval = 100 * time.Millisecond
	// AnswerWithin is how long a poll waits. A later answer says too little about the time.
	AnswerWithin = time.Second
	// StartPatience is how long a starting member polls for a majority before it guesses the time.
	StartPatience = 3 * time.Second

	// pause follows a poll that has changed nothing, unless the node has news. A node with a wrong clock polls that often.
	pause = time.Second
)

// Agreement is one member's part in finding the cluster's time. Its methods must not be called concurrently.
type Agreement struct {
	clock *hlc.Clock
	now   func() time.Duration // monotonic

	// guessAt is set by the first poll, because opening a large store can take longer than StartPatience.
	guessAt       time.Duration
	needed, ready bool
	// heard is how many answers the guess rests on. A guess by fewer answers would step forth and back with each lost message.
	heard int
	// disputed says that the present was confirmed until a member showed a much earlier one. The node keeps it, and waits for a majority.
	disputed bool

	open     bool // a poll is needed, even if this node's own times agree
	next     time.Duration
	wallLead int64        // against the monotonic clock, at the last poll
	refusals uint64       // of the clock, at the last poll
	era      object.EraID // at the last poll
	told     object.EraID // at the last poll that all members have answered. A node that outgrows a narrow era tells its idle peers
}

// NewAgreement returns the agreement of a node that starts. now reads its monotonic clock.
func NewAgreement(clock *hlc.Clock, now func() time.Duration) *Agreement {
	return &Agreement{clock: clock, now: now, ready: clock.Confirmed(), open: true}
}

// Need says that the node wants to serve. It guesses no time before that, because a guess can begin an era, and a node that its cluster
// refuses must be able to go back to its release.
func (a *Agreement) Need() { a.needed = true }

// Ready reports whether the node may take clients. It stays true. The node's time is a guess while its clock is not Confirmed.
func (a *Agreement) Ready() bool { return a.ready }

// Vote returns this node's vote.
func (a *Agreement) Vote() Vote { return voteAt(a.clock.Times()) }

// Hear takes the vote of a member that polls. If that member has another time, this node's time may be the wrong one.
func (a *Agreement) Hear(v Vote) {
	t := a.clock.Times()
	if v.Era > t.EraID || v.Confirmed && (!a.clock.Agree(v.Present, t.Present) || t.Lead-v.Lead > hlc.MaxOwnLead) {
		a.open = true
	}
}

// Due reports whether the node must poll now.
func (a *Agreement) Due() bool {
	t, refusals := a.clock.Times(), a.clock.Refusals()
	wallLead := t.WallAhead() + t.Shift
	stepped := !a.clock.Agree(wallLead, a.wallLead)
	if stepped {
		a.heard = 0
	}
	news := stepped || a.open || !t.Confirmed || refusals != a.refusals || t.EraID != a.era
	agrees := a.clock.AgreeFirmly(t.Wall, t.Present) && a.clock.Agree(t.Read, t.Present+t.Lead) && t.EraID == a.told
	if !news && (agrees || a.now() < a.next) {
		return false
	}
	a.open, a.refusals, a.wallLead, a.era = false, refusals, wallLead, t.EraID
	a.guessAt = cmp.Or(a.guessAt, a.now()+StartPatience)
	return true
}

// Decide ends a poll in a cluster of so many members, and steers the clock. It reports whether the present has moved.
func (a *Agreement) Decide(members int, answers []Answer) (moved bool) {
	if len(answers) >= members-1 {
		a.told = a.era
	}
	guesses := a.needed && a.now() >= a.guessAt && len(answers) >= a.heard
	if guesses {
		a.heard = len(answers)
	}
	steered := a.clock.Steer(func(t hlc.Times) (hlc.Target, bool) {
		target := verdict(a.votes(t, answers), members, a.clock.MaxSkew())
		a.disputed = (t.Confirmed || a.disputed) && !target.Confirmed
		moved = !a.clock.Agree(target.Time, t.Present) || target.Era > t.EraID
		return target, target.Confirmed || a.disputed || guesses
	})
	moved = moved && steered
	a.ready = a.ready || steered || guesses
	a.open, a.next = a.open || moved, a.now()+pause // the next poll announces the new time
	return moved
}

// votes returns the own vote and the timely answers, as of the times t.
func (a *Agreement) votes(t hlc.Times, answers []Answer) []Vote {
	now, votes := a.now(), []Vote{voteAt(t)}
	votes[0].Confirmed, votes[0].disputed = t.Confirmed || a.disputed, a.disputed
	for _, answer := range answers {
		if answer.Received-answer.Asked <= AnswerWithin && now-answer.Asked <= 2*AnswerWithin {
			votes = append(votes, answer.at(now, votes[0]))
		}
	}
	return votes
}
