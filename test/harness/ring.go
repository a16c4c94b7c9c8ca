package harness

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/internal/proc"
)

// Ring is a cluster of processes. Only the test's goroutine may use it, except for Members and Find.
type Ring struct {
	Nodes    []*Node       // the members, also those that do not run
	Options  Options       // of the founders, and of the nodes of Grow
	Patience time.Duration // of each wait

	t     testing.TB
	equip func(*Node) // gives a new node a host of its own; nil on loopback

	mu  sync.Mutex // guards the writes of Nodes too
	all []*Node    // with the nodes that wait to join, or have left
}

// StartRing starts a ring of size nodes on loopback, and waits until each node sees all nodes. It ignores o.Dir and o.Port.
func StartRing(t testing.TB, size int, o Options) *Ring {
	t.Helper()
	return startRing(t, size, o, nil)
}

func startRing(t testing.TB, size int, o Options, equip func(*Node)) *Ring {
	t.Helper()
	r := &Ring{Options: o, Patience: Patience, t: t, equip: equip}
	for i := range size {
		r.Add(r.newNode(t, fmt.Sprintf("rondo%d", i+1), o))
	}
	for _, n := range r.Nodes {
		n.Options.Flags = append(n.Options.Flags, "--founders", gossipAddresses(r.Nodes))
	}
	r.Revive()
	return r
}

// newNode returns a node that is not started yet.
func (r *Ring) newNode(t testing.TB, name string, o Options) *Node {
	place := newPlace(t, name)
	n := &Node{Number: len(r.all) + 1, IP: "127.0.0.1", t: t, Options: o, Dir: place.dir + "/data", Log: place.log}
	n.SetBinary(o.Binary)
	if r.equip != nil {
		r.equip(n)
	}
	n.setPort(ReservePort(t))
	n.Options.Flags = append(slices.Clone(o.Flags), "--peer", n.Peer, "--gossip", n.Gossip)
	if o.Named {
		n.Options.Flags = append(n.Options.Flags, "--name", name)
	}
	if o.FlagsOf != nil {
		n.Options.Flags = append(n.Options.Flags, o.FlagsOf(n.Number)...)
	}
	t.Cleanup(n.end)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = append(r.all, n)
	return n
}

func gossipAddresses(nodes []*Node) string {
	var all []string
	for _, n := range nodes {
		all = append(all, n.Gossip)
	}
	return strings.Join(all, ",")
}

// Members returns Nodes. Any goroutine may call it, if the test changes Nodes only through Add and Remove.
func (r *Ring) Members() []*Node {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.Nodes
}

// Find returns the node with a cluster port at an address, or nil. The node need not be a member.
func (r *Ring) Find(addr string) *Node {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range r.all {
		if n.Clients == addr {
			return n
		}
	}
	return nil
}

// Add makes a node one of Nodes.
func (r *Ring) Add(n *Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Nodes = append(slices.Clip(r.Nodes), n)
}

// Remove takes a node out of Nodes.
func (r *Ring) Remove(n *Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Nodes = r.Except(n)
}

// Except returns the other members.
func (r *Ring) Except(nodes ...*Node) []*Node {
	return slices.DeleteFunc(slices.Clone(r.Nodes), func(n *Node) bool { return slices.Contains(nodes, n) })
}

// Running returns the members that run.
func (r *Ring) Running() []*Node {
	return slices.DeleteFunc(slices.Clone(r.Nodes), func(n *Node) bool { return !n.Running() })
}

// Join starts a node that asks to be admitted, and returns at once. The caller must Add the node.
func (r *Ring) Join(t testing.TB, name string, o Options) *Node {
	t.Helper()
	n := r.newNode(t, name, o)
	if o.Dir != "" {
		n.Dir = o.Dir
	}
	n.Options.Flags = append(n.Options.Flags, "--join", gossipAddresses(r.Running()))
	n.Launch()
	return n
}

// Grow starts a further node, and waits until the ring has admitted it and its partitions have moved.
func (r *Ring) Grow(name string) *Node {
	r.t.Helper()
	n := r.Join(r.t, name, r.Options)
	r.Admitted(n)
	return n
}

// Admitted waits until a node of Join serves clients, adds it, and waits until its partitions have moved.
func (r *Ring) Admitted(n *Node) {
	r.t.Helper()
	n.Await()
	r.Add(n)
	r.AwaitStable()
}

// Leave makes a node leave, and waits until it has exited and the ring is stable.
func (r *Ring) Leave(n *Node) {
	r.t.Helper()
	r.AdminAt(n, "node", "leave", "--watch")
	r.Until(n.String()+" exits", func() bool { return !n.Running() })
	r.Remove(n)
	r.AwaitStable()
}

// Revive starts the members that do not run, and waits until each member sees all members.
func (r *Ring) Revive() {
	r.t.Helper()
	StartAll(r.Except(r.Running()...)...)
	r.AwaitAll()
}

// Admin runs rondo admin at the first member that runs, and returns the output. A failure ends the test.
func (r *Ring) Admin(args ...string) string {
	r.t.Helper()
	return r.AdminAt(r.Running()[0], args...)
}

