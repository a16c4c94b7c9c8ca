package txn

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/hint"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/backoff"
)

const (
	// dropAfter is how long dropped entries wait for a version that is needed anyway. Above maxIdleBytes they wait for dropSoonAfter.
	dropAfter, dropSoonAfter = 10_000 * timing.Millisecond, 100 * timing.Millisecond
	maxIdleBytes             = 16 << 10
	// maxRounds is how many Accepts may be in flight. Each repeats the entries that its receiver has not acknowledged.
	maxRounds = 4
	// A leader whose ballot has ended waits for a random time before it takes the next one. The limit of that time doubles from the first
	// value to the second, so that one of two rivals gets its work done.
	firstBackoff, longestBackoff = 2 * timing.Millisecond, 128 * timing.Millisecond
	// calmAfter is how long after the end of a ballot the limit is the first one again.
	calmAfter = 1000 * timing.Millisecond
	// prepareTimeout is how long promises are awaited. A live owner gives none while its register is damaged.
	prepareTimeout = 2000 * timing.Millisecond
)

// leader drives this node's ballots in the partition's register: it sends the rounds of a register.Proposer, repeats them, and counts the
// votes. It knows no operation.
type leader struct {
	*local.Env
	proposer *register.Proposer // nil: this node has no ballot
	follower follower
	voter    *Voter
	hints    *hint.Store

	highest wire.Ballot       // the highest promise that other owners have shown
	rounds  [maxRounds]uint64 // the names of the latest rounds in messages, the latest first
	begunAt timing.Time       // of the latest round
	againAt timing.Time       // when that round is repeated
	unsent  bool              // that round waits for this node's vote, to be decisive
	slow    bool              // this node's latest vote has taken longer than its voteTime
	toAll   bool              // the next round spares no owner, since one may wait for it to drop its entries
	spares  bool              // the latest round leaves out impaired and held-down owners, until it is repeated
	dropped int               // bytes of the entries that were dropped since that round
	dropAt  timing.Time       // when a round is begun for dropped entries; 0: none waits

	takenAt timing.Time // of the ballot
	retryAt timing.Time // no ballot begins before
	backoff timing.Time
}

// follower is the role that works under a leader's ballots.
type follower interface {
	// Kick asks for a step, since the ballot has got further.
	Kick()
	// offer sends the latest round as a decisive one.
	offer(now timing.Time, h wire.Header)
	// ballotEnded is called with the proposer of a ballot that has ended. If err is not nil, the store has refused a batch.
	ballotEnded(p *register.Proposer, err error)
}

// leads reports whether operations may be evaluated under a ballot.
func (l *leader) leads() bool { return l.proposer != nil && l.proposer.Leads() }

// holds reports whether a ballot is the one that this node leads with.
func (l *leader) holds(b wire.Ballot) bool { return l.proposer != nil && l.proposer.Ballot() == b }

func (l *leader) reaches(owner int) bool {
	return owner == l.Place.Self || l.Alive(l.Place.IDs[owner])
}

// mayWin reports whether this node is on the list and has its register, and a majority seems to be alive.
func (l *leader) mayWin() bool {
	return l.Place.Leads() && l.voter.lost == nil && local.Majority(l.Place.Replicas, l.reaches)
}

// prepare takes a new ballot, unless it is too early. REQUIRES: mayWin, and no ballot.
func (l *leader) prepare(now timing.Time) {
	if now < l.retryAt {
		l.Agenda.Wake(l.retryAt)
		return
	}
	b := wire.Ballot{Counter: max(l.highest.Counter, l.voter.promised().Counter) + 1, Node: l.Opts.ID, Inc: l.Opts.Inc}
	p, err := register.NewProposer(b, l.Place.Replicas)
	if err != nil {
		panic("dynamo: no majority of the owners is defined: " + err.Error())
	}
	l.Stats.Ballots++
	l.Led = true
	l.proposer, l.highest, l.dropAt, l.takenAt = p, b, 0, now
	l.voter.store(l.voter.need().Prepare(b))
	l.rounds = [maxRounds]uint64{}
	l.beginRound(now)
}

