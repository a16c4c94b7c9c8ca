package bench

import (
	"runtime"
	"slices"
	"testing"
	"time"
)

func TestRecordsAreAskedForInOrder(t *testing.T) {
	r := newRecords(nil)
	for want := range int64(4) {
		if n := r.take(); n != want {
			t.Fatalf("insert %d has number %d", want, n)
		}
	}
	for _, step := range []struct{ inserted, count int64 }{{1, 0}, {2, 0}, {0, 3}, {3, 4}} {
		r.inserted(step.inserted)
		if got := r.count(); got != step.count {
			t.Errorf("after the insert of %d, %d records may be asked for, want %d", step.inserted, got, step.count)
		}
	}
}

// TestYCSB runs all workloads against two servers that know what is asked of them.
func TestYCSB(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("comparing needs Linux")
	}
	redis := redisPath(t)
	o := DefaultYCSBOptions()
	o.Servers = []Server{RedisServer("a", redis), RedisServer("b", redis)}
	o.Records, o.Rate, o.ScanRate, o.Clients, o.Rounds, o.Duration, o.TempDir = 1000, 2000, 100, 4, 2, 50*time.Millisecond, t.TempDir()
	o.ClientCore = -1 // the process also runs other tests
	if testing.Short() {
		o.Duration = 10 * time.Millisecond
	}
	o.Keys, o.StringDuration = 300, o.Duration
	r, err := MeasureYCSB(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Servers) != 2 || r.Servers[1].Version == "" || len(r.Cells) != o.Cells() || len(r.Cells) != 11 || len(r.Strings) != o.StringCells() || len(r.Strings) != 16 {
		t.Fatalf("servers %+v, %d cells", r.Servers, len(r.Cells))
	}
	for _, c := range slices.Concat(r.Cells, r.Strings) {
		for i, res := range c.Results {
			// Whatever was due is answered, however long it takes.
			if want := 2 * int64(c.Rate*o.Duration.Seconds()); res.Count != want || res.Unsent+res.Misses != 0 || len(res.Errors) != 0 {
				t.Errorf("%s %s, server %d: %d operations, want %d; %d unsent, %d misses, errors %v", c.Workload, c.Choice, i, res.Count, want, res.Unsent, res.Misses, res.Errors)
			}
			if len(res.Samples) != 2 || res.Median.CPUPerOp <= 0 || res.CPURatio.Median <= 0 || len(res.Curve) != len(Percentiles()) || res.Curve[0] <= 0 {
				t.Errorf("%s %s, server %d: %+v", c.Workload, c.Choice, i, res)
			}
		}
	}
}
