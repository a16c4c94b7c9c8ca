package adminapi

import (
	"strings"
	"testing"
)

func TestUnfinishedUpgradeInStatus(t *testing.T) {
	for _, c := range []struct {
		upgrade    Upgrade
		says, next string
	}{
		{Upgrade{Old: []string{"id3", "id2"}}, "Upgrade or remove n2 and n3, which still run 0.8.", ""},
		{Upgrade{Old: []string{"id3"}, Holding: []string{"id1"}}, "manual on n1. Upgrade or remove n3, which still runs 0.8.", ""},
		{Upgrade{Down: []string{"id2"}, Holding: []string{"id1"}}, "Start or remove n2, which is down.", ""},
		{Upgrade{Holding: []string{"id1", "id2"}}, "upgrade.finish is manual on n1 and n2.", runFinish},
	} {
		p := ringOf(3)
		p.Upgrade = &c.upgrade
		h := Judge(p)
		text := strings.Join(h.Reasons, "\n")
		if !h.Settled() || !strings.Contains(text, c.says) || !strings.Contains(text, "XNACK") || (h.Next == "") != (c.next == "") || !strings.HasSuffix(h.Next, c.next) {
			t.Errorf("%+v: %+v", c.upgrade, h)
		}
	}
	if text := strings.Join(Judge(ringOf(3)).Reasons, "\n"); strings.Contains(text, "upgrade") {
		t.Errorf("a finished upgrade: %s", text)
	}
}
