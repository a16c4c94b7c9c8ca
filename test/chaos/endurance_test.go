//go:build blackbox

package chaos

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

// enduranceMemory is the lowest memory.limit that the manual allows under load.
const enduranceMemory = 128 << 20

func TestEndurance(t *testing.T) {
	length := longLength(t, "ENDURANCE")
	harness.Tool(t, "node")
	e := &endurance{storage: t.TempDir(), rest: length / 180}
	o := light("--backup.to", e.repository(), "--repair.interval", "1m", "--tier.local-bytes", "1mb",
		"--maxmemory", "10mb", "--maxmemory-policy", "volatile-lru", "--memory.limit", strconv.Itoa(enduranceMemory),
		"--cache.rows", "2mb", "--cache.blocks", "2mb")
	o.FlagsOf = func(number int) []string {
		harness.Must(t, os.Mkdir(e.tier(number), 0o755))
		return []string{"--tier.location", e.tier(number)}
	}
	e.scene = newSceneOf(t, 5, o)
	e.spared, e.load.Patience = slices.Clone(e.Nodes[:2]), e.Patience
	e.applications = append(queueApplications(e.scene),
		archiveApplication(), cacheApplication(), bankApplication(e.load), documentApplication(), streamApplication())
	e.forAll(e.load, func(a *application) func(*stress.Worker) error { return a.open })
	e.startClients()
	defer e.finish() // also after a fault that could not be completed
	e.run(length)
}

// endurance is a cluster with several applications. A failed check does not end the run.
type endurance struct {
	*scene
	applications []*application
	traffic      *traffic
	storage      string        // the directory of the tiers and the backups
	rest         time.Duration // between two faults
}

func (e *endurance) tier(number int) string { return filepath.Join(e.storage, strconv.Itoa(number)) }
func (e *endurance) repository() string     { return filepath.Join(e.storage, "backups") }

func (e *endurance) startClients() {
	for i, a := range e.applications {
		e.load.Go(stress.Spec{Group: a.name, Home: i, Pace: tick, Patience: txnPatience}, func(w *stress.Worker) {
			w.Failed = a.step(w) != nil
			w.Home = i + e.ticks()/8 // each client visits all nodes
		})
	}
	e.traffic = startTraffic(e.t, e.load)
}

// run injects the faults in turn under load, each at least once.
func (e *endurance) run(length time.Duration) {
	ctx, cancel := context.WithCancel(e.t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	for _, n := range e.spared {
		running.Go(func() { e.watchUsage(ctx, n, e.tier(n.Number)) })
	}
	all := append([]fault{{name: "backup", run: func(*scene, *harness.Node) { e.backUp() }}}, faultsNamed("join,leave,bounce,full,halves")...)
	var rates []float64
	for i, end := 0, time.Now().Add(length); i < len(all) || time.Now().Before(end); i++ {
		f, victim := all[i%len(all)], e.victim()
		e.load.Begin(f.name)
		f.run(e.scene, victim)
		e.load.Report("progress", e.load.Progress(5))
		e.t.Logf("%v: %s of %s: %s", e.load.Elapsed().Round(time.Second), f.name, victim, e.load.Recent(stress.Filter{}))
		rates = append(rates, e.traffic.measure("rest", e.rest))
	}
	e.traffic.requirePace(rates)
}

// forAll retries one function of each application until it succeeds.
func (e *endurance) forAll(l *stress.Load, choose func(*application) func(*stress.Worker) error) {
	var running sync.WaitGroup
	for _, a := range e.applications {
		if do := choose(a); do != nil {
			running.Go(func() { l.Report(a.name, l.Insist("", do)) })
		}
	}
	running.Wait()
}

func (e *endurance) backUp() {
	e.load.Report("backup", harness.Retry(e.Patience, func() error {
		_, err := e.spared[0].RunWithin(e.Patience, "admin", "backup")
		if err != nil {
			e.t.Logf("a backup is retried: %v", err)
			time.Sleep(time.Second)
		}
		return err
	}))
}

// finish audits the cluster, and then a new cluster that has only the last backup.
func (e *endurance) finish() {
	e.conclude(nil)
	audit := func(a *application) func(*stress.Worker) error { return a.audit }
	e.forAll(e.load, audit)
	e.audit()
	e.checkCoverage()
	e.backUp()
	for _, n := range e.Nodes {
		e.load.Report("nodes", harness.Unless(n.Running(), "%s has ended by itself", n))
		n.Kill()
		e.load.Report("tier", os.RemoveAll(e.tier(n.Number)))
	}

	restored := harness.StartRing(e.t, len(e.Nodes), harness.Options{Flags: []string{"--cluster.name", "chaos", "--backup.to", e.repository()}})
	restored.Patience = e.Patience
	restored.Admin("ring", "wait", "--healthy")
	restored.Admin("restore", "latest")
	l := stress.New(e.t, restored)
	l.Begin("restored")
	e.forAll(l, audit)
	l.Report(trafficGroup, e.traffic.keys.Check(e.Patience, restored.Nodes, "QUORUM"))
}

// checkCoverage fails a run without eviction, expiry or use of the tier.
func (e *endurance) checkCoverage() {
	totals := map[string]float64{}
	counter := regexp.MustCompile(`(evicted_keys|expired_keys):(\d+)`)
	for _, n := range e.spared {
		info := stress.Ask(n.Clients, "INFO", "stats").Text // without a reply the totals stay 0
		for _, match := range counter.FindAllStringSubmatch(info, -1) {
			count, _ := strconv.ParseFloat(match[2], 64) // it has only digits
			totals[match[1]] += count
		}
		totals["tier bytes"] += metric(n, "rondo_tier_remote_bytes", "")
		totals["tier reads"] += metric(n, "rondo_tier_cache_misses_total", "")
	}
	for _, name := range []string{"evicted_keys", "expired_keys", "tier bytes", "tier reads"} {
		e.t.Logf("%s of the spared nodes: %.0f", name, totals[name])
		if totals[name] == 0 {
			e.t.Errorf("FAILED: want %s above 0", name)
		}
	}
}
