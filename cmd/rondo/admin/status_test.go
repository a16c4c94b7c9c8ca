package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/maintain"
)

// ringInRacks returns a healthy ring whose nodes take turns in the racks a, b and c.
func ringInRacks(nodes int) *adminapi.Ring {
	p := &adminapi.Ring{
		State: adminapi.StateFormed, Self: "self", Name: "rondo", Cluster: "c1", Hash: "h1", Epoch: 7, Stage: "stable", Cleared: true, Auto: true,
		Replicas: 3, Configured: 3, Partitions: 1024, Slots: 16, Whole: 1024, Quorum: 1024, Copies: &maintain.Copies{Level: 1024},
	}
	for i := range nodes {
		p.Members = append(p.Members, adminapi.Member{
			ID: fmt.Sprintf("%016x", i+1), Description: adminapi.Description{Name: fmt.Sprint("db", i+1), Version: "1.2.3"},
			Client: fmt.Sprintf("10.0.0.%d:6379", i+1), Rack: string(rune('a' + i%3)), Alive: true, Share: 1 / float64(nodes),
			Usage: &adminapi.Usage{Keys: 1000, Bytes: 1 << 30}, MovesEpoch: 7,
		})
	}
	return p
}

func statusText(p *adminapi.Ring, wide bool) string {
	return new(adminFlags).healthText(adminapi.Judge(p)) + "\n" + ringText(p, wide)
}

func TestStatusOfAHundredNodesIsShort(t *testing.T) {
	type (
		ring   = adminapi.Ring
		member = adminapi.Member
	)
	// each changes the members from a number on, with a step between them.
	each := func(from, step int, change func(*ring, *member)) func(*ring) {
		return func(p *ring) {
			for i := from; i < len(p.Members); i += step {
				change(p, &p.Members[i])
			}
		}
	}
	down := func(doubt string) func(*ring, *member) {
		return func(_ *ring, m *member) { m.Alive, m.Usage, m.Doubt = false, nil, doubt }
	}
	copying := func(p *ring, m *member) {
		m.PartitionsDone, m.PartitionsLeft = 5, 25
		if p.Stage == "stable" {
			p.Stage, p.Cleared, p.Moving, p.Wait = "copying", false, 300, "waits for copies: "+m.ID
		} else {
			p.Wait += ", " + m.ID
		}
	}
	waiting := func(p *ring) { p.Members, p.Waiting = p.Members[:90], p.Members[90:] }
	for name, c := range map[string]struct {
		change func(*ring)
		want   []string
	}{
		"healthy":        {func(*ring) {}, []string{"All 100 nodes are up.", "a 34 34 1.2.3 34000 34 GiB 34.0% -"}},
		"a rack is down": {each(1, 3, down("")), []string{"Rack b is down, with all its 33 nodes. Next: Start rack b,", "b 33 0 1.2.3 - - 33.0% -"}},
		"a rack fails":   {each(1, 3, down("link-down")), []string{"Rack b is down", "and 29 more are suspect, each for this reason: it has no link"}},
		"a node is frozen": {each(56, 100, down("silent")),
			[]string{"Node db57 (10.0.0.57:6379) is suspect", "db57 10.0.0.57:6379 SUSPECT", "c 33 32"}},
		"half of the nodes are down": {each(0, 2, down("")), []string{"and 46 more are down.", "and 40 more with a fault"}},
		"ten nodes wait":             {waiting, []string{"db93 (10.0.0.93:6379) waits to be admitted and 7 more:"}},
		"ten nodes wait to replace others": {func(p *ring) {
			each(90, 1, func(p *ring, m *member) { m.Replaces = p.Members[0].ID })(p)
			p.Members[99].ReplaceError = "that node is alive"
			waiting(p)
		}, []string{"DEGRADED Node db100 (10.0.0.100:6379) waits to replace db1, but that node is alive.", "also wait to replace a member."}},
		"ten nodes join": {each(90, 1, copying), []string{"waits for copies: db91, db92, db93 and 7 more", "db100 10.0.0.100:6379 up"}},
		"ten nodes leave": {func(p *ring) {
			each(0, 1, copying)(p)
			each(90, 1, func(_ *ring, m *member) { m.Departing = true })(p)
		}, []string{"db100 10.0.0.100:6379 up", "and 90 more with a fault or a move"}},
		"all nodes clear": {each(0, 1, func(p *ring, m *member) { p.Cleared, p.Clearing, m.PartitionsLeft = false, 300, 3 }), []string{"and 97 more"}},
		"each node has its own rack": {func(p *ring) {
			each(0, 1, func(_ *ring, m *member) { m.DC, m.Rack = "east", m.Name })(p)
			p.Members[56].Alive = false
		}, []string{"east/db57 1 0", "(91 more) 91 91"}},
	} {
		p := ringInRacks(100)
		c.change(p)
		text := statusText(p, false)
		t.Logf("%s:\n%s", name, text)
		if lines := strings.Count(text, "\n"); lines > 30 || len(text) > 2500 {
			t.Errorf("%s: %d lines, %d bytes", name, lines, len(text))
		}
		for _, want := range append(c.want, fmt.Sprintf("--wide lists all %d nodes", len(p.Members))) {
			if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
				t.Errorf("%s: the status lacks %q", name, want)
			}
		}
		if rows := strings.Count(statusText(p, true), "\n00000000"); rows != len(p.Members) {
			t.Errorf("%s: --wide lists %d nodes", name, rows)
		}
	}
}

func TestRackWithHangingDisksIsNotDown(t *testing.T) {
	p := ringInRacks(100)
	for i := 1; i < len(p.Members); i += 3 {
		p.Members[i].Alive, p.Members[i].Sickness = false, "disk-hanging"
	}
	if text := statusText(p, false); strings.Contains(text, "is down") || !strings.Contains(text, "SICK(disk-hanging)") {
		t.Error(text)
	}
}

func TestStatusOfASmallClusterListsEachNode(t *testing.T) {
	p := ringInRacks(adminapi.ManyNodes)
	for i := 0; i < len(p.Members); i += 3 {
		p.Members[i].Alive, p.Members[i].Doubt = false, "silent"
	}
	text := statusText(p, false)
	if strings.Count(text, "\n00000000") != len(p.Members) || strings.Count(text, " is suspect") != 7 || strings.Contains(strings.ToLower(text), "rack") {
		t.Error(text)
	}
}

func TestEstimatedKeysAreMarked(t *testing.T) {
	for want, u := range map[string]adminapi.Usage{"7": {Keys: 7}, "~7": {Keys: 7, KeysEstimated: true}} {
		if got, _ := usageTexts(&u); got != want {
			t.Errorf("%+v shows as %s, want %s", u, got, want)
		}
	}
}
