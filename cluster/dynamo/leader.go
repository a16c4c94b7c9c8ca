package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/register"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// dropAfter is how long dropped entries wait for a version that is needed anyway. Above maxIdleBytes they wait for dropSoonAfter.
	dropAfter, dropSoonAfter = 10_000 * Millisecond, 100 * Millisecond
	maxIdleBytes             = 16 << 10
	// maxRounds is how many Accepts may be in flight. Each repeats the entries that its receiver has not acknowledged.
	maxRounds = 4
	// A leader whose ballot has ended waits for a random time before it takes the next one. The limit of that time doubles from the first
	// value to the second, so that one of two rivals gets its work done.
	firstBackoff, longestBackoff = 2 * Millisecond, 128 * Millisecond
	// calmAfter is how long after the end of a ballot the limit is the first one again.
	calmAfter = 1000 * Millisecond
	// prepareTimeout is how long promises are awaited. A live owner gives none while its register is damaged.
	prepareTimeout = 2000 * Millisecond
)

// leader drives this node's ballots in the partition's register: it sends the rounds of a register.Proposer, repeats them, and counts the
// votes. It knows no operation.
type leader struct {
	*env
	proposer *register.Proposer // nil: this node has no ballot
	follower follower
	voter    *voter
	hints    *hintStore

	highest wire.Ballot       // the highest promise that other owners have shown
	rounds  [maxRounds]uint64 // the names of the latest rounds in messages, the latest first
	begunAt Time              // of the latest round
	againAt Time              // when that round is repeated
	unsent  bool              // that round waits for this node's vote, to be decisive
	slow    bool              // this node's latest vote has taken longer than its voteTime
	toAll   bool              // the next round spares no owner, since one may wait for it to drop its entries
	spares  bool              // the latest round leaves out impaired owners, until it is repeated
	dropped int               // bytes of the entries that were dropped since that round
	dropAt  Time              // when a round is begun for dropped entries; 0: none waits

	takenAt Time // of the ballot
	retryAt Time // no ballot begins before
	backoff Time
}

// follower is the role that works under a leader's ballots.
type follower interface {
	// kick asks for a step, since the ballot has got further.
	kick()
	// offer sends the latest round as a decisive one.
	offer(now Time, h wire.Header)
	// ballotEnded is called with the proposer of a ballot that has ended. If err is not nil, the store has refused a batch.
	ballotEnded(p *register.Proposer, err error)
}

// leads reports whether operations may be evaluated under a ballot.
func (l *leader) leads() bool { return l.proposer != nil && l.proposer.Leads() }

// holds reports whether a ballot is the one that this node leads with.
func (l *leader) holds(b wire.Ballot) bool { return l.proposer != nil && l.proposer.Ballot() == b }

// majority reports whether some owners are a majority of both lists. nodes are the owners, and may be followed by fallbacks.
func majority(nodes []quorum.Node, among func(i int) bool) bool {
	var t quorum.Tally
	if t.Start(quorum.Requirement{Choice: quorum.Choice{Level: quorum.Quorum}, Nodes: nodes}) != nil {
		return false
	}
	for i := range nodes {
		if among(i) {
			t.Ack(i)
		}
	}
	return t.Verdict() == quorum.Won
}

func (l *leader) reaches(owner int) bool {
	return owner == l.place.self || l.host.Alive(l.place.ids[owner])
}

// mayWin reports whether this node is on the list and has its register, and a majority seems to be alive.
func (l *leader) mayWin() bool {
	return l.place.leads() && l.voter.lost == nil && majority(l.place.replicas, l.reaches)
}

// prepare takes a new ballot, unless it is too early. REQUIRES: mayWin, and no ballot.
func (l *leader) prepare(now Time) {
	if now < l.retryAt {
		l.agenda.wake(l.retryAt)
		return
	}
	b := wire.Ballot{Counter: max(l.highest.Counter, l.voter.promised().Counter) + 1, Node: l.opts.ID, Inc: l.opts.Inc}
	p, err := register.NewProposer(b, l.place.replicas)
	if err != nil {
		panic("dynamo: no majority of the owners is defined: " + err.Error())
	}
	l.stats.Ballots++
	l.voter.led = true
	l.proposer, l.highest, l.dropAt, l.takenAt = p, b, 0, now
	l.voter.store(l.voter.need().Prepare(b))
	l.rounds = [maxRounds]uint64{}
	l.beginRound(now)
}

