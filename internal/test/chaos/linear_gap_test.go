//go:build blackbox

package chaos

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
)

const (
	gapWriteEvery = 10 * time.Millisecond
	// gapWatchFor is how long the writes go on after the fault, at least.
	gapWatchFor = 4 * time.Second
)

// TestFailoverGap prints the longest time between two successful LINEAR writes of one client, when the key's primary fails.
// Each trial has a new cluster, so that no node is held down.
func TestFailoverGap(t *testing.T) {
	linearLength(t)
	for _, f := range []struct {
		name string
		run  func(c *cluster, primary *node, others []*node)
	}{
		{"killed", func(c *cluster, n *node, _ []*node) { c.kill(n) }},
		{"cut off", func(c *cluster, n *node, others []*node) {
			c.links([]*node{n}, others, true, c.net.cut)
			c.t.Cleanup(func() { c.links([]*node{n}, others, true, c.net.mend) })
		}},
	} {
		var gaps []time.Duration
		for trial := range harness.Number(t, "GAP_TRIALS", 5, 1) {
			t.Run(f.name, func(t *testing.T) {
				gaps = append(gaps, failoverGap(startCluster(t, 3), fmt.Sprintf("gap-%d", trial), f.run))
			})
		}
		slices.Sort(gaps)
		t.Logf("the longest gap of each trial when the primary is %s: %v", f.name, gaps)
	}
}

// failoverGap has one client on each node that survives, and returns the longer of their longest gaps.
func failoverGap(c *cluster, key string, fail func(*cluster, *node, []*node)) time.Duration {
	(&scene{cluster: c}).whole()
	primary := c.primaries()(key)
	if primary == nil {
		c.t.Fatalf("%s has no primary", key)
	}
	others := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n == primary })
	c.await(primary, "AT LINEAR INCR "+key, readyWithin)
	ctx, stop := context.WithCancel(context.Background())
	var machine Metronome
	var running sync.WaitGroup
	running.Go(func() { machine.Run(ctx) })
	gaps, counts := make([]time.Duration, len(others)), make([]outcomeCounts, len(others))
	for i, n := range others {
		running.Go(func() {
			k := newClient(n)
			defer func() { _ = k.Close() }() // no reply is due
			for last, end := time.Now(), OK; ctx.Err() == nil || end != OK; pass(gapWriteEvery) {
				_, end = k.do(linearPatience, "AT", "LINEAR", "INCR", key)
				counts[i].by[end]++
				if end == OK {
					gaps[i], last = max(gaps[i], time.Since(last)), time.Now()
				} else if time.Since(last) > readyWithin {
					c.t.Errorf("node %d: the writes did not resume: %s", n.number, counts[i])
					return
				}
			}
		})
	}
	pass(time.Second)
	fail(c, primary, others)
	pass(gapWatchFor)
	stop()
	running.Wait()
	for i, n := range others {
		c.t.Logf("node %d: gap %v; %s; the machine was late by up to %v", n.number, gaps[i].Round(time.Millisecond), counts[i], machine.Late().Round(time.Millisecond))
	}
	return slices.Max(gaps).Round(time.Millisecond)
}
