package whole

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"runtime"
	"runtime/pprof"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/internal/machine"
	"github.com/rondokv/rondo/test/whole/network"
)

// Options describe a cluster.
type Options struct {
	// Nodes is the number of nodes at the start. They are named n0, n1 and so on.
	Nodes int
	// Datacenters and Racks take the nodes in turn: n0 is in dc0, n1 in dc1. Each datacenter has racks r0, r1 and so on. 0: no labels.
	Datacenters, Racks int
	// DatacenterDelay is how long data takes from one datacenter to another.
	DatacenterDelay time.Duration
	// TLS secures gossip, the links, the client ports and the admin port.
	TLS bool
	// Backups gives the nodes real directories, and a repository in backup.to.
	Backups bool
	// SyncTime is how long a disk takes for a sync. REQUIRES: SlowDisks.
	SyncTime time.Duration
	// Settings apply to all nodes. A cluster has 64 partitions unless they include partition.slots.
	Settings Settings
	// Seed determines Cluster.Rand, and the delays of the network.
	Seed uint64
}

// Settings are values as on the command line, by the names of their settings.
type Settings map[string]string

const (
	// heartbeat is how often a story shows that its virtual time passes.
	heartbeat = 100 * time.Millisecond
	// stuckSeconds is how many real seconds in a row the process may rest without a heartbeat. A pause of the process counts as one.
	stuckSeconds = 30
	// restingCPU is more than a process uses in a second while all its goroutines wait.
	restingCPU = 10 * time.Millisecond
	// lingerFor is the virtual time in which the remains of nodes and clients must end.
	lingerFor = 10 * time.Minute
)

// Run starts a cluster, waits until it is healthy, runs a story, and ends the cluster. It fails if a goroutine is left.
// Stories must not run in parallel, because the nodes' libraries keep channels in global pools.
func Run(t *testing.T, o Options, story func(*Cluster)) {
	if err := prepareDisks(o); err != nil {
		t.Fatal(err)
	}
	h := newHistory(t, o.Seed)
	defer func() { h.report(t) }()
	var beats atomic.Int64
	defer watch(&beats, h)()
	defer emptyPools()
	dir, now := t.TempDir(), time.Now()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now.Truncate(time.Second))) // files and certificates have real times
		h.begin()
		c := &Cluster{Rand: rand.New(rand.NewPCG(o.Seed, 1)), t: t, options: o, dir: dir, history: h, network: network.New(o.Seed, o.DatacenterDelay)}
		c.ctx, c.cancel = context.WithCancel(context.Background())
		c.outside = c.network.Attach(netip.AddrFrom4([4]byte{127, 0, 0, 1}), "")
		defer c.end()
		c.Go(func() {
			for c.Sleep(heartbeat) {
				beats.Add(1)
			}
		})
		c.found(cmp.Or(o.Nodes, 3))
		story(c)
	})
}

// end stops the clients and the nodes.
func (c *Cluster) end() {
	for _, p := range c.processes {
		c.Check(p.takeError())
	}
	c.history.end()
	c.cancel()
	c.outside.CutPower()
	for _, m := range c.Running() {
		m.process.abandon(m.process.host.CutPower)
	}
	c.clients.Wait()
	time.Sleep(lingerFor)
}

// emptyPools drops the channels and timers of a finished bubble from all sync.Pools, which takes two collections.
func emptyPools() {
	runtime.GC()
	runtime.GC()
}

// watch ends the process if the virtual clock stands still. A bubble cannot be ended from outside.
func watch(beats *atomic.Int64, h *history) (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for rested := 0; rested < stuckSeconds; rested++ {
			last := beats.Load()
			before, _ := machine.CPUTime() // where it is unknown, only the heartbeat counts
			select {
			case <-stopped:
				return
			case <-time.After(time.Second):
			}
			if after, _ := machine.CPUTime(); beats.Load() != last || after-before > restingCPU {
				rested = 0
			}
		}
		h.print(os.Stdout)
		_ = pprof.Lookup("goroutine").WriteTo(os.Stdout, 1) // the process ends anyway
		fmt.Println("FAIL: virtual time stands still. A goroutine above waits for a real socket, or for a mutex that should be a longlock.Mutex.")
		os.Exit(1)
	}()
	return func() { close(stopped) }
}
