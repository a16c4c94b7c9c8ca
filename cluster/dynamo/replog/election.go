package replog

import (
	"math/bits"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// promiseID is the wire.Header.ID of a question for a promise. It differs from the numbers of confirmations.
	promiseID = 1 << 63
	// campaignLimit is how long a campaign may go without progress.
	campaignLimit = 2000 * timing.Millisecond
	// After a failed campaign or a lost ballot, a node pauses for a random time of up to longestBackoff, so that two candidates part.
	longestBackoff = 40 * timing.Millisecond
)

// campaign is a try to lead:
//
//	ask for promises ── a majority ──> promise too ── fetch what the highest log has more ──> lead
type campaign struct {
	ballot   wire.Ballot
	promises Members
	lost     Members // have answered that their logs are damaged
	// source has the highest log among the promises, which ends at goal. It is 0 until enough replicas have promised.
	source object.NodeID
	goal   wire.Position

	advancedAt, askAt timing.Time
}

// Campaign makes this node try to lead, unless it does. The partitions are visited when the try has ended.
func (p *Port) Campaign() {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.leading == nil && l.campaign == nil {
		l.succession.wanted = true
		l.wake()
	}
}

// promise refuses all lower ballots from now on. A ballot that this node has tried to get ends.
func (l *Log) promise(b wire.Ballot) {
	if b == l.promised {
		return
	}
	if b.Node != l.self {
		l.resign()
	}
	l.failHeldReads()
	l.promised, l.watched = b, 0
	l.following = following{}
	l.disk.headDue, l.disk.syncDue = true, true
}

// grants reports whether a candidate gets a promise. Its counter must be new, so a node that has missed a ballot cannot depose that leader
// unknowingly. A candidate that has lost its log promises nothing, so it goes before this node's own campaign.
func (l *Log) grants(from *peer, b wire.Ballot) bool {
	outbids := l.campaign != nil && b.Compare(l.campaign.ballot) < 0
	if l.lost || outbids && !from.report.Lost {
		return false
	}
	return b == l.promised || b.Counter > l.promised.Counter
}

func (l *Log) receivePoll(now timing.Time, p *peer, m *wire.Poll) {
	from := p.id
	switch {
	case m.Ballot == (wire.Ballot{}) || !l.grants(p, m.Ballot):
		l.answer(from, m.Header)
	case !m.Fetch:
		l.learn(now, from, m.Ballot)
		l.promise(m.Ballot)
		l.following.asked = m.Header
	case m.Ballot == l.promised:
		l.send(from, l.fetched(m.Anchor))
	}
}

// promiseIsDurable reports whether the latest promise outlives a crash. Until then, a report names the previous promise, and no frame leaves.
func (l *Log) promiseIsDurable() bool { return l.disk.promised == l.promised }

// fetched returns the next entries for a candidate.
func (l *Log) fetched(anchor wire.Position) *wire.Append {
	if l.tail.has(anchor) {
		return l.frame(anchor.Index, l.tail.last())
	}
	m := l.frame(l.tail.base.Index, l.tail.last())
	m.Skip, m.Anchor = true, anchor
	return m
}

// runCampaign begins, continues or gives up a try to lead.
func (l *Log) runCampaign(now timing.Time) {
	s := &l.succession
	switch {
	case !s.wanted:
	case l.leading != nil || l.campaign != nil:
		s.wanted = false
	case now < s.retryAt:
		l.wakeAt(s.retryAt)
	default:
		s.wanted = false
		l.campaign = &campaign{ballot: wire.Ballot{Counter: s.known.Counter + 1, Node: l.self, Inc: l.inc}, advancedAt: now}
	}
	c := l.campaign
	if c == nil {
		return
	}
	if l.alivePeers() < l.answersNeeded() || l.disk.retryAt != 0 || now > l.campaignEnd() {
		l.giveUp(now)
		return
	}
	if now >= c.askAt {
		l.ask(now)
	}
	l.wakeAt(c.askAt)
}

