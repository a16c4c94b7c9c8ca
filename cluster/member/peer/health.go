package peer

import (
	"runtime"
	"sync"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/sys"
)

// checkAll is the check of the watch.
func (l *Links) checkAll(now, late time.Duration) {
	var jobs []func()
	links, lag := *l.links.Load(), l.lag.read(now)
	for _, k := range links {
		if report := k.check(now, late, lag); report != nil {
			jobs = append(jobs, report)
		}
	}
	if len(links) > 0 && l.lag.begin(now) {
		jobs = append(jobs, func() { l.lag.probe(l.now) })
	}
	l.runInTurn(jobs)
}

// check pings the peer when a ping is due, and marks the link down when the peer has been silent for too long. It returns the
// result of reportLocked.
func (k *link) check(now, late, lag time.Duration) (report func()) {
	limits := &k.links.limits
	var out, in *half // to close
	k.mu.Lock()
	watched := k.in
	k.mu.Unlock()
	behind := watched != nil && k.behind(watched, now, lag) // the peer's answer may be in this node's backlog
	k.mu.Lock()
	if k.in != nil {
		if k.heard.Swap(false) || behind {
			k.in.heard = now
		} else if now-max(k.in.heard, late) > limits.silence() {
			in = k.in
		}
	}
	if k.up && k.broken != 0 && now-max(k.broken, late) > max(limits.remake()+tripsToRemake*k.leastLatency, k.links.ownDelay(now)) {
		k.fallLocked("connection broken")
	}
	since := now - k.ping.at
	if behind || max(lag, k.gaps.read(now)) >= limits.tick() || k.ping.open && since >= limits.busyPing() {
		k.busyAt = now
	}
	switch {
	case k.out == nil:
	case k.ping.open && k.in != nil:
		if !behind && k.silentLocked(now, late) && !sys.HasUnread(k.out.raw) {
			k.counts.silences++
			k.fallLocked(whySilent)
			out = k.out
		}
	case since >= limits.IdlePing, k.traffic && since >= limits.busyPing():
		k.trimLocked()
		k.pingLocked(now)
		k.wakeLocked()
	}
	report = k.reportLocked(now, behind)
	k.mu.Unlock()
	k.loseOut(out)
	k.loseIn(in)
	return report
}

// trimLocked frees the buffers of a link without traffic.
func (k *link) trimLocked() {
	if !k.traffic && !k.writing && k.queue.empty() {
		k.queue.trim()
	}
}

// silentLocked reports whether the ping has gone unanswered for too long. Each progress report begins the wait anew. If bytes
// are moving in front of the ping or its pong, the peer has more time, up to a limit.
func (k *link) silentLocked(now, late time.Duration) bool {
	asked := max(k.ping.at, late, k.reported)
	moved := max(asked, time.Duration(k.moved.Load()))
	own := k.links.ownDelay(now)
	return now-moved >= max(k.patienceLocked(moved), own) || now-asked >= max(k.links.limits.most(), own)
}

// tripsToRemake is how many round trips it takes until both connections are replaced: the news of the break, TCP, TLS, the hello and a ping.
const tripsToRemake = 5

// gapsOfPatience is how many of its recent gaps a peer may be silent for.
const gapsOfPatience = 3

// patienceLocked returns how long a silence that began at a time may last. A distant peer has longer, and so has a peer whose answers
// have lately been slow. The distance is unknown before the first pong.
func (k *link) patienceLocked(began time.Duration) time.Duration {
	limits := &k.links.limits
	if !k.up {
		return max(limits.DownAfter, limits.Handshake)
	}
	return min(max(limits.DownAfter+k.leastLatency, gapsOfPatience*k.gaps.read(began)), limits.most())
}

// signLocked records a sign that the peer works, and how long this node has waited for it.
func (k *link) signLocked(now time.Duration) {
	if !k.up || !k.ping.open {
		return
	}
	began := max(k.ping.at, time.Duration(k.moved.Swap(int64(now))))
	k.gaps.add(min(now-began, k.patienceLocked(began)), now) // a longer gap was this node's own delay
}

