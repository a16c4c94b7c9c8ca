//go:build blackbox && linux

package overload

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/stress"
)

const (
	memoryLimit = 400 << 20
	// floodPatience is longer than a command may wait for admission, so that a client sees the node's verdict.
	floodPatience = 90 * time.Second
	probeEvery    = 500 * time.Millisecond
)

// The groups of the load, and its phases.
const (
	floodGroup, loneGroup, probeGroup = "flood", "lone", "probe"
	wholePhase, killedPhase           = "three nodes", "two nodes"
)

// trial is a cluster of its own, with a lone client and the probes. A test adds the flood.
type trial struct {
	*testing.T
	ring *harness.Ring
	load *stress.Load

	logged map[*harness.Node]int // the length of each log when the cluster had formed
	lone   *increments
	killed atomic.Pointer[harness.Node]

	waitInInfo, waitInStats atomic.Bool // a probe has seen commands wait for admission
}

func startTrial(t *testing.T) *trial {
	ring := harness.StartRing(t, 3, harness.Options{Flags: []string{"--memory.limit", strconv.Itoa(memoryLimit)}})
	tr := &trial{T: t, ring: ring, logged: map[*harness.Node]int{}, lone: newIncrements(1, incr)}
	tr.lone.counters = []*ledger.Counter{{Key: "lone"}}
	for _, n := range ring.Nodes {
		ring.Eventually("a write at ALL", func() error { return stress.Ask(n.Forward, "AT", "ALL", "SET", "ready", "1").Err() })
	}
	for _, n := range ring.Nodes {
		tr.logged[n] = len(tr.logOf(n))
	}
	tr.load = stress.New(t, ring)
	tr.load.Strict = true
	tr.load.Begin(wholePhase)
	tr.startClient(stress.Spec{Group: loneGroup, Pace: 10 * time.Millisecond}, tr.lone)
	for i := range ring.Nodes {
		tr.load.Go(stress.Spec{Group: probeGroup, Home: i, Pace: probeEvery}, tr.probe)
	}
	return tr
}

// flood spreads clients over the nodes. Each client sends its next pipeline as soon as it has its replies.
func (tr *trial) flood(clients int, work workload) {
	for i := range clients {
		tr.startClient(stress.Spec{Group: floodGroup, Home: i}, work)
	}
}

func (tr *trial) startClient(spec stress.Spec, work workload) {
	c, step := &stress.Client{Patience: floodPatience}, work.newClient()
	tr.Cleanup(func() { tr.load.Stop(); c.Close() })
	tr.load.Go(spec, func(w *stress.Worker) {
		c.Addr = w.Node.Forward
		w.Report("ledger", step(w.Rand, func(commands [][]string) (replies []stress.Reply) {
			w.Observe("pipeline", func() error {
				replies = c.Pipeline(commands...)
				return tr.firstFailure(w, replies)
			})
			return replies
		}))
	})
}

// firstFailure returns the first failure that the kill of the worker's node does not explain. After that kill, it moves the worker to another node.
func (tr *trial) firstFailure(w *stress.Worker, replies []stress.Reply) error {
	for _, r := range replies {
		switch {
		case r.OK():
		case r.Text == "" && w.Node == tr.killed.Load():
			w.Home, w.Failed = w.Home+1+w.Rand.IntN(2), true
			return nil
		default:
			return r.Err()
		}
	}
	return nil
}

var waitingClients = regexp.MustCompile(`admission_waiting_clients:[1-9]`)

// probe asks a node what a health check and an operator ask, on new connections.
func (tr *trial) probe(w *stress.Worker) {
	n := w.Node
	ask := func(kind string, question func() error) {
		if n == tr.killed.Load() {
			return
		}
		w.Observe(kind, func() error {
			if err := question(); n != tr.killed.Load() {
				return err
			}
			return nil
		})
	}
	ask("PING", func() error { return stress.Ask(n.Forward, "PING").Err() })
	ask("INFO", func() error {
		r := stress.Ask(n.Forward, "INFO")
		if waitingClients.MatchString(r.Text) {
			tr.waitInInfo.Store(true)
		}
		return r.Err()
	})
	for _, path := range []string{"/healthz", "/quorumz", "/metrics"} {
		ask(path, func() error {
			_, err := n.Page(path)
			return err
		})
	}
	ask("/admin/stats", func() error {
		page, err := n.Page("/admin/stats")
		if err != nil {
			return err
		}
		var stats adminapi.Stats
		err = json.Unmarshal(page, &stats)
		if slices.ContainsFunc(stats.Nodes, func(s adminapi.NodeStats) bool { return s.Admission != nil && s.Admission.WaitMs > 0 }) {
			tr.waitInStats.Store(true)
		}
		return err
	})
}

// await waits until each client has done so many more steps. The test goes on after a failure, because the other checks may explain it.
func (tr *trial) await(steps int) {
	if err := tr.load.Progress(steps); err != nil {
		tr.Error(err)
	}
}

func (tr *trial) kill(n *harness.Node) {
	tr.checkNodes()
	tr.load.Begin(killedPhase)
	tr.killed.Store(n)
	n.Kill()
}

// finish ends the load, and checks the data of the workloads and the nodes.
func (tr *trial) finish(workloads ...workload) {
	tr.load.Stop()
	tr.Log(tr.load.Summary())
	for _, phase := range []string{wholePhase, killedPhase} {
		if lone := tr.load.Total(stress.Filter{Phase: phase, Group: loneGroup}); lone.OK() > 0 {
			tr.Logf("the lone client's p99 with %s: %v", phase, lone.Quantile(0.99))
		}
	}
	if failures := tr.load.Total(stress.Filter{}).Errors; len(failures) > 0 {
		tr.Logf("failures: %v", failures)
	}
	reader := stress.Client{Addr: tr.ring.Nodes[0].Forward, Patience: floodPatience}
	defer reader.Close()
	for _, work := range append(workloads, tr.lone) {
		if err := work.audit(func(commands [][]string) []stress.Reply { return reader.Pipeline(commands...) }); err != nil {
			tr.Errorf("audit: %v", err)
		}
	}
	tr.checkNodes()
}

// checkNodes checks the memory and the log of each node that was not killed.
func (tr *trial) checkNodes() {
	killed := tr.killed.Load()
	for _, n := range tr.ring.Except(killed) {
		usage, err := proc.UsageOf(n.PID())
		if !n.Running() {
			err = errors.Join(err, fmt.Errorf("%s has ended", n))
		}
		harness.Must(tr, err)
		tr.Logf("%s: peak memory %d MB, CPU time %v", n, usage.PeakRSS>>20, n.CPU())
		if usage.PeakRSS > memoryLimit {
			tr.Errorf("%s has exceeded memory.limit of %d MB", n, memoryLimit>>20)
		}
		for line := range strings.Lines(tr.logOf(n)[tr.logged[n]:]) {
			down := strings.Contains(line, `msg="node down"`) && (killed == nil || !strings.Contains(line, "client="+killed.Clients+" "))
			if down || strings.Contains(line, "node is sick") {
				tr.Errorf("%s has logged: %s", n, line)
			}
		}
	}
}

func (tr *trial) logOf(n *harness.Node) string {
	log, err := os.ReadFile(n.Log)
	harness.Must(tr, err)
	return string(log)
}
