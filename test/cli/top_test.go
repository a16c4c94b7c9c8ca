//go:build blackbox

package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
)

// topSample is the tested part of the output of rondo admin top --json.
type topSample struct {
	Nodes    []topNode            `json:"nodes"`
	Users    []adminapi.UserRates `json:"users"`
	Activity *adminapi.Activity   `json:"activity"`
}

type topNode struct {
	Rates *adminapi.Rates     `json:"rates"`
	Stats *adminapi.NodeStats `json:"stats"`
}

// statusOf returns the status of a request for the activity without a password.
func statusOf(t *testing.T, admin, host string, header bool) int {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+admin+"/admin/activity", nil)
	if err != nil {
		t.Fatal(err)
	}
	if req.Host = host; header {
		req.Header.Set(adminapi.Header, "1")
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = res.Body.Close() // only the status matters
	return res.StatusCode
}

func TestTopOfARing(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 3, 3, "--repair.interval", "off")
	admin := c.Nodes[0].Admin
	if got := [...]int{statusOf(t, admin, admin, true), statusOf(t, admin, admin, false), statusOf(t, admin, "page.example", true)}; got != [...]int{200, 403, 403} {
		t.Errorf("activity with the header, without it, and for a foreign name: %v", got)
	}
	const stored = 50_000 // bytes, which stay in the store's open log
	say(t, c.Nodes[0].Forward, "SET large "+strings.Repeat("x", stored))
	for _, n := range c.Nodes {
		say(t, n.Forward, "CONFIG SET slowlog-log-slower-than 0") // each node has its own value
	}
	say(t, c.Nodes[0].Forward, "CONFIG SET requirepass secret")

	// Each node has a client of the same binary key.
	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan struct{})
	defer func() { stop(); <-stopped }()
	go func() {
		defer close(stopped)
		for i := 0; ctx.Err() == nil; i++ {
			sayAll(t, c.Nodes[i%3].Forward, "AUTH secret\r\nSELECT 2\r\nINCR \"hot\\x1b\\xff\"\r\nGET \"hot\\x1b\\xff\"")
		}
	}()
	eventually(t, func() error {
		var s topSample
		out := c.mustAdmin(t, 0, "top", "--once", "--json", "--password", "secret")
		if err := json.Unmarshal([]byte(out), &s); err != nil || s.Activity == nil || len(s.Nodes) != 3 || len(s.Users) != 1 {
			return fmt.Errorf("not a whole sample: %s", out)
		}
		hot, slowAt := s.Activity.HotKeys, map[string]bool{}
		for _, e := range s.Activity.Slow {
			slowAt[e.Node] = true
		}
		idle := slices.ContainsFunc(s.Nodes, func(n topNode) bool {
			return n.Rates == nil || n.Rates.Commands == 0 || n.Rates.P99Ms == 0 || n.Stats.Keys != 2 || n.Stats.DiskBytes < stored
		})
		if idle || len(slowAt) != 3 || len(hot) == 0 || string(hot[0].Key) != "hot\x1b\xff" || hot[0].DB != 2 || hot[0].WritesPerSecond == 0 || strings.Contains(out, "secret") {
			return fmt.Errorf("unexpected sample: %s", out)
		}
		return nil
	})
	stop()
	<-stopped

	c.kill(t, 0, 2)
	out := c.mustAdmin(t, 0, "top", "--once")
	if !regexp.MustCompile(`(?s)DEGRADED.*node2 +up +\d.*node3 +(DOWN|SUSPECT) +- .*not shown: .*--password`).MatchString(out) || strings.Contains(out, `hot\x1b`) {
		t.Errorf("without the password, and with a dead node:\n%s", out)
	}
	out = c.mustAdmin(t, 0, "usage", "--password", "secret")
	if !regexp.MustCompile(`(?s)0 +1 +49 KiB +\(all keys\)\n +2 +1 .*string +large\n.*"hot\\x1b\\xff".*Measured \d+s ago`).MatchString(out) {
		t.Errorf("usage with a dead node:\n%s", out)
	}
	c.refused(t, 0, "--password", "usage")
	client := adminapi.Client{Addr: admin, Password: "wrong"}
	if stats, err := client.Stats(t.Context()); err != nil || len(stats.Nodes) != 2 || len(stats.Missing) != 1 {
		t.Errorf("stats with a dead node: %v, %+v", err, stats)
	}
	if _, err := client.Activity(t.Context()); err == nil {
		t.Error("a wrong password shows the activity")
	}
	c.refused(t, 0, "expected at least 1s", "top", "--interval", time.Millisecond.String())
}
