package health

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/backoff"
)

// Lateness finds the peers that have stopped answering, long before their links go down.
//
// A peer is overdue while it owes a reply, answers nothing at all, and another peer does answer. It stays late for a while after that.
//
//	prompt ── silent for half the limit ──> probed ── silent for the limit ──> overdue ── any reply ──> late ── the hold ends ──> prompt
//
// A verdict is only a guess, and no guarantee depends on it. See docs/design/network.md#late-peers.

const (
	// leastLimit is the shortest silence that makes a peer overdue.
	leastLimit = 24 * timing.Millisecond
	// longestUnprobed is the silence after which a peer is probed even if the other peers are as silent. Otherwise a question to all
	// peers that needs no reply would look like a slow cluster, and keep the ticker running.
	longestUnprobed = 2 * leastLimit
	// tolerance is how many times the usual delay a silence may last.
	tolerance = 3
	// A peer stays late for firstHold. Each relapse within relapseWithin of the end doubles that, up to longestHold.
	firstHold, longestHold, relapseWithin = 250 * timing.Millisecond, 8000 * timing.Millisecond, 2000 * timing.Millisecond
	// The node's own lag is forgotten in lagLasts, and the silences of a peer in gapsLast. A jittery link is slow only now and then.
	lagLasts, gapsLast = 1000 * timing.Millisecond, 10_000 * timing.Millisecond
	// idleAfter is how long after its last reply a peer's delays still say something about the network.
	idleAfter = 1000 * timing.Millisecond
)

// LatenessOptions connect a Lateness to its node. No function may block.
type LatenessOptions struct {
	// NeedTick asks for a call of Tick as soon as possible.
	NeedTick func()
	// Probe sends a question that a peer answers at once. It returns false if it has sent nothing.
	Probe func(object.NodeID) bool
	// Witnesses returns the peers that are up.
	Witnesses func() []object.NodeID
	// Distance returns the round trip to a peer without any load.
	Distance func(object.NodeID) timing.Time
	// Busy reports whether a peer has announced large work, which explains its silence.
	Busy func(object.NodeID) bool
	// OnOverdue is called when a peer has become overdue.
	OnOverdue func(object.NodeID)
}

// Lateness judges the peers of one node. Any goroutine may use it.
type Lateness struct {
	o        LatenessOptions
	peers    atomic.Pointer[map[object.NodeID]*peer] // replaced, never changed
	late     atomic.Pointer[[]verdict]               // likewise; nil: no peer is late
	verdicts atomic.Uint64

	mu       sync.Mutex
	all      []*peer
	needed   timing.Time // when the latest tick asked for the next; 0: it did not
	lag      peak        // of these ticks
	forgetAt timing.Time // when forgetLocked is due
}

type verdict struct {
	id      object.NodeID
	overdue bool
}

type peer struct {
	id       object.NodeID
	open     atomic.Int64  // requests less replies. Some requests get no reply, so the reply to a probe clears it
	replies  atomic.Uint64 // changes with each read that has a reply
	handling atomic.Int32  // reads that this node is handling. Further replies wait behind them

	// Guarded by Lateness.mu:
	seen       uint64      // replies, at the latest tick
	answeredAt timing.Time // the latest tick that has seen a reply
	since      timing.Time // the start of the present silence; 0: it owes nothing
	probedAt   timing.Time // 0: no probe is open
	gaps       peak        // of the silences that have ended
	overdue    bool
	hold       timing.Time
	lateUntil  timing.Time
}

// NewLateness returns a detector that knows no peer.
func NewLateness(o LatenessOptions) *Lateness {
	d := &Lateness{o: o, lag: peak{lasts: lagLasts}}
	d.peers.Store(&map[object.NodeID]*peer{})
	return d
}

