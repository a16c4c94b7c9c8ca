//go:build blackbox

package workers

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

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
	start := func(t *testing.T, url, worker string) []*system {
		s := startSystem(t, "bullmq", url, []string{node, program, "producer"}, []string{node, program, worker})
		s.retriesLate = true
		return []*system{s}
	}
	jobs, kills := oneSlotSizes(t)
	t.Run("node", func(t *testing.T) {
		doJobs(t, nil, start(t, standaloneURL(t), "listener"), jobs, 0)
	})
	t.Run("ring", func(t *testing.T) {
		// BullMQ marks a job as failed if the script that completes it gets TIMEOUT. After a closed connection it sends the script again.
		ring, url := startOneSlot(t, "--close-on-timeout=yes")
		doJobs(t, ring, start(t, url, "worker"), jobs, kills) // a listener can miss a late event
	})
}

func TestRQ(t *testing.T) {
	if exec.Command(python, "-c", "import rq").Run() != nil {
		harness.Missing(t, "python3-rq")
	}
	start := func(t *testing.T, url string) *system {
		return startSystem(t, "rq", url, []string{python, "-B", "rq_jobs.py"},
			[]string{python, "-B", "-m", "rq.cli", "worker", "--quiet", "--url", url, "q0", "q1", "q2"})
	}
	jobs, kills := oneSlotSizes(t)
	t.Run("node", func(t *testing.T) {
		doJobs(t, nil, []*system{start(t, standaloneURL(t))}, jobs, 0)
	})
	// An RQ worker quits at any error reply, and a transaction whose primary dies gets TIMEOUT. So a node is killed while the worker
	// waits. Half of the next jobs are done without that node, and it returns during the other half.
	t.Run("ring", func(t *testing.T) {
		if testing.Short() {
			t.Skip("make workers runs it")
		}
		ring, url := startOneSlot(t)
		s := start(t, url)
		if os.Getenv("RQ_KILL_BUSY") == "1" {
			doJobs(t, ring, []*system{s}, jobs, kills)
			return
		}
		for i := range kills {
			victim, from, to := ring.Nodes[1+i%2], jobs*i/kills, jobs*(i+1)/kills
			awaitBlocked(t, ring.Nodes[0])
			victim.Kill()
			s.send(from, to)
			s.await((from + to) / 2)
			victim.Start()
			for _, n := range ring.Nodes {
				awaitLinks(t, n)
			}
			s.await(to)
		}
		awaitBlocked(t, ring.Nodes[0])
		done, runs := s.done()
		t.Logf("rq: %d jobs accepted, %d done, %d of the runs were repeats; %d kills", s.accepted.Load(), done, runs-done, kills)
	})
}

func oneSlotSizes(t *testing.T) (jobs, kills int) {
	return harness.Number(t, "ONE_SLOT_JOBS", 2000, 20), harness.Number(t, "ONE_SLOT_KILLS", 6, 2)
}

func standaloneURL(t *testing.T) string {
	return "redis://" + harness.StartRondo(t, harness.Options{}).Clients
}

// startOneSlot starts a cluster, and returns the address of a one-slot database at its first node.
func startOneSlot(t *testing.T, flags ...string) (ring *harness.Ring, url string) {
	ring = harness.StartRing(t, 3, harness.Options{Flags: append(flags, "--databases.one-slot", "1")})
	return ring, "redis://" + ring.Nodes[0].Forward + "/1"
}

// awaitBlocked waits until one client of a node is blocked.
func awaitBlocked(t *testing.T, n *harness.Node) {
	t.Helper()
	conn := harness.Dial(t, n.Forward)
	for end := time.Now().Add(stalled); !strings.Contains(conn.Do("INFO", "clients"), "blocked_clients:1\r\n"); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the worker does not wait for a job")
		}
	}
}
