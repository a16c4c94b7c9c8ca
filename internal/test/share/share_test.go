//go:build blackbox && linux

package share

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/pprof/profile"
	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/internal/test/harness"
	"github.com/rondokv/rondo/internal/test/stress"
)

const (
	warmUp    = 3 * time.Second
	rowsShown = 12
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// workload is the commands of a measurement.
type workload struct {
	name     string
	readOnly bool
	keys     int
	command  func(key, value string) []string
}

func TestSerialShare(t *testing.T) {
	if testing.Short() {
		t.Skip("make serial-share runs it")
	}
	binary, keys := instrumentedBinary(t), harness.Number(t, "KEYS", 300_000, 0)
	for _, w := range []workload{
		{"GET", true, keys, func(key, _ string) []string { return []string{"GET", key} }},
		{"SET", false, keys, func(key, value string) []string { return []string{"SET", key, value} }},
		{"INCR", false, keys, func(key, _ string) []string { return []string{"INCR", key} }},
		{"ranges", false, max(100, keys/100), func(key, value string) []string {
			if mathrand.IntN(2) == 0 {
				return []string{"ZRANGE", key, "0", "4"}
			}
			return []string{"ZADD", key, strconv.Itoa(mathrand.IntN(1000)), value}
		}},
	} {
		t.Run(w.name, func(t *testing.T) { measure(t, binary, w) })
	}
}

func measure(t *testing.T, binary string, w workload) {
	c := &clients{t: t, workload: w, pipeline: harness.Number(t, "PIPELINE", 1, 0), valueBytes: harness.Number(t, "VALUE", 100, 0)}
	var noise strings.Builder
	for noise.Len() < 1<<20+c.valueBytes {
		noise.WriteString(strings.Repeat(rand.Text(), 2)) // it compresses to about half
	}
	c.noise = noise.String()
	c.ring = harness.StartRing(t, 3, harness.Options{
		Binary: binary, Flags: []string{"--memory.limit", cmp.Or(os.Getenv("MEMORY"), "2gb"), "--operation-timeout", "10s"},
		// A large node never switches to one core. A variable lets the test measure builds that lack the setting.
		Env: []string{"GOMAXPROCS=2", fmt.Sprint("RONDO_CORES=", harness.Number(t, "CORES", 32, 0))},
	})
	c.ring.AwaitStable()
	c.prepare()
	defer c.start()()
	<-time.After(warmUp)

	commands, used := c.commands.Load(), cpuOf(c.ring)
	rows, seconds := profileAll(t, c.ring, w.name)
	commands, used = c.commands.Load()-commands, cpuOf(c.ring)-used
	if commands == 0 || !slices.ContainsFunc(rows, func(r row) bool { return strings.HasPrefix(r.name, "lock in ") }) {
		t.Fatalf("%d commands have run, and the profiles show %v", commands, rows)
	}
	micros := float64(used.Microseconds()) / float64(commands)
	table := fmt.Sprintf("%s: %d commands/s, %.1f us of CPU each on all nodes together; a node could use about %.0f cores\n%8s %6s %6s %10s\n",
		w.name, commands/int64(seconds), micros, 1/rows[0].busiest, "busiest", "us", "parts", "all parts")
	for _, r := range rows[:min(len(rows), rowsShown)] {
		table += fmt.Sprintf("%7.1f%% %6.2f %6d %9.1f%%  %s\n", 100*r.busiest, micros*r.busiest, r.parts, 100*r.all, r.name)
	}
	t.Log(table)
}

func cpuOf(ring *harness.Ring) (sum time.Duration) {
	for _, n := range ring.Nodes {
		sum += n.CPU()
	}
	return sum
}

func profileAll(t *testing.T, ring *harness.Ring, name string) (rows []row, seconds int) {
	seconds = harness.Number(t, "TURN", 16, 0)
	pages, errs := make([][]byte, len(ring.Nodes)), make([]error, len(ring.Nodes))
	var taking sync.WaitGroup
	for i, n := range ring.Nodes {
		taking.Go(func() {
			pages[i], errs[i] = fetch(fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", n.Admin, seconds))
		})
	}
	taking.Wait()
	var nodes []*tally
	for i, page := range pages {
		harness.Must(t, errs[i])
		if dir := os.Getenv("PROFILES"); dir != "" {
			harness.Must(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%d.pprof", name, i)), page, 0o600))
		}
		p, err := profile.ParseData(page)
		harness.Must(t, err)
		node := &tally{parts: map[uint64]*part{}}
		for _, s := range p.Sample {
			node.add(s)
		}
		nodes = append(nodes, node)
	}
	return rowsOf(nodes), seconds
}

func fetch(url string) ([]byte, error) {
	reply, err := http.Get(url)
	if err != nil {
		return nil, err
	}
	defer reply.Body.Close()
	return io.ReadAll(reply.Body)
}

// clients send a workload as fast as the cluster answers.
type clients struct {
	workload
	t                    *testing.T
	ring                 *harness.Ring
	pipeline, valueBytes int
	noise                string
	commands             atomic.Int64
}

func keyName(key int) string { return fmt.Sprintf("key:%012d", key) }

func (c *clients) value() string {
	return c.noise[mathrand.IntN(len(c.noise)-c.valueBytes):][:c.valueBytes]
}

// keysByAddress returns the keys that each port gets.
func (c *clients) keysByAddress() map[string][]string {
	client := redis.NewClient(&redis.Options{Addr: c.ring.Nodes[0].Clients})
	defer client.Close()
	ranges, err := client.ClusterSlots(c.t.Context()).Result() //nolint:staticcheck // cluster clients route by this command
	harness.Must(c.t, err)
	var ports [harness.Slots]string
	for _, r := range ranges {
		for slot := r.Start; slot <= r.End; slot++ {
			ports[slot] = r.Nodes[0].Addr
			if os.Getenv("FORWARD") == "1" {
				ports[slot] = c.ring.Nodes[slot%len(c.ring.Nodes)].Forward
			}
		}
	}
	keys := map[string][]string{}
	for key := range c.keys {
		port := ports[harness.SlotOf(keyName(key))]
		keys[port] = append(keys[port], keyName(key))
	}
	return keys
}

// prepare brings the nodes into the steady state of the workload: write buffers are full under writes, and at rest under reads.
func (c *clients) prepare() {
	if !c.readOnly {
		pipeline := c.pipeline
		c.pipeline = max(pipeline, 8)
		stop := c.start()
		harness.Until(c.t, harness.Patience, "the write buffers flush", func() bool {
			<-time.After(time.Second)
			flushes, _ := c.ring.Nodes[0].Metric("rondo_store_flushes_total", "") // 0 if the node is too busy
			return flushes >= 4
		})
		stop()
		c.pipeline = pipeline
		return
	}
	set := func(key int) ([]string, string) { return []string{"SET", keyName(key), c.value()}, "+OK\r\n" }
	stress.Bulk{Count: c.keys, Command: set, Patience: harness.Patience}.Run(c.t, c.ring.Nodes[0].Forward)
	harness.Until(c.t, harness.Patience, "the nodes are idle", func() bool {
		before := cpuOf(c.ring)
		<-time.After(5 * time.Second) // a store begins to flush after three quiet seconds
		return cpuOf(c.ring)-before < time.Second
	})
}

func (c *clients) start() (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	for addr, keys := range c.keysByAddress() {
		for range harness.Number(c.t, "CLIENTS", 256, 0) {
			conn := harness.Dial(c.t, addr)
			running.Go(func() {
				if err := c.send(ctx, conn, keys); err != nil {
					c.t.Error(err)
					cancel()
				}
			})
		}
	}
	return func() {
		cancel()
		running.Wait()
	}
}

func (c *clients) send(ctx context.Context, conn *harness.Conn, keys []string) error {
	for raw := []byte(nil); ctx.Err() == nil; raw = raw[:0] {
		for range c.pipeline {
			raw = harness.AppendCommand(raw, c.command(keys[mathrand.IntN(len(keys))], c.value())...)
		}
		if err := conn.Send(raw); err != nil {
			return err
		}
		for range c.pipeline {
			reply, err := conn.Receive()
			if err != nil {
				return err
			}
			if reply[0] == '-' || string(reply) == "$-1\r\n" {
				return fmt.Errorf("got the reply %q", reply)
			}
		}
		c.commands.Add(int64(c.pipeline))
	}
	return nil
}
