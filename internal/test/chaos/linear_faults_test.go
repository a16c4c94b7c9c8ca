//go:build blackbox

package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/rondokv/rondo/bench/proc"
	"github.com/rondokv/rondo/internal/test/harness"
)

// changeWithin is how long a join or a leave may take. It may have to wait for the end of a hold-down.
const changeWithin = 4 * time.Minute

// aimedFault is a fault at a given node. It is over when run returns.
type aimedFault struct {
	name string
	run  func(s *scene, victim *node)
	felt bool // clients must notice it
}

// aimedFaults returns every fault once, in groups that run in order. A leave follows each join, so the cluster keeps its size.
func aimedFaults() [][]aimedFault {
	return [][]aimedFault{
		{{"kill", func(s *scene, n *node) { s.crash(n) }, true}},
		{{"kill majority", func(s *scene, n *node) { s.crash(s.from(n)[:len(s.nodes)/2+1]...) }, true}},
		{{"pause", freeze, true}},
		{{"full split", func(s *scene, n *node) {
			all, few := s.from(n), 1+s.rng.IntN(len(s.nodes)/2)
			s.sever(all[:few], all[few:], true)
		}, true}},
		{{"mute", func(s *scene, n *node) { s.sever([]*node{n}, s.from(n)[1:], false) }, true}},
		{{"deaf", func(s *scene, n *node) { s.sever(s.from(n)[1:], []*node{n}, false) }, true}},
		{{"bridged split", func(s *scene, n *node) {
			all, bridge := s.from(n), len(s.nodes)/2
			s.sever(all[:bridge], all[bridge+1:], true)
		}, true}},
		{{"clock", skew, false}},
		{{"join", join, false}, {"leave", leave, false}},
	}
}

// from returns the nodes in a random order that starts with n.
func (s *scene) from(n *node) []*node {
	rest := slices.DeleteFunc(slices.Clone(s.nodes), func(o *node) bool { return o == n })
	s.rng.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
	return append([]*node{n}, rest...)
}

// midOperation waits until the clients have just sent their operations.
func (s *scene) midOperation() {
	pass(linearTick - time.Since(s.ticksFrom)%linearTick + s.between(0, 2*time.Millisecond))
}

func (s *scene) crash(nodes ...*node) {
	s.midOperation()
	for _, n := range nodes {
		s.kill(n)
	}
	pass(s.between(0, downFor))
	for _, n := range nodes {
		s.start(n)
	}
}

func freeze(s *scene, n *node) {
	s.midOperation()
	s.signal(n, syscall.SIGSTOP)
	pass(s.between(time.Second, 7*time.Second))
	s.signal(n, syscall.SIGCONT)
}

// sever drops the packets from some nodes to other nodes for a while.
func (s *scene) sever(from, to []*node, bothWays bool) {
	s.links(from, to, bothWays, s.net.cut)
	pass(s.between(2*time.Second, 8*time.Second))
	s.links(from, to, bothWays, s.net.mend)
}

func (c *cluster) links(from, to []*node, bothWays bool, do func(from, to int)) {
	for _, a := range from {
		for _, b := range to {
			do(a.number-1, b.number-1)
			if bothWays {
				do(b.number-1, a.number-1)
			}
		}
	}
}

// skew restarts a node with a wrong clock, which it keeps during later faults. No two clocks differ by more than maxDrift.
func skew(s *scene, n *node) {
	offset := s.between(time.Second, 2200*time.Millisecond)
	if s.rng.IntN(2) == 0 {
		offset = -offset
	}
	s.restart(n, offset)
	pass(2 * time.Second)
}

func join(s *scene, victim *node) {
	port, err := proc.FreePort()
	if err != nil {
		s.t.Fatal(err)
	}
	var members []string
	for _, n := range s.nodes {
		members = append(members, n.gossip)
	}
	host := len(s.net.hosts)
	s.net.hosts, s.net.in = append(s.net.hosts, ""), append(s.net.in, "")
	s.net.addHost(host)
	flags := []string{"--join", strings.Join(members, ",")}
	if s.joinerFlags != nil {
		flags = append(flags, s.joinerFlags(host)...)
	}
	s.add(host, port, flags)
	s.awaitChange(victim)
}

