package ring

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"

	"pgregory.net/rapid"

	"github.com/rondokv/rondo/test/testseed"
)

// journey is a cluster that grows from 6 to 99 nodes, and shrinks back.
type journey struct {
	name      string
	peers     int
	step      int
	racks     string // of the nodes, in turn
	weights   []uint32
	anyLeaves bool    // each leaving node is a random node of the newest node's rack
	mostMoves float64 // shares for each node that joins or leaves; 0 for unequal racks or weights
	meanMoves float64 // likewise, on average; 0 for any
}

// sizes returns the members before and after each step. Their ids are random.
func (j journey) sizes(rnd *rand.Rand) (sizes [][]Node) {
	ms := nodes(1, 99, 0, j.weights...)
	for i := range ms {
		ms[i].ID = NodeID(rnd.Uint64())
		if j.racks != "" {
			ms[i].Rack = string(j.racks[i%len(j.racks)])
		}
	}
	for n := 6; n <= len(ms); n += j.step {
		sizes = append(sizes, slices.Clone(ms[:n]))
	}
	for n := len(ms) - 1; n >= 6; n-- {
		if j.anyLeaves {
			turn := max(1, len(j.racks))
			ms[n-turn*rnd.IntN(n/turn+1)] = ms[n]
		}
		if n%j.step == 0 {
			sizes = append(sizes, slices.Clone(ms[:n]))
		}
	}
	return sizes
}

// fullest returns the most vnodes for each unit of weight, relative to the mean.
func fullest(members []Node, vnodes func(NodeID) int) (most float64) {
	weight, all := 0, 0
	for _, m := range members {
		weight, all = weight+int(m.Weight), all+vnodes(m.ID)
		most = max(most, float64(vnodes(m.ID))/float64(m.Weight))
	}
	return most * float64(weight) / float64(all)
}

// quotasOf returns how many vnodes a node holds without a limit on peers.
func quotasOf(t rapid.TB, r *Ring, o Options) func(NodeID) int {
	l, err := newLayout(r.members, o, r.held())
	if err != nil {
		t.Fatal(err)
	}
	return func(id NodeID) int { i, _ := find(l.members, id); return l.quota[i] }
}

func mean[T int | float64](list []T) (m float64) {
	for _, x := range list {
		m += float64(x) / float64(len(list))
	}
	return m
}

// run checks each step, and returns a row of figures. A share is the data of an average node of the larger cluster.
func (j journey) run(t *testing.T, rnd *rand.Rand) string {
	o, sizes := Options{Replicas: 3, Peers: j.peers}, j.sizes(rnd)
	var peers []int
	var moves, fills []float64
	old := build(t, sizes[0], o)
	for _, ms := range sizes[1:] {
		r, err := Rebuild(old, ms, o)
		if err != nil {
			t.Fatal(err)
		}
		share := float64(len(r.table)) / float64(max(len(ms), len(old.members)))
		moved, fill := float64(countMoved(old, r))/share/float64(j.step), fullest(ms, r.held())
		unlimited := fullest(ms, quotasOf(t, r, o))
		_, lists := faults(r, o)
		wrong := len(lists) > 0 || fill > 1.1*unlimited || mean(peerCounts(r)) > 1.5*float64(j.peers)
		if wrong || j.mostMoves > 0 && (moved > j.mostMoves || fill > 1.1 || slices.Max(peerCounts(r)) > j.peers) {
			t.Errorf("%s, %d to %d nodes: %.2f shares move, the fullest node has %.3f (%.3f without a limit), peers %v, lists %v",
				j.name, len(old.members), len(ms), moved, fill, unlimited, peerCounts(r), lists)
		}
		old, peers, moves, fills = r, append(peers, peerCounts(r)...), append(moves, moved), append(fills, fill/unlimited)
	}
	if j.meanMoves > 0 && mean(moves) > j.meanMoves {
		t.Errorf("%s: a mean of %.2f shares moves", j.name, mean(moves))
	}
	return fmt.Sprintf("%s\t%.1f\t%d\t%.2f\t%.2f\t%.3f\t", j.name, mean(peers), slices.Max(peers), mean(moves), slices.Max(moves), slices.Max(fills))
}

