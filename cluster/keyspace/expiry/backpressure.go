package expiry

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Interval is the pause between passes while the sweep keeps up.
const Interval = 100 * time.Millisecond

const (
	// maxLag is the lag above which the sweep is behind.
	maxLag = time.Second
	// drainShare is the share of the removed expiries that writers may not replace while the sweep is behind.
	drainShare = 0.25
	// fade is the time constant with which the debt falls after the sweep has caught up. Writers would otherwise return at full speed.
	fade = 2 * time.Second

	// hurryDebt is the debt at which the sweep works hardest, and above which writers wait.
	hurryDebt = 10_000
	// milliDebt is the further debt at which an expiry costs its writer a millisecond.
	milliDebt = 50_000
	// maxDebt keeps the delay of one expiry below a second.
	maxDebt = hurryDebt + 30*milliDebt

	leastPause            = 10 * time.Millisecond // without debt
	leastCalls, mostCalls = 128, 512
)

// passResult is the result of one pass. Its counts are entries of the expiry index. Only Removed includes partitions with another primary.
type passResult struct {
	Elapsed time.Duration // since the end of the previous pass
	Lag     time.Duration // the age of the oldest entry that no pass has read
	Added   int64         // during Elapsed
	Deleted int64         // during Elapsed, by clients too
	Due     int           // entries that the pass has tried to remove
	Removed int           // entries whose removal has succeeded, even if it has changed nothing
	Failed  bool          // the sweep rests for a while
}

// backpressure decides how hard the sweep works, and how much it slows the writers down. The zero value is a sweep that keeps up.
//
// The decision follows a debt, not the backlog. While the sweep is behind, writers may replace three of every four expiries that it removes.
// Each further expiry is debt. So a mass expiry beside light traffic causes no debt, however late the sweep is.
//
//	debt    0 ──────────────── hurryDebt ─────────────────>
//	sweep   half of the time … all of the time
//	writers no delay           a delay that grows with the square of the further debt
//
// The debt levels off where the writers add expiries more slowly than the sweep removes them. So the backlog shrinks.
type backpressure struct {
	behind bool // the sweep is late, and able to catch up
	debt   float64
}

// after returns the state that follows a pass.
func (p backpressure) after(pass passResult) backpressure {
	if pass.Failed || 2*pass.Removed < pass.Due { // neither more CPU time nor fewer writes would help
		return backpressure{}
	}
	swept := min(int64(pass.Removed), pass.Deleted)
	behind, change := pass.Lag > maxLag, float64(pass.Added-pass.Deleted)+drainShare*float64(swept)
	if !behind || !p.behind { // the entries may be from a time in which the sweep kept up or rested
		change = min(change, 0) - p.debt*pass.Elapsed.Seconds()/fade.Seconds()
	}
	return backpressure{behind: behind, debt: min(max(p.debt+change, 0), maxDebt)}
}

// pause returns how long the sweep rests after a pass that has left work.
func (p backpressure) pause(took time.Duration) time.Duration {
	return time.Duration((1 - p.hurry()) * float64(min(max(took, leastPause), Interval)))
}

// calls returns how many removals share one wait. After each wait the sweep queues behind the clients, so this is its weight on a busy node.
func (p backpressure) calls() int { return leastCalls + int(p.hurry()*(mostCalls-leastCalls)) }

func (p backpressure) hurry() float64 { return min(p.debt/hurryDebt, 1) }

// delay returns how long a connection waits for each expiry that it sets.
func (p backpressure) delay() time.Duration {
	excess := max(p.debt-hurryDebt, 0) / milliDebt
	return time.Duration(excess * excess * float64(time.Millisecond))
}

// delayLease is how long a delay lasts unless a pass renews it. So writers do not wait for a node that has died, or whose pass hangs.
const delayLease = 5 * time.Second

// Delays holds the delays that the sweeps of all members ask of writers. A writer waits at its own node, which need not be the primary.
type Delays struct {
	view *view.View
	asks *ask.Exchange

	announced time.Duration // used by Announce only
	sentAt    time.Time     // used by Announce only
	active    atomic.Bool   // byNode is not empty

	mu     sync.Mutex
	byNode map[object.NodeID]leasedDelay
}

type leasedDelay struct {
	delay time.Duration
	until time.Time
}

func newDelays(v *view.View, asks *ask.Exchange) *Delays {
	d := &Delays{view: v, asks: asks, byNode: make(map[object.NodeID]leasedDelay)}
	asks.HandleInline(ask.ExpiryDelay, func(from object.NodeID, _ wire.Header, body []byte) {
		if len(body) >= 4 {
			d.Set(from, time.Duration(binary.BigEndian.Uint32(body)))
		}
	})
	return d
}

// Announce sets this node's delay on all members. REQUIRES: Sweeper.Lock.
func (d *Delays) Announce(delay time.Duration) {
	if delay == 0 && d.announced == 0 {
		return
	}
	d.announced = delay
	d.Set(d.view.ID, delay)
	if delay > 0 && time.Since(d.sentAt) < Interval {
		return // a late sweep runs its passes without a pause
	}
	d.sentAt = time.Now()
	body := binary.BigEndian.AppendUint32(nil, uint32(delay))
	for _, peer := range d.asks.Peers() {
		d.asks.Send(peer, 0, ask.ExpiryDelay, body, 0)
	}
}

// Set records the delay that a member asks for.
func (d *Delays) Set(node object.NodeID, delay time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.byNode[node] = leasedDelay{delay, time.Now().Add(delayLease)}
	d.active.Store(true)
}

// longest returns the longest delay in force.
func (d *Delays) longest() (delay time.Duration) {
	if !d.active.Load() {
		return 0
	}
	now := time.Now()
	d.mu.Lock()
	defer d.mu.Unlock()
	for node, l := range d.byNode {
		if l.delay > 0 && now.Before(l.until) {
			delay = max(delay, l.delay)
		} else {
			delete(d.byNode, node)
		}
	}
	d.active.Store(delay > 0)
	return delay
}

// cover reports whether a replica of a slot asks for a delay.
func (d *Delays) cover(slot object.Slot) bool {
	now := time.Now()
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range d.view.Owners(slot) {
		if l := d.byNode[object.NodeID(id)]; l.delay > 0 && now.Before(l.until) {
			return true
		}
	}
	return false
}
