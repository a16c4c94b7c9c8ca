package member

import (
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/member/gossip"
)

func TestDestinations(t *testing.T) {
	known := map[string]gossip.Member{
		"prod":    {State: gossip.Alive, Meta: gossip.Meta{Lineage: 1}},
		"dead":    {State: gossip.Dead, Meta: gossip.Meta{Lineage: 1}},
		"test":    {State: gossip.Suspect, Meta: gossip.Meta{Lineage: 2}},
		"waiting": {State: gossip.Alive, Meta: gossip.Meta{Lineage: 1, Waiting: true}},
		"founder": {State: gossip.Alive},
	}
	for name, c := range map[string]struct {
		nodes, seeds string
		chosen       uint64
		want         []uint64
	}{
		"merged gossip":               {"test prod", "prod", 0, []uint64{1}},
		"another cluster calls first": {"test", "", 0, nil},
		"the seed has no ring yet":    {"test founder", "founder", 0, nil},
		"the seed waits too":          {"test prod waiting", "waiting", 0, []uint64{1}},
		"the seed has died":           {"test dead", "dead", 1, []uint64{1}},
		"the seeds disagree":          {"prod test", "prod test", 1, []uint64{1, 2}},
		"the seed was recovered":      {"prod test waiting", "test waiting", 1, []uint64{2}},
		"a proxy":                     {"prod dead", "proxy", 0, []uint64{1}},
		"a proxy and merged gossip":   {"prod test", "proxy", 0, []uint64{1, 2}},
	} {
		var nodes []gossip.Member
		for at := range strings.FieldsSeq(c.nodes) {
			g := known[at]
			g.Gossip = at
			nodes = append(nodes, g)
		}
		if got := destinations(nodes, strings.Fields(c.seeds), c.chosen); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
