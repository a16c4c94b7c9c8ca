package dynamo

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// lose takes the rows of some keys from a member's store.
func (c *testCluster) lose(m *member, names ...string) {
	var spans []object.Span
	for _, name := range names {
		key := object.AppendRowKey(nil, object.Secret{K0: 1, K1: 2}, 0, object.KeyRef{Name: []byte(name)}, nil)
		spans = append(spans, object.Span{Lo: key, Hi: object.KeyEnd(key)})
	}
	m.lost = object.JoinSpans(append(m.lost, spans...))
	for key := range m.rows {
		if m.misses([]byte(key)) {
			delete(m.rows, key)
		}
	}
	m.p.Lose(c.now, spans)
	c.drain(m)
}

// heal lets members copy until a time has passed.
func (c *testCluster) heal(ms int) {
	for range ms / 10 {
		c.advance(10)
		for _, id := range c.order {
			m := c.members[id]
			s := m.p.Transfer()
			switch {
			case c.down[id] || s.Role == TransferNone:
				continue
			case s.Unsynced:
				m.p.Synced(c.now)
			case !s.Busy:
				m.left = s.Left
				m.p.Move(c.now)
				m.left = false
			}
			c.drain(m)
			for _, s := range m.p.Regained() {
				var left []object.Span
				for _, l := range m.lost {
					left = append(left, l.Without(s)...)
				}
				m.lost = left
			}
		}
		c.deliver()
	}
}

// TestLostRowsComeBack: an owner that has lost rows never answers or acks by them, goes on serving the others, and has them again in the end.
func TestLostRowsComeBack(t *testing.T) {
	for _, at := range []int{0, 1, 2} {
		t.Run(fmt.Sprint("owner ", at), func(t *testing.T) {
			c := newTestCluster(t, 3, 3)
			a := c.replica(at)
			for i := range 20 {
				c.must(c.replica(0), fmt.Sprintf("SET k%d v%d", i, i), quorum.All, "OK")
			}
			c.lose(a, "k3", "k4")
			for _, level := range []quorum.Level{quorum.One, quorum.Quorum} {
				for i := range 20 {
					c.must(a, fmt.Sprint("GET k", i), level, fmt.Sprint("v", i))
				}
			}
			c.must(a, "APPEND k3 x", quorum.Quorum, "v3x")
			if _, err := c.run(a, "SET k4 w", quorum.All); err == nil {
				t.Error("acked at ALL though an owner cannot store it")
			}
			if a.p.BeginRound(c.now); a.p.Round() {
				t.Error("a round began while rows are lost")
			}
			c.drain(a)
			c.heal(5000)
			if len(a.lost) != 0 || a.p.en.Lost.Any() {
				t.Fatalf("still lost: %v", a.lost)
			}
			for i := range 3 {
				c.down[c.replica(i).id] = i != at
			}
			c.must(a, "GET k3", quorum.One, "v3x")
			c.must(a, "GET k4", quorum.One, "w")
		})
	}
}

// TestLostRowsNeedAllOwners: what only one of the others holds is found, so the search waits for it.
func TestLostRowsNeedAllOwners(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	a, b, d := c.replica(0), c.replica(1), c.replica(2)
	c.down[d.id] = true
	c.must(a, "SET k v", quorum.Quorum, "OK") // a and b
	c.advance(2000)
	c.lose(a, "k")
	c.heal(4000)
	if len(a.lost) == 0 {
		t.Fatal("regained without one of the owners")
	}
	c.cut = func(_, _ object.NodeID, m wire.Message) bool {
		w, ok := m.(*wire.Write)
		return ok && w.Reason == wire.ReasonHint
	}
	c.down[b.id], c.down[d.id] = true, false
	if got, err := c.run(a, "GET k", quorum.Quorum); err == nil {
		t.Errorf("answered %q while the only owner that has it is down", got)
	}
	c.down[b.id] = false
	c.heal(4000)
	if len(a.lost) != 0 {
		t.Fatalf("still lost: %v", a.lost)
	}
	c.down[b.id] = true
	c.must(a, "GET k", quorum.Quorum, "v")
}

// TestLostCount: increments that only this node had, and that the others get later, are not mixed up with those that it makes after it has lost the row:
// which total it went on with is gone with it.
func TestLostCount(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	a := c.replica(0)
	c.must(a, "INCR n", quorum.All, "1")
	c.cut = func(from, _ object.NodeID, m wire.Message) bool { _, ok := m.(*wire.Write); return ok && from == a.id }
	c.must(a, "INCR n", quorum.One, "2")
	c.must(a, "INCR n", quorum.One, "3")
	c.advance(1000)
	c.lose(a, "n")
	c.heal(5000)
	if len(a.lost) > 0 {
		t.Fatal("still lost")
	}
	c.must(a, "INCR n", quorum.One, "2") // the others did not know more
	c.cut = nil
	c.advance(5000)
	c.must(a, "GET n", quorum.All, "4")
}

// TestLostTwice: two owners have lost the same rows. The third has them, and neither waits for the other for ever.
func TestLostTwice(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	for i := range 9 {
		c.must(c.replica(0), fmt.Sprintf("SET k%d v%d", i, i), quorum.All, "OK")
	}
	c.lose(c.replica(0), "k1", "k2", "k3", "k4")
	c.lose(c.replica(1), "k3", "k4", "k5")
	c.heal(8000)
	for i := range 2 {
		if m := c.replica(i); len(m.lost) != 0 {
			t.Errorf("owner %d: still lost: %v", i, m.lost)
		}
		for k := range 9 {
			c.must(c.replica(i), fmt.Sprint("GET k", k), quorum.One, fmt.Sprint("v", k))
		}
	}
}

// TestFetchPassesTheLostRowsOfItsSource: only the source has the rows, and has lost one in the middle.
func TestFetchPassesTheLostRowsOfItsSource(t *testing.T) {
	c := newTestCluster(t, 2, 2)
	for i := range 9 {
		c.must(c.replica(0), fmt.Sprintf("SET k%d v", i), quorum.All, "OK")
	}
	m := c.replica(0)
	m.lost = []object.Span{m.p.en.Place.Span()}
	c.lose(m)
	m.p.Lose(c.now, m.lost)
	c.drain(m)
	c.heal(1000)
	c.lose(c.replica(1), "k0")
	c.heal(8000)
	for i := 1; i < 9; i++ {
		c.must(m, fmt.Sprint("GET k", i), quorum.One, "v")
	}
}
