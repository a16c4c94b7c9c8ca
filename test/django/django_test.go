//go:build blackbox

package django

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// Limits on a node's data, as shares of maxmemory.
const (
	mostUnderLoad = 1.25
	mostAtRest    = 1.02
)

// scene is the application on a cluster.
type scene struct {
	t    *testing.T
	ring *harness.Ring
	app  *app
	size int // of the cache, in bytes

	written int
	counts  map[string]int            // of the present phase
	peaks   map[*harness.Node]float64 // of the present phase, as shares of size
}

func TestCacheThroughKills(t *testing.T) {
	for _, b := range backends() {
		t.Run(b.name, func(t *testing.T) {
			python, size := testenv.Python(t), harness.Number(t, "DJANGO_MB", 16, 4)<<20
			ring := harness.StartRing(t, 3, harness.Options{Flags: []string{"--as-cache", strconv.Itoa(size)}})
			s := &scene{t: t, ring: ring, size: size, app: startApp(t, python, b.class, size, ring.Nodes)}
			s.phase("all nodes are up", func() {
				s.do("use", 1, 2, 3)
				s.do("write", size/2)
				s.do("clear")
			})
			// The first node returns with keys that were deleted one by one. A clear would hide a lost deletion, so it gets its own outage.
			s.phase("node 3 is down", func() {
				s.do("use", 1, 2)
				ring.Nodes[2].Kill()
			})
			s.phase("node 3 is back", func() { s.revive(ring.Nodes[2]) })
			s.phase("node 1 is down and misses a clear", func() {
				s.do("use", 2, 3)
				ring.Nodes[0].Kill()
				s.do("clear")
			})
			s.phase("node 1 is back", func() { s.revive(ring.Nodes[0]) })
			s.finish()
		})
	}
}

// do runs a command of the application, watches the nodes' data meanwhile, and ends the test at a fault.
func (s *scene) do(command ...any) report {
	s.t.Helper()
	r := s.app.do(func() {
		for _, n := range s.ring.Running() {
			s.peaks[n] = max(s.peaks[n], s.data(n))
		}
	}, command...)
	if len(r.Faults) > 0 {
		s.t.Fatalf("until the end of %v:\n%s", command, strings.Join(r.Faults, "\n"))
	}
	s.written = r.Written
	for name, n := range r.Counts {
		s.counts[name] += n
	}
	return r
}

// data returns the size of a node's data as a share of maxmemory.
func (s *scene) data(n *harness.Node) float64 {
	return s.ring.Sum("rondo_maxmemory_data_bytes", n) / float64(s.size)
}

// phase runs begin, and then lets the workers write twice the size of the cache.
func (s *scene) phase(name string, begin func()) {
	s.t.Helper()
	s.t.Log(name)
	s.counts, s.peaks = map[string]int{}, map[*harness.Node]float64{}
	begin()
	before := s.ring.Sum("rondo_evicted_keys_total")
	s.do("write", 2*s.size)
	evicted := s.ring.Sum("rondo_evicted_keys_total") - before
	s.t.Logf("  %.0f keys evicted; %v", evicted, s.counts)
	if evicted == 0 {
		s.t.Errorf("%s: no key was evicted", name)
	}
	for _, n := range s.ring.Running() {
		s.t.Logf("  %s had at most %.0f %% of maxmemory", n, 100*s.peaks[n])
		if s.peaks[n] > mostUnderLoad {
			s.t.Errorf("%s: %s exceeds its limit", name, n)
		}
	}
	for _, seen := range []string{
		"get", "set", "add", "incr", "touch", "get_many", "set_many", "delete", "delete_many", "hits", "increments", "reads of deleted keys",
	} {
		if s.counts[seen] == 0 {
			s.t.Errorf("%s: the count of %s is 0", name, seen)
		}
	}
}

// revive starts a node, and uses it before it can have caught up.
func (s *scene) revive(n *harness.Node) {
	s.t.Helper()
	n.Start()
	s.do("use", 1, 2, 3)
	s.do("scan", n.Number)
}

// finish stops the workers, and checks the size of the data by the nodes' count and by reading it.
func (s *scene) finish() {
	s.t.Helper()
	s.do("stop")
	if s.written < 10*s.size {
		s.t.Errorf("only %d bytes were written to a cache of %d", s.written, s.size)
	}
	for _, n := range s.ring.Nodes {
		s.ring.Eventually("data within maxmemory", func() error {
			share := s.data(n)
			return harness.Unless(share <= mostAtRest, "%s has %.0f %%", n, 100*share)
		})
		share := float64(s.do("scan", n.Number).Counts["scanned bytes"]) / float64(s.size)
		s.t.Logf("%s returns values of %.0f %% of maxmemory, after writes of %d times maxmemory", n, 100*share, s.written/s.size)
		if share < 0.8 || share > mostAtRest {
			s.t.Errorf("%s: the cache is not about full", n)
		}
	}
}

// Two standalone nodes do not share their deletions, so the application must complain.
func TestApplicationNoticesFaults(t *testing.T) {
	const size = 1 << 20
	b := backends()[0]
	python := testenv.Python(t)
	nodes := []*harness.Node{harness.StartRondo(t, harness.Options{}), harness.StartRondo(t, harness.Options{})}
	a := startApp(t, python, b.class, size, nodes)
	expect := func(kind string, command ...any) {
		harness.Until(t, harness.Patience, "a fault of the kind "+kind, func() bool {
			return slices.ContainsFunc(a.do(func() {}, command...).Faults, func(f string) bool { return strings.Contains(f, kind) })
		})
	}
	a.do(func() {}, "use", 1)
	a.do(func() {}, "write", size)
	a.do(func() {}, "use", 2)
	a.do(func() {}, "clear")
	expect("stale: node 1 returns", "scan", 1)
	nodes[1].Kill()
	expect("error:", "write", size)
}
