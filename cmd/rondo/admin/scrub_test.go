package admin

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/maintain"
)

// TestScrubAlone: a node that is alone scrubs its files when it is asked to, and says how it went.
func TestScrubAlone(t *testing.T) {
	t.Parallel()
	admin := startEmbedded(t, map[string]string{"scrub.interval": "off"}).AdminAddr()
	code, out, errs := command(t, nil, "admin", "scrub", "--watch", "--addr", admin)
	if code != 0 || !strings.HasSuffix(out, "nothing is damaged\n") {
		t.Fatalf("%d: %s%s", code, out, errs)
	}
	body, err := adminapi.Client{Addr: admin}.Get(t.Context(), "/admin/scrub")
	if err != nil {
		t.Fatal(err)
	}
	var p adminapi.ScrubStatus
	if err := json.Unmarshal(body, &p); err != nil || len(p.Nodes) != 1 || p.Nodes[0].Passes != 1 || p.Nodes[0].Running {
		t.Errorf("%s, %v", body, err)
	}
}

func TestScrubText(t *testing.T) {
	for _, c := range []struct {
		s    maintain.Scrub
		want string
	}{
		{maintain.Scrub{}, "nothing is damaged"},
		{maintain.Scrub{Running: true, Done: 1 << 20, All: 2 << 20}, "[###############...............] 1.0 MiB of 2.0 MiB"},
		{maintain.Scrub{Running: true}, "[..............................] 0 B of 0 B"},
		{maintain.Scrub{Lost: 4, Damaged: 1}, "damaged rows of 4 partitions are being fetched, damaged rows in 1 places, which no other node can send now"},
		{maintain.Scrub{Healed: 2}, "nothing is damaged, 2 replaced since the start"},
	} {
		if got := scrubText(&adminapi.NodeScrub{Scrub: c.s}); got != c.want {
			t.Errorf("%+v: %q, want %q", c.s, got, c.want)
		}
	}
}
