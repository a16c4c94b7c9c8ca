//go:build blackbox

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
)

func TestEndurance(t *testing.T) {
	length := longLength(t, "ENDURANCE")
	harness.Tool(t, "node")
	e := &endurance{storage: t.TempDir(), rest: length / 180}
	flags := func(host int) []string {
		if err := os.Mkdir(e.tier(host), 0o755); err != nil {
			t.Fatal(err)
		}
		return []string{
			"--tier.location", e.tier(host), "--tier.local-bytes", "1mb", "--backup.to", e.repository(), "--repair.interval", "1m",
			"--maxmemory", "10mb", "--maxmemory-policy", "volatile-lru", "--memory.limit", "128mb", "--cache.rows", "2mb", "--cache.blocks", "2mb",
		}
	}
	e.scene = newLightSceneOf(t, 5, flags)
	e.spared, e.joinerFlags, e.journal = slices.Clone(e.nodes[:2]), flags, newJournal(e.ticksFrom)
	e.whole()
	e.applications = append(queueApplications(e.scene),
		archiveApplication(), cacheApplication(), bankApplication(), documentApplication(), streamApplication())
	e.forAll("opening", e.nodes[0], func(a *application) func(*txnClient) error { return a.open })
	defer e.conclude() // also after a fault that could not be completed
	e.run(length)
}

// endurance is a cluster with several applications. A failed check does not end the run.
type endurance struct {
	*scene
	*journal
	applications []*application
	storage      string        // the directory of the tiers and the backups
	rest         time.Duration // between two faults
}

func (e *endurance) tier(host int) string { return filepath.Join(e.storage, strconv.Itoa(host)) }
func (e *endurance) repository() string   { return filepath.Join(e.storage, "backups") }

func (e *endurance) newClient() *txnClient {
	return &txnClient{journal: e.journal, rng: rand.New(rand.NewPCG(e.rng.Uint64(), 0))}
}

