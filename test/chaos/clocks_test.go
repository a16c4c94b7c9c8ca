//go:build blackbox

package chaos

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

// offsetBinary is the variable that names a rondo with the build tag clockoffset.
const offsetBinary = "CHAOS_OFFSET_BIN"

const clockFor = 2 * time.Second

// shifted starts a node with a clock that is a little wrong.
func shifted(s *scene, n *harness.Node) {
	s.serveWithClock(n, stress.Pick[time.Duration](s.rng, 1, -1)*s.between(2*time.Second, 4*time.Second))
}

// astray starts a node with a clock that is far ahead, and then steps the clock far back.
func astray(s *scene, n *harness.Node) { s.serveWithClock(n, 8*time.Hour, -time.Hour) }

// serveWithClock gives a node's clock each offset in turn, and then corrects it. The node must serve, and no peer may refuse it.
func (s *scene) serveWithClock(n *harness.Node, offsets ...time.Duration) {
	s.setClocks(0) // after skews, the majority's time may be wrong
	before := s.refusals(n)
	s.restart(n, offsets[0])
	for _, offset := range offsets {
		s.setClock(n, offset)
		s.awaitOffset(n, offset)
		s.whole()
		time.Sleep(clockFor)
	}
	s.setClocks(0)
	if after := s.refusals(n); after != before {
		s.t.Errorf("%s, whose clock was off by %v, had %v messages refused", n, offsets, after-before)
	}
}

// stepClocks puts all clocks ahead, and corrects them. The step is large enough for a new era.
func stepClocks(s *scene, _ *harness.Node) {
	for _, n := range s.Nodes {
		if !slices.Contains(n.Options.Env, s.clockVariable(n)) {
			s.restart(n, 0)
			s.whole()
		}
	}
	s.setClocks(10 * time.Second)
	time.Sleep(clockFor)
	s.setClocks(0)
}

// skew gives a node a wrong clock, which it keeps during later faults. No two clocks differ by more than clock.max-drift.
func skew(s *scene, n *harness.Node) {
	s.restart(n, stress.Pick[time.Duration](s.rng, 1, -1)*s.between(time.Second, 2200*time.Millisecond))
	time.Sleep(clockFor)
}

// restart restarts a node with a clock that is off, and that setClock can step.
func (s *scene) restart(n *harness.Node, offset time.Duration) {
	defer n.Excuse()()
	n.Stop()
	s.setClock(n, offset)
	n.Options.Env = append(slices.Clone(s.Options.Env), s.clockVariable(n))
	n.SetBinary(os.Getenv(offsetBinary))
	n.Launch()
	s.await(n, probe)
}

func (s *scene) clockFile(n *harness.Node) string { return filepath.Join(s.dir, n.String()+".clock") }

func (s *scene) clockVariable(n *harness.Node) string { return "CLOCK_OFFSET_FILE=" + s.clockFile(n) }

func (s *scene) setClock(n *harness.Node, offset time.Duration) {
	if err := os.WriteFile(s.clockFile(n), []byte(offset.String()), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// setClocks steps all clocks, and waits until the nodes follow them.
func (s *scene) setClocks(offset time.Duration) {
	for _, n := range s.Nodes {
		s.setClock(n, offset)
	}
	for _, n := range s.Nodes {
		s.awaitOffset(n, 0)
	}
}

// awaitOffset waits until a node reports that its clock is so far ahead of the cluster's time.
func (s *scene) awaitOffset(n *harness.Node, want time.Duration) {
	s.Eventually(fmt.Sprintf("the clock of %s is off by %v", n, want), func() error {
		got, err := n.Metric("rondo_clock_offset_seconds", "")
		return cmp.Or(err, harness.Unless(math.Abs(got-want.Seconds()) < 1, "it is off by %v s", got))
	})
}

// refusals returns how many messages of a node the other nodes have refused because of its time.
func (s *scene) refusals(n *harness.Node) (messages float64) {
	id := s.idOf(n)
	for _, other := range s.Except(n) {
		messages += metric(other, "rondo_clock_refused_messages_total", id)
	}
	return messages
}
