//go:build blackbox && linux

package scale

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/test/harness"
)

// node is a server that holds the first so many entries of a probe.
type node struct {
	*harness.Node
	t     *testing.T
	probe *bench.Probe
	keys  int64
}

func start(t *testing.T, env ...string) *node {
	return &node{Node: harness.StartRondo(t, harness.Options{Env: env}), t: t, probe: bench.NewProbe()}
}

// turn is the length of a load.
func turn(t *testing.T, seconds float64) time.Duration {
	return time.Duration(harness.Float(t, "TURN", seconds, 0.05) * float64(time.Second))
}

func cells(commands ...bench.Command) (all []bench.Cell) {
	for _, c := range commands {
		all = append(all, bench.Cell{Command: c, Pipeline: 1}, bench.Cell{Command: c, Pipeline: 16})
	}
	return all
}

func pipelinedSets() bench.Cell { return bench.Cell{Command: bench.Set, Pipeline: 16} }

// run sends a burst over all keys and, but in the short form, waits for the work that the node put off.
func (n *node) run(b bench.Burst) bench.Sample {
	n.t.Helper()
	b.Addr, b.PID, b.Keys = n.Clients, n.PID(), n.keys
	if !testing.Short() {
		b.Settle = time.Minute
	}
	s, err := n.probe.Run(n.t.Context(), b)
	if err != nil {
		n.t.Fatal(err)
	}
	return s
}

// grow adds keys until there are so many.
func (n *node) grow(keys int64) bench.Sample {
	first := n.keys
	n.keys = keys
	return n.run(bench.Burst{Cell: pipelinedSets(), First: first})
}

// underSets runs f while pipelined SETs go on. They may fail only after f has called ending.
func (n *node) underSets(f func(ending func())) {
	ctx, stop := context.WithCancel(n.t.Context())
	steady, ending := context.WithCancel(ctx)
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	defer ending()
	b := bench.Burst{Addr: n.Clients, PID: n.PID(), Cell: pipelinedSets(), Keys: n.keys, Span: time.Hour}
	load.Go(func() {
		if _, err := n.probe.Run(ctx, b); steady.Err() == nil {
			n.t.Errorf("the SETs ended early: %v", err)
		}
	})
	f(ending)
}

// verify reads a sample of the keys.
func (n *node) verify() {
	const sample = 1000
	c := harness.Dial(n.t, n.Clients)
	for range sample {
		key, value := n.probe.Entry(rand.Int64N(n.keys))
		if got := c.Do("GET", key); got != bulk(value) {
			n.t.Fatalf("%s is %q, want %q", key, got, value)
		}
	}
}

func bulk(value string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(value), value) }

// figure reads a number of one of the process's files in /proc.
func (n *node) figure(file, name string) (v int64) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", n.PID(), file))
	if err == nil {
		_, rest, _ := strings.Cut("\n"+string(text), "\n"+name+":")
		_, err = fmt.Sscan(rest, &v)
	}
	if err != nil {
		n.t.Fatalf("%s in %s: %v", name, file, err)
	}
	return v
}

// written counts the bytes of file pages that the process made dirty, through mappings too. Sockets do not count.
func (n *node) written() int64 { return n.figure("io", "write_bytes") }

// fileBytes sums up the node's files whose names end so, without their holes.
func (n *node) fileBytes(suffix string) (sum int64) {
	err := filepath.Walk(n.Dir, func(path string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // the node has just removed it
		}
		if err == nil && info.Mode().IsRegular() && strings.HasSuffix(path, suffix) {
			sum += min(info.Size(), info.Sys().(*syscall.Stat_t).Blocks*512)
		}
		return err
	})
	if err != nil {
		n.t.Fatal(err)
	}
	return sum
}
