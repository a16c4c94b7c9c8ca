//go:build blackbox

package chaos

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/bench/delay"
	"github.com/rondokv/rondo/test/harness"
)

// fault happens to a victim, and is over when run returns.
type fault struct {
	name string
	run  func(s *scene, victim *harness.Node)
	felt bool // clients must notice it
}

const downFor = 3 * time.Second

// faults returns all faults. Those that wait for the end of a hold-down come before those that cause a hold-down.
func faults() []fault {
	return []fault{
		{"join", join, false},
		{"leave", leave, false},
		{"rolling", rolling, false},
		{"clock", shifted, false},
		{"astray", astray, false},
		{"steps", stepClocks, false},
		{"full", fillDisk, false},
		{"slow", slowLinks, false},
		{"skew", skew, false},
		{"kill", func(s *scene, n *harness.Node) { s.crash(downFor, n) }, true},
		{"cut", func(s *scene, n *harness.Node) { s.split([]*harness.Node{n}, s.Except(n)) }, true},
		{"pause", func(s *scene, n *harness.Node) { s.freeze(s.between(3*time.Second, 30*time.Second), n) }, true},
		{"mute", func(s *scene, n *harness.Node) { s.lasts(s.net.Drop([]*harness.Node{n}, s.Except(n))) }, true},
		{"deaf", func(s *scene, n *harness.Node) { s.lasts(s.net.Drop(s.Except(n), []*harness.Node{n})) }, true},
		{"halves", func(s *scene, n *harness.Node) {
			all := s.from(n)
			s.split(all[:len(all)/2], all[len(all)/2:])
		}, true},
		{"bridge", func(s *scene, n *harness.Node) { // one node reaches both sides, and the others go around their late peers
			all := s.from(n)
			s.split(all[:len(all)/2], all[len(all)/2+1:])
		}, false},
		{"bounce", func(s *scene, n *harness.Node) { s.crash(s.between(0, downFor), n) }, true},
		{"hiccup", func(s *scene, n *harness.Node) { s.freeze(s.between(time.Second, 3*time.Second), n) }, true},
		{"majority", func(s *scene, n *harness.Node) { s.crash(s.between(0, downFor), s.from(n)[:len(s.Nodes)/2+1]...) }, true},
	}
}

// faultsNamed returns the faults of a list with commas. It panics at an unknown name.
func faultsNamed(names string) (chosen []fault) {
	all := faults()
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(all, func(f fault) bool { return f.name == name })
		if i < 0 {
			panic("no fault has the name " + name)
		}
		chosen = append(chosen, all[i])
	}
	return chosen
}

// faultsOr returns the faults in CHAOS_ONLY, or else those of a list.
func faultsOr(names string) []fault { return faultsNamed(cmp.Or(os.Getenv("CHAOS_ONLY"), names)) }

// between draws a duration. It is the least in a short run, and at most 3 s above that in a brief scene.
func (s *scene) between(least, most time.Duration) time.Duration {
	if testing.Short() {
		return least
	}
	if s.brief {
		most = min(most, least+3*time.Second)
	}
	return least + time.Duration(s.rng.Int64N(int64(most-least)))
}

// from returns the nodes in a random order that starts with n.
func (s *scene) from(n *harness.Node) []*harness.Node {
	rest := s.Except(n)
	s.rng.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
	return append([]*harness.Node{n}, rest...)
}

// midOperation waits until the clients have just sent their operations.
func (s *scene) midOperation() {
	time.Sleep(tick - s.load.Elapsed()%tick + s.between(0, 2*time.Millisecond))
}

const probe = "SET chaos:probe 1"

func (s *scene) crash(down time.Duration, nodes ...*harness.Node) {
	s.midOperation()
	for _, n := range nodes {
		defer n.Excuse()()
		n.Kill()
	}
	time.Sleep(down)
	harness.StartAll(nodes...)
	for _, n := range nodes {
		s.awaitWithin(healedWithin, n, probe)
	}
}