// light reports whether the latest round may be decisive, and may be overlapped by the next round. A long message can be overtaken.
func (l *leader) light() bool { return l.proposer.Light(l.opts.Limits.LongBytes) }

// due reports whether the next Accept is to begin.
func (l *leader) due() bool {
	return l.proposer.Due() || !l.unsent && l.proposer.DueWithin(maxRounds) && l.light()
}

// propose begins the next Accept. REQUIRES: due.
func (l *leader) propose(now Time) {
	l.proposer.Begin()
	l.dropAt, l.dropped = 0, 0
	m := l.proposer.Accept(l.place.self)
	m.HLC = l.host.Now()
	reply := l.voter.accept(now, m)
	if reply.Status != wire.StatusOK || reply.Promised != m.Version.Ballot {
		l.end(now, nil)
		return
	}
	l.proposer.Holds(l.place.self, reply.Number)
	l.beginRound(now)
}

// beginRound sends a round that this node's own acceptor has taken. Its own vote counts once that is durable, and a decisive round
// leaves only then. Rows in a decisive round would bypass the sequencer, so there is no such round during a long write.
func (l *leader) beginRound(now Time) {
	l.out.undo.round = now
	copy(l.rounds[1:], l.rounds[:])
	l.rounds[0], l.begunAt = l.out.nextID(), now
	l.spares, l.toAll = !l.toAll, false
	l.unsent = l.place.twoDecide() && l.light() && !l.slow && l.out.order == nil
	if l.unsent {
		l.againAt = now + voteTime(l.proposer)
		l.agenda.wake(l.againAt)
	} else {
		l.ask(now)
	}
	if l.out.applied > l.out.durable {
		l.out.hold(l.out.applied, held{waiter: l, token: l.rounds[0]})
		return
	}
	l.onDurable(now, l.rounds[0])
}

// ask sends the latest round to the live owners that have not voted. It is not decisive.
func (l *leader) ask(now Time) {
	wait := voteTime(l.proposer)
	h := l.out.header(l.rounds[0], 0)
	l.unsent = false
	for i, id := range l.place.ids {
		switch {
		case i == l.place.self || l.proposer.Voted(i) || !l.asks(id):
		case l.proposer.Preparing():
			wait = voteAgainAfter + l.promiseTime()
			l.out.send(id, &wire.Prepare{Header: h, Ballot: l.proposer.Ballot()})
		default:
			m := l.proposer.Accept(i)
			m.Header, wait = h, max(wait, voteAgainAfter+WorkOf(m).Time())
			l.out.send(id, m)
		}
	}
	l.againAt = now + repeatPause(wait, now-l.begunAt)
	l.agenda.wake(l.againAt)
}

// asks reports whether another owner is sent the latest round.
func (l *leader) asks(id object.NodeID) bool {
	return l.host.Alive(id) && (!l.spares || !l.hints.spares(id))
}

// promiseTime estimates how much longer promises take because of the entries that they carry. Each repeated Prepare gets them all again.
func (l *leader) promiseTime() Time { return workOfEntries(l.voter.entries()).Time() }

// peerDown repeats a large or old round early, since a link that goes down loses its messages.
func (l *leader) peerDown(now Time) {
	if l.proposer != nil && l.proposer.InFlight() && l.againAt > now+voteAgainAfter {
		l.againAt = now + voteAgainAfter
		l.agenda.wake(l.againAt)
	}
}

// roundOf returns the proposer's number of a recent round; 0 for any other name.
func (l *leader) roundOf(name uint64) uint64 {
	if back := slices.Index(l.rounds[:], name); back >= 0 && name != 0 && l.proposer != nil {
		return l.proposer.Round() - uint64(back)
	}
	return 0
}

