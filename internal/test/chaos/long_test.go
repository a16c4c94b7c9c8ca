//go:build blackbox

package chaos

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	longWithin = 30 * time.Second        // an operation on a long value
	smallEvery = 20 * time.Millisecond   // each node gets a small write
	quietFor   = 1500 * time.Millisecond // before and after

	// lateFor is by how much a machine may let everybody wait until what fails meanwhile tells nothing of the nodes: an operation has 800 ms.
	lateFor = 200 * time.Millisecond
)

// smallWrites has a client at each node write small values until the returned function is called, which tells how many there were, how long
// the slowest took, and what became of those that failed.
func smallWrites(nodes []*node) func() (all int, slowest time.Duration, failed []string) {
	var mu sync.Mutex
	var all int
	var slowest time.Duration
	var failed []string
	stop := make(chan struct{})
	var writers sync.WaitGroup
	for _, n := range nodes {
		writers.Go(func() {
			k := newClient(n)
			defer func() { _ = k.Close() }()
			tick := time.NewTicker(smallEvery)
			defer tick.Stop()
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				case <-tick.C:
				}
				began := time.Now()
				reply, end := k.do(AnswerWithin, "SET", fmt.Sprintf("small:%d:%d", n.number, i%50), "x")
				mu.Lock()
				slowest = max(slowest, time.Since(began))
				if all++; end != OK {
					failed = append(failed, fmt.Sprintf("node %d: %q", n.number, bytes.TrimSpace(reply)))
				}
				mu.Unlock()
			}
		})
	}
	return func() (int, time.Duration, []string) {
		close(stop)
		writers.Wait()
		return all, slowest, failed
	}
}

// awaitSteadyWrites waits for a period in which no small write fails. A cluster that has no such period fails the test.
func awaitSteadyWrites(t *testing.T, nodes []*node, before string) {
	t.Helper()
	const periods = 5
	for range periods {
		stop := smallWrites(nodes)
		pass(quietFor)
		all, _, failed := stop()
		if len(failed) == 0 {
			return
		}
		t.Logf("%d of %d small writes failed, first at %s", len(failed), all, failed[0])
	}
	t.Fatalf("before %s, small writes failed in each of %d periods", before, periods)
}

// undisturbed runs something with long values while others write small ones, of which none may fail.
func undisturbed(t *testing.T, nodes []*node, what string, run func()) {
	t.Helper()
	var machine Metronome
	ctx, end := context.WithCancel(context.Background())
	var beats sync.WaitGroup
	beats.Go(func() { machine.Run(ctx) })
	defer beats.Wait()
	defer end()
	awaitSteadyWrites(t, nodes, what)
	machine.Begin()
	during := smallWrites(nodes)
	began := time.Now()
	run()
	took := time.Since(began)
	pass(quietFor) // what came of it: flushes, hints, repairs
	all, slowest, failed := during()
	late := machine.Late().Round(time.Millisecond)
	t.Logf("%s took %v; %d small writes meanwhile, the slowest %v; the machine was up to %v late", what, took.Round(time.Millisecond), all,
		slowest.Round(time.Millisecond), late)
	if len(failed) == 0 {
		return
	}
	report := t.Errorf
	if late > lateFor {
		report = t.Logf // the nodes were let wait as well
	}
	report("%s: %d of %d small writes of others failed: %s", what, len(failed), all, strings.Join(failed[:min(len(failed), 5)], ", "))
}

// longValue is bytes that no compression makes shorter.
func longValue(n int) string {
	r := rand.NewChaCha8([32]byte{byte(n)})
	b := make([]byte, n)
	_, _ = r.Read(b) // never fails
	return string(b)
}

// TestLongValues: values of many megabytes are written and read through every way that they can take between nodes, and clients with small ones do
// not notice.
func TestLongValues(t *testing.T) {
	c := startCluster(t, 3)
	do := func(n *node, args ...string) []byte {
		k := newClient(n)
		defer func() { _ = k.Close() }()
		reply, end := k.do(longWithin, args...)
		if end != OK {
			t.Errorf("%s at node %d: %s %.80q", args[0], n.number, end, reply)
		}
		return reply
	}
	value := longValue(40 << 20)
	undisturbed(t, c.nodes, "SET of 40 MiB", func() { do(c.nodes[0], "SET", "long:one", value) })
	for _, n := range c.nodes {
		if got := do(n, "GET", "long:one"); !bytes.Contains(got, []byte(value)) {
			t.Errorf("node %d shows %d bytes of something else", n.number, len(got))
		}
	}
	undisturbed(t, c.nodes, "MSET of 4 times 4 MiB", func() {
		do(c.nodes[1], "MSET", "{long}1", value[:4<<20], "{long}2", value[:4<<20], "{long}3", value[:4<<20], "{long}4", value[:4<<20])
	})

	away, others := c.nodes[2], c.nodes[:2]
	away.unable.Add(1)
	c.kill(away)
	for _, n := range others {
		c.await(n, "SET long:ready 1", readyWithin)
	}
	undisturbed(t, others, "SET of 12 MiB without a replica", func() { do(others[0], "SET", "long:hint", value[:12<<20]) })
	undisturbed(t, others, "its way home", func() {
		c.start(away)
		c.await(away, "GET long:ready", readyWithin)
		left := func() (bytes float64) {
			for _, n := range others {
				bytes += c.metric(n, "rondo_hint_bytes", "")
			}
			return bytes
		}
		for end := time.Now().Add(levelWithin); left() > 0; pass(50 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("%.0f bytes of hints are left after %v", left(), levelWithin)
			}
		}
	})
	k := newClient(away)
	defer func() { _ = k.Close() }()
	if reply, end := k.do(longWithin, "AT", "ONE", "GET", "long:hint"); end != OK || !bytes.Contains(reply, []byte(value[:12<<20])) {
		t.Errorf("the node that was away shows %s, %d bytes", end, len(reply))
	}
}

// TestLongValueFromElsewhere reads a long value through a node that keeps no copy of it.
func TestLongValueFromElsewhere(t *testing.T) {
	c := startClusterOf(t, 3, func(int) []string { return []string{"--replicas", "2"} })
	value := longValue(4 << 20)
	undisturbed(t, c.nodes, "SET and GET of 4 MiB at every node", func() {
		if reply, end := newClient(c.nodes[0]).do(longWithin, "SET", "long", value); end != OK {
			t.Errorf("SET: %s %.80q", end, reply)
		}
		for _, n := range c.nodes { // one of them has no copy
			if reply, end := newClient(n).do(longWithin, "GET", "long"); end != OK || !bytes.Contains(reply, []byte(value)) {
				t.Errorf("GET at node %d: %s, %d bytes", n.number, end, len(reply))
			}
		}
	})
}
