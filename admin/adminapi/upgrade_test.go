package adminapi

import (
	"strings"
	"testing"
)

func TestUnfinishedUpgradeInStatus(t *testing.T) {
	for _, c := range []struct {
		upgrade Upgrade
		says    string
	}{
		{Upgrade{Old: []string{"id3", "id2"}}, "Nodes n2 and n3 run an earlier release.\nThe upgrade finishes by itself"},
		{Upgrade{Old: []string{"id3"}, Manual: true}, "Node n3 runs an earlier release.\nWhen you"},
		{Upgrade{Down: []string{"id2"}, Manual: true}, "The finish needs n2, which is down."},
		{Upgrade{Manual: true}, runFinish},
	} {
		p := ringOf(3)
		p.Upgrade = &c.upgrade
		h := Judge(p)
		text := strings.Join(h.Reasons, "\n")
		if !h.Settled() || !strings.Contains(text, c.says) || h.Next != "" {
			t.Errorf("%+v: %+v", c.upgrade, h)
		}
	}
	if text := strings.Join(Judge(ringOf(3)).Reasons, "\n"); strings.Contains(text, "upgrade") {
		t.Errorf("a finished upgrade: %s", text)
	}
}

// A rolling restart that waits for a healthy cluster must stop, and the operator must learn the way out.
func TestMemberOfAnEarlierReleaseInStatus(t *testing.T) {
	p := ringOf(3)
	p.Members[2].Alive = false
	p.Members[2].Mismatch = MismatchRelease
	h := Judge(p)
	if h.Settled() || !strings.Contains(h.Next, "restart all nodes with this release") {
		t.Errorf("%+v", h)
	}
}
