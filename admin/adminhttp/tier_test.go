package adminhttp

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/tier"
)

func TestRecallNeedsSpaceAboveTheReserve(t *testing.T) {
	for _, c := range []struct {
		remote, free, reserve int64
		fits                  bool
	}{{70, 100, 30, true}, {71, 100, 30, false}, {0, 10, 30, true}, {71, 0, -1, true}} {
		if err := checkRecallSpace(c.remote, engine.Metrics{DiskFreeBytes: c.free, DiskReserve: c.reserve}); (err == nil) != c.fits {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestStateOfATier(t *testing.T) {
	fault := errors.New("fault")
	for want, s := range map[adminapi.TierState]tier.Status{
		adminapi.TierOn:          {},
		adminapi.TierRecalling:   {Recalling: true},
		adminapi.TierStuck:       {Recalling: true, Problem: fault},
		adminapi.TierUnreachable: {Recalling: true, Outage: fault},
		adminapi.TierReleased:    {Recalling: true, Released: true, Outage: fault},
	} {
		if got, _ := sampleTier(s); got.State != want {
			t.Errorf("%+v is %s, want %s", s, got.State, want)
		}
	}
}

func TestRecallOnANodeWithoutARing(t *testing.T) {
	r := newRig(t, "")
	r.api.node.Description.Name = "db1"
	for node, want := range map[string]string{"": `"state": "off"`, "db1": `"state": "off"`, "db2": "leave the name out"} {
		w := r.send(visit{from: loopback}, http.MethodPost, adminapi.TierRecallPath, adminapi.TierRequest{Node: node})
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("node %q: %s", node, w.Body)
		}
	}
}
