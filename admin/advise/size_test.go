package advise

import (
	"slices"
	"testing"
)

func TestFaultOfManyNodesIsCounted(t *testing.T) {
	f := usualFacts(99, 3, func(f *Facts) { each(f, func(i int, m *Member) { m.Alive = i%3 != 0 }) })
	var down []string
	for _, r := range Give(f, DefaultLimits()).Reasons {
		if r.Code == "down" {
			down = append(down, r.Text)
		}
	}
	if len(down) != 4 || down[3] != "30 more findings are of this kind" {
		t.Error(down)
	}
}

func TestLargeClusters(t *testing.T) {
	for _, c := range []struct {
		nodes, slots int
		fallbacks    string
		want         []string
	}{
		{11, 16, "all", nil},
		{12, 16, "all", []string{"fallbacks"}},
		{12, 0, "", nil}, // the facts of an older release
		{100, 16, "nearest", []string{"few-partitions"}},
		{100, 4, "nearest", nil},
	} {
		limits := DefaultLimits()
		limits.MinNodes = c.nodes
		var got []string
		for _, r := range Give(usualFacts(c.nodes, 3, func(f *Facts) { f.Slots, f.Fallbacks = c.slots, c.fallbacks }), limits).Reasons {
			if r.Code == "fallbacks" || r.Code == "few-partitions" {
				got = append(got, r.Code)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
