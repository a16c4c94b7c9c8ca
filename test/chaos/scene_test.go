//go:build blackbox

package chaos

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

func TestMain(m *testing.M) {
	logging.Disable() // go-redis logs each node that is down
	os.Exit(harness.MainApart(m, map[string]string{offsetBinary: "clockoffset"}))
}

const (
	// answerWithin is the 800 ms of an operation, and as much again for a busy machine.
	answerWithin = 1600 * time.Millisecond
	// readyWithin is how long a node may take to serve after its start.
	readyWithin = time.Minute
	// noticed is the time after which a node knows that it is cut off.
	noticed = 5 * time.Second
	// tick is the pace of the clients whose operations must overlap.
	tick = 250 * time.Millisecond
	// reserveBytes is the disk space that a node keeps free.
	reserveBytes = 64 << 20
)

// scene is a ring on hosts of its own, with a load.
type scene struct {
	*harness.Ring
	t    *testing.T
	net  *harness.Network
	load *stress.Load
	rng  *rand.Rand
	dir  string // for histories and logs; kept if the test fails

	brief     bool            // the test asserts no real time, so faults are short and little work is demanded
	spared    []*harness.Node // are never victims
	injected  map[string]int  // by fault
	slowUntil atomic.Int64    // when the slow links end, in Unix nanoseconds

	// The workloads' parts in inject and conclude.
	beforeFault []func(victim *harness.Node)
	afterFault  []func()
	coverage    []func()
}

func newScene(t *testing.T, size int, flags ...string) *scene {
	return newSceneOf(t, size, harness.Options{Flags: flags})
}

// light returns options for a light load, under which a node with several threads spends much of its CPU time waking them.
func light(flags ...string) harness.Options {
	return harness.Options{Flags: flags, Env: []string{"GOMAXPROCS=" + cmp.Or(os.Getenv("GOMAXPROCS"), "1")}}
}

func newSceneOf(t *testing.T, size int, o harness.Options) *scene {
	o.Flags = append([]string{
		"--cluster.name", "chaos", "--memory.limit", "256mb", "--cache.rows", "16mb", "--cache.blocks", "16mb",
		"--disk.reserve", strconv.Itoa(reserveBytes), "--protected-mode=no", "--insecure",
	}, o.Flags...)
	s := &scene{t: t, rng: rand.New(rand.NewPCG(harness.Seed(t), 0)), dir: harness.Dir(t, "chaos"), injected: map[string]int{}}
	s.Ring, s.net = harness.StartRingApart(t, size, o)
	s.Patience = 4 * time.Minute // a join or a leave may have to wait for a hold-down, which lasts up to two minutes
	s.whole()
	s.load = stress.New(t, s.Ring)
	return s
}

// await repeats a command at a node until it succeeds.
func (s *scene) await(n *harness.Node, command string) {
	s.t.Helper()
	s.awaitWithin(readyWithin, n, command)
}

func (s *scene) awaitWithin(limit time.Duration, n *harness.Node, command string) {
	s.t.Helper()
	c := stress.Client{Addr: n.Forward, Patience: answerWithin}
	defer c.Close()
	harness.Eventually(s.t, limit, fmt.Sprintf("%.60s at %s", command, n), func() error {
		if !n.Running() {
			s.t.Fatalf("%s has ended:\n%s", n, n.LogTail())
		}
		return c.Do(strings.Fields(command)...).Err()
	})
}

// healedWithin is longer than the longest hold-down.
const healedWithin = 150 * time.Second

// whole waits until every node uses every other node.
func (s *scene) whole() {
	for _, n := range s.Nodes {
		for i := range 8 { // keys of several partitions
			s.awaitWithin(healedWithin, n, fmt.Sprintf("AT ALL SET chaos:probe:%d 1", i)) // by what the primary knows
			s.awaitWithin(healedWithin, n, fmt.Sprintf("AT ALL GET chaos:probe:%d", i))   // by what the node itself knows
		}
	}
}

// metric returns the sum of a node's metrics whose labels contain a text; 0 if the node does not answer.
func metric(n *harness.Node, name, label string) float64 {
	sum, _ := n.Metric(name, label)
	return sum
}

func (s *scene) awaitMetric(n *harness.Node, name string, want float64) {
	s.t.Helper()
	limit := 15 * time.Second
	if s.brief {
		limit = s.Patience
	}
	harness.Eventually(s.t, limit, fmt.Sprintf("%s is %v at %s", name, want, n), func() error {
		got, err := n.Metric(name, "")
		return cmp.Or(err, harness.Unless(got == want, "it is %v", got))
	})
}

// tagsOf returns up to count hash tags that begin with a name, and whose primary is n.
func tagsOf(primary func(string) *harness.Node, n *harness.Node, name string, count int) (tags []string) {
	for i := 0; i < 500 && len(tags) < count; i++ {
		if tag := fmt.Sprintf("{%s.%d}", name, i); primary(tag) == n {
			tags = append(tags, tag)
		}
	}
	return tags
}

// awaitTags is like tagsOf, but waits until the node is a primary.
func (s *scene) awaitTags(n *harness.Node, name string, count int) (tags []string) {
	s.Until(n.String()+" serves slots", func() bool {
		tags = tagsOf(s.Primaries(s.Nodes[0]), n, name, count)
		return len(tags) == count
	})
	return tags
}

