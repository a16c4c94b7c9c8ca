package bench

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/rondokv/rondo/bench/budget"
	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/internal/machine"
)

// SteadyRun selects the servers and the data of MeasureSteady.
type SteadyRun string

// The runs of MeasureSteady.
const (
	SteadyNode  SteadyRun = "node"  // a standalone node beside Kvrocks, with values of 1 KB
	SteadyCloud SteadyRun = "cloud" // likewise on a cloud volume, with values of 300 bytes
	SteadyLarge SteadyRun = "large" // three nodes, with values of 8 KB
	SteadyJoin  SteadyRun = "join"  // three nodes and then a fourth, with values of 1 KB
)

// SteadyStep is one kind of traffic in a run.
type SteadyStep string

// The steps.
const (
	SteadyLoad    SteadyStep = "load"    // a SET of each key, as fast as replies come
	SteadyZipfian SteadyStep = "zipfian" // half GET and half SET
	SteadyUniform SteadyStep = "uniform" // half GET and half SET
	SteadySet     SteadyStep = "set"     // only SET, of uniform keys
	SteadyJoining SteadyStep = "join"    // SteadyZipfian while a node joins
)

// steadyPlan is a run at full scale.
type steadyPlan struct {
	nodes     int
	keys      int64
	valueSize int
	memory    int64
	topRate   int
	last      SteadyStep   // runs only at the highest rate; empty = none
	disk      machine.Disk // of a standalone node, without its directory; zero = unlimited
}

// cloudVolume has the base rates of Amazon's gp3.
func cloudVolume() machine.Disk {
	return machine.Disk{OperationsPerSecond: 3000, BytesPerSecond: 125 << 20}
}

// HasKvrocks reports whether the run compares a standalone node with Kvrocks.
func (r SteadyRun) HasKvrocks() bool { return r.plan().nodes == 1 }

// plan is zero for an unknown run.
func (r SteadyRun) plan() steadyPlan {
	return map[SteadyRun]steadyPlan{
		SteadyNode:  {nodes: 1, keys: 3_000_000, valueSize: 1000, memory: 512 << 20, topRate: 10_000},
		SteadyCloud: {nodes: 1, keys: 8_000_000, valueSize: 300, memory: 256 << 20, topRate: 10_000, last: SteadySet, disk: cloudVolume()},
		SteadyLarge: {nodes: 3, keys: 150_000, valueSize: 8000, memory: 320 << 20, topRate: 2000, last: SteadySet},
		SteadyJoin:  {nodes: 3, keys: 1_000_000, valueSize: 1000, memory: 320 << 20, topRate: 2000, last: SteadyJoining},
	}[r]
}

// SteadyOptions describe a run of MeasureSteady. Start from DefaultSteadyOptions.
type SteadyOptions struct {
	Run       SteadyRun
	Rondo     string   // program
	Against   string   // another rondo; empty = none
	Kvrocks   string   // program, for standalone runs; empty = none
	RondoArgs []string // further arguments of every node

	Scale     float64       // multiplies the number of keys
	Memory    int64         // bytes for each server, including its page cache; 0 = the run's default
	Rates     []int         // commands a second, for all nodes together; empty = the run's default
	Duration  time.Duration // of a step
	IdleLimit time.Duration // longest wait for the compactions after the load

	TempDir  string    // parent of the servers' directories; empty = the system's
	Progress io.Writer // a line a step; nil = none
}

// DefaultSteadyOptions returns the options of a run at full scale, without programs.
func DefaultSteadyOptions() SteadyOptions {
	return SteadyOptions{Run: SteadyNode, Scale: 1, Duration: 25 * time.Second, IdleLimit: 2 * time.Minute}
}

func (o SteadyOptions) withDefaults() SteadyOptions {
	p := o.Run.plan()
	if len(o.Rates) == 0 {
		o.Rates = []int{p.topRate / 4, p.topRate / 2, p.topRate}
	}
	o.Memory, o.Rates = cmp.Or(o.Memory, p.memory), slices.Compact(slices.Sorted(slices.Values(o.Rates)))
	return o
}

// Validate returns an error if an option is wrong, a program is missing, or this process cannot limit a server's memory.
func (o SteadyOptions) Validate() error {
	o = o.withDefaults()
	err := cmp.Or(
		load.Expect(o.Run.plan().nodes > 0, "run", o.Run, "node, cloud, large or join"),
		load.Expect(o.Scale >= 0.001 && o.Scale <= 100, "scale", o.Scale, "0.001 to 100"),
		load.Expect(o.Memory >= 128<<20 && o.Memory <= 32<<30, "memory", megabytes(o.Memory)+"mb", "128mb to 32gb"),
		load.Expect(o.Rates[0] > 0 && slices.Max(o.Rates) <= 1_000_000, "rates", o.Rates, "1 to 1000000"),
		load.Expect(o.Duration > 0, "duration", o.Duration, "more than 0"),
		load.Expect(o.IdleLimit >= 0, "idle-limit", o.IdleLimit, "0 or more"),
	)
	for _, s := range o.servers() {
		if _, missing := absolute(s.Path); missing != nil {
			err = cmp.Or(err, fmt.Errorf("%s: %w", s.Name, missing))
		}
	}
	if err != nil {
		return err
	}
	return budget.Check(o.Memory)
}

// data describes the keys and their load.
func (o SteadyOptions) data() Options {
	p := o.Run.plan()
	return Options{Keys: int64(float64(p.keys) * o.Scale), ValueSize: p.valueSize, Clients: 16}
}

func (o SteadyOptions) nodeArgs() []string {
	return append([]string{"--memory.limit", strconv.FormatInt(budget.RondoLimit(o.Memory), 10)}, o.RondoArgs...)
}

// servers returns Rondo first.
func (o SteadyOptions) servers() []Server {
	all := []Server{RondoServer("Rondo", o.Rondo, o.nodeArgs()...)}
	if o.Against != "" {
		all = append(all, RondoServer(againstName, o.Against, o.nodeArgs()...))
	}
	if o.Kvrocks != "" && o.Run.HasKvrocks() {
		all = append(all, KvrocksServer("Kvrocks", o.Kvrocks, budget.ForKvrocks(o.Memory).Args()...))
	}
	return all
}

// steps returns the steps after the load, without figures. The rates rise, so that an overload does not disturb the lower rates.
func (o SteadyOptions) steps() (all []SteadyResult) {
	for _, rate := range o.Rates {
		all = append(all, SteadyResult{Step: SteadyZipfian, Rate: rate}, SteadyResult{Step: SteadyUniform, Rate: rate})
	}
	if last := o.Run.plan().last; last != "" {
		all = append(all, SteadyResult{Step: last, Rate: slices.Max(o.Rates)})
	}
	return all
}
