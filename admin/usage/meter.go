package usage

import (
	"fmt"
	"hash/fnv"
	"math"
	"runtime"
	"sync"
	"time"

	"github.com/prometheus/procfs"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/machine"
)

// Meter measures what this node uses, for who asks.
type Meter struct {
	store         *engine.Store
	machine, disk uint64 // which ones, 0 where the system does not tell

	mu     sync.Mutex
	core   *cluster.Node // nil before Start
	window window
	keys   uint64

	stop chan struct{}
	done sync.WaitGroup
}

// New makes a meter of a node with its data in dir. length is the setting advise.window.
func New(store *engine.Store, dir string, length time.Duration) *Meter {
	u := &Meter{store: store, window: window{length: length}, stop: make(chan struct{})}
	u.machine = machineID()
	u.disk = fileSystemID(u.machine, dir)
	return u
}

// Start measures until Close. wait returns how long the oldest waiting command has waited for admission.
func (u *Meter) Start(core *cluster.Node, wait func() time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.core = core
	interval := u.window.interval()
	u.done.Go(func() {
		t := time.NewTicker(interval)
		defer t.Stop()
		for {
			u.take(time.Now(), core, wait())
			select {
			case <-u.stop:
				return
			case <-t.C:
			}
		}
	})
}

// Close ends the measuring, if there is a meter. It must be called once.
func (u *Meter) Close() {
	if u == nil {
		return
	}
	close(u.stop)
	u.done.Wait()
}

func (u *Meter) take(at time.Time, core *cluster.Node, wait time.Duration) {
	busy, _ := machine.CPUTime() // where the system does not tell, it stays 0
	r, moves := core.Ring(), core.Mover().Status()
	clearing := moves.Left > 0 && moves.Idle(at) < peakSpan // a wait for a dead node is no load
	store := u.store.Metrics()
	now := reading{
		at: at, busy: busy, wait: wait, operations: core.PartitionOperations(), overloaded: core.Stats().Overloaded,
		epoch: r.Epoch(), moving: r.Stage() != ring.Stable || clearing, diskLimit: store.DiskIsLimit(),
	}
	var keys int64
	for _, db := range core.Keyspace().Databases() {
		keys += db.Keys
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.window.add(now)
	u.keys = natural(keys)
}

// Usage is what cluster.Member.Usage wants.
func (u *Meter) Usage() cluster.Usage {
	m := u.store.Metrics()
	limit, group := machine.Share()
	out := cluster.Usage{
		DiskBytes: natural(m.DiskBytes), FileSystem: u.disk,
		Machine: u.machine, MachineCores: uint64(runtime.NumCPU()), CPUSet: cpuSetID(),
		Cores: uint64(math.Ceil(limit)), Millicores: uint64(math.Round(1000 * limit)), CPUGroup: directoryID(u.machine, group),
		DiskRefused: natural(m.Refused), Tier: tierUsage(u.store),
	}
	need, fits := u.store.IndexMemory()
	out.IndexBytes, out.IndexLimitBytes = natural(need), natural(fits)
	// A store without a reserve does not ask how much is free; a file system that does not tell has no end.
	if m.DiskReserve >= 0 && m.DiskFreeBytes < unknownFree {
		out.FreeBytes, out.ReserveBytes = natural(m.DiskFreeBytes), natural(m.DiskReserve)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	out.Keys = u.keys
	if u.core != nil {
		u.window.enter(u.core.Ring().Epoch())
	}
	u.window.report(&out)
	return out
}

func tierUsage(store *engine.Store) cluster.TierUsage {
	t := engine.TierOf(store)
	if t == nil {
		return cluster.TierUsage{}
	}
	s := t.Status()
	u := cluster.TierUsage{
		LocalBytes: natural(s.LocalBytes), RemoteBytes: natural(s.RemoteBytes), CacheHits: natural(s.CacheHits), CacheMisses: natural(s.CacheMisses),
		Requests: natural(s.Gets + s.Puts + s.Lists + s.Deletes),
	}
	if !s.Recalling {
		u.LimitBytes = max(natural(s.LocalLimit), 1)
	}
	if !s.Released && (s.Outage != nil || s.Problem != nil) {
		u.Faulty = 1
	}
	return u
}

// unknownFree is above every disk.
const unknownFree = 1 << 60

func natural(n int64) uint64 { return uint64(max(n, 0)) }

// cpuSetID is the same for processes that may run on the same cores; 0 where that is not known.
func cpuSetID() uint64 {
	self, err := procfs.Self()
	if err != nil {
		return 0
	}
	status, err := self.NewStatus()
	if err != nil {
		return 0
	}
	return idOf(status.CpusAllowedList)
}

func idOf(parts ...any) uint64 {
	h := fnv.New64a()
	_, _ = fmt.Fprintln(h, parts...) // a hash takes all
	return h.Sum64()
}

// loadEvery is over how long the load is averaged.
const loadEvery = 10 * time.Second

// Load measures which share of its CPU limit this process uses.
type Load struct {
	at   time.Time
	used time.Duration
}

// Read returns the load since the last time in thousandths, false when too little time has gone by or the system does not tell.
func (l *Load) Read(now time.Time) (uint32, bool) {
	if !l.at.IsZero() && now.Sub(l.at) < loadEvery {
		return 0, false
	}
	used, known := machine.CPUTime()
	if !known {
		return 0, false
	}
	last := *l
	*l = Load{now, used}
	if last.at.IsZero() {
		return 0, false
	}
	limit, _ := machine.Share()
	share := 1000 * float64(used-last.used) / float64(now.Sub(last.at)) / limit
	return uint32(min(max(share, 0), 1000)), true
}

// Resident is how many bytes of memory this process holds, as the system counts them; 0 where it does not tell.
func Resident() int64 {
	self, err := procfs.Self()
	if err != nil {
		return 0
	}
	memory, err := self.Statm()
	if err != nil {
		return 0
	}
	return int64(memory.ResidentBytes())
}
