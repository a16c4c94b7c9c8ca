//go:build blackbox && linux

package scale

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/bench/proc"
	"github.com/rondokv/rondo/internal/test/harness"
)

const (
	// lookEvery is long, because /admin/ring asks all other nodes.
	lookEvery = 250 * time.Millisecond
	// patience is how long a test waits for any one thing before it fails.
	patience = 3 * time.Minute
)

// cluster is a ring whose keys are numbered from 0. Each key has a random value that follows from its number and a version.
type cluster struct {
	*harness.Ring
	t          *testing.T
	options    harness.Options
	valueBytes int
	tag        func(key int) string // returns a key's hash tag; nil: keys have none
	patience   time.Duration
}

func startCluster(t *testing.T, nodes, valueBytes int, flags ...string) *cluster {
	// The nodes share one machine. With several threads each, they spend much of it looking for work.
	options := harness.Options{Flags: flags, Env: []string{"GOMAXPROCS=1"}}
	c := &cluster{t: t, options: options, valueBytes: valueBytes, patience: patience}
	c.Ring = harness.StartRing(t, nodes, c.options)
	return c
}

func (c *cluster) entry(key, version int) (name, value string) {
	b := make([]byte, 0, c.valueBytes+8)
	rng := rand.NewPCG(uint64(key), uint64(version))
	for len(b) < c.valueBytes {
		b = binary.LittleEndian.AppendUint64(b, rng.Uint64())
	}
	return c.name(key), string(b[:c.valueBytes])
}

func (c *cluster) name(key int) string {
	name := fmt.Sprintf("key:%012d", key)
	if c.tag != nil {
		name += c.tag(key)
	}
	return name
}

// firstTags returns a hash tag for each of the first slots.
func firstTags(slots int) []string {
	tags := make([]string, slots)
	for n, missing := 0, slots; missing > 0; n++ {
		tag := fmt.Sprintf("{%d}", n)
		if slot := harness.SlotOf(tag); slot < slots && tags[slot] == "" {
			tags[slot], missing = tag, missing-1
		}
	}
	return tags
}

// write sets the first keys to a version, through node n.
func (c *cluster) write(n *harness.Node, keys, version int) {
	c.t.Helper()
	c.each(n, nil, keys, func(key int) ([]string, string) {
		name, value := c.entry(key, version)
		return []string{"SET", name, value}, "+OK\r\n"
	})
}

// check reads the first keys through node n, at a consistency level, and fails unless they have the version.
func (c *cluster) check(n *harness.Node, level string, keys, version int) {
	c.t.Helper()
	c.each(n, []string{"CONSISTENCY", "READ", level}, keys, func(key int) ([]string, string) {
		name, value := c.entry(key, version)
		return []string{"GET", name}, bulk(value)
	})
}

// each sends a command for each key in pipelines. It repeats commands that a busy machine has made fail.
func (c *cluster) each(n *harness.Node, first []string, keys int, command func(key int) (args []string, want string)) {
	c.t.Helper()
	const pipeline = 500
	conn := harness.Dial(c.t, n.Forward)
	defer conn.Close()
	if first != nil {
		if got := conn.Do(first...); got != "+OK\r\n" {
			c.t.Fatalf("%q: %q", first, got)
		}
	}
	for from := 0; from < keys; from += pipeline {
		c.await("replies", func() (failure string) {
			var out []byte
			var wanted []string
			for key := from; key < min(from+pipeline, keys); key++ {
				args, want := command(key)
				out, wanted = harness.AppendCommand(out, args...), append(wanted, want)
			}
			c.must(conn.Send(out))
			for i, want := range wanted {
				reply, err := conn.Receive()
				c.must(err)
				switch word, _, _ := strings.Cut(string(reply), " "); {
				case word == "-TIMEOUT" || word == "-UNAVAILABLE" || word == "-OVERLOADED":
					failure = string(reply)
				case string(reply) != want:
					c.t.Fatalf("key %d at %s: %.80q, want %.80q", from+i, n.Forward, reply, want)
				}
			}
			return failure
		})
	}
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// await calls obstacle until it returns nothing.
func (c *cluster) await(what string, obstacle func() string) {
	c.t.Helper()
	for end := time.Now().Add(c.patience); ; <-time.After(lookEvery) {
		why := obstacle()
		if why == "" {
			return
		}
		if time.Now().After(end) {
			c.t.Fatalf("waiting for %s: %s", what, why)
		}
	}
}

// view is the part of /admin/ring that the tests need.
type view struct {
	Epoch   uint64
	Hash    string
	Stage   string
	Cleared bool
	Members []member
}

type member struct {
	Client string
	Alive  bool
}

// awaitView waits until the view of each node in turn is as wanted, and returns the last node's view.
func (c *cluster) awaitView(what string, nodes []*harness.Node, wanted func(*view) bool) (v view) {
	c.t.Helper()
	for _, n := range nodes {
		c.await(what, func() string {
			v = view{}
			page, err := n.Page("/admin/ring")
			if err == nil {
				err = json.Unmarshal(page, &v)
			}
			if err != nil || !wanted(&v) {
				return fmt.Sprintf("%s has %+v (%v)", n.Clients, v, err)
			}
			return ""
		})
	}
	return v
}

// agree waits until all nodes have the same stable ring, whose members are exactly these nodes, all of them alive.
func (c *cluster) agree() {
	c.t.Helper()
	whole := func(v *view) bool {
		return v.Stage == "stable" && len(v.Members) == len(c.Nodes) && !slices.ContainsFunc(v.Members, func(m member) bool { return !m.Alive })
	}
	first := c.awaitView("a whole ring", c.Nodes[:1], whole)
	for _, m := range first.Members {
		if !slices.ContainsFunc(c.Nodes, func(n *harness.Node) bool { return n.Clients == m.Client }) {
			c.t.Fatalf("the ring has an unknown member at %s", m.Client)
		}
	}
	c.awaitView("the ring of the first node", c.Nodes, func(v *view) bool { return whole(v) && v.Epoch == first.Epoch && v.Hash == first.Hash })
}

// cpu returns the CPU time that some running nodes have used, in all.
func (c *cluster) cpu(nodes ...*harness.Node) (sum time.Duration) {
	for _, n := range nodes {
		times, err := proc.CPU(n.PID())
		c.must(err)
		sum += times.Total
	}
	return sum
}

// metric returns the sum of a metric over some nodes.
func (c *cluster) metric(name string, nodes ...*harness.Node) (sum float64) {
	for _, n := range nodes {
		v, err := n.Metric(name, "")
		c.must(err)
		sum += v
	}
	return sum
}

// loadAverage returns the machine's load of the last minute.
func loadAverage() string {
	text, _ := os.ReadFile("/proc/loadavg") // the figure is only printed
	load, _, _ := strings.Cut(string(text), " ")
	return load
}
