package replog

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/wire"
)

// A confirmation proves that a replica has every entry that was committed when a read began. Such an entry is at a majority, so one of the
// answers of any majority has it. No leader is needed:
//
//	asked ── a majority has answered ─┬─ an answer has a higher log ──> failed
//	                                  └─ held ── the partition's entries are handed over ──> current

const (
	// hedgeAfter is how long a question waits before it goes to all replicas.
	hedgeAfter = 10 * timing.Millisecond
	// longestHold is how long a follower waits for the commit of a read's entries. The read then goes to the leader, or causes a takeover.
	longestHold = 20 * timing.Millisecond
)

// rounds are the confirmations of a replica. They are numbered, and the answer to a question also answers all earlier questions.
type rounds struct {
	asked   uint64   // the latest question
	waiters []waiter // by round
	held    []waiter

	waitingSince, hedgeAt timing.Time // of the oldest waiter; 0: none
}

type waiter struct {
	port  *Port
	round uint64

	// Set when it is held:
	index   uint64 // of the partition's latest entry
	doubted bool
	until   timing.Time
}

// Confirm returns the number of a confirmation that begins after this call. The partition gets News when it has ended.
func (p *Port) Confirm() uint64 {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if next := l.rounds.asked + 1; p.round != next {
		p.round = next
		l.rounds.waiters = append(l.rounds.waiters, waiter{port: p, round: next})
		l.wake()
	}
	return p.round
}

// confirm ends the confirmations that have their answers, and asks for the next.
func (l *Log) confirm(now timing.Time) {
	r := &l.rounds
	if len(r.waiters) > 0 {
		l.endRounds(now)
	}
	if len(r.held) > 0 {
		l.releaseHeld(now)
	}
	if len(r.waiters) == 0 {
		return
	}
	if r.waitingSince == 0 {
		r.waitingSince, r.hedgeAt = now, now+hedgeAfter
	}
	switch {
	case now >= r.hedgeAt:
		r.hedgeAt = now + timing.RepeatPause(hedgeAfter, min(now-r.waitingSince, CheckInterval))
		l.poll(len(l.peers))
	case r.waiters[len(r.waiters)-1].round > r.asked:
		l.poll(l.majority - 1)
	}
	l.wakeAt(r.hedgeAt)
}

// poll sends the next question to so many live replicas. The leader comes first, because its answer follows its frames on the same link.
func (l *Log) poll(count int) {
	l.rounds.asked++
	m, leader := &wire.Poll{Header: l.header(l.rounds.asked)}, l.leader()
	const (
		ofLeader = iota
		healthy
		sick
	)
	for rank := ofLeader; rank <= sick; rank++ {
		for i := 0; i < len(l.peers) && count > 0; i++ {
			p := &l.peers[i]
			state, its := l.host.Peer(p.id), healthy
			if state.Sick() || p.report.Lost {
				its = sick
			} else if p.id == leader {
				its = ofLeader
			}
			if state.Alive && its == rank {
				l.send(p.id, m)
				count--
			}
		}
	}
}

// endRounds holds or fails the waiters of the rounds that a majority has answered.
func (l *Log) endRounds(now timing.Time) {
	r := &l.rounds
	answered := l.ofMajority(r.asked, func(p *peer) uint64 { return p.answered })
	n := 0
	for n < len(r.waiters) && r.waiters[n].round <= answered {
		n++
	}
	if n == 0 {
		return
	}
	current, own := !l.lost, l.tail.position(l.tail.last())
	for i := range l.peers {
		if p := &l.peers[i]; p.answered >= answered {
			current = current && !p.report.Lost && p.report.Last.Compare(own) <= 0
		}
	}
	for _, w := range r.waiters[:n] {
		if !current {
			w.port.tell(News{Round: w.round})
			continue
		}
		w.index, w.until = w.port.last, now+longestHold
		for i := range l.peers {
			p := &l.peers[i]
			w.doubted = w.doubted || p.answered >= answered && w.port.isIn(p.report.Incomplete)
		}
		r.held = append(r.held, w)
	}
	r.waiters, r.waitingSince = slices.Delete(r.waiters, 0, n), 0
}

func (l *Log) releaseHeld(now timing.Time) {
	r := &l.rounds
	r.held = slices.DeleteFunc(r.held, func(w waiter) bool {
		switch {
		case w.index <= l.merges.handed:
			w.port.tell(News{Round: w.round, Current: true, Doubted: w.doubted})
		case l.leading != nil:
			return false
		case now < w.until:
			l.wakeAt(w.until)
			return false
		default:
			w.port.tell(News{Round: w.round})
		}
		return true
	})
}

// failHeldReads ends the confirmations that wait for entries which may never be committed.
func (l *Log) failHeldReads() {
	for _, w := range l.rounds.held {
		w.port.tell(News{Round: w.round})
	}
	l.rounds.held = nil
}

// failReads ends all confirmations, because no majority is alive.
func (l *Log) failReads() {
	r := &l.rounds
	r.held, r.waiters = append(r.held, r.waiters...), nil
	r.asked++
	r.waitingSince = 0
	l.failHeldReads()
}
