package dev

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

func TestAwaitHealthyExplainsAvoidedNodeOnce(t *testing.T) {
	avoided := adminapi.Member{Doubt: "flapping"}
	avoided.Name = "node3"
	var requests atomic.Int32
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		ring := adminapi.Ring{Health: adminapi.Health{Verdict: adminapi.Healthy}}
		if requests.Add(1) <= 3 {
			ring = adminapi.Ring{Health: adminapi.Health{Verdict: adminapi.Degraded}, Members: []adminapi.Member{avoided}}
		}
		if err := json.NewEncoder(w).Encode(ring); err != nil {
			t.Error(err)
		}
	}))
	defer admin.Close()
	var screen strings.Builder
	s := supervisor{messages: &screen}
	if err := s.awaitHealthy(t.Context(), []Node{{Admin: admin.Listener.Addr().String()}}); err != nil {
		t.Fatal(err)
	}
	const want = "node3 has failed several times, so the cluster avoids it for up to 120 seconds. Waiting ...\n"
	if screen.String() != want {
		t.Errorf("got %q, want %q", screen.String(), want)
	}
}
