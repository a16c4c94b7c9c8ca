package compaction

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

// The weights by which they divide that share. The write buffer is full within a second, level 0 within a minute.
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
	// diskScanDuty replaces scanDuty while commands wait for the disk. A scan reads far more in its time than a command does.
	diskScanDuty = 0.05
	settleDuty   = 0.02
)

// readCost is the time for which one read counts as using the disk. Below its limit a cloud volume answers at once, so the time that
// passes says nothing about the share of its operations.
const readCost = 100 * time.Microsecond

// Pacer makes the workers of a store's background jobs. They take turns with commands, and rest while commands wait.
type Pacer struct {
	*pace.Pacer
	Disk pace.DiskCongestion

	congestion              *pace.Congestion
	flush, compaction, scan pace.Throttle
	reclaiming              atomic.Bool
}

// Backlog is the work that flushes and compactions have not done yet.
type Backlog struct {
	Fill   func() float64 // of the write buffer
	Level0 *Level0
	Urgent func() bool // writers or disk space depend on it now
}

// NewPacer returns the pacer of a store. operations counts its reads and writes, and width is how many workers may run at once.
func NewPacer(b Backlog, operations func() int64, width int) *Pacer {
	p := &Pacer{
		Pacer:      pace.New(func() float64 { return shareAt(b.Fill(), b.Level0.Sublevels()) }, width),
		congestion: pace.NewCongestion(operations),
	}
	throttle := func(duty func() float64) pace.Throttle {
		return pace.Throttle{Duty: func() float64 {
			if b.Urgent() {
				return 1
			}
			return duty()
		}}
	}
	p.flush = throttle(func() float64 { return max(p.congestion.Duty(), flushDutyAt(b.Fill())) })
	p.scan = throttle(func() float64 { return scanDutyWith(p.spare()) })
	p.scan.Team = pace.NewTeam(width) // a move alone has up to 13 workers on a node
	p.compaction = throttle(func() float64 { return p.compactionDutyWith(p.spare(), b.Level0.Sublevels()) })
	return p
}

// spare has the shares of the time for which background work may use a resource without delaying commands.
type spare struct{ processor, disk float64 }

func (p *Pacer) spare() spare { return spare{processor: p.congestion.Duty(), disk: p.Disk.Duty()} }

func scanDutyWith(s spare) float64 { return min(max(s.processor, scanDuty), max(s.disk, diskScanDuty)) }

func (p *Pacer) compactionDutyWith(s spare, sublevels int) float64 {
	if p.reclaiming.Load() {
		s.processor = max(s.processor, reclaimDuty)
	}
	return max(min(s.processor, s.disk), compactionDutyAt(sublevels))
}

// Settler returns the function that the settling of deferred rows calls between its steps. backlog returns the share of their limit that
// these rows have.
func (p *Pacer) Settler(backlog func() float64) (yield func()) {
	w := p.Throttled(compactionWeight, &pace.Throttle{Duty: func() float64 { return max(p.congestion.Duty(), settleDutyAt(backlog())) }})
	return w.Yield
}

// RestAfterSettling returns the pause after so many reads of the disk that have settled deferred rows.
func (p *Pacer) RestAfterSettling(reads int, backlog float64) time.Duration {
	duty := max(p.Disk.Duty(), settleDutyAt(backlog))
	return time.Duration(float64(reads) * float64(readCost) * (1 - duty) / duty)
}

func settleDutyAt(backlog float64) float64 { return settleDuty + (1-settleDuty)*ramp(backlog, 0.5, 1) }

func (p *Pacer) flusher() pace.Worker { return p.Throttled(flushWeight, &p.flush) }

// DrainWorker returns the worker of a goroutine that sorts buffered rows. It never rests while a reader waits for them.
func (p *Pacer) DrainWorker(readerWaits bool) pace.Worker {
	if readerWaits {
		return p.Worker(flushWeight)
	}
	return p.flusher()
}

// Background returns the function that a background scan calls between its steps.
func (p *Pacer) Background() (yield func()) {
	w := p.Throttled(compactionWeight, &p.scan)
	return w.Yield
}

// Loader returns the worker that loads the filters and indexes of new tables. It never rests, because reads are slow until then.
func (p *Pacer) Loader() pace.Worker { return p.Worker(compactionWeight) }

// TableWorker returns the worker for a table that Pebble begins to write.
func (p *Pacer) TableWorker(c vfs.DiskWriteCategory) pace.Worker {
	if c == "pebble-memtable-flush" {
		return p.flusher()
	}
	return p.Throttled(compactionWeight, &p.compaction)
}

// ramp rises from 0 at lo to 1 at hi, slowly at first.
func ramp(x, lo, hi float64) float64 {
	part := min(max((x-lo)/(hi-lo), 0), 1)
	return part * part
}

// Shares of the write buffer.
const (
	flushFill = 0.75 // a flush begins
	BrakeFill = 0.92 // writers slow down
)

func flushDutyAt(fill float64) float64 {
	return flushDuty + (1-flushDuty)*ramp(fill, flushFill, BrakeFill)
}

// compactionDutyAt reaches 1 before FlushDelay slows any writer.
func compactionDutyAt(sublevels int) float64 {
	return compactionDuty + (1-compactionDuty)*ramp(float64(sublevels), L0Compaction, L0Slow)
}

// CommitDelay slows writers as the write buffer fills. It holds no lock, whereas the wait for a full buffer also stops a partition's reads.
func CommitDelay(fill float64) time.Duration {
	const longest = 8 * time.Millisecond
	return time.Duration(float64(longest) * ramp(fill, BrakeFill, 1)).Truncate(time.Millisecond)
}

// shareAt lets the share grow as the write buffer or level 0 fills: a little more for each request is better than a stop of all writes.
func shareAt(buffered float64, sublevels int) float64 {
	const calm = 0.88
	buffer := max((buffered-calm)/(1-calm), 0)
	level0 := max(float64(sublevels-L0Compaction)/(L0Slow-L0Compaction), 0)
	return usualShare + (urgentShare-usualShare)*min(max(buffer*buffer*buffer, level0*level0), 1)
}

// FlushDelay slows flushes, and so writes, while compactions are far behind. At L0Stop Pebble would stop them for seconds.
// It grows steeply, so that a bulk load leaves only a few sublevels beyond L0Slow.
func FlushDelay(sublevels int) time.Duration {
	beyond := max(sublevels-L0Slow, 0)
	return min(time.Duration(beyond*beyond)*30*time.Millisecond, time.Second)
}
