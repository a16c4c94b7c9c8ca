package replog

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
)

const (
	// windowFrames is how many full frames may be on their way to a follower.
	windowFrames = 32
	// A follower that owes an ack is probed after firstProbe. One that only has to shorten its tail is probed after idleProbe.
	firstProbe, idleProbe = 25 * timing.Millisecond, 250 * timing.Millisecond
	// slowVote is how long frames wait for the leader's own disk. Two followers can commit without it.
	slowVote = 20 * timing.Millisecond
	// trimInterval saves a write of the head for each frame.
	trimInterval = 100 * timing.Millisecond
	// stallLimit is how long a healthy follower may keep a long tail without any progress.
	stallLimit = 1000 * timing.Millisecond
)

// leading is the state of a leader. Its ballot is Log.promised.
type leading struct {
	first    uint64 // the index of the ballot's first entry
	released uint64 // the entries up to this index may be sent
	shown    uint64 // the latest eager entry that a partition has got
	eager    []uint64
	watchers []watcher

	trimAt     timing.Time // the tail is not shortened before
	advancedAt timing.Time // when no follower last held the tail back
	yieldAt    timing.Time // when the usual primary is asked to lead; 0: it is not fit
	yields     bool        // that time has come
}

// progress is how far a follower is.
type progress struct {
	sent     uint64 // the entries up to this index were sent
	flowFrom uint64 // the entries from this index up to sent are on their way
	knows    uint64 // it can tell that the entries up to this index are committed
	watched  uint64 // wire.Append.Watched, as last sent

	rewound bool          // the frames began again at anchor, and no probe has followed
	anchor  wire.Position // of the follower
	skip    bool          // the next frame must have wire.Append.Skip

	since, probedAt timing.Time // of the latest progress, and of the latest probe
}

// watcher is a partition that waits until an entry is merged.
type watcher struct {
	port      *Port
	index     uint64
	followers Members
	self      bool
}

// leads reports whether this node may evaluate.
func (l *Log) leads() bool { return l.leading != nil && l.merges.handed >= l.leading.first }

// beginLeading follows a campaign that was won. REQUIRES: this log is the highest of a majority that has promised.
func (l *Log) beginLeading(now timing.Time) {
	last := l.tail.last()
	l.campaign, l.lost = nil, false
	l.disk.headDue = true
	l.following.matched = 0
	l.push(l.promised, wire.LogEntry{Partition: wire.NoPartition, Sync: true, Time: l.host.Now()})
	l.leading = &leading{first: last + 1, advancedAt: now}
	for i := range l.peers {
		p := &l.peers[i]
		p.progress = progress{sent: last, flowFrom: last, since: now}
		if p.report.Promised == l.promised && !l.tail.has(p.report.Last) {
			l.rewind(p)
		} else if p.report.Promised == l.promised {
			p.progress.sent = p.report.Last.Index
		}
	}
}

// resign ends this node's ballot, or its try to get one.
func (l *Log) resign() {
	if l.leading == nil && l.campaign == nil {
		return
	}
	l.leading, l.campaign = nil, nil
	l.failHeldReads()
	l.visitAll()
}

// follows reports whether a peer's latest report is about this node's ballot.
func (l *Log) follows(p *peer) bool { return p.report.Promised == l.promised && !p.report.Lost }

// matched returns up to where a follower has stored this leader's entries. It goes down if the follower loses entries.
func (l *Log) matched(p *peer) uint64 {
	if !l.follows(p) {
		return 0
	}
	return p.report.Matched
}

func (l *Log) merged(p *peer) uint64 { return min(l.matched(p), p.report.Merged) }

// followersWith returns the followers that have stored an entry of this leader.
func (l *Log) followersWith(index uint64) (set Members) {
	for i := 0; l.leading != nil && i < len(l.peers); i++ {
		if l.matched(&l.peers[i]) >= index {
			set |= 1 << i
		}
	}
	return set
}

func (l *Log) mergersOf(index uint64) (followers Members, self bool) {
	for i := range l.peers {
		if p := &l.peers[i]; l.merged(p) >= index && p.report.Skipped < index {
			followers |= 1 << i
		}
	}
	return followers, l.merges.durable >= index
}

