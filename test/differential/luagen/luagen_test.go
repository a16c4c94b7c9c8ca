package luagen

import (
	"strings"
	"testing"
)

func TestSeedDecidesTheProgram(t *testing.T) {
	used := New()
	for seed := range uint64(20) {
		if used.Program(seed).Source() != New().Program(seed).Source() || used.Mutant(seed).Source() != New().Mutant(seed).Source() {
			t.Errorf("seed %d gives two programs", seed)
		}
	}
}

// TestEveryRuleIsUsed finds a rule that a change of the grammar has cut off.
func TestEveryRuleIsUsed(t *testing.T) {
	g := New()
	used := map[string]bool{}
	for seed := range uint64(500) {
		g.Program(seed).body.walk(func(n *node) { used[n.symbol] = true })
	}
	for symbol := range g.rules {
		if !used[symbol] {
			t.Errorf("no program uses %s", symbol)
		}
	}
}

func TestShrinkKeepsOnlyWhatFails(t *testing.T) {
	g, before, after := New(), 0, 0
	fails := func(source string) bool { return strings.Contains(source, "elseif") }
	for seed := range uint64(100) {
		p := g.Program(seed)
		if !fails(p.Source()) {
			continue
		}
		before += len(p.Body())
		p.Shrink(1000, fails)
		after += len(p.Body())
		if !fails(p.Source()) {
			t.Errorf("seed %d no longer fails:\n%s", seed, p.Body())
		}
	}
	if before == 0 || after > before/5 {
		t.Errorf("%d bytes were shrunk to %d", before, after)
	}
}
