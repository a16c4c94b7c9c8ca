package benchreport

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/load"
)

// UsersName is the name of the block of UsersBlock.
const UsersName = "users"

// UsersBlock shows a light user's latency beside each batch job. REQUIRES: the report has a system.
func UsersBlock(r bench.UsersReport, commit string) Block {
	var systems []system
	for _, s := range r.Systems {
		systems = append(systems, system{s.Name, s.Version})
	}
	head := heading{day: r.Date, machine: r.Machine, setup: r.Setup}.comparing(systems, commit, "Pairs")
	t := table{{"Batch job", "Batch user's rule", "GETEX p50 ms", "GETEX p99 ms", "SETs a second"}}
	for _, first := range r.Systems[0].Results {
		var p50, p99, sets []string
		for _, s := range r.Systems {
			i := slices.IndexFunc(s.Results, func(other bench.UsersResult) bool { return other.Job == first.Job })
			if i < 0 {
				continue
			}
			light, batch := s.Results[i].Medians()
			p50 = append(p50, load.Millis(light.Latency.P50))
			p99 = append(p99, load.Millis(light.Latency.P99))
			sets = append(sets, fmt.Sprintf("%.0f", batch.Throughput))
		}
		t.add(jobName(first.Job), jobRule(first.Job), strings.Join(p50, ", "), strings.Join(p99, ", "), strings.Join(sets, ", "))
	}
	return Block{Name: UsersName, Text: head.String() + t.String()}
}

func jobName(job bench.BatchJob) string {
	switch job.Keys {
	case 0:
		return "none"
	case 1:
		return "one key"
	}
	return strconv.Itoa(job.Keys) + " keys"
}

func jobRule(job bench.BatchJob) string {
	if job.Rate == 0 {
		return "none"
	}
	return "`rate=" + strconv.Itoa(job.Rate) + "`"
}