// TestGrowAndShrink prints the figures of docs/design/membership.md.
func TestGrowAndShrink(t *testing.T) {
	journeys := []journey{
		{name: "no racks", peers: 4, step: 1, anyLeaves: true, mostMoves: 1.8},
		{name: "3 racks, steps of 3", peers: 4, step: 3, racks: "abc", mostMoves: 1.8},
		{name: "3 racks, steps of any 3", peers: 4, step: 3, racks: "abc", anyLeaves: true, mostMoves: 2},
		{name: "3 racks, single steps", peers: 4, step: 1, racks: "abc", anyLeaves: true, meanMoves: 3.5},
		{name: "3 racks of 2:1:1", peers: 4, step: 1, racks: "abac", anyLeaves: true},
		{name: "2 racks", peers: 4, step: 1, racks: "ab", anyLeaves: true},
		{name: "5 racks", peers: 4, step: 1, racks: "abcde", anyLeaves: true},
		{name: "weights 1:1:2", peers: 4, step: 1, weights: []uint32{1, 1, 2}, anyLeaves: true},
		{name: "4 racks, weights 2:3:5", peers: 4, step: 1, racks: "abcd", weights: []uint32{2, 3, 5}, anyLeaves: true},
		{name: "no racks, 8 peers", peers: 8, step: 1, anyLeaves: true, mostMoves: 1.8},
	}
	if testing.Short() {
		journeys = journeys[1:2]
	}
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "cluster\tmean peers\tmost\tmean shares moved\tmost\tfullest node against no limit\t")
	rnd := testseed.Rand()
	for _, j := range journeys {
		fmt.Fprintln(w, j.run(t, rnd))
	}
	_ = w.Flush() // writing to a strings.Builder cannot fail
	t.Logf("\n%s", b.String())
}

// checkLimited checks the invariants that a limit on peers must not break.
func checkLimited(t *rapid.T, r *Ring, o Options) {
	if _, lists := faults(r, o); len(lists) > 0 {
		t.Fatal(errors.Join(lists...))
	}
	firsts, held, quota := map[NodeID]int{}, r.held(), quotasOf(t, r, o)
	for list := range slices.Chunk(r.lists, r.n) {
		firsts[list[0]]++
	}
	for _, m := range r.members {
		h, q := held(m.ID), quota(m.ID)
		if max(h-q, q-h) > q/10+2 || firsts[m.ID] < h/r.n || firsts[m.ID] > ceil(h, r.n) {
			t.Fatalf("node %d holds %d and is first %d times, quota %d", m.ID, h, firsts[m.ID], q)
		}
	}
	again, err := Rebuild(r, r.members, o)
	if err != nil || !slices.Equal(again.table, r.table) {
		t.Fatalf("nothing changed, yet the table does: %v", err)
	}
}

func TestLimitKeepsInvariants(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		slots := rapid.SampledFrom([]int{64, 256, 1024, 16384}).Draw(t, "slots")
		draw := func() ([]Node, Options) {
			o := Options{Replicas: rapid.IntRange(1, 5).Draw(t, "n"), SlotsPerPartition: slots, Peers: rapid.SampledFrom([]int{4, 8, 0}).Draw(t, "peers")}
			ms := members(t)
			for _, m := range members(t) {
				m.ID += 100
				ms = append(ms, m)
			}
			if rapid.IntRange(0, 3).Draw(t, "by dc") == 3 {
				o.Replicas, o.PerDC = 0, map[string]int{"west": 2, ms[0].DC: o.Replicas}
			}
			return ms, o
		}
		ms, o := draw()
		r, err := Build(ms, o)
		if err != nil {
			t.Fatal(err)
		}
		checkLimited(t, r, o)
		slices.Reverse(ms)
		again, err := Build(ms, o)
		if err != nil || !slices.Equal(again.table, r.table) {
			t.Fatalf("the order of members matters: %v", err)
		}
		ms, o = draw()
		r, err = Rebuild(r, ms, o)
		if err != nil {
			t.Fatal(err)
		}
		checkLimited(t, r, o)
	})
}

