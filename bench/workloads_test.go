package bench

import (
	"strings"
	"testing"
	"time"
)

func TestWorkloadOptionsRefuse(t *testing.T) {
	for want, spoil := range map[string]func(*WorkloadOptions){
		"job-tagged": func(o *WorkloadOptions) { o.Only = []string{"job", "jobs"} },
		"delay":      func(o *WorkloadOptions) { o.Delay = -time.Millisecond },
		"100ms":      func(o *WorkloadOptions) { o.Delay = time.Second },
		"clients":    func(o *WorkloadOptions) { o.Nodes, o.Clients = 5, 4 },
	} {
		o := DefaultWorkloadOptions()
		o.Rondo = "rondo"
		spoil(&o)
		if err := o.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestSumOfMetric(t *testing.T) {
	const text = "# HELP sent 7\nsent{peer=\"a b\"} 1.5e+03\nsent 2\nsent_bytes 40\n\n"
	if got := sumOfMetric(text, "sent"); got != 1502 {
		t.Errorf("got %v, want 1502", got)
	}
}

// The ratio of the medians to Redis would be 3.
func TestWorkloadRatiosArePaired(t *testing.T) {
	o := DefaultWorkloadOptions()
	o.Redis, o.Against, o.Rondo, o.Only = "a", "b", "c", []string{"job"}
	r := newWorkloadReport(o)
	for i, rounds := range [][]float64{{10, 20, 30}, {80, 160, 120}, {40, 80, 60}} {
		res := r.Systems[i].result("job")
		for _, cpu := range rounds {
			res.Samples = append(res.Samples, WorkloadSample{Sample{CPUPerOp: cpu, Throughput: 900}, cpu / 10, 0.5})
		}
		res.RoundTrips, res.Delayed = 4, []WorkloadSample{{Sample: Sample{Throughput: 300}}}
	}
	r.Systems[1].Results[0].Failed = 2
	table := r.Markdown()
	for _, want := range []string{"| job | 60 | 4.00x (3.00-4.00) | 0.50x (0.50-0.50) | 900 |", "| 6.0 | 0.50 | 4.0 | 300 |\n", "2 units of job failed on against"} {
		if !strings.Contains(table, want) {
			t.Errorf("no %q in\n%s", want, table)
		}
	}
}
