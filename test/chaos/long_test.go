//go:build blackbox

package chaos

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

const (
	longWithin = 30 * time.Second        // an operation on a long value
	smallEvery = 20 * time.Millisecond   // each node gets a small write
	quietFor   = 1500 * time.Millisecond // before and after

	// lateFor is by how much a machine may let everybody wait until what fails meanwhile tells nothing of the nodes: an operation has 800 ms.
	lateFor = 200 * time.Millisecond
)

// undisturbed runs something with long values, while a client at each of the first nodes writes small values. None of these writes may fail.
func undisturbed(s *scene, nodes int, what string, run func()) {
	s.t.Helper()
	l := stress.New(s.t, s.Ring)
	defer l.Stop()
	for i := range nodes {
		l.Go(stress.Spec{Home: i, Pace: smallEvery, Patience: answerWithin}, func(w *stress.Worker) {
			w.Do("SET", fmt.Sprintf("small:%d:%d", i, w.Rand.IntN(50)), "x")
		})
	}
	harness.Eventually(s.t, 4*quietFor, "a period without a failed write before "+what, func() error {
		l.Begin("before")
		time.Sleep(quietFor)
		sum := l.Recent(stress.Filter{})
		return harness.Unless(sum.Failed() == 0, "%s", sum)
	})
	l.Begin(what)
	began := time.Now()
	run()
	took := time.Since(began)
	time.Sleep(quietFor) // for flushes, hints and repairs
	l.Stop()
	sum := l.Recent(stress.Filter{})
	s.t.Logf("%s took %v; small writes meanwhile: %s; the machine was late by up to %v", what, took.Round(time.Millisecond), sum, l.Late())
	if sum.Failed() > 0 && l.Late() <= lateFor {
		s.t.Errorf("%s: small writes have failed: %s %v", what, sum, sum.Errors)
	}
}

// doLong runs a command that must succeed, and whose reply must contain a text.
func doLong(t *testing.T, n *harness.Node, want string, args ...string) {
	t.Helper()
	c := stress.Client{Addr: n.Forward, Patience: longWithin}
	defer c.Close()
	if r := c.Do(args...); !r.OK() || !strings.Contains(r.Text, want) {
		t.Errorf("%.20q at %s: %s, %d bytes", args, n, r, len(r.Text))
	}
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
	c := newScene(t, 3)
	value := longValue(40 << 20)
	undisturbed(c, 3, "SET of 40 MiB", func() { doLong(t, c.Nodes[0], "OK", "SET", "long:one", value) })
	for _, n := range c.Nodes {
		doLong(t, n, value, "GET", "long:one")
	}
	undisturbed(c, 3, "MSET of 4 times 4 MiB", func() {
		doLong(t, c.Nodes[1], "OK", "MSET", "{long}1", value[:4<<20], "{long}2", value[:4<<20], "{long}3", value[:4<<20], "{long}4", value[:4<<20])
	})

	away, others := c.Nodes[2], c.Nodes[:2]
	away.Kill()
	for _, n := range others {
		c.await(n, "SET long:ready 1")
	}
	undisturbed(c, 2, "SET of 12 MiB without a replica", func() { doLong(t, others[0], "OK", "SET", "long:hint", value[:12<<20]) })
	undisturbed(c, 2, "its way home", func() {
		away.Launch()
		c.await(away, "GET long:ready")
		harness.Until(t, levelWithin, "the hints are delivered", func() bool { return c.Sum("rondo_hint_bytes", others...) == 0 })
	})
	doLong(t, away, value[:12<<20], "AT", "ONE", "GET", "long:hint")
}

// TestLongValueFromElsewhere reads a long value through a node that keeps no copy of it.
func TestLongValueFromElsewhere(t *testing.T) {
	c := newScene(t, 3, "--replicas", "2")
	value := longValue(4 << 20)
	undisturbed(c, 3, "SET and GET of 4 MiB at every node", func() {
		doLong(t, c.Nodes[0], "OK", "SET", "long", value)
		for _, n := range c.Nodes { // one of them has no copy
			doLong(t, n, value, "GET", "long")
		}
	})
}
