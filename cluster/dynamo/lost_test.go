package dynamo

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/datatype/object"
)

// lose takes the rows of some keys from a node's store.
func (s scene) lose(a *actor, names ...string) {
	var spans []object.Span
	for _, name := range names {
		key := object.AppendRowKey(nil, object.Secret{K0: 1, K1: 2}, 0, object.KeyRef{Name: []byte(name)}, nil)
		spans = append(spans, object.Span{Lo: key, Hi: object.KeyEnd(key)})
	}
	s.loseSpans(a, spans...)
}

func (s scene) loseSpans(a *actor, spans ...object.Span) {
	a.lose(spans)
	s.step(a, "has lost rows", func(p *Partition) { p.Lose(s.now, spans) })
}

// heal lets the nodes copy until a time has passed.
func (s scene) heal(ms int) {
	for range ms / 10 {
		s.forward(10 * timing.Millisecond)
		s.mends()
	}
}

// fill sets the keys k0, k1 ... to v0, v1 ... on all replicas.
func (s scene) fill(keys int) {
	for i := range keys {
		s.must(s.nodes[0], fmt.Sprintf("SET k%d v%d ALL", i, i), "OK")
	}
}

// TestLostRowsComeBack: an owner that has lost rows never answers or acks by them, goes on serving the others, and has them again in the end.
func TestLostRowsComeBack(t *testing.T) {
	for at := range 3 {
		t.Run(fmt.Sprint("owner ", at), func(t *testing.T) {
			s := newScene(t, 3, 3)
			a := s.nodes[at]
			s.fill(20)
			s.lose(a, "k3", "k4")
			for _, level := range []string{"ONE", "QUORUM"} {
				for i := range 20 {
					s.must(a, fmt.Sprintf("GET k%d %s", i, level), fmt.Sprint("v", i))
				}
			}
			s.must(a, "APPEND k3 x", "v3x")
			if s.finish(a, "SET k4 w ALL").r.Err == nil {
				t.Error("acked at ALL though an owner cannot store it")
			}
			s.step(a, "begins a round", func(p *Partition) { p.BeginRound(s.now) })
			if a.p.Round() {
				t.Error("a round began while rows are lost")
			}
			s.heal(5000)
			if len(a.lost) != 0 || a.p.en.Lost.Any() {
				t.Fatalf("still lost: %v", a.lost)
			}
			s.do("split a | b | c")
			s.must(a, "GET k3 ONE", "v3x")
			s.must(a, "GET k4 ONE", "w")
		})
	}
}

// TestLostRowsNeedAllOwners: what only one of the others holds is found, so the search waits for it.
func TestLostRowsNeedAllOwners(t *testing.T) {
	s := newScene(t, 3, 3)
	a := s.nodes[0]
	s.do("down c", "a: SET k v", "expect #1 OK", "advance 2s")
	s.lose(a, "k")
	s.heal(4000)
	if len(a.lost) == 0 {
		t.Fatal("regained without one of the owners")
	}
	s.do("cut hint", "down b", "up c")
	if p := s.finish(a, "GET k"); p.r.Err == nil {
		t.Errorf("answered %q while the only owner that has it is down", p.result)
	}
	s.do("up b")
	s.heal(4000)
	if len(a.lost) != 0 {
		t.Fatalf("still lost: %v", a.lost)
	}
	s.do("down b")
	s.must(a, "GET k", "v")
}

// TestLostCount: increments that only this node had, and that the others get later, are not mixed up with those that it makes after it has lost the row:
// which total it went on with is gone with it.
func TestLostCount(t *testing.T) {
	s := newScene(t, 3, 3)
	a := s.nodes[0]
	s.must(a, "INCR n ALL", "1")
	s.do("cut write a->", "cut write-back a->", "cut repair a->", "cut hint a->", "cut hand-over a->")
	s.must(a, "INCR n ONE", "2")
	s.must(a, "INCR n ONE", "3")
	s.do("advance 1s")
	s.lose(a, "n")
	s.heal(5000)
	if len(a.lost) > 0 {
		t.Fatal("still lost")
	}
	s.must(a, "INCR n ONE", "2") // the others did not know more
	s.do("heal", "advance 5s")
	s.must(a, "GET n ALL", "4")
}

// TestLostTwice: two owners have lost the same rows. The third has them, and neither waits for the other for ever.
func TestLostTwice(t *testing.T) {
	s := newScene(t, 3, 3)
	s.fill(9)
	s.lose(s.nodes[0], "k1", "k2", "k3", "k4")
	s.lose(s.nodes[1], "k3", "k4", "k5")
	s.heal(8000)
	for _, a := range s.nodes[:2] {
		if len(a.lost) != 0 {
			t.Errorf("%s: still lost: %v", a.name, a.lost)
		}
		for k := range 9 {
			s.must(a, fmt.Sprintf("GET k%d ONE", k), fmt.Sprint("v", k))
		}
	}
}

// TestFetchPassesTheLostRowsOfItsSource: only the source has the rows, and has lost one in the middle.
func TestFetchPassesTheLostRowsOfItsSource(t *testing.T) {
	s := newScene(t, 2, 2)
	a := s.nodes[0]
	s.fill(9)
	s.loseSpans(a, a.p.en.Place.Span())
	s.lose(s.nodes[1], "k0")
	s.do("cut fetch b->") // or b would give up its row before a asks
	s.heal(8000)
	if len(a.lost) != 0 || len(s.nodes[1].lost) == 0 {
		t.Fatalf("a has lost %v, and its source %v", a.lost, s.nodes[1].lost)
	}
	for i := 1; i < 9; i++ {
		s.must(a, fmt.Sprintf("GET k%d ONE", i), fmt.Sprint("v", i))
	}
}

// TestFetchesPassEachOthersLostRows: each of two owners has lost a key in the middle of what the other needs. Neither can heal first, so each must send
// the rows behind its lost key.
func TestFetchesPassEachOthersLostRows(t *testing.T) {
	s := newScene(t, 3, 3)
	s.fill(9)
	var keys [][]byte
	s.nodes[0].stored(object.SpaceData, func(_ object.NodeID, k object.RowKey, _ []byte) {
		keys = append(keys, object.AppendRowKey(nil, object.Secret{K0: 1, K1: 2}, 0, k.Ref, nil))
	})
	span := func(first, last int) object.Span { return object.Span{Lo: keys[first], Hi: object.KeyEnd(keys[last])} }
	s.loseSpans(s.nodes[0], span(0, 2), span(6, 6))
	s.loseSpans(s.nodes[1], span(1, 1), span(5, 7))
	s.heal(8000)
	for _, a := range s.nodes[:2] {
		if len(a.lost) != 0 || a.storedRows() != len(keys) {
			t.Errorf("%s has %d of %d rows, and has still lost %v", a.name, a.storedRows(), len(keys), a.lost)
		}
	}
}