// light reports whether the latest round may be decisive, and may be overlapped by the next round. A long message can be overtaken.
func (l *leader) light() bool { return l.proposer.Light(l.Opts.Limits.LongBytes) }

// due reports whether the next Accept is to begin.
func (l *leader) due() bool {
	return l.proposer.Due() || !l.unsent && l.proposer.DueWithin(maxRounds) && l.light()
}

// propose begins the next Accept. REQUIRES: due.
func (l *leader) propose(now timing.Time) {
	l.proposer.Begin()
	l.dropAt, l.dropped = 0, 0
	m := l.proposer.Accept(l.Place.Self)
	m.HLC = l.Host.Now()
	reply := l.voter.accept(now, m)
	if reply.Status != wire.StatusOK || reply.Promised != m.Version.Ballot {
		l.end(now, nil)
		return
	}
	l.proposer.Holds(l.Place.Self, reply.Number)
	l.beginRound(now)
}

// beginRound sends a round that this node's own acceptor has taken. Its own vote counts once that is durable, and a decisive round
// leaves only then. Rows in a decisive round would bypass the sequencer, so there is no such round during a long write.
func (l *leader) beginRound(now timing.Time) {
	l.Out.Undo.Round = now
	copy(l.rounds[1:], l.rounds[:])
	l.rounds[0], l.begunAt = l.Out.NextID(), now
	l.spares, l.toAll = !l.toAll, false
	l.unsent = l.Place.TwoDecide() && l.light() && !l.slow && l.Out.Order == nil
	if l.unsent {
		l.againAt = now + voteTime(l.proposer)
		l.Agenda.Wake(l.againAt)
	} else {
		l.ask(now)
	}
	if l.Out.Applied > l.Out.Durable {
		l.Out.Hold(l.Out.Applied, local.Held{Waiter: l, Token: l.rounds[0]})
		return
	}
	l.OnDurable(now, l.rounds[0])
}

// ask sends the latest round to the live owners that have not voted. It is not decisive.
func (l *leader) ask(now timing.Time) {
	wait := voteTime(l.proposer)
	h := l.Out.Header(l.rounds[0], 0)
	l.unsent = false
	for i, id := range l.Place.IDs {
		switch {
		case i == l.Place.Self || l.proposer.Voted(i) || !l.asks(id):
		case l.proposer.Preparing():
			wait = timing.VoteAgainAfter + l.promiseTime()
			l.Out.Send(id, &wire.Prepare{Header: h, Ballot: l.proposer.Ballot()})
		default:
			m := l.proposer.Accept(i)
			m.Header, wait = h, max(wait, timing.VoteAgainAfter+timing.WorkOf(m).Time())
			l.Out.Send(id, m)
		}
	}
	l.againAt = now + timing.RepeatPause(wait, now-l.begunAt)
	l.Agenda.Wake(l.againAt)
}

// asks reports whether another owner is sent the latest round.
func (l *leader) asks(id object.NodeID) bool {
	if l.spares {
		return l.Alive(id) && !l.hints.Spares(id)
	}
	return l.Alive(id) || l.HeldDown(id)
}

// promiseTime estimates how much longer promises take because of the entries that they carry. Each repeated Prepare gets them all again.
func (l *leader) promiseTime() timing.Time { return timing.WorkOfEntries(l.voter.Entries()).Time() }

// peerDown repeats a large or old round early, since a link that goes down loses its messages.
func (l *leader) peerDown(now timing.Time) {
	if l.proposer != nil && l.proposer.InFlight() && l.againAt > now+timing.VoteAgainAfter {
		l.againAt = now + timing.VoteAgainAfter
		l.Agenda.Wake(l.againAt)
	}
}

// roundOf returns the proposer's number of a recent round; 0 for any other name.
func (l *leader) roundOf(name uint64) uint64 {
	if back := slices.Index(l.rounds[:], name); back >= 0 && name != 0 && l.proposer != nil {
		return l.proposer.Round() - uint64(back)
	}
	return 0
}

