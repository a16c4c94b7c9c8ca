package disk

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/budget"
	"github.com/rondokv/rondo/bench/load"
)

// Run is a measurement with a report of its own.
type Run string

// The runs.
const (
	Base    Run = "base"    // small values and uniform keys
	Matrix  Run = "matrix"  // sizes of the data, sizes of the values, and distributions
	Cold    Run = "cold"    // Base, while the servers' files are dropped from the page cache
	Latency Run = "latency" // SET and GET at a fixed rate

	Compressible Run = "compressible" // the first multiple of Matrix, with uniform keys and JSON values
)

// Runs returns all runs.
func Runs() []Run { return []Run{Base, Matrix, Cold, Latency, Compressible} }

// The names of the servers.
const (
	rondoName   = "Rondo"
	kvrocksName = "Kvrocks"
)

const mb = 1 << 20

// The defaults at baseMemory. They grow and shrink with Options.Memory.
const (
	baseMemory      = 400 * mb
	baseKeys        = 6_000_000
	baseGets        = 250_000
	baseSets        = 4_000_000 // fills level 0 of both servers at least once, so that each cell has its share of compactions
	baseCache       = 240 * mb
	baseWriteBuffer = 64 * mb // the default of Kvrocks
)

// Options describe a run. Sizes are in bytes. A field that is marked "scaled" follows from Memory if it is 0.
type Options struct {
	Run     Run
	Rondo   string   // program; empty = not measured
	Kvrocks string   // program; empty = not measured
	Set     []string // further settings of Rondo, as name=value

	Memory             int64 // Rondo's memory.limit, for which Kvrocks is sized too
	KvrocksCache       int64 // block cache; scaled
	KvrocksWriteBuffer int64 // one of its write buffers; scaled

	// Cgroup makes Memory the limit of each server's cgroup, which includes the page cache. The kernel alone then decides which pages
	// are cached, also in the run Cold. It needs root.
	Cgroup bool

	Rounds  int // of every run except Latency, which has one
	Clients int
	Keys    int64    // of Base and Cold; scaled
	Gets    int64    // of a cell; see cellOperations; scaled
	Sets    int64    // likewise
	Only    []string // cells to measure after the load; see Cell.matches; empty = all

	Multiples     []int // of Matrix: size of the data divided by Memory
	ValueSizes    []int // of Matrix
	Distributions []load.Distribution

	Rate            int // of Latency: operations a second
	LatencyTime     time.Duration
	LatencyMultiple int

	Idle     bench.Quiet // the wait at the end of each turn
	Profile  string      // directory for Rondo's CPU profile of each cell in the last round; empty = none
	TempDir  string      // parent of the servers' directories; empty = the system's
	Progress io.Writer   // a line a step; nil = none
}

// DefaultOptions returns the options of the published figures, without programs.
func DefaultOptions() Options {
	return Options{
		Run: Base, Memory: baseMemory, Rounds: 5, Clients: 50,
		Multiples: []int{3, 10}, ValueSizes: []int{smallValue, 1 << 10, 10 << 10}, Distributions: []load.Distribution{load.Uniform, load.Zipfian},
		Rate: 10_000, LatencyTime: time.Minute, LatencyMultiple: 10,
		Idle: bench.Quiet{For: 5 * time.Second, Limit: 5 * time.Minute}, // Rondo flushes after 3 to 4 idle seconds
	}
}

// scaled fills in the fields that follow from Memory.
func (o Options) scaled() Options {
	scale := func(base int64) int64 { return int64(float64(base) * float64(o.Memory) / baseMemory) }
	o.Keys = cmp.Or(o.Keys, scale(baseKeys))
	o.Gets = cmp.Or(o.Gets, scale(baseGets))
	o.Sets = cmp.Or(o.Sets, scale(baseSets))
	sizes := budget.Kvrocks{Cache: scale(baseCache), WriteBuffer: scale(baseWriteBuffer)}
	if o.Cgroup {
		sizes = budget.ForKvrocks(o.Memory)
	}
	o.KvrocksCache = cmp.Or(o.KvrocksCache, sizes.Cache)
	o.KvrocksWriteBuffer = cmp.Or(o.KvrocksWriteBuffer, sizes.WriteBuffer)
	return o
}

