package stress

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
)

// Route is how a worker chooses its node.
type Route int

// Routes. All but Follow use the forwarding ports.
const (
	Stay     Route = iota // with the member Home
	Failover              // to the next member after a failure, like a client library with several addresses
	Wander                // like Failover, and sometimes to a random member, so that a node that has returned gets its share
	Follow                // to the cluster port that MOVED names; the key must be the first argument
)

// Spec describes a worker.
type Spec struct {
	Group string // for the tallies
	Route Route
	Home  int // an index of the ring's members, modulo their number; a step may change it for the next step
	// Pace is the time between the beginnings of steps. Workers with the same pace begin together, so their commands overlap even under a light load.
	Pace     time.Duration
	Rushes   bool          // see Load.Rush
	Level    string        // as in Client
	Patience time.Duration // as in Client
}

// Worker runs one step at a time.
type Worker struct {
	Spec
	Rand *rand.Rand
	// Node gets the commands of this step. With Follow, it has got the last command.
	Node *harness.Node
	// Failed is set by a failed command, and then the step counts as no progress. A step may set it too.
	Failed bool

	load      *Load
	links     map[*harness.Node]*link
	owners    map[string]*harness.Node    // by key, for Follow
	avoided   map[*harness.Node]time.Time // until when, for Follow
	steps     atomic.Int64                // without a failure
	succeeded time.Time                   // under the load's mutex
}

// link is a worker's client of one node.
type link struct {
	Client
	born int64 // the node's Excuses when the connection was made
}

func (l *Load) newWorker(spec Spec) *Worker {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.made++
	return &Worker{
		Spec: spec, Rand: rand.New(rand.NewPCG(l.seed, l.made)), load: l, succeeded: time.Now(),
		links: map[*harness.Node]*link{}, owners: map[string]*harness.Node{}, avoided: map[*harness.Node]time.Time{},
	}
}

func (w *Worker) repeat(step func(*Worker)) {
	l := w.load
	run := func(f func()) {
		l.gate.RLock()
		defer l.gate.RUnlock()
		f()
	}
	defer run(w.HangUp)
	for began := l.Elapsed(); w.awaitTick(began); {
		run(func() {
			began = l.Elapsed()
			w.beginStep()
			step(w)
		})
		if !w.Failed {
			w.steps.Add(1)
		}
	}
}

// awaitTick waits for the first tick after the last step began. It returns false when the load stops.
func (w *Worker) awaitTick(began time.Duration) bool {
	var wait time.Duration
	if now := w.load.Elapsed(); w.Pace > 0 && (!w.Rushes || int64(now) >= w.load.rushUntil.Load()) {
		wait = began.Truncate(w.Pace) + w.Pace - now
	}
	if w.Failed {
		wait = max(wait, time.Millisecond) // so that a client of a dead node does not spin
	}
	if wait > 0 {
		select {
		case <-time.After(wait):
		case <-w.load.ctx.Done():
		}
	}
	return w.load.ctx.Err() == nil
}

func (w *Worker) beginStep() {
	members := w.load.ring.Members()
	if w.Route == Wander && !w.Failed && w.Rand.IntN(100) == 0 {
		w.Home = w.Rand.IntN(len(members))
	}
	w.Node, w.Failed = members[w.Home%len(members)], false
}

// HangUp closes the worker's connections, which ends a WATCH or a MULTI.
func (w *Worker) HangUp() {
	for _, k := range w.links {
		k.Close()
	}
}

// Report is Load.Report.
func (w *Worker) Report(workload string, err error) { w.load.Report(workload, err) }

// Do sends one command, whose name is its kind.
func (w *Worker) Do(args ...string) Reply { return w.Run(args[0], args) }

// Run sends commands as Client.Run does, and counts the outcome under a kind. A missing value, such as an aborted EXEC, adds ", nil" to the kind.
func (w *Worker) Run(kind string, commands ...[]string) (r Reply) {
	began := time.Now()
	if w.Route == Follow {
		r = w.follow(commands)
	} else {
		r = w.ask(w.Node.Forward, commands)
		if w.Route != Stay && !nodeWorks(r) {
			w.Home++
		}
	}
	if r.Null() {
		kind += ", nil"
	}
	w.record(kind, r, time.Since(began))
	if r.Outcome == ledger.Other || r.Outcome == ledger.Moved && w.Route != Follow {
		w.Report("replies", fmt.Errorf("%s: %.40q: %s", w.Node, commands[0], r))
	}
	return r
}