// busyFor is how long a link counts as busy after its last delay.
const busyFor = 10 * time.Second

// Busy reports whether the link to a peer is up, and one of the two nodes has lately had a backlog or has been slow to run its
// goroutines. A lost probe then says nothing about the peer.
func (l *Links) Busy(id object.NodeID) bool {
	k := (*l.links.Load())[id]
	if k == nil {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.up && k.busyAt != 0 && l.now()-k.busyAt < busyFor
}

// Distance returns LinkStats.LeastLatency of a peer. It never blocks on the network.
func (l *Links) Distance(id object.NodeID) time.Duration {
	k := (*l.links.Load())[id]
	if k == nil {
		return 0
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.leastLatency
}

// whySilent is why a link goes down whose connections have not broken.
const whySilent = "no answer to a ping"

// Silent reports whether the link to a peer is down because a ping went unanswered.
func (l *Links) Silent(id object.NodeID) bool {
	k := (*l.links.Load())[id]
	if k == nil {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return !k.up && k.why == whySilent
}

// pingLocked sends a ping, and stops waiting for the answer to the previous one.
func (k *link) pingLocked(now time.Duration) {
	k.ping = ping{n: k.ping.n + 1, at: now, open: true}
	k.traffic = false
	k.sendStatusLocked()
	k.sendGenerationLocked()
	k.sendRequiredLocked()
	k.queue.control(kindPing, beat(k.ping.n))
}

// pinged answers a ping that came in over h. The pong goes out over the connection that this node dialed. So the peer gets it
// only if each side can hear the other.
func (k *link) pinged(h *half, n uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case k.in != h, k.stuck():
	case k.out == nil:
		k.owed, k.owes = n, true
	default:
		now := k.links.now()
		joins := !k.ping.open && now-k.ping.at >= k.links.limits.IdlePing/2
		if joins {
			k.trimLocked()
		}
		k.queue.control(kindPong, beat(n))
		k.out.pongAt = now
		if joins { // one write carries both, and the two nodes stay in step
			k.pingLocked(now)
		}
		k.wakeLocked()
	}
}

// stuck reports whether the handler has had a long message for longer than any successful one takes. Then the disk hangs.
// Messages that the handler takes on the connection's own goroutine need no such check: while it is busy no ping is read.
func (k *link) stuck() bool {
	since, now := time.Duration(k.handled.Load()), k.links.now()
	return since != 0 && now-since > k.links.limits.most()+turnsPerStep*k.links.lag.read(now)
}

// latencyCreep is how far the least latency may rise with each ping, so that it follows a route that has become longer.
const latencyCreep = 200 * time.Microsecond

// ponged handles the answer to a ping.
func (k *link) ponged(h *half, n uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.in != h || k.out == nil || !k.ping.open || n != k.ping.n {
		return
	}
	now := k.links.now()
	k.signLocked(now)
	k.ping.open = false
	k.broken = 0
	k.out.worked = true
	took := now - k.ping.at
	if k.latency == 0 {
		k.latency = took
	}
	k.latency += (took - k.latency) / 8
	k.leastLatency = min(took, k.leastLatency+latencyCreep)
	if !k.up {
		k.up, k.leastLatency = true, took
		k.links.repeats.Forget(k.name())
		k.links.report(k)
	}
}

// breakLocked records that a connection of the link was lost or replaced.
func (k *link) breakLocked() {
	k.ping.open = false
	if k.up && k.broken == 0 {
		k.broken = k.links.now()
	}
}

// fallLocked records that the link is down.
func (k *link) fallLocked(why string) {
	if !k.up {
		return
	}
	k.up, k.fell, k.broken, k.why, k.gaps = false, true, 0, why, peak{}
	k.links.report(k)
}

// unsaid returns what to report to the handler: Down, Up, or both in this order.
func (k *link) unsaid() (down, up bool, why string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	down = k.told && (k.fell || !k.up)
	up = k.up && (down || !k.told)
	k.told, k.fell = k.up, false
	return down, up, k.why
}

// peakLasts is the time in which a peak fades to zero.
const peakLasts = 5 * time.Second

// peak is the longest of some recent delays. It rises at once and fades slowly.
type peak struct{ delay, at time.Duration }

func (p *peak) add(delay, now time.Duration) {
	if delay >= p.read(now) {
		*p = peak{delay, now}
	}
}

func (p *peak) read(now time.Duration) time.Duration {
	left := min(max(peakLasts-(now-p.at), 0), peakLasts)
	return time.Duration(float64(p.delay) * float64(left) / float64(peakLasts))
}

// lagMeter measures the lag of this process: how long a runnable goroutine waits behind the other goroutines. The reader and the writer
// of a link wait that long for each turn. A timer does not show the lag, since its goroutine runs ahead of the others.
type lagMeter struct {
	mu    sync.Mutex
	began time.Duration // of the probe under way; 0: none is
	peak  peak
}

// begin reports whether the caller must run probe. It is false while the last probe still waits.
func (m *lagMeter) begin(now time.Duration) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.began != 0 {
		return false
	}
	m.began = now
	return true
}

func (m *lagMeter) probe(clock func() time.Duration) {
	runtime.Gosched()
	m.mu.Lock()
	defer m.mu.Unlock()
	now := clock()
	m.peak.add(now-m.began, now)
	m.began = 0
}

// read returns the recent lag, which is at least the age of the probe under way.
func (m *lagMeter) read(now time.Duration) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.began != 0 {
		return max(m.peak.read(now), now-m.began)
	}
	return m.peak.read(now)
}