// Validate returns an error that names the first wrong option.
func (o Options) Validate() error {
	o = o.scaled()
	within := func(v []int, least, most int) bool {
		return len(v) > 0 && slices.Min(v) >= least && slices.Max(v) <= most
	}
	unknown := func(d load.Distribution) bool { return d != load.Uniform && d != load.Zipfian }
	if err := cmp.Or(
		load.Expect(slices.Contains(Runs(), o.Run), "run", o.Run, "base, matrix, cold, latency or compressible"),
		load.Expect(o.Rondo != "" || o.Kvrocks != "", "servers", "none", "Rondo, Kvrocks or both"),
		load.Expect(!slices.ContainsFunc(o.Set, func(s string) bool { return strings.Index(s, "=") < 1 }), "set", o.Set, "name=value"),
		load.Expect(o.Memory >= 64*mb && o.Memory <= 1<<40, "memory", o.Memory, "64mb to 1tb"),
		load.Expect(o.KvrocksCache >= mb, "kvrocks-cache", o.KvrocksCache, "at least 1mb"),
		load.Expect(o.KvrocksWriteBuffer >= mb, "kvrocks-write-buffer", o.KvrocksWriteBuffer, "at least 1mb"),
		load.Expect(o.Rounds > 0, "rounds", o.Rounds, "at least 1"),
		load.Expect(o.Clients > 0 && o.Clients <= 10_000, "clients", o.Clients, "1 to 10000"),
		load.Expect(o.Keys > 0 && o.Keys <= load.MaxKeys, "keys", o.Keys, "1 to 1e12"),
		load.Expect(o.Gets > 0, "gets", o.Gets, "at least 1"),
		load.Expect(o.Sets > 0, "sets", o.Sets, "at least 1"),
		load.Expect(within(o.Multiples, 1, 100), "multiples", o.Multiples, "1 to 100"),
		load.Expect(within(o.ValueSizes, 2*saltSize, mb), "value-sizes", o.ValueSizes, "16 to 1048576"),
		load.Expect(len(o.Distributions) > 0 && !slices.ContainsFunc(o.Distributions, unknown), "distributions", o.Distributions, "uniform or zipfian"),
		load.Expect(o.Rate > 0 && o.Rate <= 1_000_000, "rate", o.Rate, "1 to 1000000"),
		load.Expect(o.LatencyTime > 0, "latency-time", o.LatencyTime, "more than 0"),
		load.Expect(o.LatencyMultiple > 0 && o.LatencyMultiple <= 100, "latency-multiple", o.LatencyMultiple, "1 to 100"),
		load.Expect(o.Idle.For > 0, "idle", o.Idle.For, "more than 0"),
		load.Expect(o.Idle.Limit > o.Idle.For, "idle-limit", o.Idle.Limit, "more than idle"),
	); err != nil {
		return err
	}
	return load.Expect(len(o.plan()) > 0, "only", o.Only, fmt.Sprintf("words of a cell of the run %s, such as %s", o.Run, o.dataSets()[0].Cells[1].name()))
}

// servers returns Rondo before Kvrocks. REQUIRES: o is scaled.
func (o Options) servers() (all []bench.Server) {
	if o.Rondo != "" {
		args := []string{"--memory.limit=" + strconv.FormatInt(rondoLimit(o.Memory, o.Cgroup), 10)}
		for _, setting := range o.Set {
			args = append(args, "--"+setting)
		}
		all = append(all, bench.RondoServer(rondoName, o.Rondo, args...))
	}
	if o.Kvrocks != "" {
		args, _ := o.kvrocksSettings()
		all = append(all, bench.KvrocksServer(kvrocksName, o.Kvrocks, args...))
	}
	return all
}

// rondoLimit returns Rondo's memory.limit.
func rondoLimit(memory int64, cgroup bool) int64 {
	if cgroup {
		return budget.RondoLimit(memory)
	}
	return memory
}

// kvrocksSettings returns the settings as arguments, and as text for the report. REQUIRES: o is scaled.
func (o Options) kvrocksSettings() (args []string, text string) {
	if o.Cgroup {
		k := budget.Kvrocks{Cache: o.KvrocksCache, WriteBuffer: o.KvrocksWriteBuffer}
		return k.Args(), k.String()
	}
	cache, buffer := strconv.FormatInt(o.KvrocksCache/mb, 10), strconv.FormatInt(o.KvrocksWriteBuffer/mb, 10)
	args = []string{"--workers", "2", "--rocksdb.compression", "snappy", "--rocksdb.block_cache_size", cache, "--rocksdb.write_buffer_size", buffer}
	return args, fmt.Sprintf("block cache %s MB, write buffers of %s MB, snappy, 2 workers", cache, buffer)
}

func (o Options) logf(format string, args ...any) {
	if o.Progress != nil {
		_, _ = fmt.Fprintf(o.Progress, format+"\n", args...) // a closed stderr is no reason to stop
	}
}
