package bench

import (
	"fmt"
	"strings"

	"github.com/rondokv/rondo/bench/load"
)

// Markdown returns the setup and a table of Rondo beside Redis. REQUIRES: Redis was measured, as the first system.
func (r ClusterReport) Markdown() string {
	redis, rondo := r.Systems[0], r.Systems[len(r.Systems)-1]
	var b strings.Builder
	fmt.Fprintf(&b, "Measured on %s: %s; Rondo %s, Redis %s.\nSetup: %s.\n\n", r.Date, r.Machine, rondo.Version, redis.Version, r.Setup)
	b.WriteString("| System | Cell | CPU us | CPU ratio | Thousand ops/s | p50 ms | p99 ms |\n|---|---|---|---|---|---|---|\n")
	row := func(system string, c ClusterCellReport) {
		m := c.Median
		fmt.Fprintf(&b, "| %s | %s P=%d | %.1f | %s | %.1f | %s | %s |\n", system, strings.ToUpper(string(c.Command)), c.Pipeline,
			c.CPU.Median, c.ToRedis, m.Throughput/1000, load.Millis(m.Latency.P50), load.Millis(m.Latency.P99))
	}
	for _, c := range rondo.Cells {
		row("Rondo at "+strings.ToUpper(c.Level), c)
	}
	for _, c := range redis.Cells {
		row("Redis with replicas", c)
	}
	fmt.Fprintf(&b, "\nThe table omits the CPU time between turns, which is deferred or idle work. Divided by the number of SETs, it was %.1f us for Rondo\nand %.1f us for Redis.\n",
		rondo.BetweenPerSet, redis.BetweenPerSet)
	return b.String()
}