// onDurable counts this node's own vote in a round.
func (l *leader) onDurable(now Time, name uint64) {
	switch round := l.roundOf(name); {
	case round == 0:
		return
	case l.proposer.Preparing():
		l.proposer.Promised(l.place.self, l.voter.need().Promise())
	default:
		l.proposer.AcceptedIn(l.place.self, round)
	}
	if name == l.rounds[0] {
		l.slow = now-l.begunAt > voteTime(l.proposer)
		if l.unsent {
			l.unsent, l.againAt = false, now+voteTime(l.proposer)
			l.follower.offer(now, l.out.header(name, 0))
		}
	}
	l.follower.kick()
}

// voterOf returns the index of the owner that has sent a vote, or -1 if the vote does not count. A higher promise ends the ballot.
func (l *leader) voterOf(now Time, from object.NodeID, h *wire.Header, s wire.Status, promised wire.Ballot) int {
	if l.proposer == nil || h.Asker != l.opts.Inc || l.out.outdated(from, h, s) {
		return -1
	}
	if l.outranked(now, promised); l.proposer == nil {
		return -1
	}
	return slices.Index(l.place.ids, from)
}

func (l *leader) receivePromise(now Time, from object.NodeID, m *wire.Promise) {
	i := l.voterOf(now, from, &m.Header, m.Status, m.Promised)
	if i >= 0 && m.ID == l.rounds[0] && m.Status == wire.StatusOK && l.holds(m.Promised) {
		l.proposer.Promised(i, m)
		l.follower.kick()
	}
}

func (l *leader) receiveAccepted(now Time, from object.NodeID, m *wire.Accepted) {
	switch i := l.voterOf(now, from, &m.Header, m.Status, m.Promised); {
	case i < 0:
	case m.Status == wire.StatusUnable:
		l.proposer.Holds(i, 0)
	case m.Status == wire.StatusOK && l.holds(m.Promised):
		l.proposer.Holds(i, m.Number)
		if round := l.roundOf(m.ID); !l.proposer.Confirmed(round) {
			l.proposer.AcceptedIn(i, round)
			l.follower.kick()
		}
	}
}

// outranked ends the ballot if an owner has promised a higher one.
func (l *leader) outranked(now Time, promised wire.Ballot) {
	if promised.Compare(l.highest) > 0 {
		l.highest = promised
		l.end(now, nil)
	}
}

// end gives up the ballot. Its entries are left to the next ballot, of this node or another.
func (l *leader) end(now Time, err error) {
	p := l.proposer
	if p == nil {
		return
	}
	if now > l.retryAt+calmAfter {
		l.backoff = 0
	}
	l.backoff = min(max(2*l.backoff, firstBackoff), longestBackoff)
	l.voter.led = false
	l.proposer, l.retryAt = nil, now+Time(l.host.Random()%uint64(l.backoff))
	l.follower.ballotEnded(p, err)
}

// drop removes an entry whose rows a majority has stored, or whose transaction is aborted.
func (l *leader) drop(now Time, name object.Stamp) {
	l.dropped += l.proposer.Bytes()
	l.proposer.Drop(name)
	l.dropped -= l.proposer.Bytes()
	at := now + dropAfter
	switch {
	case l.voter.paused():
		at = now
	case l.dropped > maxIdleBytes, l.single, !l.voter.keepsIdle():
		at = now + dropSoonAfter
	}
	if l.dropAt == 0 || at < l.dropAt {
		l.dropAt = at
		l.agenda.wake(at)
	}
}

func (l *leader) tick(now Time) {
	switch p := l.proposer; {
	case p == nil:
	case p.InFlight() && !l.mayWin(), p.Preparing() && now > l.takenAt+prepareTimeout+l.promiseTime():
		l.end(now, nil)
	case p.InFlight() && l.againAt <= now:
		l.slow, l.spares = l.slow || l.unsent, false
		l.ask(now)
	case l.dropAt != 0 && l.dropAt <= now:
		l.dropAt = 0
		p.Confirm()
	}
}

func (l *leader) wake() {
	if l.proposer != nil && l.proposer.InFlight() {
		l.agenda.wake(l.againAt)
	}
	if l.proposer != nil && l.dropAt != 0 {
		l.agenda.wake(l.dropAt)
	}
}
