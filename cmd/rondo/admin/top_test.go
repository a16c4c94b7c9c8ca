package admin

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/rondokv/rondo/admin/adminapi"
)

func TestTopFitsAnyScreenAndShowsNoControlCharacters(t *testing.T) {
	nasty := adminapi.Text("a\x1b[2J\r\n\x9b\u202e" + strings.Repeat("x", 100))
	s := topSample{
		Health:   adminapi.Health{Verdict: adminapi.Degraded, Reasons: []string{"Node \x1b[31m is down."}, Next: "Wait: rondo admin ring wait --healthy"},
		Activity: new(adminapi.Activity),
	}
	for i := range 40 {
		n := topNode{ID: fmt.Sprint(i), Name: fmt.Sprint("node", i), State: "up", Rates: &adminapi.Rates{Commands: float64(1000 * i), P99Ms: 1.5}, Stats: new(adminapi.NodeStats)}
		s.Nodes = append(s.Nodes, n)
		s.Users = append(s.Users, adminapi.UserRates{Name: nasty, Commands: 500, Scripted: 400, BytesIn: 2048, Busy: 1.5})
		s.Activity.HotKeys = append(s.Activity.HotKeys, adminapi.HotKey{Key: nasty, KeyBytes: 500})
		s.Activity.Slow = append(s.Activity.Slow, adminapi.SlowCommand{Node: n.ID, User: adminapi.Text("shop"), DB: 3, ClientName: nasty, Args: []adminapi.Text{nasty, nasty, nil}})
	}
	s.Nodes[20] = topNode{Name: "node20", State: "DOWN"}
	s.Nodes[1].Stats = nil
	s.Nodes[0].Rates = nil
	s.Activity.Slow[1].Args = []adminapi.Text{adminapi.Text("MSET"), adminapi.Text("k")}
	s.Activity.Slow[1].OmittedBytes = []int{0, 7}
	s.Activity.Slow[1].OmittedArgs, s.Activity.Slow[1].Partitions = 9, 3
	s.Nodes[2].Stats.Admission, s.Nodes[3].Stats.Admission = &adminapi.Admission{WaitMs: 2500}, new(adminapi.Admission)
	for _, x := range []struct {
		screen
		want []string
	}{
		{screen{}, []string{`node0 `, `P50`, `is slow`, `"a\\x1b\[2J\\r\\n\\x9b\\xe2\\x80\\xaex+"\.\.\. \(500 bytes\)`, `total +760000 `}},
		{screen{}, []string{` WAIT\n`, `node2 .* 2.5s\n`, `node3 .* 0\n`, `node4 .* -\n`}},
		{screen{}, []string{`USER +CMD/S.*\na\\x1b.* 500 +400 +2.0K +0K +1.50\n`, `SLOW COMMAND\n.*node0 +shop +3 `}},
		{screen{}, []string{`No rates from node0 yet`, `MSET k\.\.\. \(7 more bytes\) \.\.\. \(9 more arguments\)  \(partitions: 3\)\n`}},
		{screen{79, 23}, []string{`node20 +DOWN`, `node39 +up +39000 `, `more nodes`, `total +760000 `, `HOT KEY`, `SLOW COMMAND\n.*node0`}},
		{screen{40, 60}, []string{`CMD/S +P99`, `~1.50ms`, `--addr x`}},
		{screen{1, 1}, nil},
	} {
		lines := x.draw(&s, " --addr x")
		text := strings.Join(lines, "\n")
		bad := func(l string) bool {
			return x.columns > 0 && len(l) > x.columns || strings.ContainsFunc(l, func(r rune) bool { return !unicode.IsPrint(r) })
		}
		if x.rows > 0 && len(lines) > x.rows || slices.ContainsFunc(lines, bad) {
			t.Errorf("%v: too large, or with control characters:\n%q", x.screen, lines)
		}
		for _, want := range x.want {
			if !regexp.MustCompile(want).MatchString(strings.ReplaceAll(text, "--addr\n", "--addr ")) {
				t.Errorf("%v: no %s in\n%s", x.screen, want, text)
			}
		}
	}
}
