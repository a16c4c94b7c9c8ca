package dynamo

import (
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/local"
)

// TestNoRoundAlone: a ring may shrink to one node, which then begins no rounds.
func TestNoRoundAlone(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		s, err := newStage(nodes, nodes, nil, local.Limits{})
		if err != nil {
			t.Fatal(err)
		}
		p := s.nodes[0].p
		s.step(s.nodes[0], "begins a round", func(p *Partition) { p.BeginRound(s.now) })
		if got, want := p.Round(), nodes > 1; got != want {
			t.Errorf("%d nodes: a round runs: %t", nodes, got)
		}
	}
}
