package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench/workload"
)

// workloadSide is one system under application workloads.
type workloadSide struct {
	system  *system
	clients *workload.Clients
	report  *WorkloadSystem
}

// aftermath is how long the work that follows the last reply still counts for a turn, such as the end of a two-phase commit.
const aftermath = 200 * time.Millisecond

// measure runs a workload for some time. It adds the failed units to the report.
func (s *workloadSide) measure(ctx context.Context, w workload.Workload, span time.Duration) (WorkloadSample, error) {
	before, err := s.counts(ctx)
	if err != nil {
		return WorkloadSample{}, err
	}
	sample, err := s.system.metered(func() (Sample, error) {
		r, err := s.clients.Run(ctx, w, span)
		if result := s.report.result(w.Name); r.Failed > 0 {
			result.Failed, result.Failure = result.Failed+r.Failed, r.Failure.Error()
		}
		time.Sleep(min(aftermath, span))
		return Sample{Operations: r.Latency.Count, Elapsed: r.Elapsed, Throughput: float64(r.Latency.Count) / r.Elapsed.Seconds(), Latency: r.Latency}, err
	})
	if err != nil {
		return WorkloadSample{}, err
	}
	after, err := s.counts(ctx)
	units := float64(sample.Operations)
	return WorkloadSample{Sample: sample, Messages: (after.messages - before.messages) / units, Syncs: (after.syncs - before.syncs) / units}, err
}

// nodeCounts are sums over the nodes of a system. They are zero for Redis.
type nodeCounts struct{ messages, syncs float64 }

func (s *workloadSide) counts(ctx context.Context) (sum nodeCounts, err error) {
	if s.system.name == redisName {
		return sum, nil
	}
	for _, n := range s.system.nodes {
		text, err := fetchMetrics(ctx, n.admin())
		if err != nil {
			return sum, fmt.Errorf("read the metrics of %s: %w", n.admin(), err)
		}
		sum.messages += sumOfMetric(text, "rondo_link_sent_messages_total")
		sum.syncs += sumOfMetric(text, "rondo_store_syncs_total")
	}
	return sum, nil
}

func fetchMetrics(ctx context.Context, admin string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+admin+"/metrics", nil)
	if err != nil {
		return "", err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		err = errors.New(resp.Status)
	}
	return string(text), errors.Join(err, resp.Body.Close())
}

// sumOfMetric adds up all series of a metric in Prometheus's text format.
func sumOfMetric(text, name string) (sum float64) {
	for line := range strings.Lines(text) {
		if end := strings.IndexAny(line, "{ "); end < 0 || line[:end] != name {
			continue
		}
		fields := strings.Fields(line)
		if value, err := strconv.ParseFloat(fields[len(fields)-1], 64); err == nil {
			sum += value
		}
	}
	return sum
}
