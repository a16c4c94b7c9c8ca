package adminhttp

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
)

func TestViewersShareOneGathering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c cached[int]
		builds := 0
		for range 3 {
			var viewers sync.WaitGroup
			for range 50 {
				viewers.Go(func() { c.get(t.Context(), gatheredFor, func() int { builds++; return builds }) })
			}
			viewers.Wait()
			time.Sleep(gatheredFor)
		}
		if builds != 3 {
			t.Errorf("%d gatherings, want 3", builds)
		}
	})
}

func TestOlderMembersAreMissing(t *testing.T) {
	bodies := [][]byte{nil, []byte(`{"id":"a","keys":7,"later":1}`), []byte(`{}`)}
	nodes, missing := collate(adminapi.NodeStats{ID: "c"}, bodies, []string{"d", "c", "b", "a"}, func(n adminapi.NodeStats) string { return n.ID })
	if len(nodes) != 2 || nodes[0].Keys != 7 || nodes[1].ID != "c" || !slices.Equal(missing, []string{"b", "d"}) {
		t.Errorf("%+v, missing %v", nodes, missing)
	}
}

func TestActivityOfManyNodesIsMergedAndLimited(t *testing.T) {
	nodes := make([]nodeActivity, 40)
	for i := range nodes {
		n := &nodes[i]
		n.ClientCount = 10_000
		n.HotKeys = []adminapi.HotKey{
			{Key: adminapi.Text(fmt.Sprint("own", i)), PerSecond: 20},
			{Key: adminapi.Text("k"), PerSecond: 3, WritesPerSecond: 1}, {Key: adminapi.Text("k"), DB: 1, PerSecond: 2}, {Key: adminapi.Text("k"), Sum: 9, PerSecond: 1},
		}
		for j := range minShare {
			n.Slow = append(n.Slow, adminapi.SlowCommand{TimeMs: int64(i - j)})
			n.Clients = append(n.Clients, adminapi.Connection{Node: fmt.Sprint(i), ID: int64(j)})
		}
	}
	a := mergeActivity(nodes, nil)
	if len(a.Slow) != maxSlow || len(a.Clients) != maxClients || len(a.HotKeys) != maxHotKeys || a.ClientCount != 400_000 {
		t.Fatalf("%d slow commands, %d of %d clients, %d keys", len(a.Slow), len(a.Clients), a.ClientCount, len(a.HotKeys))
	}
	if k := a.HotKeys; k[0].PerSecond != 120 || k[0].WritesPerSecond != 40 || k[1].PerSecond != 80 || k[2].PerSecond != 40 {
		t.Errorf("hot keys: %+v", k[:3])
	}
	if a.Slow[0].TimeMs != 39 || a.Clients[39].Node != "39" {
		t.Errorf("first slow command: %+v; the last node's first client: %+v", a.Slow[0], a.Clients[39])
	}
}

// someRights allows one command, and the keys of database 0 with a prefix.
type someRights struct{ command, prefix string }

func (r someRights) May(words ...string) bool { return strings.Join(words, " ") == r.command }
func (r someRights) MayReadIn(db uint8, key []byte) bool {
	return db == 0 && strings.HasPrefix(string(key), r.prefix)
}
func (r someRights) MayReadAll() bool { return r.prefix == "" }

func TestActivityIsFilteredByRights(t *testing.T) {
	all := adminapi.Activity{
		Slow: make([]adminapi.SlowCommand, 1), Clients: make([]adminapi.Connection, 1),
		HotKeys: []adminapi.HotKey{
			{Key: adminapi.Text("other")}, {DB: 1, Key: adminapi.Text("app:2")},
			{Key: adminapi.Text("app:cut"), KeyBytes: 500}, {Key: adminapi.Text("app:1")},
		},
	}
	for user, want := range map[someRights]string{
		{"slowlog get", ""}:     "1 0 4 other [clients]",
		{"client list", "app:"}: "0 1 1 app:1 [slow hot_keys]",
	} {
		a := ActivityFor(user, all)
		if got := fmt.Sprint(len(a.Slow), len(a.Clients), len(a.HotKeys), a.HotKeys[0].Key, a.Denied); got != want || all.HotKeys[0].Key.String() != "other" {
			t.Errorf("%v: got %s, want %s; the shared activity: %v", user, got, want, all.HotKeys)
		}
	}
}
