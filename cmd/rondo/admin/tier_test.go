package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

// tiersOf makes the nodes n0, n1 and so on from their states. The state "refusing" stands for a node that has refused the request.
func tiersOf(states string) (nodes []adminapi.NodeTier) {
	for i, state := range strings.Fields(states) {
		n := adminapi.NodeTier{Node: fmt.Sprint("n", i), Tier: adminapi.Tier{State: adminapi.TierState(state)}}
		switch n.State {
		case "refusing":
			n.State, n.Refusal = adminapi.TierOn, "a small disk"
		case adminapi.TierRecalling, adminapi.TierUnreachable, adminapi.TierStuck:
			n.Recalling, n.RemoteBytes, n.Cause = true, 1<<30, "the cause"
		}
		nodes = append(nodes, n)
	}
	return nodes
}

func TestRecallEndsWithItsResult(t *testing.T) {
	for name, c := range map[string]struct {
		replies string // the last reply is repeated
		one     bool
		queries int
		fault   string
	}{
		"done":             {replies: "recalling recalling off, released recalling off, released released off", queries: 3},
		"a second run":     {replies: "released released", queries: 1},
		"one node":         {replies: "recalling, released tiering unknown", one: true, queries: 2},
		"a short outage":   {replies: "recalling, unreachable, unknown, released", queries: 4},
		"a long outage":    {replies: "unreachable, recalling, unreachable", queries: 2 + recallPatience, fault: "n0 cannot reach its tier, and keeps trying: the cause"},
		"a disk fills":     {replies: "stuck", queries: recallPatience, fault: "the cause"},
		"a small disk":     {replies: "refusing recalling, tiering released", queries: 2, fault: "n0 refused the command: a small disk"},
		"a node is down":   {replies: "released unknown", queries: recallPatience, fault: "n1 does not answer"},
		"a node returns":   {replies: "released unknown, released tiering", queries: 2, fault: "n1 is not recalling"},
		"a node joins":     {replies: "recalling, released tiering", queries: 2, fault: "n1 is not recalling"},
		"the node is gone": {replies: "recalling,", one: true, queries: 2, fault: "no longer a member"},
	} {
		replies := strings.Split(c.replies, ",")
		watch := newRecallWatch(tiersOf(replies[0]), !c.one)
		step, queries := recallStep{}, 0
		for ; !step.over && queries < 100; queries++ {
			step = watch.observe(tiersOf(replies[min(queries, len(replies)-1)]))
		}
		_, err := step.result()
		if queries != c.queries || (err != nil) != (c.fault != "") || !strings.Contains(fmt.Sprint(err), c.fault) {
			t.Errorf("%s: %v after %d queries; want %q after %d", name, err, queries, c.fault, c.queries)
		}
	}
}

func TestRecallCountsTheBytesOfASilentNode(t *testing.T) {
	watch := newRecallWatch(nil, true)
	watch.observe(tiersOf("recalling recalling"))
	if got := watch.observe(tiersOf("released unknown")).progress(); !strings.HasSuffix(got, " 50%, 1.0 GiB left, 1 of 2 nodes done") {
		t.Error(got)
	}
}

func TestTierText(t *testing.T) {
	nodes := tiersOf("off unreachable")
	nodes[1].CacheHits, nodes[1].CacheMisses, nodes[1].Gets = 3, 1, 7
	got := strings.Join(strings.Fields(tierText(nodes, false)), " ")
	for _, want := range []string{"n0 - off - - - - - - - n1", "1.0 GiB 75.0% 7 0 0", "n1 cannot reach its tier"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in %q", want, got)
		}
	}
}