func (s *scene) freeze(d time.Duration, n *harness.Node) {
	s.midOperation()
	defer n.Excuse()()
	n.Signal(syscall.SIGSTOP)
	time.Sleep(d)
	n.Signal(syscall.SIGCONT)
}

func (s *scene) split(a, b []*harness.Node) { s.lasts(s.net.Cut(a, b)) }

// lasts lets a fault of the network go on for a while.
func (s *scene) lasts(heal func()) {
	time.Sleep(s.between(4*time.Second, 12*time.Second))
	heal()
}

func slowLinks(s *scene, n *harness.Node) {
	links, d := delay.NewNetwork(), s.between(3*time.Second, 12*time.Second)
	links.SetRoundTrip(s.between(60*time.Millisecond, 240*time.Millisecond))
	links.SetRate(256 << 10)
	s.slowUntil.Store(time.Now().Add(d + time.Second).UnixNano())
	defer s.net.Delay([]*harness.Node{n}, s.Except(n), links)()
	time.Sleep(d)
}

// fillDisk leaves a node half of its reserve for a while.
func fillDisk(s *scene, n *harness.Node) {
	var fs syscall.Statfs_t
	harness.Must(s.t, syscall.Statfs(n.Dir, &fs))
	filler, err := os.Create(filepath.Join(n.Dir, "filler"))
	harness.Must(s.t, err)
	harness.Must(s.t, errors.Join(syscall.Fallocate(int(filler.Fd()), 0, 0, int64(fs.Bavail)*fs.Bsize-reserveBytes/2), filler.Close()))
	s.awaitMetric(n, "rondo_store_disk_full", 1)
	time.Sleep(s.between(3*time.Second, 10*time.Second))
	harness.Must(s.t, os.Remove(filler.Name()))
	s.awaitMetric(n, "rondo_store_disk_full", 0)
	if metric(n, "rondo_store_refused_writes_total", "") == 0 {
		s.t.Errorf("%s had no disk space, and refused nothing", n)
	}
}

func rolling(s *scene, _ *harness.Node) {
	for _, n := range s.Nodes {
		end := n.Excuse()
		n.Stop()
		n.Launch()
		s.await(n, probe)
		end()
		s.whole()
	}
}

// idOf returns a node's id, as metrics name it.
func (s *scene) idOf(n *harness.Node) string {
	return s.AwaitStatus(n, "an id", func(r *adminapi.Ring) bool { return r.Self != "" }).Self
}

func join(s *scene, victim *harness.Node) {
	n := s.Join(s.t, fmt.Sprint("joiner", s.injected["join"]+1), s.Options)
	s.disturbChange(victim, len(s.Nodes)+1)
	s.Admitted(n)
}

func leave(s *scene, n *harness.Node) {
	s.Eventually(n.String()+" is asked to leave", func() error {
		_, err := n.Run("admin", "node", "leave")
		return err
	})
	s.Remove(n)
	s.disturbChange(s.victim(), len(s.Nodes))
	s.AwaitStable()
	s.Until(n.String()+" exits", func() bool { return !n.Running() })
}

// disturbChange kills or pauses the victim while the ring changes to a new size, in half of the changes.
func (s *scene) disturbChange(victim *harness.Node, size int) {
	disturb, kill, d := s.rng.IntN(2) == 0, s.rng.IntN(2) == 0, s.between(time.Second, 7*time.Second)
	stage := s.AwaitStatus(victim, "the change begins", func(r *adminapi.Ring) bool { return r.Stage != "stable" || len(r.Members) == size }).Stage
	if !disturb || stage == "stable" {
		return
	}
	s.t.Logf("%s fails in stage %s", victim, stage)
	if kill {
		s.crash(s.between(0, downFor), victim)
	} else {
		s.freeze(d, victim)
	}
}
