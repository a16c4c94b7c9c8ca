package benchreport

import (
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/load"
)

func TestUsersBlockPairsEqualJobs(t *testing.T) {
	result := func(job bench.BatchJob, p99s ...time.Duration) bench.UsersResult {
		r := bench.UsersResult{Job: job, Batch: []bench.Sample{{Throughput: 100}}}
		for _, p99 := range p99s {
			r.Light = append(r.Light, bench.Sample{Latency: load.Latency{P50: time.Millisecond, P99: p99 * time.Millisecond}})
		}
		return r
	}
	limited, free := bench.BatchJob{Keys: 1, Rate: 2000}, bench.BatchJob{Keys: 1}
	text := UsersBlock(bench.UsersReport{Systems: []bench.UsersSystem{
		{Name: "Rondo", Results: []bench.UsersResult{result(limited, 9, 2, 3), result(free, 20)}},
		{Name: "against", Results: []bench.UsersResult{result(free, 150)}},
	}}, "").Text
	const want = "| one key | `rate=2000` | 1.00 | 3.00 | 100 |\n| one key | none | 1.00, 1.00 | 20.0, 150 | 100, 100 |\n"
	if !strings.HasSuffix(text, want) {
		t.Errorf("got\n%s\nwant it to end with\n%s", text, want)
	}
}
