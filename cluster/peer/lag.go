package peer

import (
	"runtime"
	"sync"
	"time"
)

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
