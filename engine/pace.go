package engine

import (
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/pace"
)

// Shares of a busy processor that sorting, flushes and compactions get together, in ratio to the time of requests.
const (
	usualShare  = 0.4
	urgentShare = 3 // just before writes would have to wait
)

// How they divide it. The write buffer is full within a second, level 0 within a minute.
const (
	flushWeight      = 4
	compactionWeight = 1
)

// The least duties of workers while commands wait. Those of flushes and compactions grow to 1 with their backlogs.
const (
	flushDuty      = 0.25
	compactionDuty = 0.06
	scanDuty       = 0.25
	// reclaimDuty replaces compactionDuty while the reclaimer waits. Pebble runs its compaction only when no level has a backlog, and
	// a duty that follows the backlog never removes all of it.
	reclaimDuty = 0.5
)

// pacing makes the workers of a store's background jobs. They take turns with commands, and rest while commands wait.
type pacing struct {
	*pace.Pacer
	flush, compaction, scan pace.Throttle
	reclaiming              atomic.Bool
}

// storeBacklog is the work that flushes and compactions have not done yet.
type storeBacklog struct {
	fill      func() float64 // of the write buffer
	sublevels *atomic.Int32
	urgent    func() bool // writers or disk space depend on it now
}

func newPacing(b storeBacklog, operations func() int64, width int) *pacing {
	congestion := pace.NewCongestion(operations)
	throttle := func(least func() float64) pace.Throttle {
		return pace.Throttle{Congestion: congestion, Least: func() float64 {
			if b.urgent() {
				return 1
			}
			return least()
		}}
	}
	p := &pacing{
		Pacer: pace.NewWide(func() float64 { return shareAt(b.fill(), int(b.sublevels.Load())) }, width),
		flush: throttle(func() float64 { return flushDutyAt(b.fill()) }),
		scan:  throttle(func() float64 { return scanDuty }),
	}
	p.scan.Team = pace.NewTeam(width) // a move alone has up to 13 workers on a node
	p.compaction = throttle(func() float64 {
		duty := compactionDutyAt(int(b.sublevels.Load()))
		if p.reclaiming.Load() {
			return max(duty, reclaimDuty)
		}
		return duty
	})
	return p
}

func (p *pacing) flusher() pace.Worker { return p.Throttled(flushWeight, &p.flush) }

// drainWorker returns the worker of a goroutine that sorts buffered rows. It never rests while a reader waits for them.
func (p *pacing) drainWorker(readerWaits bool) pace.Worker {
	if readerWaits {
		return p.Worker(flushWeight)
	}
	return p.flusher()
}

func (p *pacing) scanner() pace.Worker { return p.Throttled(compactionWeight, &p.scan) }

// tableWorker returns the worker for a table that Pebble begins to write.
func (p *pacing) tableWorker(c vfs.DiskWriteCategory) pace.Worker {
	if c == "pebble-memtable-flush" {
		return p.flusher()
	}
	return p.Throttled(compactionWeight, &p.compaction)
}

func (s *Store) backlog() storeBacklog {
	return storeBacklog{fill: s.buffer.Fill, sublevels: &s.sublevels, urgent: func() bool {
		return s.lacksSpace() || s.pebbleStall.Age() > 0 || s.buffer.Stall.Age() > 0
	}}
}

// operations counts batches and reads by key.
func (s *Store) operations() int64 {
	n := s.stats.applies.Load() + s.stats.diskReads.Load()
	if s.cache != nil {
		n += s.cache.Metrics().Hits
	}
	return n
}

// ramp rises from 0 at lo to 1 at hi, slowly at first.
func ramp(x, lo, hi float64) float64 {
	part := min(max((x-lo)/(hi-lo), 0), 1)
	return part * part
}

// A flush begins when the write buffer is filled to flushFill, and writers slow down from brakeFill on.
const flushFill, brakeFill = 0.75, 0.92

func flushDutyAt(fill float64) float64 {
	return flushDuty + (1-flushDuty)*ramp(fill, flushFill, brakeFill)
}

// compactionDutyAt reaches 1 before flushDelay slows any writer.
func compactionDutyAt(sublevels int) float64 {
	return compactionDuty + (1-compactionDuty)*ramp(float64(sublevels), l0Compaction, l0Slow)
}

// commitDelay slows writers as the write buffer fills. It holds no lock, whereas the wait for a full buffer also stops a partition's reads.
func commitDelay(fill float64) time.Duration {
	const longest = 8 * time.Millisecond
	return time.Duration(float64(longest) * ramp(fill, brakeFill, 1)).Truncate(time.Millisecond)
}

// shareAt lets the share grow as the write buffer or level 0 fills: a little more for each request is better than a stop of all writes.
func shareAt(buffered float64, sublevels int) float64 {
	const calm = 0.88
	buffer := max((buffered-calm)/(1-calm), 0)
	level0 := max(float64(sublevels-l0Compaction)/(l0Stop-l0Compaction), 0)
	return usualShare + (urgentShare-usualShare)*min(max(buffer*buffer*buffer, level0*level0), 1)
}

// flushDelay slows flushes, and so writes, while compactions are far behind. At l0Stop Pebble would stop them for seconds.
func flushDelay(sublevels int) time.Duration {
	return time.Duration(max(sublevels-l0Slow, 0)) * 30 * time.Millisecond
}

// Background returns a function for one goroutine that reads many rows in the background. Called between its steps, with no lock held, it
// lets requests have their share of the processor.
func (s *Store) Background() (yield func()) {
	w := s.pacer.scanner()
	return w.Yield
}
