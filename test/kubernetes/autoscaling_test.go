//go:build blackbox

package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"github.com/rondokv/rondo/bench/chart"
	"github.com/rondokv/rondo/test/harness"
)

const sampleEvery = 5 * time.Second

func TestAutoscaling(t *testing.T) {
	s := newScenario(t, alone)
	s.write("values.yaml", `resources: {limits: {cpu: 200m}}
settings: {advise.window: 30s}
autoscaling: {enabled: true, minReplicas: 3, maxReplicas: 6, growAfterSeconds: 10, shrinkAfterSeconds: 20}`)
	founders := s.start(3, "--values values.yaml")
	const idle, busy = 20, 600 // commands a second
	users := &traffic{dialer: s.dialer, keys: s.load.newKeys("traffic", 100), pace: rate.NewLimiter(idle, 1)}
	stop := background(t, slices.Repeat([]func(context.Context){users.send}, 24)...)
	h := &history{scenario: s, traffic: users, sampled: time.Now(), size: 3}
	defer h.draw(os.Getenv("AUTOSCALING_CHART"))
	h.watchFor(20*time.Second, steady)

	// The load rises until it needs five pods, however fast the machine is.
	h.mark("load")
	users.pace.SetLimit(busy)
	h.watch(growing, func() bool {
		if h.size < 5 {
			users.pace.SetLimit(users.pace.Limit() + busy/6)
		}
		return h.size >= 5 && h.settled()
	})
	h.watchFor(30*time.Second, growing)

	h.mark("rest")
	users.pace.SetLimit(idle)
	h.watchFor(15*time.Second, growing) // the last measurements still show the load
	h.watch(shrinking, func() bool { return h.size == 3 && h.settled() })
	h.watchFor(30*time.Second, steady)
	stop()
	s.awaitMembers(founders)
	s.load.finish()
}

// traffic sends nine reads for each write, and measures their latency.
type traffic struct {
	dialer *dialer
	keys   *keys
	pace   *rate.Limiter

	mu        sync.Mutex
	latencies []time.Duration
}

func (tr *traffic) send(ctx context.Context) {
	c := tr.dialer.client(tr.dialer.forwardPort())
	defer c.disconnect()
	for i := 0; tr.pace.Wait(ctx) == nil; i++ {
		if i%500 == 0 {
			c.disconnect() // the Service gives a new pod only new connections
		}
		began := time.Now()
		if i%10 == 0 {
			_ = tr.keys.writeNext(c) // the ledger has the outcome
		} else {
			_, _ = c.do("GET", tr.keys.name(i*7919%tr.keys.sent())) // the latency of a failure counts too
		}
		tr.mu.Lock()
		tr.latencies = append(tr.latencies, time.Since(began))
		tr.mu.Unlock()
	}
}

// take returns the sorted latencies since its last call.
func (tr *traffic) take() []time.Duration {
	tr.mu.Lock()
	taken := tr.latencies
	tr.latencies = nil
	tr.mu.Unlock()
	slices.Sort(taken)
	return taken
}

// direction is the only way in which the number of pods may change. Any other change is flapping.
type direction int

const (
	shrinking direction = iota - 1
	steady
	growing
)

// history samples the traffic and the number of pods.
type history struct {
	*scenario
	traffic *traffic
	sampled time.Time
	size    int // spec.replicas

	rates, pods, p50, p99 []float64
	marks                 []chart.Mark
}

func (h *history) watch(allowed direction, done func() bool) {
	h.t.Helper()
	for deadline := time.Now().Add(patience); !done(); {
		before := h.size
		h.sample()
		if change := direction(cmp.Compare(h.size, before)); change != steady && change != allowed {
			h.t.Errorf("the cluster went from %d to %d pods, against its load", before, h.size)
		}
		if time.Now().After(deadline) {
			advice, _ := h.try("kubectl exec rondo-0 -- rondo admin advise") // its exit status is the advice
			h.t.Fatalf("the cluster has %d pods after %v. The advice is:\n%s", h.size, patience, advice)
		}
	}
}

func (h *history) watchFor(d time.Duration, allowed direction) {
	h.t.Helper()
	end := h.sampled.Add(d)
	h.watch(allowed, func() bool { return !h.sampled.Before(end) })
}

func (h *history) sample() {
	h.sampled = h.sampled.Add(sampleEvery)
	time.Sleep(time.Until(h.sampled))
	latencies, set := h.traffic.take(), h.api.statefulSet()
	millis := func(percentile int) float64 {
		if len(latencies) == 0 {
			return math.NaN()
		}
		return latencies[len(latencies)*percentile/100].Seconds() * 1000
	}
	perSecond := float64(len(latencies)) / sampleEvery.Seconds()
	h.size = set.Spec.Replicas
	h.rates, h.pods = append(h.rates, perSecond), append(h.pods, float64(h.size))
	h.p50, h.p99 = append(h.p50, millis(50)), append(h.p99, millis(99))
	h.log("%.0f commands/s, %d of %d pods ready, p50 %.1f ms, p99 %.1f ms", perSecond, set.Status.ReadyReplicas, h.size, millis(50), millis(99))
}

// settled reports whether the pods are the members, and no data moves. It allows copies to be behind, as they can be under load.
func (h *history) settled() bool {
	ring, err := h.ring(h.api.pod("rondo-0"))
	return err == nil && len(ring.Members) == h.size && !ring.Health.Changing
}

func (h *history) mark(text string) {
	h.marks = append(h.marks, chart.Mark{At: time.Duration(len(h.pods)-1) * sampleEvery, Text: text})
}

func (h *history) draw(path string) {
	if path == "" {
		return
	}
	var picture bytes.Buffer
	harness.Must(h.t, chart.OverTime(&picture, "Autoscaling with 0.2 cores for each pod, and shortened intervals", sampleEvery, []chart.Panel{
		{Title: "Load", Unit: "commands/s", Curves: []chart.Curve{{Values: h.rates}}},
		{Title: "Pods", Unit: "pods", Curves: []chart.Curve{{Values: h.pods}}},
		{Title: "Latency", Unit: "ms", Log: true, Curves: []chart.Curve{{Name: "p50", Values: h.p50}, {Name: "p99", Values: h.p99}}},
	}, h.marks...))
	harness.Must(h.t, os.WriteFile(checkout(path), picture.Bytes(), 0o644))
}
