//go:build blackbox

package workers

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/cmd/internal/blackbox/harness"
)

func TestBullMQ(t *testing.T) {
	if testing.Short() {
		t.Skip("make workers runs it")
	}
	node, dir := harness.Tool(t, "node"), t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/bullmq")); err != nil {
		t.Fatal(err)
	}
	npm := exec.Command(harness.Tool(t, "npm"), "ci", "--no-audit", "--no-fund", "--ignore-scripts")
	npm.Dir = dir
	if out, err := npm.CombinedOutput(); err != nil {
		t.Fatalf("npm ci: %v\n%s", err, out)
	}
	program := filepath.Join(dir, "jobs.js")
	onNodeAndRing(t, func(t *testing.T, url string) *system {
		return startSystem(t, "bullmq", url, []string{node, program, "producer"}, []string{node, program, "worker"})
	})
}

func TestRQ(t *testing.T) {
	if exec.Command(python, "-c", "import rq").Run() != nil {
		harness.Missing(t, "python3-rq")
	}
	onNodeAndRing(t, func(t *testing.T, url string) *system {
		return startSystem(t, "rq", url, []string{python, "-B", "rq_jobs.py"},
			[]string{python, "-B", "-m", "rq.cli", "worker", "--quiet", "--url", url, "q0", "q1", "q2"})
	})
}

// onNodeAndRing runs a system on a standalone node, and in a one-slot database whose primary is killed again and again.
func onNodeAndRing(t *testing.T, start func(t *testing.T, url string) *system) {
	jobs, kills := harness.Number(t, "ONE_SLOT_JOBS", 2000, 20), harness.Number(t, "ONE_SLOT_KILLS", 6, 2)
	t.Run("node", func(t *testing.T) {
		s := start(t, "redis://"+harness.StartRondo(t, harness.Options{}).Clients)
		doJobs(t, nil, []*system{s}, jobs, 0, nil)
		s.wantFlawless()
	})
	t.Run("ring", func(t *testing.T) {
		if testing.Short() {
			t.Skip("make workers runs it")
		}
		ring := harness.StartRing(t, 3, harness.Options{Flags: []string{"--databases.one-slot", oneSlotDB}})
		// The last replica is never the primary here: a node that keeps failing is held down, but only one node at a time.
		home := lastReplica(t, ring)
		s := start(t, "redis://"+home.Forward+"/"+oneSlotDB)
		doJobs(t, ring, []*system{s}, jobs, kills, func(int) *harness.Node {
			victim := primary(t, ring, home)
			if victim == home {
				t.Fatal("the node of the clients is the primary")
			}
			return victim
		})
		s.wantFlawless()
	})
}

const oneSlotDB = "1"

// lastReplica returns the last node on the preference list of the one-slot database.
func lastReplica(t *testing.T, ring *harness.Ring) *harness.Node {
	client := redis.NewClient(&redis.Options{Addr: ring.Nodes[0].Forward, Protocol: 2})
	defer func() { _ = client.Close() }()
	info, err := client.Do(t.Context(), "KEYINFO", oneSlotDB).Slice() // the database has the slot of its number
	if err != nil {
		t.Fatal(err)
	}
	replicas := field(info, "home_replicas").([]any)
	return nodeAt(t, ring, field(replicas[len(replicas)-1].([]any), "address").(string))
}

// field returns a value of a map in RESP2.
func field(pairs []any, name string) any { return pairs[slices.Index(pairs, any(name))+1] }

// primary returns the node to which home sends the writes of the one-slot database.
func primary(t *testing.T, ring *harness.Ring, home *harness.Node) *harness.Node {
	client := redis.NewClient(&redis.Options{Addr: home.Clients})
	defer func() { _ = client.Close() }()
	//lint:ignore SA1019 CLUSTER SLOTS names the primary first
	ranges, err := client.ClusterSlots(t.Context()).Result() //nolint:staticcheck // the same
	if err != nil {
		t.Fatal(err)
	}
	slot := harness.SlotOf(oneSlotDB)
	i := slices.IndexFunc(ranges, func(r redis.ClusterSlot) bool { return r.Start <= slot && slot <= r.End })
	return nodeAt(t, ring, ranges[i].Nodes[0].Addr)
}

func nodeAt(t *testing.T, ring *harness.Ring, addr string) *harness.Node {
	i := slices.IndexFunc(ring.Nodes, func(n *harness.Node) bool { return n.Clients == addr })
	if i < 0 {
		t.Fatalf("no node has the address %s", addr)
	}
	return ring.Nodes[i]
}

// wantFlawless checks that no job ran twice, and that neither program has logged an error.
func (s *system) wantFlawless() {
	if done, runs := s.done(); runs != done {
		s.t.Errorf("%s: %d jobs took %d runs", s.name, done, runs)
	}
	if s.read("producer.log")+s.read("worker.log") != "" {
		s.t.Errorf("%s has logged errors:\n%s", s.name, s.logs())
	}
}
