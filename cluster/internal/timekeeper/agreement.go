package timekeeper

import (
	"cmp"
	"time"

	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// Interval is how often Agreement.Due is to be called.
	Interval = 100 * time.Millisecond
	// AnswerWithin is how long a poll waits. A later answer says too little about the time.
	AnswerWithin = time.Second
	// StartPatience is how long a starting member polls for a verdict before it takes its wall clock.
	StartPatience = 3 * time.Second

	// The pause between polls doubles up to maxPause while they change nothing.
	maxPause = 2 * time.Second
)

// Agreement is one member's part in finding the cluster's time. Its methods must not be called concurrently.
type Agreement struct {
	clock *hlc.Clock
	now   func() time.Duration // monotonic

	// guessAt is set by the first poll, because opening a large store can take longer than StartPatience.
	guessAt time.Duration

	ready, guessed, confirmed bool
	shift                     int64 // of the clock, when a poll confirmed its present

	open        bool // a poll is needed, even if this node's own times agree
	next, pause time.Duration
	wallLead    int64  // against the present, at the last poll
	refusals    uint64 // of the clock, at the last poll
}

// NewAgreement returns the agreement of a node that starts. now reads its monotonic clock. alone says that the node has no peers yet.
func NewAgreement(clock *hlc.Clock, now func() time.Duration, alone bool) *Agreement {
	t := clock.Times()
	return &Agreement{clock: clock, now: now, ready: alone || clock.Agree(t.Wall, t.Present), confirmed: alone, shift: t.Shift, open: true}
}

// Ready reports whether the node may take clients. It stays true.
func (a *Agreement) Ready() bool { return a.ready }

// Guessed reports whether the node runs with a time that it could not check at its start.
func (a *Agreement) Guessed() bool { return a.guessed }

// Vote returns this node's vote.
func (a *Agreement) Vote() Vote { return a.voteAt(a.clock.Times()) }

func (a *Agreement) voteAt(t hlc.Times) Vote {
	if t.Era == object.LastEra {
		t.Wall = max(t.Wall, t.Present) // the time cannot go back, so a starting member must join it
	}
	return Vote{Wall: t.Wall, Present: t.Present, Era: t.Era, Confirmed: a.confirmedAt(t)}
}

// confirmedAt is false again once the clock has taken a step on the word of a single peer, whose clock may be wrong too.
// It is also false while the clock cannot follow a verdict back.
func (a *Agreement) confirmedAt(t hlc.Times) bool {
	return a.confirmed && t.Lead == 0 && a.clock.Agree(t.Shift, a.shift)
}

// Hear takes the vote of a member that polls. If that member has another time, this node's time may be the wrong one.
func (a *Agreement) Hear(v Vote) {
	t := a.clock.Times()
	if v.Era > t.Era || v.Confirmed && !a.clock.Agree(v.Present, t.Present) {
		a.open = true
	}
}

// Due reports whether the node must poll now.
func (a *Agreement) Due() bool {
	t, refusals := a.clock.Times(), a.clock.Refusals()
	if !a.clock.Agree(t.Wall-t.Present, a.wallLead) {
		a.wallLead, a.next, a.pause = t.Wall-t.Present, 0, 0
	}
	a.open, a.refusals = a.open || refusals != a.refusals, refusals
	switch {
	case a.now() < a.next:
		return false
	case !a.open && a.confirmedAt(t) && a.clock.AgreeFirmly(t.Wall, t.Present) && a.clock.Agree(t.Read, t.Present):
		a.pause = 0
		return false
	}
	a.open, a.guessAt = false, cmp.Or(a.guessAt, a.now()+StartPatience)
	return true
}

// Decide ends a poll in a cluster of so many members, and sets the clock.
func (a *Agreement) Decide(members int, answers []Answer) {
	var era object.Era
	for _, answer := range answers {
		era = max(era, answer.Era)
	}
	moves := false
	settled := a.clock.Set(era, func(t hlc.Times) (int64, bool) {
		ms, decided := verdict(a.votes(t, answers), members)
		moves = !a.clock.Agree(ms, t.Present) || era > t.Era
		return ms, decided
	})
	switch {
	case settled:
		a.ready, a.guessed, a.confirmed, a.shift = true, false, true, a.clock.Times().Shift
	case !a.ready && a.now() >= a.guessAt:
		a.clock.Set(0, func(t hlc.Times) (int64, bool) { return t.Wall, t.Wall > t.Present })
		a.ready, a.guessed = true, true
	}
	if a.pause = min(max(2*a.pause, Interval), maxPause); !a.ready || settled && moves {
		a.pause = 0
	}
	a.next = a.now() + a.pause
	a.open = a.open || !settled || moves // the next poll announces the new time
}

// votes returns the own vote and the timely answers, as of the times t.
func (a *Agreement) votes(t hlc.Times, answers []Answer) []Vote {
	now, votes := a.now(), []Vote{a.voteAt(t)}
	for _, answer := range answers {
		if answer.Received-answer.Asked <= AnswerWithin && now-answer.Asked <= 2*AnswerWithin {
			votes = append(votes, answer.at(now, votes[0]))
		}
	}
	return votes
}
