package whole

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/test/ledger"
)

// reconnectOdds makes a client change its node once in so many steps.
const reconnectOdds = 100

const (
	// beat is the interval of awaitBeat.
	beat = 400 * time.Millisecond
	// clientRoundTrip is the longest round trip between a client and a node, or within a datacenter.
	clientRoundTrip = 600 * time.Microsecond
)

// Workload adds clients to a load, with Repeat, and checks, with AtEnd.
type Workload func(*Load)

// Load is the clients of some workloads. They judge each reply when it arrives.
type Load struct {
	*Cluster

	nodes    []*Machine
	stopping atomic.Bool
	running  sync.WaitGroup
	thinning atomic.Int64
	checks   []func(*Client)

	mu       sync.Mutex
	figures  Figures
	troubles []trouble
}

// Figures describe the steps of a load that have ended.
type Figures struct {
	Outcomes [ledger.Outcomes]int
	Slowest  time.Duration
}

// Failed returns how many steps did not succeed.
func (f Figures) Failed() (steps int) {
	for _, n := range f.Outcomes[ledger.OK+1:] {
		steps += n
	}
	return steps
}

func (f Figures) String() string {
	var text strings.Builder
	for outcome, n := range f.Outcomes {
		if n > 0 {
			_, _ = fmt.Fprintf(&text, "%d %s, ", n, ledger.Outcome(outcome))
		}
	}
	return fmt.Sprintf("%sthe slowest took %s", &text, f.Slowest)
}

// StartLoad starts the clients of workloads on some nodes. With nil they use all machines, including later ones.
// Loads that run at once need workloads with different keys.
func (c *Cluster) StartLoad(nodes []*Machine, workloads ...Workload) *Load {
	l := &Load{Cluster: c, nodes: nodes}
	l.Disturb(Anywhere)
	for _, add := range workloads {
		add(l)
	}
	return l
}

// Repeat starts a client that runs a step again and again. The pauses between its steps are random, with a mean of pause.
func (l *Load) Repeat(name string, pause time.Duration, step func(*Client) ledger.Outcome) {
	client := l.NewClient(name, l.nodes...)
	l.running.Add(1)
	l.Go(func() {
		defer l.running.Done()
		defer client.Close()
		for l.Sleep(time.Duration(1+client.Rand.Int64N(int64(2*pause)))) && !l.stopping.Load() {
			if n := l.thinning.Load(); n > 1 && client.Rand.Int64N(n) > 0 {
				continue
			}
			if client.Rand.IntN(reconnectOdds) == 0 {
				client.Close()
			}
			began := time.Now()
			outcome := step(client)
			l.count(outcome, began)
			if isErrorReply(outcome) && l.onlyPausedSince(began) {
				l.Failf("a step of %s has ended with %q in a cluster that is healthy, except for short pauses", name, outcome)
			}
		}
	})
}

// isErrorReply leaves out the failures of connections, since a client may also try a node that has left or has restarted.
func isErrorReply(o ledger.Outcome) bool { return o == ledger.Refused || o == ledger.Timeout }

// awaitBeat waits for a moment at which other clients send a command too. Commands are so short in virtual time that they would rarely
// overlap otherwise. The clients differ by up to a few round trips, so that a command meets each phase of another command.
func (l *Load) awaitBeat(c *Client) {
	spread := 4*clientRoundTrip + 4*l.options.DatacenterDelay + 2*l.options.SyncTime
	time.Sleep(time.Until(time.Now().Truncate(beat).Add(beat)) + time.Duration(c.Rand.Int64N(int64(spread))))
}

// Thin makes the clients run only one of n steps, so that a long wait takes little CPU time. 1 restores their rate.
func (l *Load) Thin(n int) { l.thinning.Store(int64(n)) }

func (l *Load) count(outcome ledger.Outcome, began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.figures.Outcomes[outcome]++
	l.figures.Slowest = max(l.figures.Slowest, time.Since(began))
}

// TakeFigures returns the figures since the last call.
func (l *Load) TakeFigures() Figures {
	l.mu.Lock()
	defer l.mu.Unlock()
	taken := l.figures
	l.figures = Figures{}
	return taken
}

// AtEnd adds a check that Finish runs in the story's own goroutine.
func (l *Load) AtEnd(check func(*Client)) { l.checks = append(l.checks, check) }

// Finish stops the clients, and runs the last checks. REQUIRES: the cluster is healthy.
func (l *Load) Finish() {
	l.stopping.Store(true)
	l.running.Wait()
	judge := l.NewClient("judge", l.Running()...)
	defer judge.Close()
	for _, check := range l.checks {
		check(judge)
		judge.Close() // a check may have changed the connection
	}
}