// runAdmin runs an admin command on a node's host. After a failure it pauses, since callers retry.
func (c *cluster) runAdmin(n *node, args ...string) error {
	_, port := harness.HostPort(c.t, n.admin)
	argv := slices.Concat(n.wrapper, []string{os.Getenv("RONDO_BIN"), "admin"}, args, []string{"--addr", fmt.Sprintf("127.0.0.1:%d", port)})
	ctx, cancel := context.WithTimeout(c.t.Context(), changeWithin)
	defer cancel()
	out, err := exec.CommandContext(ctx, argv[0], argv[1:]...).CombinedOutput()
	if err != nil {
		pass(time.Second)
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

func leave(s *scene, n *node) {
	s.eventually(fmt.Sprintf("node %d is asked to leave", n.number), func() error { return s.runAdmin(n, "node", "leave") })
	s.nodes = s.from(n)[1:]
	s.t.Cleanup(func() { s.kill(n) })
	s.awaitChange(s.victim())
	select {
	case <-n.done:
	case <-time.After(changeWithin):
		s.t.Fatalf("node %d has left and still runs:\n%s", n.number, tail(n.log))
	}
}

// ringStatus is a part of a node's page /admin/ring.
type ringStatus struct {
	Stage   string
	Wait    string
	Members []struct{ Client string }
}

// awaitChange waits until the ring of every node is stable and has the scene's nodes. In half of the changes, it kills or pauses the victim on the way.
func (s *scene) awaitChange(victim *node) {
	disturb := s.rng.IntN(2) == 0
	web := http.Client{Timeout: 2 * time.Second}
	for _, n := range s.from(victim) {
		s.eventually(fmt.Sprintf("node %d has a stable ring of %d", n.number, len(s.nodes)), func() error {
			reply, err := web.Get("http://" + n.admin + "/admin/ring")
			if err != nil {
				return err
			}
			defer func() { _ = reply.Body.Close() }() // it was read
			var status ringStatus
			if err := json.NewDecoder(reply.Body).Decode(&status); err != nil {
				return err
			}
			if status.Stage == "stable" && len(status.Members) == len(s.nodes) {
				return nil
			}
			if disturb && status.Stage != "stable" {
				disturb = false
				s.t.Logf("node %d fails in stage %s", victim.number, status.Stage)
				if s.rng.IntN(2) == 0 {
					s.crash(victim)
				} else {
					freeze(s, victim)
				}
			}
			return fmt.Errorf("%+v", status)
		})
	}
}

func (c *cluster) eventually(what string, try func() error) {
	c.t.Helper()
	c.within(changeWithin, what, try)
}

// within repeats try until it succeeds, and ends the test if that takes too long.
func (c *cluster) within(limit time.Duration, what string, try func() error) {
	c.t.Helper()
	if err := retryFor(limit, try); err != nil {
		c.t.Fatalf("not within %v: %s: %v", limit, what, err)
	}
}

// retryFor repeats try until it succeeds or the time is over, and returns its last result.
func retryFor(limit time.Duration, try func() error) error {
	for end := time.Now().Add(limit); ; pass(250 * time.Millisecond) {
		err := try()
		if err == nil || time.Now().After(end) {
			return err
		}
	}
}

// primaries returns a function that finds the primary of a key, as the first node sees it now. The function returns nil for a slot without a primary.
func (c *cluster) primaries() func(key string) *node {
	k := client{node: c.nodes[0], addr: c.nodes[0].listen}
	defer func() { _ = k.Close() }() // it was for one command
	var reply []byte
	c.eventually("CLUSTER NODES", func() error {
		var end Outcome
		if reply, end = k.do(linearPatience, "CLUSTER", "NODES"); end != OK {
			return fmt.Errorf("%s %q", end, reply)
		}
		return nil
	})
	bySlot := make([]*node, harness.Slots)
	for line := range strings.Lines(string(reply)) {
		i := slices.IndexFunc(c.nodes, func(n *node) bool { return strings.Contains(line, " "+n.listen+"@") })
		if i < 0 {
			continue
		}
		for _, slots := range strings.Fields(line)[8:] {
			var first, last int
			if got, _ := fmt.Sscanf(slots, "%d-%d", &first, &last); got == 1 { // a single slot has no dash
				last = first
			}
			for slot := first; slot <= last; slot++ {
				bySlot[slot] = c.nodes[i]
			}
		}
	}
	return func(key string) *node { return bySlot[harness.SlotOf(key)] }
}