// OnDurable counts this node's own vote in a round.
func (l *leader) OnDurable(now timing.Time, name uint64) {
	switch round := l.roundOf(name); {
	case round == 0:
		return
	case l.proposer.Preparing():
		l.proposer.Promised(l.Place.Self, l.voter.need().Promise())
	default:
		l.proposer.AcceptedIn(l.Place.Self, round)
	}
	if name == l.rounds[0] {
		l.slow = now-l.begunAt > voteTime(l.proposer)
		if l.unsent {
			l.unsent, l.againAt = false, now+voteTime(l.proposer)
			l.follower.offer(now, l.Out.Header(name, 0))
		}
	}
	l.follower.Kick()
}

// voterOf returns the index of the owner that has sent a vote, or -1 if the vote does not count. A higher promise ends the ballot.
func (l *leader) voterOf(now timing.Time, from object.NodeID, h *wire.Header, s wire.Status, promised wire.Ballot) int {
	if l.proposer == nil || h.Asker != l.Opts.Inc || l.Out.Outdated(from, h, s) {
		return -1
	}
	if l.outranked(now, promised); l.proposer == nil {
		return -1
	}
	return slices.Index(l.Place.IDs, from)
}

func (l *leader) receivePromise(now timing.Time, from object.NodeID, m *wire.Promise) {
	i := l.voterOf(now, from, &m.Header, m.Status, m.Promised)
	if i >= 0 && m.ID == l.rounds[0] && m.Status == wire.StatusOK && l.holds(m.Promised) {
		l.proposer.Promised(i, m)
		l.follower.Kick()
	}
}

func (l *leader) receiveAccepted(now timing.Time, from object.NodeID, m *wire.Accepted) {
	switch i := l.voterOf(now, from, &m.Header, m.Status, m.Promised); {
	case i < 0:
	case m.Status == wire.StatusUnable:
		l.proposer.Holds(i, 0)
	case m.Status == wire.StatusOK && l.holds(m.Promised):
		fenced := l.proposer.Fenced(i)
		l.proposer.Holds(i, m.Number)
		if round := l.roundOf(m.ID); !l.proposer.Confirmed(round) {
			l.proposer.AcceptedIn(i, round)
			l.follower.Kick()
		} else if l.proposer.Fenced(i) != fenced { // the votes that have ended the round may not count for the fence
			l.follower.Kick()
		}
	}
}

// outranked ends the ballot if an owner has promised a higher one.
func (l *leader) outranked(now timing.Time, promised wire.Ballot) {
	if promised.Compare(l.highest) > 0 {
		l.highest = promised
		l.end(now, nil)
	}
}

// end gives up the ballot. Its entries are left to the next ballot, of this node or another.
func (l *leader) end(now timing.Time, err error) {
	p := l.proposer
	if p == nil {
		return
	}
	if now > l.retryAt+calmAfter {
		l.backoff = 0
	}
	l.backoff = backoff.Doubling[timing.Time]{First: firstBackoff, Longest: longestBackoff}.Next(l.backoff)
	l.Led = false
	l.proposer, l.retryAt = nil, now+timing.Time(l.Host.Random()%uint64(l.backoff))
	l.follower.ballotEnded(p, err)
}

// drop removes an entry whose rows a majority has stored, or whose transaction is aborted.
func (l *leader) drop(now timing.Time, name object.Stamp) {
	l.dropped += l.proposer.Bytes()
	l.proposer.Drop(name)
	l.dropped -= l.proposer.Bytes()
	at := now + dropAfter
	switch {
	case l.voter.Paused():
		at = now
	case l.dropped > maxIdleBytes, l.Single, !l.voter.keepsIdle():
		at = now + dropSoonAfter
	}
	if l.dropAt == 0 || at < l.dropAt {
		l.dropAt = at
		l.Agenda.Wake(at)
	}
}

func (l *leader) tick(now timing.Time) {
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
		l.Agenda.Wake(l.againAt)
	}
	if l.proposer != nil && l.dropAt != 0 {
		l.Agenda.Wake(l.dropAt)
	}
}

// voteTime returns how long the votes of the latest round are awaited. A vote may wait for two syncs, and a repeated Accept would only add load.
func voteTime(p *register.Proposer) timing.Time {
	if slices.ContainsFunc(p.Proposals(), func(e *register.Proposal) bool { return e.Sync && !e.Linear && e.State == register.Proposed }) {
		return 4 * timing.VoteAgainAfter
	}
	return timing.VoteAgainAfter
}

