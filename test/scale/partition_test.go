//go:build blackbox && linux

package scale

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

// TestLargePartition fills one partition far beyond memory. Under writes, repairs must end and purge, and a new node must take over a replica.
func TestLargePartition(t *testing.T) {
	if testing.Short() {
		t.Skip("make large-nodes runs it")
	}
	const slots, memoryMB = 1024, 512
	valueBytes := harness.Number(t, "VALUE", 8000, 0)
	keys := harness.Number(t, "DATA_MB", 8900, 0) * 1_000_000 / valueBytes
	c := startCluster(t, 3, valueBytes, "--partition.slots", strconv.Itoa(slots), "--memory.limit", strconv.Itoa(memoryMB)+"mb",
		"--repair.interval", "30s", "--rebalance", "manual", "--transfer.rate", "off")
	tags := firstTags(slots)
	c.tag, c.Patience = func(key int) string { return tags[key*slots/keys^key&1] }, 30*time.Minute // two slots at a time, which saves compactions
	c.phase("load", func() { c.write(c.Nodes[0], keys, 1) })

	w := writer{c: c, keys: keys, rate: harness.Number(t, "RATE", 2000, 0), replies: map[int]string{}}
	stop := w.start()
	defer stop()
	c.phase("repairs and a purge", func() {
		for _, n := range c.Nodes {
			c.awaitMetric("rondo_core_forgotten_total", float64(w.rate), n)
		}
	})
	t.Logf("%.0f repairs ended, %.0f were given up, %.0f rows were purged", c.Sum("rondo_core_repairs_complete_total"),
		c.Sum("rondo_core_repairs_given_up_total"), c.Sum("rondo_core_forgotten_total"))
	c.replaceLast()
	stop()
	c.phase("last repair", func() { c.Admin("repair", "--watch") })
	for _, n := range c.Nodes {
		c.phase("read all keys", func() { w.checkAt(n) })
		peak := (&node{Node: n, t: t}).figure("status", "VmHWM") >> 10
		t.Logf("%s has %.0f MB in tables, and had at most %d MB of memory", n.Clients, c.Sum("rondo_store_table_bytes", n)/1e6, peak)
		if peak > memoryMB {
			t.Errorf("%s has passed its memory limit", n.Clients)
		}
	}
}

// phase logs the cost of a part of a test.
func (c *cluster) phase(name string, work func()) {
	c.t.Helper()
	before, began := c.CPU(), time.Now()
	work()
	c.t.Logf("%s: %.0f s, %.0f s of CPU, load %s", name, time.Since(began).Seconds(), (c.CPU() - before).Seconds(), loadAverage())
}

// replaceLast gives the replicas of the last node to a new node, which becomes the first.
func (c *cluster) replaceLast() {
	added, last := c.Join(c.t, "added", c.Options), c.Nodes[2]
	c.Eventually("a plan", func() error {
		_, err := c.Nodes[0].Run("admin", "ring", "plan", "--replace", last.Clients+"="+added.Clients)
		return err
	})
	c.Admin("ring", "commit")
	added.Await()
	c.Nodes = []*harness.Node{added, c.Nodes[0], c.Nodes[1]}
	c.phase("move", c.AwaitStable)
	c.t.Logf("the new node has used %.0f s of CPU", c.CPU(added).Seconds())
}

// writer overwrites and deletes random keys. It changes only every tenth key, so that the data keeps most of its size.
type writer struct {
	c          *cluster
	keys, rate int
	replies    map[int]string // to a GET of each changed key
}

// start writes at the rate until stop is called. It logs the rate that the cluster has reached.
func (w *writer) start() (stop func()) {
	ctx, cancel := context.WithCancel(w.c.t.Context())
	var running sync.WaitGroup
	conn := harness.Dial(w.c.t, w.c.Nodes[0].Forward)
	running.Go(func() {
		began, written, repeats := time.Now(), 0, 0
		for ; ctx.Err() == nil; written += writerBatch {
			<-time.After(time.Until(began.Add(time.Duration(written) * time.Second / time.Duration(w.rate))))
			for request := w.batch(written); !w.send(conn, request); repeats++ {
				if w.c.t.Failed() {
					return
				}
			}
		}
		w.c.t.Logf("%.0f writes a second; %d of %d pipelines were repeated", float64(written)/time.Since(began).Seconds(), repeats, written/writerBatch)
	})
	return func() {
		cancel()
		running.Wait()
	}
}

const writerBatch = 200

// batch returns a pipeline. Every fourth pipeline deletes.
func (w *writer) batch(written int) (request []byte) {
	for i := range writerBatch {
		key, value := rand.IntN(w.keys/10)*10, strconv.Itoa(written+i)
		if written/writerBatch%4 == 0 {
			request, w.replies[key] = harness.AppendCommand(request, "DEL", w.c.name(key)), "$-1\r\n"
		} else {
			request, w.replies[key] = harness.AppendCommand(request, "SET", w.c.name(key), value), bulk(value)
		}
	}
	return request
}

// send reports whether all commands of a pipeline have succeeded.
func (w *writer) send(conn *harness.Conn, request []byte) bool {
	succeeded, err := 0, conn.Send(request)
	for i := 0; i < writerBatch && err == nil; i++ {
		var reply []byte
		if reply, err = conn.Receive(); err == nil && reply[0] != '-' {
			succeeded++
		}
	}
	if err != nil {
		w.c.t.Error(err)
	}
	return succeeded == writerBatch
}

// checkAt reads all keys from one replica. Several connections keep its disk busy.
func (w *writer) checkAt(n *harness.Node) {
	stress.Bulk{Count: w.keys, Command: w.expect, Setup: []string{"CONSISTENCY", "READ", "ONE"}, Patience: w.c.Patience}.Run(w.c.t, slices.Repeat([]string{n.Forward}, 8)...)
}

// expect returns a GET of a key, and its reply. REQUIRES: the writer has stopped.
func (w *writer) expect(key int) (args []string, want string) {
	name, value := w.c.entry(key, 1)
	if reply, changed := w.replies[key]; changed {
		return []string{"GET", name}, reply
	}
	return []string{"GET", name}, bulk(value)
}
