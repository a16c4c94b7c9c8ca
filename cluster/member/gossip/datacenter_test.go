package gossip

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

// twoDatacenters starts the nodes 1 to 3 in eu, and 4 to 6 in us. All links are up.
func twoDatacenters(t *testing.T, n *network) (eu, us []*node) {
	var nodes []*node
	for i := range 6 {
		o := options(i + 1)
		if o.Meta.DC = []string{"eu", "us"}[i/3]; i > 0 {
			o.Seeds = []string{nodes[0].Address()}
		}
		nodes = append(nodes, run(t, n, o))
	}
	for _, x := range nodes {
		x.await("all alive", all(6))
		for _, y := range nodes {
			x.ReportLink(y.ID(), true)
		}
	}
	return nodes[:3], nodes[3:]
}

// block stops or allows the packets from some nodes to others. The links between them fail at both ends.
func (n *network) block(from, to []*node, on bool) {
	for _, x := range from {
		for _, y := range to {
			n.cut(x.Address(), y.Address(), on)
			x.ReportLink(y.ID(), !on)
			y.ReportLink(x.ID(), !on)
		}
	}
}

// wantUndisturbed checks that no node has ever stopped using a member of its datacenter.
func wantUndisturbed(t *testing.T, datacenters ...[]*node) {
	t.Helper()
	for _, nodes := range datacenters {
		for _, x := range nodes {
			for _, y := range nodes {
				if m, _ := x.View().Get(y.ID()); m.State != Alive || m.Ups != 1 {
					t.Fatalf("node %v has lost node %v, which came up %d times\n%s", x.ID(), y.ID(), m.Ups, x.picture())
				}
			}
		}
	}
}

func TestNeighbourWithoutRouteIsOnlyCutOff(t *testing.T) {
	for _, lost := range []int{1, 2} {
		inBubble(t, func(t *testing.T, n *network) {
			eu, us := twoDatacenters(t, n)
			for _, on := range []bool{true, false} {
				n.block(eu[:lost], us, on)
				time.Sleep(time.Duration(testseed.Size(3, 1)) * time.Minute)
				wantUndisturbed(t, eu, us)
				for _, x := range eu {
					for i, y := range eu {
						if m, _ := x.View().Get(y.ID()); m.CutOff != (on && i < lost) || m.CutOff != x.CutOff(y.ID()) {
							t.Errorf("blocked %v: at node %v, node %v is cut off: %v", on, x.ID(), y.ID(), m.CutOff)
						}
					}
				}
			}
		})
	}
}

// When the link returns, the far nodes still spread the deaths that they have just declared.
func TestVerdictsFromBehindABadLink(t *testing.T) {
	inBubble(t, func(t *testing.T, n *network) {
		eu, us := twoDatacenters(t, n)
		random := rand.New(rand.NewPCG(1, 2))
		for range testseed.Size(300, 60) {
			n.block(eu, us, random.IntN(4) > 0)
			n.block(us, eu, random.IntN(3) > 0)
			time.Sleep(time.Duration(random.IntN(4000)) * time.Millisecond)
		}
		wantUndisturbed(t, eu, us)
	})
}

// A node that loses its whole datacenter is at fault itself, although it still reaches most members.
func TestLosingAllNeighboursHoldsNobodyDown(t *testing.T) {
	inBubble(t, func(t *testing.T, n *network) {
		eu, _ := twoDatacenters(t, n)
		for range 5 {
			for _, up := range []bool{false, true} {
				eu[0].ReportLink(2, up)
				eu[0].ReportLink(3, up)
				time.Sleep(time.Second)
			}
		}
		if !eu[0].Alive(2) || !eu[0].Alive(3) {
			t.Errorf("\n%s", eu[0].picture())
		}
	})
}

func TestOnlyNeighbourThatFlapsIsHeldDown(t *testing.T) {
	inBubble(t, func(t *testing.T, n *network) {
		eu, _ := twoDatacenters(t, n)
		moved := options(3).Meta
		moved.DC = "us"
		if err := eu[2].Update(moved); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		for range 5 {
			for _, up := range []bool{false, true} {
				eu[0].ReportLink(2, up)
				time.Sleep(time.Second)
			}
		}
		if eu[0].Alive(2) {
			t.Errorf("\n%s", eu[0].picture())
		}
	})
}

func TestFullListNamesNeighbours(t *testing.T) {
	const last = 2 * maxUnheard
	now, tab := time.Unix(1000, 0), newTable(1, DefaultHoldDown())
	for id := object.NodeID(2); id <= last; id++ {
		tab.rose(now, id, announcement{Meta: Meta{DC: "us"}}, "a:1")
		tab.reported(now, id, false)
	}
	tab.entries[last].told.DC = tab.dc
	if list := tab.complaints(); len(list) != maxUnheard || !slices.IsSorted(list) || !slices.Contains(list, last) {
		t.Errorf("the list is %v", list)
	}
}

// Founders have no links yet, so only packets can prove them.
func TestDistantMembers(t *testing.T) {
	for _, roundTrip := range []time.Duration{300 * time.Millisecond, 450 * time.Millisecond, 700 * time.Millisecond} {
		inBubble(t, func(t *testing.T, n *network) {
			n.delay = roundTrip / 2
			nodes := cluster(t, n, 3)
			if m, _ := nodes[0].View().Get(2); m.RTT < roundTrip {
				t.Errorf("a round trip of %v is shown as %v", roundTrip, m.RTT)
			}
			o := options(3, nodes[0].Address())
			o.Incarnation++
			copied := run(t, n, o)
			copied.awaitFailure(nodes)
			if conflict := (*ConflictError)(nil); !errors.As(copied.Err(), &conflict) || nodes[2].Err() != nil {
				t.Errorf("the copy has %v, the original %v", copied.Err(), nodes[2].Err())
			}
		})
	}
}

func TestEchoBytes(t *testing.T) {
	m := echo{kind: kindEchoAnswer, member: 3, incarnation: 1 << 63, sent: 7, asker: "10.0.0.1:17379"}
	b := m.appendTo(nil)
	if got, ok := parseEcho(b); !ok || got != m {
		t.Errorf("%+v %v", got, ok)
	}
	for _, bad := range [][]byte{nil, b[:echoHead-1], append(b[:echoHead:echoHead], "name:1"...), append([]byte{1, kindMissing}, b[2:]...)} {
		if _, ok := parseEcho(bad); ok {
			t.Errorf("took %x", bad)
		}
	}
}