func (s *scene) victim() *harness.Node { return stress.Pick(s.rng, s.Except(s.spared...)...) }

// inject runs a fault in a phase of its own, and then requires progress from every worker. It does not wait for the end of a hold-down.
func (s *scene) inject(f fault, victim *harness.Node) {
	s.load.Begin(f.name)
	for _, prepare := range s.beforeFault {
		prepare(victim)
	}
	time.Sleep(time.Second)
	// The fault begins during a rush, so it finds transactions in all their phases. A kill or a pause comes one tick after the rush has begun.
	next := tick - s.load.Elapsed()%tick
	s.load.Rush(next + tick + tick/2)
	time.Sleep(next + tick/5)

	began := s.load.Elapsed()
	f.run(s, victim)
	s.injected[f.name]++
	ended := s.load.Elapsed()
	for _, n := range s.Nodes {
		s.awaitWithin(healedWithin, n, fmt.Sprintf("SET chaos:probe:%d 1", s.rng.IntN(100)))
	}
	rest := time.After(1500 * time.Millisecond) // hints arrive, and the victim becomes primary again
	s.load.AwaitProgress(2)
	s.t.Logf("%v to %v: %s of %s; all workers had progress %v later; the machine was late by up to %v", began.Round(time.Millisecond),
		ended.Round(time.Millisecond), f.name, victim, (s.load.Elapsed() - ended).Round(time.Millisecond), s.load.Late())
	<-rest
	for _, check := range s.afterFault {
		check()
	}
}

// round injects each fault once, in a random order, until over returns true. A leave follows each join, so the cluster keeps its size.
func (s *scene) round(all []fault, over func() bool) {
	for _, i := range s.rng.Perm(len(all)) {
		if over() {
			return
		}
		s.inject(all[i], s.victim())
		if all[i].name == "join" {
			s.inject(faultsNamed("leave")[0], s.victim())
		}
	}
}

// audit waits until the cluster is whole, and runs the audits of all workloads.
func (s *scene) audit() {
	s.load.Begin("audit")
	began := time.Now()
	s.whole()
	whole := time.Since(began)
	s.load.Audit()
	s.t.Logf("%v: audited; that took %v, of which %v were the wait for a whole cluster", s.load.Elapsed().Round(time.Millisecond),
		time.Since(began).Round(time.Millisecond), whole.Round(time.Millisecond))
}

// conclude stops the load, prints its figures, and fails a run that proves too little.
func (s *scene) conclude(wanted []fault) {
	s.load.Stop()
	s.t.Log(s.load.Summary())
	if s.t.Failed() {
		return
	}
	for _, f := range wanted {
		all, idle := s.load.Total(stress.Filter{Phase: f.name}), s.load.Total(stress.Filter{Phase: f.name, Kind: "BLMOVE, nil"})
		if s.injected[f.name] == 0 {
			s.t.Errorf("the fault %q never happened: the run is too short", f.name)
		} else if f.felt && all.Disturbed == idle.Disturbed { // a wait for a job is slow without a fault
			s.t.Errorf("no client noticed the fault %q", f.name)
		}
	}
	for _, check := range s.coverage {
		check()
	}
}

// ticks returns how many ticks the load has run.
func (s *scene) ticks() int { return int(s.load.Busy() / tick) }

// require fails the test unless so many commands have succeeded. A brief scene may have a slow machine, and requires only a tenth.
func (s *scene) require(f stress.Filter, least int) {
	if s.brief {
		least /= 10
	}
	if got := s.load.Total(f).OK(); got <= least {
		s.t.Errorf("%s %s succeeded only %d times, want more than %d", f.Group, f.Kind, got, least)
	}
}

// keep writes records beside the logs if the test fails, one on each line.
func keep[T any](s *scene, name string, records func() []T) {
	s.t.Cleanup(func() {
		s.load.Stop()
		if !s.t.Failed() {
			return
		}
		var text bytes.Buffer
		for _, record := range records() {
			harness.Must(s.t, json.NewEncoder(&text).Encode(record))
		}
		harness.Must(s.t, os.WriteFile(filepath.Join(s.dir, name+".jsonl"), text.Bytes(), 0o644))
	})
}

// longLength skips the test unless a variable gives its duration.
func longLength(t *testing.T, variable string) time.Duration {
	d := harness.Duration(t, variable, 0, 0)
	if d <= 0 || testing.Short() {
		t.Skipf("a long test: set %s=30m, without -short", variable)
	}
	return d
}

// forSizes runs a subtest for each size of cluster in CHAOS_NODES.
func forSizes(t *testing.T, test func(t *testing.T, size, sizes int)) {
	sizes := strings.Split(cmp.Or(os.Getenv("CHAOS_NODES"), "3,5"), ",")
	if testing.Short() && os.Getenv("CHAOS_NODES") == "" {
		sizes = sizes[:1]
	}
	for _, text := range sizes {
		size, err := strconv.Atoi(text)
		if err != nil || size < 3 {
			t.Fatalf("CHAOS_NODES has %q: expected sizes from 3 on, such as 3,5", text)
		}
		t.Run(text+" nodes", func(t *testing.T) { test(t, size, len(sizes)) })
	}
}