// turnsPerAnswer is how often a ping or a handshake waits for a goroutine of one node.
const turnsPerAnswer = 4

// ownDelay returns how long this node's lag may delay an answer of a peer.
func (l *Links) ownDelay(now time.Duration) time.Duration { return turnsPerAnswer * l.lag.read(now) }

// handshakeEnd returns the deadline of a handshake that begins now.
func (l *Links) handshakeEnd() time.Time {
	return time.Now().Add(l.limits.Handshake + l.ownDelay(l.now()))
}

// spareTimers is how many further timers of a watch end before the peers lose patience.
const spareTimers = 10

// watch calls the health check of all links once in each tick.
//
// The goroutine of a timer runs ahead of the goroutines that wait, unless another timer ends at the same moment. Then it goes to the end of
// the queue, which takes seconds under load. So spare timers end a little later, and the first goroutine that runs does the check.
type watch struct {
	clock func() time.Duration
	tick  time.Duration
	// check gets the time, and when this node last stood still. Silence until then does not count.
	check      func(now, late time.Duration)
	standstill time.Duration // a longer time between two checks is a standstill

	mu         sync.Mutex // held during a check
	timers     []*time.Timer
	last, late time.Duration
}

func (w *watch) start() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.last = w.clock()
	for i := range 1 + spareTimers {
		w.timers = append(w.timers, time.AfterFunc(w.delay(i), w.run))
	}
}

// delay returns how long after a check a timer ends. Without load, the next check resets the spare timers before they wake the process.
func (w *watch) delay(timer int) time.Duration {
	if timer == 0 {
		return w.tick
	}
	return 2*w.tick + time.Duration(timer)*w.tick/2
}

func (w *watch) run() {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.clock()
	if w.timers == nil || now-w.last < w.tick/2 {
		return // stopped, or another timer has done the check
	}
	if now-w.last > w.standstill {
		w.late = now
	}
	w.last = now
	for i, t := range w.timers {
		t.Reset(w.delay(i))
	}
	w.check(now, w.late)
}

// stop returns when no check is under way, and none begins afterwards.
func (w *watch) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.timers {
		t.Stop()
	}
	w.timers = nil
}