func TestSetPeers(t *testing.T) {
	limit := Change{Kind: SetPeers, Peers: 4}
	wide := founded(t, nodes(1, 12, 0), 3, 16)
	p := propose(t, wide, PlanOptions{}, limit)
	if n := p.Nodes[0]; n.PeersBefore != 11 || n.Peers != 4 {
		t.Errorf("the preview says %+v", n)
	}
	aborted, err := p.Next.Abort()
	if err != nil || aborted.Peers != 0 || aborted.Circles != nil {
		t.Errorf("an aborted plan has changed the limit: %v", err)
	}
	d := through(t, p.Next)
	if _, err := d.Propose([]Change{limit}, PlanOptions{}); !errors.Is(err, ErrNothing) {
		t.Errorf("the same limit again: %v", err)
	}
	if _, err := d.Propose([]Change{{Kind: SetPeers, Peers: MaxPeers + 1}}, PlanOptions{}); !errors.Is(err, ErrChange) {
		t.Errorf("too many peers: %v", err)
	}
	p = propose(t, d, PlanOptions{}, Change{Kind: Replace, ID: 5, Member: Member{Node: Node{ID: 50}}})
	if want := ringOf(t, d).held()(5); p.Moves != want {
		t.Errorf("a replacement moves %d vnodes, want %d", p.Moves, want)
	}
	p = propose(t, through(t, p.Next), PlanOptions{}, joins(Node{ID: 60})...)
	if peers := peerCounts(ringOf(t, through(t, p.Next))); slices.Max(peers) != 4 || p.Moves > 2*p.Bound {
		t.Errorf("a later join gives the peers %v, and moves %d vnodes instead of %d", peers, p.Moves, p.Bound)
	}
}

func TestPeersCountWithinADatacenter(t *testing.T) {
	o := Options{PerDC: map[string]int{"east": 3, "west": 3}, Peers: 4}
	ms := nodes(1, 21, 0)
	for i := range ms {
		ms[i].DC = []string{"east", "west"}[i%2]
	}
	old := build(t, ms[:20], o)
	r, err := Rebuild(old, ms, o)
	if err != nil {
		t.Fatal(err)
	}
	east := map[string]bool{}
	for p := range Partition(r.Partitions()) {
		east[fmt.Sprint(slices.Sorted(slices.Values(inDC(r, p, "east"))))] = true
		if slices.ContainsFunc(inDC(r, p, "west"), func(id NodeID) bool { return !old.Holds(p, id) }) {
			t.Fatalf("a join in the east moves partition %d in the west", p)
		}
	}
	if len(east) != 11 {
		t.Errorf("11 nodes form %d copysets", len(east))
	}
}

func TestAllPeersTakeOver(t *testing.T) {
	r := build(t, nodes(1, 12, 0), Options{Replicas: 3, Peers: 4})
	heirs := map[[2]NodeID]int{}
	for list := range slices.Chunk(r.lists, r.n) {
		heirs[[2]NodeID(list)]++
	}
	for pair, n := range heirs {
		if n > 32 { // a third of 85, with rounding
			t.Errorf("node %d leaves %d partitions to node %d", pair[0], n, pair[1])
		}
	}
}

func peerCounts(r *Ring) (counts []int) {
	for _, m := range r.members {
		counts = append(counts, len(r.Peers(m.ID)))
	}
	return counts
}

func TestJoinCopiesNothingToADeadNode(t *testing.T) {
	for _, c := range []struct{ size, racks, mostPeers int }{{5, 0, 5}, {6, 0, 4}, {12, 0, 4}, {12, 3, 6}} {
		ms := nodes(1, c.size+1, c.racks)
		d, err := Found(Founding{Cluster: "01", Replicas: 3, Slots: 64, Members: asMembers(ms[:c.size]), Peers: 4})
		if err != nil {
			t.Fatal(err)
		}
		for _, dead := range ms[:c.size] {
			p := propose(t, d, PlanOptions{Alive: func(id NodeID) bool { return id != dead.ID }}, joins(ms[c.size])...)
			for _, n := range p.Nodes {
				if n.ID == dead.ID && n.In > 0 || n.Peers > c.mostPeers || n.Share < 0.5/float64(len(ms)) {
					t.Errorf("%+v, node %d is dead: %+v", c, dead.ID, n)
				}
			}
		}
	}
}
