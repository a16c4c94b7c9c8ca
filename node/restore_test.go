package node

import (
	"bytes"
	"maps"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/server/acl"
)

// restoredStates is a stateStore.
type restoredStates map[string][]byte

func (s restoredStates) LoadState(name string) ([]byte, error) { return s[name], nil }
func (s restoredStates) SaveState(name string, state []byte) error {
	s[name] = state
	return nil
}

func (s restoredStates) catalog(t *testing.T) *catalog.Catalog {
	t.Helper()
	c, err := restoredCatalog(s)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func noRecords() *catalog.Snapshot { return catalog.New(catalog.Options{}).Snapshot() }

// backedUp returns the states of a cluster in which commands have set some settings and users.
func backedUp(t *testing.T, settings map[string]string, users ...conf.User) restoredStates {
	t.Helper()
	s := restoredStates{}
	err := s.catalog(t).ChangeEverywhere(func(seen *catalog.Snapshot) (catalog.Edits, error) {
		edits := catalog.Edits{catalog.Settings: {Put: settings}}
		acl.PutPassword(edits, seen, "secret")
		for _, in := range users {
			u, err := userOf(in, acl.Defaults{})
			if err != nil {
				return nil, err
			}
			acl.PutUser(edits, seen, acl.UserRecord+u.Name, *u)
		}
		return edits, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// ringIn returns a ring with up to three replicas, and a member in each of dcs.
func ringIn(t *testing.T, dcs ...string) *ring.Document {
	t.Helper()
	f := ring.Founding{Cluster: strings.Repeat("1", 32), Name: "test", Replicas: 3, Slots: 256}
	for i, dc := range dcs {
		f.Members = append(f.Members, ring.Member{Node: ring.Node{ID: ring.NodeID(i + 1), Weight: 100, DC: dc}})
	}
	d, err := ring.Found(f)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestMergeReplacesTheLevelsThatTheRingLacks(t *testing.T) {
	for _, c := range []struct {
		dcs         []string
		level, want string
	}{
		{[]string{""}, "LOCAL_QUORUM", "QUORUM"},
		{[]string{"", "", ""}, "EACH_QUORUM", "QUORUM"},
		{[]string{"", ""}, "LOCAL_ONE/SLOPPY", "ONE/SLOPPY"},
		{[]string{"eu", "eu"}, "THREE", "ALL"},
		{[]string{"a", "b", "c", "d"}, "LOCAL_QUORUM", "QUORUM"}, // each partition lacks a datacenter
		{[]string{"eu"}, "LOCAL_QUORUM", "LOCAL_QUORUM"},
		{[]string{"", "", ""}, "THREE", "THREE"},
		{[]string{""}, "ANY", "ANY"},
	} {
		original := backedUp(t, map[string]string{
			"consistency.read": c.level, "consistency.write": c.level,
			"keyspaces": `[{"prefix":"a<","read":"` + c.level + `","conflict":"siblings"},{"prefix":"b","write":"LINEAR"}]`,
		}, conf.User{Name: "app", NoPass: true, Write: c.level, Rules: "~app:* +get"})
		s, twin := maps.Clone(original), maps.Clone(original)
		var warnings []string
		for _, node := range []restoredStates{s, twin} {
			var err error
			if warnings, err = fitSettings(node, noRecords(), nil, ringIn(t, c.dcs...)); err != nil {
				t.Fatal(err)
			}
		}
		seen := s.catalog(t).Snapshot()
		settings := maps.Collect(seen.All(catalog.Settings))
		rules := conf.Config{Keyspaces: settings["keyspaces"]}.KeyspaceRules()
		if settings["consistency.read"] != c.want || settings["consistency.write"] != c.want || len(rules) != 2 ||
			rules[0] != (conf.KeyspaceRule{Prefix: "a<", Read: c.want, Conflict: "siblings"}) || rules[1].Write != "LINEAR" {
			t.Errorf("%+v: %q", c, settings)
		}
		u, _ := acl.Recorded(seen, "user:app")
		want, err := userOf(conf.User{Name: "app", NoPass: true, Write: c.want, Rules: "~app:* +get"}, acl.Defaults{})
		if err != nil || !bytes.Equal(u.Encode(), want.Encode()) {
			t.Errorf("%+v: the user is %+v, %v", c, u, err)
		}
		switch stored := s[catalogState]; {
		case !bytes.Equal(stored, twin[catalogState]):
			t.Errorf("%+v: two nodes differ", c)
		case c.level == c.want && (len(warnings) > 0 || !bytes.Equal(stored, original[catalogState])):
			t.Errorf("%+v: a usable level was touched: %q", c, warnings)
		case c.level != c.want && strings.Count(strings.Join(warnings, "\n"), "becomes "+c.want) != 4:
			t.Errorf("%+v: %q", c, warnings)
		}
		// A node of an older release keeps the backup's records, and then gets the new records from the other nodes.
		if merged, err := catalog.MergeStored(original[catalogState], s[catalogState]); err != nil || !bytes.Equal(merged, s[catalogState]) {
			t.Errorf("%+v: the backup's records win: %v", c, err)
		}
	}
}

func TestMergeOntoFewerNodesWarnsOfMaxmemory(t *testing.T) {
	six, three := ringIn(t, make([]string, 6)...), ringIn(t, "", "", "")
	for _, c := range []struct {
		limit    string
		was, now *ring.Document
		warns    bool
	}{{"4gb", six, three, true}, {"0", six, three, false}, {"4gb", three, six, false}, {"4gb", nil, three, false}} {
		warnings, err := fitSettings(backedUp(t, map[string]string{"maxmemory": c.limit}), noRecords(), c.was, c.now)
		if err != nil || strings.Contains(strings.Join(warnings, ""), "maxmemory to 4gb for each node, but a node of this cluster gets 2.0 times") != c.warns {
			t.Errorf("%s: %q, %v", c.limit, warnings, err)
		}
	}
}

func TestCopyChecksTheKeptLevels(t *testing.T) {
	kept := backedUp(t, map[string]string{"consistency.read": "LOCAL_ONE"})
	if _, err := checkOwnLevels(conf.Default(), kept, ringIn(t, ""), ringIn(t, "eu")); err == nil {
		t.Error("the restored ring cannot serve reads")
	}
}

func TestCopyChecksTheConfiguredLevels(t *testing.T) {
	plain, eu := ringIn(t, ""), ringIn(t, "eu")
	overriding := backedUp(t, map[string]string{"consistency.read": "ONE", "consistency.write": "ONE", "keyspaces": ""}, conf.User{Name: "app"})
	for name, value := range map[string]string{
		"consistency.read": "LOCAL_ONE", "consistency.write": "LOCAL_ONE",
		"keyspaces": "[{prefix: a, write: LOCAL_ONE}]", "users": "[{name: app, password: x, read: LOCAL_ONE}]",
	} {
		cfg := conf.Default()
		row, _ := conf.Lookup(name)
		if err := row.Set(&cfg, value); err != nil {
			t.Fatal(err)
		}
		for i, c := range []struct {
			states            restoredStates
			restored, running *ring.Document
			warnings          int
			refused           bool
		}{{nil, plain, eu, 0, true}, {nil, plain, plain, 1, false}, {nil, plain, nil, 1, false}, {nil, eu, eu, 0, false}, {overriding, plain, eu, 0, false}} {
			warnings, err := checkOwnLevels(cfg, c.states, c.restored, c.running)
			if len(warnings) != c.warnings || (err != nil) != c.refused {
				t.Errorf("%s, case %d: %q, %v", name, i, warnings, err)
			}
		}
	}
}
