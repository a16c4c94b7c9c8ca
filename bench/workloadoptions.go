package bench

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench/internal/workload"
	"github.com/rondokv/rondo/bench/load"
)

// WorkloadOptions describe a measurement of application workloads. Start from DefaultWorkloadOptions.
//
// Only has names of Workloads. Levels, Pipelines, Driver and RedisBenchmark are ignored. Redis has two replicas, whatever Nodes says.
type WorkloadOptions struct {
	ClusterOptions
	// Delay is the time of a round trip between nodes in the second part of the measurement. With 0 there is no second part.
	Delay time.Duration
}

// DefaultWorkloadOptions returns the standard measurement, without programs: as DefaultClusterOptions, but with 20,000 keys and a delay of 1 ms.
func DefaultWorkloadOptions() WorkloadOptions {
	o := WorkloadOptions{ClusterOptions: DefaultClusterOptions(), Delay: time.Millisecond}
	o.Keys = 20_000
	return o
}

// Workloads returns the names of the application workloads.
// If it were inlined, the compiler would compile the client of go-redis again for each caller.
//
//go:noinline
func Workloads() (names []string) {
	for _, w := range workload.All() {
		names = append(names, w.Name)
	}
	return names
}

func chosenWorkloads(o WorkloadOptions) []workload.Workload {
	return slices.DeleteFunc(workload.All(), func(w workload.Workload) bool { return len(o.Only) > 0 && !slices.Contains(o.Only, w.Name) })
}

// maxDelay keeps a transaction of many round trips within a node's timeouts.
const maxDelay = 100 * time.Millisecond

// Validate reports the first option that makes no sense.
func (o WorkloadOptions) Validate() error {
	for _, name := range o.Only {
		if !slices.Contains(Workloads(), name) {
			return load.Expect(false, "workload", name, "one of "+strings.Join(Workloads(), ", "))
		}
	}
	o.Only = nil
	return cmp.Or(o.ClusterOptions.Validate(), load.Expect(o.Delay >= 0 && o.Delay <= maxDelay, "delay", o.Delay, "0 to "+maxDelay.String()))
}
