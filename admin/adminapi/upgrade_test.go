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
		{Upgrade{Old: []string{"id3", "id2"}}, "Nodes n2 and n3 run 0.8.\nNo node has upgrade.finish: manual"},
		{Upgrade{Old: []string{"id3"}, Manual: true}, "Node n3 runs 0.8.\nWhen you"},
		{Upgrade{Down: []string{"id2"}, Manual: true}, "The finish needs n2, which is down."},
		{Upgrade{Manual: true}, runFinish},
	} {
		p := ringOf(3)
		p.Upgrade = &c.upgrade
		h := Judge(p)
		text := strings.Join(h.Reasons, "\n")
		if !h.Settled() || !strings.Contains(text, c.says) || !strings.Contains(text, "XNACK") || h.Next != "" {
			t.Errorf("%+v: %+v", c.upgrade, h)
		}
	}
	if text := strings.Join(Judge(ringOf(3)).Reasons, "\n"); strings.Contains(text, "upgrade") {
		t.Errorf("a finished upgrade: %s", text)
	}
}
