package health

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/machine"
	"github.com/rondokv/rondo/internal/stdx"
)

// A Monitor measures a node's disk, processor and storage tier, fetches the same figures from some peers, and drives the node's sickness.Detector.
// A node without a symptom sends no message and writes nothing for this. See docs/design/network.md#sick-nodes.

// MonitorOptions connect a Monitor to its node. Only Lacks may block.
type MonitorOptions struct {
	View *view.View
	Asks *ask.Exchange
	Log  *slog.Logger

	Writable func() error         // the reason why the store refuses writes
	Sync     func() time.Duration // sickness.Vitals.Sync
	LogWrite func() time.Duration // sickness.Vitals.Log
	Probe    func()               // makes an idle node do the write that Sync times
	Busy     func() bool          // whether this node works on a large operation
	Tier     Tier                 // nil on a node without a tier
	// Lacks reports whether this node knows of writes that a peer has missed.
	Lacks    func(object.NodeID) bool
	Announce func(sickness.State)
	CPUTime  func() (time.Duration, bool) // nil: that of the process
}

// Tier is cluster.Tier.
type Tier interface {
	Outage() error
	Probe()
}

// Monitor judges its node once in each sickness.Interval.
type Monitor struct {
	o        MonitorOptions
	detector sickness.Detector
	peers    poller
	recent   atomic.Pointer[sickness.Vitals] // for peers
}

// meanNap is the mean time of the timers whose lateness is measured. Their times are random: a fixed time can fall into step with the
// period of a CPU quota, and then is never late.
const meanNap = 125 * time.Millisecond

// NewMonitor returns a monitor, and registers its answers to peers.
func NewMonitor(o MonitorOptions) *Monitor {
	if o.CPUTime == nil {
		o.CPUTime = machine.CPUTime
	}
	m := &Monitor{o: o, peers: poller{view: o.View, asks: o.Asks}}
	m.recent.Store(new(sickness.Vitals))
	// Inline, because a busy node refuses other questions. Its peers would then take their own load for a sickness.
	o.Asks.HandleInline(ask.Vitals, func(from object.NodeID, h wire.Header, body []byte) {
		o.Probe()
		if parseFlag(body) && o.Tier != nil {
			o.Tier.Probe()
		}
		v := *m.recent.Load()
		v.Full, v.Sync, v.Log = o.Writable() != nil, max(v.Sync, o.Sync()), max(v.Log, o.LogWrite())
		v.Tier = m.tier()
		o.Asks.Reply(from, h, wire.StatusOK, appendVitals(nil, v))
	})
	o.Asks.Handle(ask.Behind, func(from object.NodeID, _ []byte) ([]byte, error) { return appendFlag(nil, o.Lacks(from)), nil })
	return m
}

// Run judges the node until ctx ends. It never waits for the disk or for a partition.
func (m *Monitor) Run(ctx context.Context) {
	for ctx.Err() == nil {
		before := m.detector.State()
		var s sickness.Sample
		if m.o.View.Alone() {
			m.detector = sickness.Detector{}
			_ = stdx.Sleep(ctx, sickness.Interval)
		} else {
			s = m.sample(ctx)
			m.detector.Step(s)
			m.recent.Store(new(m.detector.Recent()))
		}
		if state := m.detector.State(); state != before && ctx.Err() == nil {
			m.announce(state, s)
		}
	}
}

func (m *Monitor) sample(ctx context.Context) (s sickness.Sample) {
	var late, queued, naps time.Duration
	began := time.Now()
	before, _ := m.o.CPUTime() // where the system does not tell, the share stays 0
	for end := began.Add(sickness.Interval - meanNap/2); naps == 0 || time.Now().Before(end) && ctx.Err() == nil; naps++ {
		late += nap(ctx, meanNap/2+rand.N(meanNap))
		queued += yield()
		s.Busy = s.Busy || m.o.Busy()
	}
	s.Vitals = sickness.Vitals{Full: m.o.Writable() != nil, Sync: m.o.Sync(), Log: m.o.LogWrite(), Lag: late / naps, Tier: m.tier()}
	used, _ := m.o.CPUTime()
	s.Queue, s.CPU = queued/naps, float64(used-before)/float64(max(1, time.Since(began)))/float64(machine.LimitCores())
	if state := m.detector.State(); state.Sick() || s.Suspicious() {
		m.o.Probe()
		s.Peers = m.peers.vitals(s.Tier == sickness.TierDown)
		s.Behind = state == sickness.CatchingUp && m.peers.behind()
	}
	return s
}

func (m *Monitor) tier() sickness.Tier {
	if m.o.Tier != nil && m.o.Tier.Outage() != nil {
		return sickness.TierDown
	}
	return sickness.TierUp
}

// announce logs last, since the log may be on a disk that hangs.
func (m *Monitor) announce(state sickness.State, s sickness.Sample) {
	m.o.Announce(state)
	switch state {
	case sickness.Healthy:
		m.o.Log.Info("this node is healthy again")
	case sickness.CatchingUp:
		m.o.Log.Info("this node has recovered, and is catching up")
	default:
		m.o.Log.Warn("this node is sick, so the other nodes take over its work", "cause", state.String(), "sync", s.Sync, "lag", s.Lag)
	}
}

// yield returns how long the other runnable goroutines have taken. A timer does not show that, since its goroutine runs ahead of them.
func yield() time.Duration {
	began := time.Now()
	runtime.Gosched()
	return time.Since(began)
}

// nap returns how much longer than d it has taken.
func nap(ctx context.Context, d time.Duration) (late time.Duration) {
	due := time.Now().Add(d)
	if stdx.Sleep(ctx, d) != nil {
		return 0
	}
	return time.Since(due)
}

// Stopwatch times one kind of write, of which one is under way at a time. The zero Stopwatch is ready.
type Stopwatch struct {
	mu    sync.Mutex
	began time.Time // of the write under way; zero: none
	ended time.Time // of the last write
	took  time.Duration
	// before is the time of the write before the last, if that was recent. A disk that stalls most of the time still has lucky writes.
	before time.Duration
}

// validFor is how long the time of a write stands for the disk. It is longer than the pause between two raises of the clock's ceiling.
const validFor = 1500 * time.Millisecond

// longestEcho keeps one long stall from looking like a hanging disk after it has ended.
const longestEcho = 500 * time.Millisecond

// Timed returns write, timed by w.
func Timed[T any](w *Stopwatch, write func(T) error) func(T) error {
	return func(v T) error {
		w.mu.Lock()
		w.began = time.Now()
		if w.began.Sub(w.ended) >= validFor {
			w.took = 0
		}
		w.mu.Unlock()
		err := write(v)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.before, w.took, w.began, w.ended = w.took, time.Since(w.began), time.Time{}, time.Now()
		return err
	}
}

// Read returns the longer time of the last two recent writes, or the age of the write under way if that is longer.
func (w *Stopwatch) Read() (d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.ended) < validFor {
		d = max(w.took, min(w.before, longestEcho))
	}
	if !w.began.IsZero() {
		d = max(d, time.Since(w.began))
	}
	return d
}
