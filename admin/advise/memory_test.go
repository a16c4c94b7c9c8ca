package advise

import (
	"slices"
	"strings"
	"testing"
)

func TestMemoryForKeys(t *testing.T) {
	for name, c := range map[string]struct {
		keys, need   uint64 // of each node, which has 1 GiB for filters and indexes
		action, want string
	}{
		"few keys":        {1000, 2000, Remove, ""},
		"an older node":   {1e9, 0, Remove, ""},
		"plenty is left":  {1e8, gib / 5, Remove, "memory-fits: the 100000000 keys of node 10.0.0.1:6379 need 205 MiB"},
		"five are needed": {3e8, gib * 7 / 10, Keep, "memory-fits: "},
		"filters do not fit": {1e9, 2 * gib, Keep, "memory: the 1000000000 keys of node 10.0.0.1:6379 need 2.0 GiB for filters and indexes, " +
			"and the node has 1.0 GiB for them. These keys need 15 GiB of memory with the default settings, or cache.blocks of 3.8 GiB. On 5 nodes,"},
	} {
		a := Give(usualFacts(5, 3, func(f *Facts) {
			each(f, func(_ int, m *Member) { m.Keys, m.IndexBytes, m.IndexLimitBytes = c.keys, c.need, gib })
		}), DefaultLimits())
		got := ""
		if i := slices.IndexFunc(a.Reasons, func(r Reason) bool { return strings.HasPrefix(r.Code, "memory") }); i >= 0 {
			got = a.Reasons[i].Code + ": " + a.Reasons[i].Text
		}
		if a.Action != c.action || !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %s, %s", name, a.Action, got)
		}
	}
}
