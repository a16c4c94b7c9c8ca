package info

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/stats"
)

// SampleInterval is how often Reporter.Sample must be called.
const SampleInterval = time.Second

// Reporter makes the reports of one node. Its methods may be called concurrently.
type Reporter struct {
	src Sources

	rates    stats.Rates
	ttls     ttlMeans
	peak     atomic.Int64                   // the highest memory use so far, in bytes
	dataPeak atomic.Int64                   // the largest size of the data so far
	startup  atomic.Int64                   // the memory use at the first reading
	baseline atomic.Pointer[lifetimeCounts] // at the last ResetStats

	earlierChanges atomic.Int64           // the changes before the last ResetStats
	origin         atomic.Pointer[origin] // of the current counts
}

// New returns a reporter that reads src.
func New(src Sources) *Reporter {
	r := &Reporter{src: src}
	r.baseline.Store(new(lifetimeCounts))
	r.origin.Store(originNow())
	return r
}

// RecordStartup records the memory that the process uses before it serves clients.
func (r *Reporter) RecordStartup() { r.readMemory() }

// Sample updates the rates, the peak of memory and the mean TTLs.
func (r *Reporter) Sample() {
	in, out := r.src.Clients.NetBytes()
	r.rates.Sample(r.src.Conns.Now(), stats.Totals{Commands: r.src.Totals.Commands.Load(), BytesIn: in, BytesOut: out})
	r.readAllocated()
	raise(&r.dataPeak, r.src.Node.DataBytes())
	_ = r.ttls.tick(r.src.Node, r.src.Keys.Databases()) // the sweeper reports unreadable rows
}

// ResetStats runs CONFIG RESETSTAT.
func (r *Reporter) ResetStats() {
	r.earlierChanges.Add(r.changes())
	r.src.Totals.Reset()
	r.src.Levels.Reset()
	r.src.Conns.Counters.Reset()
	for _, c := range r.src.Commands {
		c.Stats.Reset()
	}
	r.baseline.Store(new(r.lifetimeCounts()))
	r.origin.Store(originNow())
}

// changes returns how many write commands have succeeded since the last ResetStats.
func (r *Reporter) changes() (n int64) {
	for _, c := range r.src.Commands {
		if c.Flags&resp.Write != 0 {
			n += c.Stats.Calls.Load() - c.Stats.Failed.Load()
		}
	}
	return n
}

// origin is the moment at which the counts were zero: the start of the server, or the last ResetStats.
type origin struct {
	at         time.Time
	cpuSeconds float64
}

func originNow() *origin {
	cpu := processCPU()
	return &origin{at: time.Now(), cpuSeconds: cpu.user + cpu.sys}
}

// Counting returns when the counts were zero, and the CPU time that the process has used since.
func (r *Reporter) Counting() (since time.Time, cpuSeconds float64) {
	from := r.origin.Load()
	return from.at, originNow().cpuSeconds - from.cpuSeconds
}

// ResidentBytes returns the resident memory of the process.
func (r *Reporter) ResidentBytes() int64 { return r.readMemory().resident }

// lifetimeCounts are counts that their owners never reset. INFO subtracts a baseline from them.
type lifetimeCounts struct{ in, out, reads, writes, expired, evicted int64 }

func (r *Reporter) lifetimeCounts() lifetimeCounts {
	c := lifetimeCounts{expired: r.src.Node.Expirer().Count(), evicted: r.src.Node.Evictor().Count()}
	c.in, c.out = r.src.Clients.NetBytes()
	c.reads, c.writes = r.src.Clients.NetCalls()
	return c
}

func (c lifetimeCounts) since(base *lifetimeCounts) lifetimeCounts {
	return lifetimeCounts{
		in: c.in - base.in, out: c.out - base.out, reads: c.reads - base.reads, writes: c.writes - base.writes,
		expired: c.expired - base.expired, evicted: c.evicted - base.evicted,
	}
}

// runID returns 40 hex digits that identify this run of the server. No other run has them, since every start has a new
// incarnation.
func (r *Reporter) runID() string {
	id, inc := r.src.Node.Identity()
	var b [16]byte
	binary.BigEndian.PutUint64(b[:8], uint64(id))
	binary.BigEndian.PutUint64(b[8:], uint64(inc))
	sum := sha256.Sum256(append([]byte("rondo run "), b[:]...))
	return hex.EncodeToString(sum[:20])
}