func (d *Lateness) peer(id object.NodeID) *peer {
	if p := (*d.peers.Load())[id]; p != nil {
		return p
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.peerLocked(id)
}

func (d *Lateness) peerLocked(id object.NodeID) *peer {
	peers := *d.peers.Load()
	if peers[id] == nil {
		peers = maps.Clone(peers)
		peers[id] = &peer{id: id, gaps: peak{lasts: gapsLast}}
		d.all = append(d.all, peers[id])
		d.peers.Store(&peers)
	}
	return peers[id]
}

// Sending must precede each message that an operation waits for.
func (d *Lateness) Sending(to object.NodeID, m wire.Message) {
	if wire.IsRequest(m) && m.Head().ID != 0 {
		d.Expect(to)
	}
}

// Expect makes a peer owe a reply. The reply to a probe is enough.
func (d *Lateness) Expect(to object.NodeID) {
	if open := d.peer(to).open.Add(1); open == 1 {
		d.o.NeedTick()
	}
}

// Receiving must precede the messages of one read, and Received must follow them.
func (d *Lateness) Receiving(from object.NodeID, ms []wire.Message) {
	p, replies := d.peer(from), 0
	p.handling.Add(1)
	for _, m := range ms {
		switch m := m.(type) {
		case *wire.Accept:
			replies += len(m.Results)
		case *wire.Notice, *wire.Ring, *wire.Remind:
		default:
			if !wire.IsRequest(m) {
				replies++
			}
		}
	}
	if replies == 0 {
		return
	}
	p.replies.Add(1)
	if open := p.open.Add(-int64(replies)); open < 0 {
		p.open.Add(-open)
	}
}

// Received ends a call of Receiving.
func (d *Lateness) Received(from object.NodeID) {
	if p := d.peer(from); p.handling.Add(-1) < 0 { // the peer was forgotten just as Receiving began
		p.handling.Add(1)
	}
}

// Down ends the wait for a peer whose link has failed.
func (d *Lateness) Down(id object.NodeID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := d.peerLocked(id)
	p.open.Store(0)
	p.since, p.probedAt, p.overdue, p.lateUntil = 0, 0, false, 0
}

// Late reports whether a peer is overdue, or was overdue lately.
func (d *Lateness) Late(id object.NodeID) bool {
	late := d.late.Load()
	return late != nil && slices.ContainsFunc(*late, func(v verdict) bool { return v.id == id })
}

// Overdue reports whether a late peer is silent at present.
func (d *Lateness) Overdue(id object.NodeID) bool {
	late := d.late.Load()
	return late != nil && slices.Contains(*late, verdict{id, true})
}

// Verdicts returns how often a peer has become overdue.
func (d *Lateness) Verdicts() uint64 { return d.verdicts.Load() }

// Tick judges the peers. It must be called several times a second, and after NeedTick.
func (d *Lateness) Tick(now timing.Time) {
	for _, id := range d.judge(now) {
		d.verdicts.Add(1)
		d.o.OnOverdue(id)
	}
}

// judge returns the peers that have become overdue.
func (d *Lateness) judge(now timing.Time) (overdue []object.NodeID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.needed != 0 {
		d.lag.add(now-d.needed, now)
	}
	d.needed = 0
	if now >= d.forgetAt {
		d.forgetAt = now + gapsLast
		d.forgetLocked(now)
	}
	for _, p := range d.all {
		d.observe(p, now)
	}
	var late []verdict
	for _, p := range d.all {
		if p.since != 0 {
			d.needed = now
		}
		if !p.overdue && d.isOverdue(p, now) {
			p.strike(now)
			overdue = append(overdue, p.id)
		}
		if p.overdue || now < p.lateUntil {
			late = append(late, verdict{p.id, p.overdue})
		}
	}
	d.publish(late)
	if d.needed != 0 {
		d.o.NeedTick()
	}
	return overdue
}

// forgetLocked removes the peers that are not up and have no effect on any verdict, such as former members.
func (d *Lateness) forgetLocked(now timing.Time) {
	up, peers := d.o.Witnesses(), map[object.NodeID]*peer{}
	d.all = slices.DeleteFunc(d.all, func(p *peer) bool {
		idle := p.since == 0 && p.open.Load() == 0 && p.handling.Load() == 0 && now > max(p.answeredAt, p.lateUntil)+gapsLast
		return idle && !slices.Contains(up, p.id)
	})
	for _, p := range d.all {
		peers[p.id] = p
	}
	d.peers.Store(&peers)
}

func (d *Lateness) publish(late []verdict) {
	switch before := d.late.Load(); {
	case late == nil:
		d.late.Store(nil)
	case before == nil || !slices.Equal(*before, late):
		d.late.Store(&late)
	}
}

// observe takes in what has happened on the link to a peer since the last tick.
func (d *Lateness) observe(p *peer, now timing.Time) {
	if replies := p.replies.Load(); replies != p.seen {
		if p.overdue {
			p.overdue, p.lateUntil = false, now+p.hold
		}
		if p.since != 0 && now-p.since > leastLimit/tolerance {
			p.gaps.add(d.silence(p, now), now)
		}
		if p.probedAt != 0 {
			p.open.Store(0)
		}
		p.seen, p.answeredAt, p.since, p.probedAt = replies, now, 0, 0
	}
	if p.since == 0 && p.open.Load() > 0 {
		p.since = now
	}
}

// silence returns for how long a peer has owed a reply, beyond its distance.
func (d *Lateness) silence(p *peer, now timing.Time) timing.Time {
	if p.since == 0 {
		return 0
	}
	return now - p.since - d.o.Distance(p.id)
}

// isOverdue probes a silent peer, since its requests may wait for locks, or need no reply.
func (d *Lateness) isOverdue(p *peer, now timing.Time) bool {
	if p.since == 0 || now-p.since < leastLimit/2 {
		return false
	}
	limit, silence := max(leastLimit, tolerance*d.usualDelay(p, now)), d.silence(p, now)
	if silence >= min(limit/2, longestUnprobed) {
		d.probe(p, now)
	}
	if silence < limit/2 {
		return false
	}
	witnessed := d.witnessed(p, now)
	return witnessed && silence >= limit && p.probedAt != 0 && now-p.probedAt-d.o.Distance(p.id) >= limit/2 && p.handling.Load() == 0 && !d.o.Busy(p.id)
}

// usualDelay returns this node's own lag, or the median delay of the other peers if that is more.
func (d *Lateness) usualDelay(suspect *peer, now timing.Time) timing.Time {
	var delays []timing.Time
	for _, p := range d.all {
		if p != suspect && !p.overdue && (p.since != 0 || now-p.answeredAt < idleAfter) {
			delays = append(delays, max(p.gaps.read(now), d.silence(p, now)))
		}
	}
	slices.Sort(delays)
	if len(delays) == 0 {
		return d.lag.read(now)
	}
	return max(d.lag.read(now), delays[(len(delays)-1)/2])
}

func (d *Lateness) probe(p *peer, now timing.Time) {
	if p.probedAt != 0 {
		return
	}
	if sent := d.o.Probe(p.id); sent {
		p.since, p.probedAt = cmp.Or(p.since, now), now
		return
	}
	p.open.Store(0) // its link is down
	p.since = 0
}

// witnessed reports whether another peer has answered during a silence. If none has, it probes the nearest peer without an open probe.
func (d *Lateness) witnessed(suspect *peer, now timing.Time) bool {
	if slices.ContainsFunc(d.all, func(p *peer) bool { return p.answeredAt > suspect.since }) {
		return true
	}
	var next *peer
	for _, id := range d.o.Witnesses() {
		switch p := d.peerLocked(id); {
		case p != suspect && p.probedAt != 0 && now-p.probedAt < leastLimit:
			return false
		case p.probedAt == 0 && (next == nil || d.o.Distance(id) < d.o.Distance(next.id)):
			next = p
		}
	}
	if next != nil {
		d.probe(next, now)
	}
	return false
}

func (p *peer) strike(now timing.Time) {
	if p.lateUntil == 0 || now > p.lateUntil+relapseWithin {
		p.hold = 0
	}
	p.overdue = true
	p.hold = backoff.Doubling[timing.Time]{First: firstHold, Longest: longestHold}.Next(p.hold)
}

// peak is the longest of some recent delays. It rises at once and fades.
type peak struct{ delay, at, lasts timing.Time }

func (p *peak) add(delay, now timing.Time) {
	if delay >= p.read(now) {
		p.delay, p.at = delay, now
	}
}

func (p *peak) read(now timing.Time) timing.Time {
	return timing.Time(float64(p.delay) * float64(max(p.lasts-(now-p.at), 0)) / float64(p.lasts))
}