// AdminAt is like Admin, at a given node.
func (r *Ring) AdminAt(n *Node, args ...string) string {
	r.t.Helper()
	out, err := n.RunWithin(r.Patience, append([]string{"admin"}, args...)...)
	if err != nil {
		r.t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}

// Sum returns the sum of a metric over some nodes, or by default over the members that run.
func (r *Ring) Sum(metric string, nodes ...*Node) (sum float64) {
	r.t.Helper()
	for _, n := range r.orRunning(nodes) {
		value, err := n.Metric(metric, "")
		Must(r.t, err)
		sum += value
	}
	return sum
}

// CPU returns the processor time of some nodes, or by default of the members that run.
func (r *Ring) CPU(nodes ...*Node) (sum time.Duration) {
	r.t.Helper()
	for _, n := range r.orRunning(nodes) {
		times, err := proc.CPU(n.PID())
		Must(r.t, err)
		sum += times.Total
	}
	return sum
}

func (r *Ring) orRunning(nodes []*Node) []*Node {
	if len(nodes) == 0 {
		return r.Running()
	}
	return nodes
}

// Eventually repeats try until it succeeds, and ends the test if that takes longer than r.Patience.
func (r *Ring) Eventually(goal string, try func() error) {
	r.t.Helper()
	Eventually(r.t, r.Patience, goal, try)
}

// Until is like Eventually, for a condition without an explanation.
func (r *Ring) Until(goal string, done func() bool) {
	r.t.Helper()
	Until(r.t, r.Patience, goal, done)
}

// AwaitAll waits until each member sees all members alive.
func (r *Ring) AwaitAll() {
	r.t.Helper()
	for _, n := range r.Nodes {
		r.AwaitWhole(r.t, n)
	}
}

// AwaitWhole waits until node n sees every node of the ring alive.
func (r *Ring) AwaitWhole(t testing.TB, n *Node) {
	t.Helper()
	err := await(n.running, "view of the whole ring", func() bool {
		if strings.Contains(ask(n.Clients, "INFO", "rondo"), "state=fail") { // after a partial map, the node would stand in for its peers
			return false
		}
		nodes := ask(n.Clients, "CLUSTER", "NODES")
		return strings.Count(nodes, "master") == len(r.Nodes) && !strings.Contains(nodes, "fail")
	})
	if err != nil {
		t.Fatalf("node at %s: %v\n%s", n.Clients, err, n.LogTail())
	}
}

// AwaitStatus waits until the ring is as wanted in the view of a node, and returns that view.
func (r *Ring) AwaitStatus(n *Node, goal string, wanted func(*adminapi.Ring) bool) (status *adminapi.Ring) {
	r.t.Helper()
	r.Eventually(goal, func() (err error) {
		if status, err = n.Status(); err == nil && !wanted(status) {
			time.Sleep(100 * time.Millisecond) // each look costs all nodes CPU time, which some tests measure
			return fmt.Errorf("%s has %+v", n, *status)
		}
		return err
	})
	return status
}

// AwaitStable waits until all members have the same epoch, in which nothing moves, and whose members are exactly Nodes and alive.
func (r *Ring) AwaitStable() {
	r.t.Helper()
	unsettled := func(m adminapi.Member) bool {
		return !m.Alive || m.Leaving || m.PartitionsLeft > 0 || !slices.Contains(r.Nodes, r.Find(m.Client))
	}
	stable := func(s *adminapi.Ring) bool {
		return s.Stage == "stable" && len(s.Waiting) == 0 && len(s.Members) == len(r.Nodes) && !slices.ContainsFunc(s.Members, unsettled)
	}
	r.Eventually("one epoch on all nodes", func() error {
		first := r.AwaitStatus(r.Nodes[0], "a stable ring", stable)
		for _, n := range r.Nodes[1:] {
			if s := r.AwaitStatus(n, "a stable ring", stable); s.Epoch != first.Epoch || s.Hash != first.Hash {
				return fmt.Errorf("%s has epoch %d with hash %s, not %d with %s", n, s.Epoch, s.Hash, first.Epoch, first.Hash)
			}
		}
		return nil
	})
}

// Primaries returns a function that finds the primary of a key, as a node sees it now. The function returns nil for a slot without a primary.
func (r *Ring) Primaries(asked *Node) func(key string) *Node {
	r.t.Helper()
	var reply string
	r.Eventually("CLUSTER NODES", func() error {
		reply = ask(asked.Clients, "CLUSTER", "NODES")
		return Unless(strings.HasPrefix(reply, "$"), "%q", reply)
	})
	bySlot := make([]*Node, Slots)
	for line := range strings.Lines(reply) {
		fields := strings.Fields(line)
		if len(fields) <= 8 {
			continue
		}
		addr, _, _ := strings.Cut(fields[1], "@")
		n := r.Find(addr)
		for _, slots := range fields[8:] {
			var first, last int
			if got, _ := fmt.Sscanf(slots, "%d-%d", &first, &last); got == 1 { // a single slot has no dash
				last = first
			}
			for slot := first; slot <= last; slot++ {
				bySlot[slot] = n
			}
		}
	}
	return func(key string) *Node { return bySlot[SlotOf(key)] }
}

// Slots is how many slots a cluster has.
const Slots = 16384

// SlotOf is the slot of a key: CRC16 (polynomial 0x1021) of the key, or of what
// stands between its first { and the next } unless that is nothing.
func SlotOf(key string) int {
	if _, after, found := strings.Cut(key, "{"); found {
		if tag, _, closed := strings.Cut(after, "}"); closed && tag != "" {
			key = tag
		}
	}
	crc := uint16(0)
	for i := range len(key) {
		crc ^= uint16(key[i]) << 8
		for range 8 {
			carry := crc&0x8000 != 0
			if crc <<= 1; carry {
				crc ^= 0x1021
			}
		}
	}
	return int(crc) % Slots
}

// purgeWindow is the step by which a cluster's purge watermark rises.
const purgeWindow = 1 << 17 * time.Millisecond

// AwaitPurgeWindow waits until a repair can raise the purge watermark above the writes up to a time. That takes up to 132 s.
func AwaitPurgeWindow(written time.Time) {
	end := written.Add(purgeWindow - time.Duration(written.UnixNano())%purgeWindow)
	<-time.After(time.Until(end) + time.Second)
}
