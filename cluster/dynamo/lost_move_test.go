package dynamo

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

// TestLossLosesNothing is TestMovesLoseNothing with owners that lose rows, one at a time: what a majority had acked is still there, and no read goes
// back.
func TestLossLosesNothing(t *testing.T) {
	seeds := testseed.Size(300, 8)
	losses, regained := 0, 0
	for seed := range testseed.Range(seeds) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			s, err := newStageOf("cluster nodes=7 replicas=3 repair-one-in=16")
			if err != nil {
				t.Fatal(err)
			}
			m := &mover7{chaos: chaos{s: s, r: rand.New(rand.NewPCG(seed, 23)), t: t}, t: t, list: "abc", shown: map[string]int{}, maybe: map[string]map[int]bool{}, copied: map[string]bool{}, losing: true}
			defer func() {
				if t.Failed() {
					t.Log(m.history())
				}
			}()
			for range 400 {
				if m.r.IntN(20) == 0 {
					losses += m.lose()
				}
				m.act()
			}
			if err := s.settle(); err != nil {
				t.Fatal(err)
			}
			for range 100 {
				s.forward(100 * timing.Millisecond)
				s.mends()
			}
			for _, a := range s.nodes {
				if len(a.lost) > 0 {
					t.Errorf("%s has not regained what it has lost", a.name)
				}
				regained += a.regained
			}
			for key := range 3 {
				m.read(fmt.Sprint("r", key))
			}
		})
	}
	t.Logf("%d losses, %d were healed", losses, regained)
	if losses < seeds || regained < losses*3/4 {
		t.Error("too few losses to show anything")
	}
}

// lose takes rows from a node, unless another one has not regained what it had lost. It returns how many nodes lost rows.
func (m *mover7) lose() int {
	if slices.ContainsFunc(m.s.nodes, func(a *actor) bool { return len(a.lost) > 0 }) {
		return 0
	}
	a := m.s.nodes[m.r.IntN(len(m.s.nodes))]
	if a.p == nil || a.p.en.Place.Self < 0 {
		return 0
	}
	var spans []object.Span
	for _, key := range []string{"r0", "r1", "r2", "h"} {
		if m.r.IntN(2) == 0 {
			row := object.AppendRowKey(nil, object.Secret{K0: 1, K1: 2}, 0, object.KeyRef{Name: []byte(key)}, nil)
			spans = append(spans, object.Span{Lo: row, Hi: object.KeyEnd(row)})
		}
	}
	if len(spans) == 0 {
		return 0
	}
	m.last = append(m.last, fmt.Sprintf("%s loses %d keys", a.name, len(spans)))
	a.lose(spans)
	m.s.step(a, "has lost rows", func(p *Partition) { p.Lose(m.s.now, a.lost) })
	m.last = append(m.last, strings.TrimSpace(m.s.out.String()))
	m.s.out.Reset()
	return 1
}

// lose removes the rows of some spans for good.
func (a *actor) lose(spans []object.Span) {
	a.lost = object.JoinSpans(append(a.lost, spans...))
	for _, s := range spans {
		if _, err := a.store.DropRange(s.Lo, s.Hi, nil); err != nil {
			panic(err)
		}
	}
	if err := a.store.Sync(); err != nil {
		panic(err)
	}
}

func (a *actor) misses(in object.Span) bool {
	return !a.left && slices.ContainsFunc(a.lost, func(s object.Span) bool { _, some := s.Clip(in); return some })
}

// regain takes note of what the core has found again.
func (a *actor) regain() {
	for _, found := range a.p.Regained() {
		var left []object.Span
		for _, l := range a.lost {
			left = append(left, l.Without(found)...)
		}
		if a.lost = left; len(left) == 0 {
			a.regained++
		}
	}
}

// goesOn takes a node a step further in what it copies or removes.
func (s *stage) goesOn(a *actor, what string) {
	s.step(a, what, func(p *Partition) {
		a.left = p.Transfer().Left
		p.Move(s.now)
		a.left = false
	})
}
