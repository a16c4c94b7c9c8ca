package admin

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/ring/epoch"
)

func TestRefusalText(t *testing.T) {
	got := refusalText("remove", adminapi.ChangeReply{Code: epoch.CodeLoss.String(), Text: "why"})
	if !strings.Contains(got, "data may be lost: why\n") || !strings.Contains(got, "--accept-data-loss") {
		t.Errorf("%q", got)
	}
	// Every refusal of every order says what to do next.
	for _, action := range []string{"plan", "commit", "abort", "leave", "remove", "replace", "forget", "recover", "rebalance"} {
		for code := epoch.CodeRefused; code < epoch.CodeElsewhere; code++ {
			if next := nextStep(action, code.String()); !strings.Contains(next, "rondo admin ") && !strings.Contains(next, "--") {
				t.Errorf("%s, %v: %q", action, code, next)
			}
		}
		if text := doneText(adminapi.Change{Action: action}, adminapi.ChangeReply{Epoch: 7}); !strings.HasPrefix(text, action+": ") || strings.Contains(text, "it is carried out") && action != "plan" {
			t.Errorf("%s: %q", action, text)
		}
	}
}

func TestLeaveWarnsOfTooFewNodes(t *testing.T) {
	for _, c := range []struct {
		members, replicas int
		want              string
	}{{4, 3, ""}, {2, 1, ""}, {3, 3, "QUORUM fails"}, {2, 3, "one replica instead of 3"}, {5, 5, "4 replicas instead of 5"}} {
		p := adminapi.Ring{Configured: c.replicas, Members: make([]adminapi.Member, c.members)}
		p.Members[0].ID = "a"
		p.Members = append(p.Members, adminapi.Member{ID: "b", Leaving: true})
		if got := shrinkText(&p, "a"); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("one of %d nodes leaves, with %d replicas: %q", c.members, c.replicas, got)
		}
	}
}

func TestPlanNamesTheSettingsThatItChanges(t *testing.T) {
	for want, x := range map[string]adminapi.Change{
		"fallbacks: nearest.":          {Fallbacks: "nearest"},
		"fallbacks: all.":              {Fallbacks: "all"},
		"replicas: 5":                  {Replicas: 5},
		"replicas in datacenter eu: 2": {PerDC: map[string]int{"eu": 2}},
		"weight of db1: 4":             {Weights: []adminapi.Weight{{Node: "db1", Weight: 4}}},
	} {
		if got := planText(x, &adminapi.ChangeReply{Figures: &adminapi.Plan{}}); !strings.Contains(got, "\n"+want) {
			t.Errorf("%q is missing in:\n%s", want, got)
		}
	}
}