// noteProgress follows a new report of a peer.
func (l *Log) noteProgress(now timing.Time, p *peer, before *wire.Report) {
	if !l.follows(p) {
		return
	}
	g, m := &p.progress, &p.report
	if m.Matched > before.Matched || m.Promised != before.Promised {
		g.since = now
	}
	g.flowFrom, g.sent = max(g.flowFrom, m.Matched), max(g.sent, m.Matched)
	if m.Gap && (!g.rewound || g.anchor != m.Anchor) {
		l.rewind(p)
	}
}

// rewind lets the frames to a follower begin at its anchor, or else at the base.
func (l *Log) rewind(p *peer) {
	g := &p.progress
	g.rewound, g.anchor = true, p.report.Anchor
	g.sent, g.skip = g.anchor.Index, !l.tail.has(g.anchor)
	if g.skip {
		g.sent = l.tail.base.Index
	}
	g.flowFrom, g.knows = g.sent, 0
}

// ofMajority returns the highest index that a majority has reached.
func (l *Log) ofMajority(own uint64, of func(*peer) uint64) uint64 {
	var room [quorum.MaxReplicas]uint64
	indexes := append(room[:0], own)
	for i := range l.peers {
		indexes = append(indexes, of(&l.peers[i]))
	}
	slices.Sort(indexes)
	return indexes[len(indexes)-l.majority]
}

// lead does the leader's work before the next batch.
func (l *Log) lead(now timing.Time) {
	ld := l.leading
	// An entry of an earlier ballot is committed only by a later entry of this ballot.
	if index := l.ofMajority(l.disk.durable, l.matched); index >= ld.first {
		l.commit = max(l.commit, index)
	}
	ld.eager = slices.DeleteFunc(ld.eager, func(index uint64) bool {
		if index <= l.disk.stored && index > l.tail.base.Index {
			l.hand(index)
			ld.shown = index
		}
		return index <= l.disk.stored
	})
	ld.watchers = slices.DeleteFunc(ld.watchers, func(w watcher) bool {
		followers, self := l.mergersOf(w.index)
		over := followers != w.followers || self != w.self
		if over {
			w.port.visit()
		}
		return over || w.index <= l.tail.base.Index
	})
	if now >= ld.trimAt || l.tail.bytes() > l.limits.KeepBytes {
		ld.trimAt = now + trimInterval
		l.disk.headDue = l.disk.headDue || l.merges.done > l.merges.stored // only a batch proves this node's merges
		l.trim(l.trimPoint(now))
	}
}

// trimPoint returns up to where the tail may be dropped. It keeps the entries that a replica has not merged, within the limits.
func (l *Log) trimPoint(now timing.Time) uint64 {
	ld, bytes := l.leading, l.tail.bytes()
	most := min(l.ofMajority(l.merges.durable, l.merged), l.commit)
	all, healthy := min(most, l.merges.durable), min(most, l.merges.durable)
	for i := range l.peers {
		p := &l.peers[i]
		all = min(all, l.merged(p))
		if state := l.host.Peer(p.id); state.Alive && !state.Sick() && l.follows(p) {
			healthy = min(healthy, l.merged(p))
		}
	}
	point, patience := all, l.limits.KeepFor
	if bytes > l.limits.KeepBytes {
		point, patience = healthy, min(patience, stallLimit+timing.CarryTime(bytes))
		l.watched = l.tail.last()
	}
	if now-ld.advancedAt >= patience {
		point = most
	}
	if point > l.tail.base.Index || most <= l.tail.base.Index {
		ld.advancedAt = now
	}
	return point
}