// run injects the faults in turn under load, each at least once.
func (e *endurance) run(length time.Duration) {
	ctx, cancel := context.WithCancel(e.t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	e.announce("none")
	for i, a := range e.applications {
		c, home := e.newClient(), func(tick int) int { return i + tick/8 } // each client visits all nodes
		running.Go(func() {
			c.atTicks(ctx, 1, home, func(c *txnClient) {
				if err := a.step(c); err == nil {
					a.steps.Add(1)
				}
			})
		})
	}
	for _, n := range e.spared {
		running.Go(func() { e.watchUsage(ctx, n, e.tier(n.number-1)) })
	}
	faults := []aimedFault{
		{name: "backup", run: func(*scene, *node) { e.backUp() }},
		{name: "join", run: join},
		{name: "leave", run: leave},
		{name: "kill", run: func(s *scene, n *node) { s.crash(n) }},
		{name: "sick", run: func(s *scene, n *node) { s.t.Log(s.fillDisk(n)) }},
		{name: "split", run: func(s *scene, n *node) {
			all := s.from(n)
			s.sever(all[:2], all[2:], true)
		}},
	}
	for i, end := 0, time.Now().Add(length); i < len(faults) || time.Now().Before(end); i++ {
		e.inject(faults[i%len(faults)])
	}
}

// announce gives the clients the current nodes.
func (e *endurance) announce(phase string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.members, e.fault = slices.Clone(e.nodes), phase
}

func (e *endurance) inject(f aimedFault) {
	victim := e.victim()
	e.announce(f.name)
	f.run(e.scene, victim)
	e.announce("after " + f.name)
	var waiting sync.WaitGroup
	line := fmt.Sprintf("%s, node %d; steps", f.name, victim.number)
	for _, a := range e.applications {
		before := a.steps.Load()
		line += fmt.Sprintf(", %s %d", a.name, before)
		waiting.Go(func() {
			e.note(a.name, retryFor(changeWithin, func() error {
				if a.steps.Load() < before+5 {
					return errors.New("no progress")
				}
				return nil
			}))
		})
	}
	waiting.Wait()
	pass(e.rest)
	e.report(line)
}

// report logs a line, and the failures since its last call.
func (e *endurance) report(line string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.t.Logf("%v: %s", time.Since(e.began).Round(time.Second), line)
	for name, found := range e.violations { //lint:sorted only logged
		e.t.Errorf("FAILED %d times: %s: %v", len(found), name, errors.Join(found[:min(len(found), 3)]...))
	}
	if len(e.unexpected) > 0 {
		e.t.Errorf("FAILED %d times: %s", len(e.unexpected), e.unexpected[0])
	}
	clear(e.violations)
	e.unexpected = nil
}

// forAll retries one function of each application at a node until it succeeds.
func (e *endurance) forAll(phase string, n *node, choose func(*application) func(*txnClient) error) {
	e.announce(phase)
	var running sync.WaitGroup
	for _, a := range e.applications {
		c, do := e.newClient(), choose(a)
		if do == nil {
			continue
		}
		running.Go(func() {
			c.moveTo(n)
			defer c.hangUp()
			e.note(a.name, retryFor(changeWithin, func() error { return do(c) }))
		})
	}
	running.Wait()
	e.report(phase + " has ended")
}

func (e *endurance) backUp() {
	e.note("backup", retryFor(changeWithin, func() error {
		err := e.runAdmin(e.spared[0], "backup")
		if err != nil {
			e.t.Logf("a backup is retried: %v", err)
		}
		return err
	}))
}

// conclude audits the cluster, and then a new cluster that has only the last backup.
func (e *endurance) conclude() {
	audit := func(a *application) func(*txnClient) error { return a.audit }
	e.forAll("the audit", e.spared[0], audit)
	e.checkCoverage()
	e.backUp()
	for _, n := range e.nodes {
		select {
		case <-n.done:
			e.t.Errorf("FAILED: node %d has ended by itself", n.number)
		default:
			e.kill(n)
		}
		tier := e.tier(n.number - 1)
		e.note("tier", os.RemoveAll(tier))
	}
	e.report("the last backup has ended")
	o := harness.Options{Flags: []string{"--cluster.name", "chaos", "--backup.to", e.repository()}}
	restored := harness.StartRing(e.t, len(e.nodes), o).Nodes[0]
	for _, args := range [][]string{{"admin", "ring", "wait", "--healthy"}, {"admin", "restore", "latest"}} {
		if out, err := restored.RunWithin(changeWithin, args...); err != nil {
			e.t.Fatalf("%v\n%s", err, out)
		}
	}
	e.forAll("the audit of the restored cluster", &node{number: 1, forward: restored.Forward}, audit)
}

// checkCoverage fails a run without eviction, expiry or use of the tier.
func (e *endurance) checkCoverage() {
	totals := map[string]float64{}
	counter := regexp.MustCompile(`(evicted_keys|expired_keys):(\d+)`)
	for _, n := range e.spared {
		k := client{node: n, addr: n.listen}
		info, _ := k.do(txnPatience, "INFO", "stats") // without a reply the totals stay 0
		_ = k.Close()                                 // it was for one command
		for _, match := range counter.FindAllStringSubmatch(string(info), -1) {
			count, _ := strconv.ParseFloat(match[2], 64) // it has only digits
			totals[match[1]] += count
		}
		totals["tier bytes"] += e.metric(n, "rondo_tier_remote_bytes", "")
		totals["tier reads"] += e.metric(n, "rondo_tier_cache_misses_total", "")
	}
	for _, name := range []string{"evicted_keys", "expired_keys", "tier bytes", "tier reads"} {
		e.t.Logf("%s of the spared nodes: %.0f", name, totals[name])
		if totals[name] == 0 {
			e.t.Errorf("FAILED: want %s above 0", name)
		}
	}
}
