//go:build blackbox && linux

package scale

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

// cluster is a ring whose keys are numbered from 0. Each key has a random value that follows from its number and a version.
type cluster struct {
	*harness.Ring
	t          *testing.T
	valueBytes int
	tag        func(key int) string // returns a key's hash tag; nil: keys have none
}

func startCluster(t *testing.T, nodes, valueBytes int, flags ...string) *cluster {
	// The nodes share one machine. With several threads each, they spend much of it looking for work.
	options := harness.Options{Flags: flags, Env: []string{"GOMAXPROCS=1"}}
	return &cluster{Ring: harness.StartRing(t, nodes, options), t: t, valueBytes: valueBytes}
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
	stress.Bulk{Count: keys, Command: command, Setup: first, Patience: c.Patience}.Run(c.t, n.Forward)
}

// loadAverage returns the machine's load of the last minute.
func loadAverage() string {
	text, _ := os.ReadFile("/proc/loadavg") // the figure is only printed
	average, _, _ := strings.Cut(string(text), " ")
	return average
}