// If only the link between a and b is cut, both reach a majority, and would take ballots from each other for ever. So b sends its
// transactions to a through c:
//
//	the list is a, c, b    b takes c for the primary, and asks it to relay. c passes the transactions on, since it reaches a
//	the list is a, b, c    b takes itself for the primary. A vote of c shows a ballot that a has taken since the cut. b gives way, and asks c to relay
//
// A node that relays a transaction does not ask for a further relay, and a detour leads down the list. So no transaction goes in a circle.
// Only progress depends on these rules.

// detour is the way to a leader that this node cannot reach.
type detour struct {
	via    object.NodeID // 0: no detour is in use
	ballot wire.Ballot   // of that leader. It stays when the detour ends, so only a later ballot begins the next detour

	remindAt timing.Time // no reminder is passed on before, so none goes in a circle
}

// consider begins a detour if an owner's vote shows a ballot of an earlier owner that this node takes for dead. A ballot of which this node
// has a version is no sign of life, so a failover takes no detour.
func (d *detour) consider(v *Voter, from object.NodeID, b wire.Ballot) (begun bool) {
	en := v.en
	standsIn := en.Place.Precedes(b.Node) && en.IsPrimary()
	if !standsIn || !slices.Contains(en.Place.IDs[:en.Place.Lead], from) || !en.Alive(from) {
		return false
	}
	if en.Sick(b.Node) || b.Compare(d.ballot) <= 0 || b.Compare(v.need().Version().Ballot) <= 0 {
		return false
	}
	*d = detour{via: from, ballot: b}
	return true
}

// inUse reports whether there is a detour, and ends a detour that is not needed or not possible any more.
func (d *detour) inUse(en *local.Env) bool {
	if d.via == 0 {
		return false
	}
	if !en.IsPrimary() || !en.Alive(d.via) || !d.fits(&en.Place) {
		d.via = 0
	}
	return d.via != 0
}

// fits reports whether the detour still leads through the list to an earlier owner. The ring may have changed since it began.
func (d *detour) fits(pl *local.Placement) bool {
	return pl.Precedes(d.ballot.Node) && slices.Contains(pl.IDs[:pl.Lead], d.via)
}

// remind passes a reminder on. If the owner on the way has lost the leader too, the reminder comes back and ends the detour.
func (d *detour) remind(now timing.Time, en *local.Env) {
	if now >= d.remindAt {
		d.remindAt = now + longestRemindPause
		en.Out.Send(d.via, &wire.Remind{Header: en.Out.Header(0, 0)})
	}
}

// giveWay looks at an owner's vote. If the vote begins a detour, it ends the ballot and sends the waiting transactions there.
func (tx *Transactions) giveWay(now timing.Time, from object.NodeID, shown ...wire.Ballot) {
	for _, b := range shown {
		begun := tx.detour.consider(tx.voter, from, b)
		if begun {
			tx.leader.end(now, nil)
			tx.dismissQueued()
		}
	}
}

// ReceiveRemind handles an owner that has held entries for long, and takes this node for the primary. If an earlier owner is alive, the
// reminder goes there. A ballot of this node would end that owner's ballot, and leave the sender with new entries to remind of.
// A reminder from a later epoch is not passed on, because the sender's list may have the opposite order.
func (tx *Transactions) ReceiveRemind(from object.NodeID, m *wire.Remind) {
	tx.EndDetour(from) // that owner has lost the leader too
	tx.leader.toAll = true
	earlier := slices.IndexFunc(tx.Place.IDs, func(id object.NodeID) bool { return tx.Place.Precedes(id) && tx.Healthy(id) })
	if earlier < 0 || tx.leader.proposer != nil || !tx.Place.Leads() {
		tx.Reminded(from)
		return
	}
	if own := tx.Out.Header(0, 0); m.Epoch <= own.Epoch {
		tx.Out.Send(tx.Place.IDs[earlier], &wire.Remind{Header: own})
	}
}

// EndDetour lets this node lead again, if its detour goes through a node that has failed it.
func (tx *Transactions) EndDetour(via object.NodeID) {
	if tx != nil && tx.detour.via == via {
		tx.detour.via = 0
	}
}