// Observe counts a call of a client library. Any error counts as an unknown outcome, since the library may have repeated the command.
func (w *Worker) Observe(kind string, call func() error) ledger.Outcome {
	var r Reply
	began := time.Now()
	if err := call(); err != nil {
		r = Reply{err.Error(), ledger.Silent}
	}
	w.record(kind, r, time.Since(began))
	return r.Outcome
}

func (w *Worker) record(kind string, r Reply, took time.Duration) {
	l := w.load
	w.Failed = w.Failed || !r.OK()
	if l.Strict && !r.OK() && l.t.Context().Err() == nil {
		l.Report("replies", fmt.Errorf("%s: %s: %s", w.Node, kind, r))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.recent.of(Filter{l.phase, w.Group, kind, w.Node.Number})
	t.record(r, took)
	if r.OK() {
		t.Gap, w.succeeded = max(t.Gap, time.Since(w.succeeded)), time.Now()
	}
}

// nodeWorks reports whether another node would not have done better. A refusal may be the node's own trouble.
func nodeWorks(r Reply) bool {
	return r.OK() || r.Outcome == ledger.Full || r.Outcome == ledger.Timeout
}

// follow acts like a cluster client that begins with an empty map.
func (w *Worker) follow(commands [][]string) (r Reply) {
	const mostHops, avoidFor = 5, 5 * time.Second
	key := commands[0][1]
	for range mostHops {
		if w.Node = w.owners[key]; w.Node == nil {
			w.Node = w.guess()
		}
		r = w.ask(w.Node.Clients, commands)
		switch {
		case nodeWorks(r):
			w.owners[key] = w.Node
			delete(w.avoided, w.Node)
			return r
		case r.Outcome != ledger.Moved:
			w.avoided[w.Node] = time.Now().Add(avoidFor)
			maps.DeleteFunc(w.owners, func(_ string, n *harness.Node) bool { return n == w.Node })
			return r
		}
		words := strings.Fields(r.Text)
		if w.owners[key] = w.load.ring.Find(words[len(words)-1]); w.owners[key] == nil {
			return Reply{r.Text, ledger.Other}
		}
	}
	return r
}

// guess returns a random member that has not failed lately, or else the member whose failure is longest ago.
func (w *Worker) guess() *harness.Node {
	members := w.load.ring.Members()
	for _, i := range w.Rand.Perm(len(members)) {
		if time.Now().After(w.avoided[members[i]]) {
			return members[i]
		}
	}
	return slices.MinFunc(members, func(a, b *harness.Node) int { return w.avoided[a].Compare(w.avoided[b]) })
}

// ask sends commands to a port of w.Node, and checks the load's Deadline.
func (w *Worker) ask(addr string, commands [][]string) Reply {
	l, n := w.load, w.Node
	k := w.links[n]
	if k == nil {
		k = &link{Client: Client{Addr: addr, Level: w.Level, Patience: w.Patience}}
		w.links[n] = k
	}
	if l.Deadline == nil {
		return k.Run(commands...)
	}
	began, excuses := time.Now(), n.Excuses()
	if k.conn == nil {
		k.born = excuses
	}
	limit := l.Deadline(began, commands[0])
	owes := func(since int64) bool { return since%2 == 0 && n.Excuses() == since && l.t.Context().Err() == nil }
	k.abandon = func(conn *harness.Conn, err error) {
		timedOut := errors.Is(err, os.ErrDeadlineExceeded)
		if !timedOut && owes(k.born) {
			l.reportLate(fmt.Errorf("%s broke off %q: %w", n, commands, err))
		}
		l.running.Go(func() { // the worker moves on, but the reply is still due
			defer func() { _ = conn.Close() }()
			conn.Timeout = max(time.Until(began.Add(limit)), time.Millisecond)
			if _, err := conn.Receive(); timedOut && errors.Is(err, os.ErrDeadlineExceeded) && owes(excuses) {
				l.reportLate(fmt.Errorf("%s did not answer %q within %v", n, commands, limit))
			}
		})
	}
	r := k.Run(commands...)
	if took := time.Since(began); r.Text != "" && took > limit && owes(excuses) {
		l.reportLate(fmt.Errorf("%s answered %q after %v", n, commands, took))
	}
	return r
}
