package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/rondokv/rondo/internal/admin/adminapi"
)

// The page is from commit c0c2524, which has no verdict, no names and no backlog.
func TestVerdictForOlderNode(t *testing.T) {
	const page = `{"state":"formed","epoch":1,"replicas":3,"partitions":16,"partitions_whole":16,"partitions_quorum":16,"stage":"stable","cleared":true,
"members":[{"id":"a","alive":true},{"id":"b","alive":true},{"id":"c","alive":true}],"copies":{"hinted":%d,"unchecked":16}}`
	var hinted atomic.Int64
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprintf(w, page, hinted.Load()) }))
	defer old.Close()
	for want, verdict := range []adminapi.Verdict{adminapi.Healthy, adminapi.Degraded} {
		hinted.Store(int64(want))
		code, out, errs := command(t, nil, "admin", "ring", "status", "--check", "--json", "--addr", old.Listener.Addr().String())
		var p adminapi.Ring
		if err := json.Unmarshal([]byte(out), &p); err != nil || code != want || p.Health.Verdict != verdict || len(p.Members) != 3 {
			t.Errorf("%d, %v\n%s%s", code, err, out, errs)
		}
	}
}
