package advise

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster"
)

// tieredFacts returns four nodes that each have 70 GiB on a disk of 100 GiB, and 530 GiB in the tier.
func tieredFacts(change func(i int, m *Member)) Facts {
	return usualFacts(4, 3, func(f *Facts) {
		each(f, func(i int, m *Member) {
			stores(m, 70)
			m.Tier = cluster.TierUsage{LimitBytes: 69 * gib, LocalBytes: 69 * gib, RemoteBytes: 530 * gib, CacheHits: 3, CacheMisses: 1, Requests: 42}
			change(i, m)
		})
	})
}

func TestDiskForecastWithATier(t *testing.T) {
	for name, c := range map[string]struct {
		change       func(i int, m *Member)
		use          float64 // of the fullest disk after a loss
		action, code string
	}{
		"the tier takes the data of a lost node": {func(int, *Member) {}, 0.7, Keep, "fits"},
		"a silent node is like the other nodes": {func(i int, m *Member) {
			if i == 0 {
				m.Silent, m.Usage = "timed out", cluster.Usage{}
			}
		}, 0.7, Keep, "silent"},
		"a recall needs disks for all data": {func(_ int, m *Member) { m.Tier.LimitBytes = 0 }, 8, Add, "disk"},
		"the limit is too high":             {func(_ int, m *Member) { m.Tier.LimitBytes = 89 * gib }, 0.9, Add, "tier-limit"},
		"tables do not move out":            {func(_ int, m *Member) { m.Tier.LimitBytes = 9 * gib }, 0.9, Add, "disk"},
		"stubs outgrow the limit":           {func(_ int, m *Member) { m.Tier.RemoteBytes = 5930 * gib }, 0.97, Add, "disk"},
		"no node is removed in an outage": {func(_ int, m *Member) {
			stores(m, 10)
			m.Tier.LimitBytes, m.Tier.LocalBytes, m.Tier.Faulty = 10*gib, 10*gib, 1
		}, 0.1, Keep, "tier-fault"},
	} {
		a := Give(tieredFacts(c.change), DefaultLimits())
		use := 1 - *a.DiskHeadroom
		if math.Abs(use-c.use) > 0.005 || a.Action != c.action || !slices.ContainsFunc(a.Reasons, func(r Reason) bool { return r.Code == c.code }) {
			t.Errorf("%s: disk use %.3f, %s, %v; want %g, %s, %s", name, use, a.Action, a.Reasons, c.use, c.action, c.code)
		}
	}
}

func TestNewNodesAreAssumedToHaveATier(t *testing.T) {
	l := DefaultLimits()
	l.MinNodes = 5
	if a := Give(tieredFacts(func(int, *Member) {}), l); a.Wanted != 5 {
		t.Errorf("%+v", a)
	}
}

func TestTableOfTiers(t *testing.T) {
	text := func(f Facts) string {
		var b strings.Builder
		if err := f.Write(&b); err != nil {
			t.Fatal(err)
		}
		return strings.Join(strings.Fields(b.String()), " ")
	}
	if got := text(tieredFacts(func(int, *Member) {})); !strings.HasSuffix(got, "69 GiB 530 GiB 75 % 42") {
		t.Error(got)
	}
	if got := text(usualFacts(3, 3, nil)); strings.Contains(got, "tier") {
		t.Error(got)
	}
}
