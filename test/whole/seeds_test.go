package whole_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/testseed"
	"github.com/rondokv/rondo/test/whole"
)

// drawnWorkloads is how many workloads a seed has beside Plain and Local. Each of them costs CPU time.
const drawnWorkloads = 4

// TestSeeds draws a cluster, its clients and its faults from each of SEEDS seeds, from SEED on. The same seed has the same plan, but the
// order of its goroutines differs from run to run. So repeat a failed seed with -count.
func TestSeeds(t *testing.T) {
	seeds, err := strconv.Atoi(cmp.Or(os.Getenv("SEEDS"), strconv.Itoa(testseed.Size(20, 1))))
	if err != nil {
		t.Fatalf("SEEDS: %v", err)
	}
	for seed := range testseed.Range(seeds) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			p := drawPlan(seed)
			t.Logf("%+v with %v", p.options, p.names)
			whole.Run(t, p.options, p.run)
		})
	}
}

// plan is what a seed has decided before its cluster starts.
type plan struct {
	rand      *rand.Rand // only for the plan and the faults, so they do not depend on what the cluster does
	options   whole.Options
	workloads []whole.Workload
	names     []string // of the workloads
}

func drawPlan(seed uint64) *plan {
	p := &plan{rand: rand.New(rand.NewPCG(seed, 2))}
	p.drawCluster(seed)
	p.drawWorkloads()
	return p
}

// oneIn returns true with a chance of 1/n.
func (p *plan) oneIn(n int) bool { return p.rand.IntN(n) == 0 }

func (p *plan) between(least, most time.Duration) time.Duration {
	return least + time.Duration(p.rand.Int64N(int64(most-least)))
}

func pick[T any](p *plan, choices ...T) T { return choices[p.rand.IntN(len(choices))] }

func (p *plan) drawCluster(seed uint64) {
	o := whole.Options{Seed: seed, Nodes: pick(p, 3, 3, 4, 4, 5, 6), Racks: pick(p, 0, 0, 2, 3), TLS: p.oneIn(6)}
	o.Settings = whole.Settings{"durability": pick(p, "always", "always", "everysec", "no"), "partition.slots": pick(p, "1024", "1024", "256")}
	if p.oneIn(4) {
		o.Datacenters, o.DatacenterDelay, o.Nodes = 2, pick(p, time.Millisecond, 5*time.Millisecond), pick(p, 4, 6)
		o.Settings["replicas-by-dc"] = fmt.Sprintf("dc0=%d,dc1=%d", o.Nodes/2, o.Nodes/2)
	}
	// The draw is the same without slow disks, so that the rest of the plan is too.
	if syncTime := pick(p, 0, 200*time.Microsecond, 2*time.Millisecond); whole.SlowDisks {
		o.SyncTime = syncTime
	}
	p.options = o
}

func (p *plan) drawWorkloads() {
	all := map[string]whole.Workload{
		"Bank": whole.Bank, "Caches": whole.Caches, "Feed": whole.Feed, "Jobs": whole.Jobs, "Leases": whole.Leases, "Linear": whole.Linear,
		"Waiters": whole.Waiters,
	}
	names := slices.Sorted(maps.Keys(all))
	p.workloads = []whole.Workload{whole.Plain{Clients: 3, Keys: 3, Rate: 10}.Add}
	for _, i := range p.rand.Perm(len(names))[:drawnWorkloads] {
		p.workloads, p.names = append(p.workloads, all[names[i]]), append(p.names, names[i])
	}
	if slices.Contains(p.names, "Feed") {
		maps.Copy(p.options.Settings, whole.FeedSettings())
	}
	if p.options.Datacenters > 0 {
		p.workloads, p.names = append(p.workloads, whole.Local), append(p.names, "Local")
	}
}

const (
	rounds = 4
	// calmTime is how long the cluster stays healthy before and after each round of faults.
	calmTime = 3500 * time.Millisecond
)

func (p *plan) run(c *whole.Cluster) {
	if p.oneIn(2) {
		for _, m := range c.Nodes() {
			m.SetClock(p.between(-whole.MaxSkew/2, whole.MaxSkew/2))
		}
	}
	n := &nemesis{plan: p, cluster: c, load: c.StartLoad(nil, p.workloads...)}
	pauses := &plan{rand: rand.New(rand.NewPCG(p.options.Seed, 3))} // its draws change no other fault
	for round := 0; ; round++ {
		n.load.Calm()
		time.Sleep(calmTime)
		expectProgress(c)
		c.Eventf("the clients' steps: %s", n.load.TakeFigures())
		if round == rounds {
			break
		}
		if pauses.oneIn(2) {
			n.hiccups(pauses)
		}
		n.round()
	}
	n.load.Finish()
}

// expectProgress checks that each node of a healthy cluster serves at the first attempt. The workloads allow any step to fail.
func expectProgress(c *whole.Cluster) {
	onEachNode(c, func(client *whole.Client, node int) {
		for _, command := range []string{"INCR", "GET", "DEL"} {
			if _, outcome := client.Do(command, fmt.Sprint("progress:", node)); outcome != ledger.OK {
				c.Failf("%s at %s of a healthy cluster: %s", command, client.Node(), outcome)
			}
		}
	})
}
