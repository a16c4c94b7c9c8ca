package replog

import (
	"cmp"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/backoff"
)

// This file decides which replica should lead. Safety depends on none of its rules.

// holds are the times for which a stand-in keeps the log. A takeover within the longest hold after the previous change doubles the time.
var holds = backoff.Doubling[timing.Time]{First: 1000 * timing.Millisecond, Longest: 32_000 * timing.Millisecond}

// linksTake is how long a node that has started, or was cut off, needs for its links to all replicas.
const linksTake = 1000 * timing.Millisecond

// succession is what a replica knows of the leaders.
type succession struct {
	known wire.Ballot   // the highest ballot that any replica is known to have promised
	via   object.NodeID // has told of that ballot; 0 once the leader itself has been heard

	changedAt timing.Time // when the node of that ballot last changed
	hold      timing.Time

	wanted     bool        // a campaign is to begin
	retryAt    timing.Time // but not before
	unfitUntil timing.Time // this node's store has refused a batch

	// Until all peers have been alive, and until linkedAt at most, a leader that seems down may only lack a link to this node.
	linked   bool
	linkedAt timing.Time
}

// leader returns the node that leads, or will.
func (l *Log) leader() object.NodeID { return cmp.Or(l.succession.known.Node, l.primary) }

// learn notes a ballot that a peer has shown.
func (l *Log) learn(now timing.Time, from object.NodeID, b wire.Ballot) {
	s := &l.succession
	if b.Compare(s.known) > 0 {
		before := l.leader()
		s.known, s.via = b, from
		if b.Node != before {
			s.noteChange(now, before == l.primary)
		}
		if l.campaign == nil || b.Compare(l.campaign.ballot) > 0 {
			l.giveUp(now)
		}
	}
	if b == s.known && from == b.Node {
		s.via = 0
	}
}

func (s *succession) noteChange(now timing.Time, ofPrimary bool) {
	if ofPrimary && now-s.changedAt > holds.Longest {
		s.hold = 0
	}
	if ofPrimary {
		s.hold = holds.Next(s.hold)
	}
	s.changedAt = now
}

// holds reports whether a stand-in is new. A ballot that this node has heard of right after its start may be of any age.
func (s *succession) holds(now timing.Time) bool {
	return s.changedAt >= s.linkedAt && now < s.changedAt+s.hold
}

// Route returns the replica to which an operation should go that needs the leader. If that is this node, it must lead or campaign.
// refused reports whether a replica has refused the operation.
func (p *Port) Route(refused func(object.NodeID) bool) object.NodeID {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	return p.log.route(p.log.now, refused)
}

// IsPrimary reports whether this node leads, or would if an operation came.
func (p *Port) IsPrimary() bool { return p.Route(noneRefused) == p.log.self }

// HasHighestBallot reports whether the other replicas take this node for the leader, as far as it knows.
func (p *Port) HasHighestBallot() bool {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	return p.log.leader() == p.log.self
}

func (l *Log) route(now timing.Time, refused func(object.NodeID) bool) object.NodeID {
	s, leader := &l.succession, l.leader()
	fits := func(id object.NodeID) bool { return l.fit(now, id) && !l.host.Peer(id).Overdue && !refused(id) }
	if l.campaign != nil && fits(l.self) { // the leader is about to be deposed
		return l.self
	}
	if fits(leader) {
		return leader
	}
	state := l.host.Peer(leader)
	silent := !state.Alive || state.Overdue
	switch {
	case refused(leader) || leader == l.self:
	case l.fit(now, leader) && leader != l.primary && s.holds(now): // a stand-in that is only overdue
		return leader
	case silent && s.via != 0 && fits(s.via):
		return s.via
	}
	if fits(l.self) {
		return l.self
	}
	for i := range l.peers {
		if id := l.peers[i].id; fits(id) {
			return id
		}
	}
	if state.Alive && !refused(leader) {
		return leader
	}
	return l.self
}

// fit reports whether a replica is alive and able to lead. It may be overdue.
func (l *Log) fit(now timing.Time, id object.NodeID) bool {
	state := l.host.Peer(id)
	if !state.Alive || state.AnnouncesSickness() || state.CutOff {
		return false
	}
	if id == l.self {
		return !l.lost && now >= l.succession.unfitUntil && !l.host.Full(id)
	}
	return !l.host.Full(id)
}

// Leader returns the node of the highest known ballot if it is healthy, and otherwise 0. It returns this node only while it leads.
func (p *Port) Leader() object.NodeID {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	id := l.leader()
	if !l.fit(l.now, id) || l.host.Peer(id).Overdue {
		return 0
	}
	if id == l.self && !l.leads() {
		return 0
	}
	return id
}

func (l *Log) alivePeers() (count int) {
	for i := range l.peers {
		if l.host.Peer(l.peers[i].id).Alive {
			count++
		}
	}
	return count
}

// checkPeers lets a log have a leader even without operations, so that its tail is settled and weak writes find it.
func (l *Log) checkPeers(now timing.Time) {
	s, alive := &l.succession, l.alivePeers()
	if alive < l.majority-1 || s.linkedAt == 0 {
		s.linked, s.linkedAt = false, now+linksTake
	}
	s.linked = s.linked || alive == len(l.peers)
	if alive < l.majority-1 {
		l.resign()
		l.failReads()
		return
	}
	if l.leading != nil {
		l.planYield(now)
		return
	}
	leader := l.leader()
	if f := &l.following; f.matched == 0 && l.promised.Node != 0 && l.host.Peer(l.promised.Node).Alive {
		f.due = true // a candidate that has given up may not know of this promise
	}
	knowsPeers := s.linked || now >= s.linkedAt
	vacant := leader == l.self || knowsPeers && !l.fit(now, leader)
	mayRecover := l.lost && alive == len(l.peers)
	if mayRecover || vacant && l.route(now, noneRefused) == l.self {
		l.succession.wanted = l.succession.wanted || l.campaign == nil
	}
}

func noneRefused(object.NodeID) bool { return false }

// planYield decides when a stand-in hands the log back.
func (l *Log) planYield(now timing.Time) {
	ld := l.leading
	if l.primary == l.self {
		return
	}
	p := &l.peers[0]
	inSync := l.matched(p) >= ld.first && l.tail.bytesAfter(l.matched(p)) < windowFrames*l.limits.FrameBytes
	switch {
	case !inSync || !l.fit(now, p.id) || l.host.Peer(p.id).Sick():
		ld.yieldAt, ld.yields = 0, false
	case ld.yieldAt == 0:
		ld.yieldAt = now + max(l.succession.hold, holds.First)
	default:
		ld.yields = now >= ld.yieldAt
	}
}

func (l *Log) yieldsTo(p *peer) bool { return l.leading.yields && p.id == l.primary }