// campaignEnd returns when the campaign fails, unless it advances. The entries that it fetches may be large.
func (l *Log) campaignEnd() timing.Time {
	end := l.campaign.advancedAt + campaignLimit
	if l.campaign.source != 0 {
		end += timing.CarryTime(l.limits.KeepBytes)
	}
	return end
}

// isElected reports whether the campaign has enough promises.
//
// A replica that has lost its log may have been the only witness of a commit in any majority, and may have promised any candidate. So it needs
// the promises of all replicas that have their logs. These replicas have every commit as long as no majority has lost its logs.
func (l *Log) isElected() bool {
	c := l.campaign
	promises := bits.OnesCount64(uint64(c.promises))
	if !l.lost {
		return promises >= l.majority-1
	}
	lost := 1 + len(l.peers) - promises
	return bits.OnesCount64(uint64(c.promises|c.lost)) == len(l.peers) && lost < l.majority
}

// answersNeeded returns how many other replicas must answer a campaign.
func (l *Log) answersNeeded() int {
	if l.lost {
		return len(l.peers)
	}
	return l.majority - 1
}

func (l *Log) ask(now timing.Time) {
	c := l.campaign
	c.askAt = now + timing.RepeatPause(timing.VoteAgainAfter, now-c.advancedAt)
	m := &wire.Poll{Header: l.header(promiseID), Ballot: c.ballot}
	if c.source != 0 {
		m.Fetch, m.Anchor = true, l.anchor()
		l.send(c.source, m)
		return
	}
	for i := range l.peers {
		if p := &l.peers[i]; c.promises&p.bit == 0 && l.host.Peer(p.id).Alive {
			l.send(p.id, m)
		}
	}
}

// giveUp ends this node's ballot, or its wish for one. The waiting operations choose their node again.
func (l *Log) giveUp(now timing.Time) {
	s := &l.succession
	if l.leading != nil || l.campaign != nil {
		s.retryAt = now + timing.Time(l.host.Random()%uint64(longestBackoff))
		l.checkAt = min(l.checkAt, s.retryAt) // a rival whose checks always come first would win every race
	}
	if s.wanted {
		s.wanted = false
		l.visitAll()
	}
	l.resign()
}

// countPromise takes an answer to this node's poll.
func (l *Log) countPromise(now timing.Time, from *peer, m *wire.Report) {
	c := l.campaign
	switch {
	case c == nil:
		return
	case m.Lost:
		c.lost |= from.bit
	case m.Promised == c.ballot:
		c.promises |= from.bit
	case m.Promised.Counter >= c.ballot.Counter:
		l.giveUp(now)
		return
	}
	if c.source == 0 && l.isElected() {
		l.adopt(now)
	}
}

// adopt follows the last needed promise. The logs of these replicas stand still, so their latest reports hold.
func (l *Log) adopt(now timing.Time) {
	c := l.campaign
	c.goal = l.tail.position(l.tail.last())
	for i := range l.peers {
		p := &l.peers[i]
		if c.promises&p.bit == 0 {
			continue
		}
		l.restarted = max(l.restarted, p.report.Restarted)
		if p.report.Last.Compare(c.goal) > 0 {
			c.source, c.goal = p.id, p.report.Last
		}
	}
	l.promise(c.ballot)
	c.advancedAt, c.askAt = now, now
	if c.source == 0 {
		l.beginLeading(now)
	}
}

// receiveFetched takes entries of the highest log.
func (l *Log) receiveFetched(now timing.Time, from object.NodeID, m *wire.Append) {
	c := l.campaign
	if c == nil || c.ballot != m.Leader || c.source != from {
		return
	}
	before := l.anchor()
	l.campaign = nil // a break must not end it
	l.take(m)
	l.campaign = c
	switch anchor := l.anchor(); {
	case l.following.matched >= c.goal.Index && l.tail.position(l.tail.last()) == c.goal:
		l.beginLeading(now)
	case anchor != before:
		c.advancedAt, c.askAt = now, now
	}
}