// sendFrames sends each live follower what it lacks.
func (l *Log) sendFrames(now timing.Time) {
	ld := l.leading
	if !l.promiseIsDurable() { // after a crash, this node could help an earlier leader to commit
		return
	}
	ld.released = max(ld.released, l.releasable(now))
	for i := range l.peers {
		p := &l.peers[i]
		if state := l.host.Peer(p.id); !state.Alive && !state.HeldDown { // a level may need a replica that is held down
			continue
		}
		g := &p.progress
		if l.settled(p) {
			g.since = now
		}
		for l.maySend(p) {
			l.sendFrame(now, p, false)
		}
		switch at := l.probeTime(p); {
		case at != 0 && at <= now:
			l.sendFrame(now, p, true)
			l.wakeAt(l.probeTime(p))
		case l.follows(p) && (g.knows < min(l.commit, g.sent) || g.watched < l.watched):
			l.sendFrame(now, p, false)
			fallthrough
		case at != 0:
			l.wakeAt(max(at, now+1))
		}
	}
}

// releasable returns up to where entries may be sent. If one follower decides, they first wait for the leader's own vote. That follower
// then knows of the commit without another message.
func (l *Log) releasable(now timing.Time) uint64 {
	d := &l.disk
	switch {
	case len(d.batches) == 0:
		return d.durable
	case !l.decisive(), d.batches[0].at+slowVote <= now, slices.ContainsFunc(d.batches, func(b batch) bool { return b.sync }):
		return d.stored
	}
	l.wakeAt(d.batches[0].at + slowVote)
	return d.durable
}

func (l *Log) maySend(p *peer) bool {
	g := &p.progress
	if g.sent < l.tail.base.Index || p.report.Lost { // a probe finds out where it is
		return false
	}
	flying := l.tail.offset(g.sent) - l.tail.offset(g.flowFrom)
	return g.skip || g.sent < l.leading.released && flying < int64(windowFrames*l.limits.FrameBytes)
}

// settled reports whether a follower needs no probe.
func (l *Log) settled(p *peer) bool {
	return l.merged(p) >= l.leading.released && p.report.Base >= l.tail.base.Index && !l.yieldsTo(p)
}

// probeTime returns when a follower is asked for a report; 0: never. The pauses double while it makes no progress.
func (l *Log) probeTime(p *peer) timing.Time {
	if l.settled(p) {
		return 0
	}
	g, pause := &p.progress, idleProbe
	owes := l.matched(p) < l.leading.released || l.merged(p) < min(l.watched, l.leading.released)
	if owes || l.yieldsTo(p) {
		pause = firstProbe + timing.CarryTime(int(l.tail.offset(g.sent)-l.tail.offset(g.flowFrom)))
	}
	from := max(g.since, g.probedAt)
	return from + max(pause, min(from-g.since, 2*idleProbe))
}

// sendFrame sends the next entries to a follower, if there are any that it may get.
func (l *Log) sendFrame(now timing.Time, p *peer, probe bool) {
	g, upTo := &p.progress, uint64(0)
	if l.maySend(p) {
		upTo = l.leading.released
	}
	if probe {
		g.probedAt, g.rewound = now, false
		l.watched = max(l.watched, l.leading.released)
	} else if l.matched(p) >= g.sent {
		g.since = now // it owed nothing until now
	}
	m := l.frame(max(g.sent, l.tail.base.Index), upTo)
	m.Voted, m.Watched = l.disk.durable, l.watched
	m.Probe, m.Yield = probe, l.yieldsTo(p)
	if g.skip {
		m.Skip, m.Anchor = true, g.anchor
	}
	if probe || len(m.Entries) > 0 {
		m.ID = 1 // the follower owes a report
	}
	g.sent += uint64(len(m.Entries))
	g.knows, g.watched = min(l.commit, g.sent), l.watched
	if voted := min(m.Voted, g.sent); l.decisive() && voted >= l.leading.first {
		g.knows = max(g.knows, voted)
	}
	g.skip = false
	l.send(p.id, m)
}

// frame returns the next entries behind an index, for the leader or the candidate that this node has promised.
func (l *Log) frame(after, upTo uint64) *wire.Append {
	return &wire.Append{
		Header: l.header(0), Leader: l.promised, Segment: l.tail.segment(nil, after, upTo, l.limits.FrameBytes),
		Commit: l.commit, Base: l.tail.base.Index,
	}
}
