package node

import (
	"errors"
	"maps"
	"slices"
	"testing"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/node/userlist"
	"github.com/rondokv/rondo/server/acl"
)

func change(t *testing.T, s restoredStates, edit func(catalog.Edits, *catalog.Snapshot)) {
	t.Helper()
	err := s.catalog(t).ChangeEverywhere(func(seen *catalog.Snapshot) (catalog.Edits, error) {
		edits := catalog.Edits{}
		edit(edits, seen)
		return edits, nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func rotate(edits catalog.Edits, seen *catalog.Snapshot) { acl.PutPassword(edits, seen, "rotated") }

func wantRotated(t *testing.T, s restoredStates) {
	t.Helper()
	if shown := usersInForce(s.catalog(t).Snapshot())[acl.DefaultUser].ShownPassword("rotated", "secret"); shown != "rotated" {
		t.Errorf("the password is %q", shown)
	}
}

func TestRestoreNamesWhatItTakesFromTheBackup(t *testing.T) {
	running := backedUp(t, map[string]string{"feed.db": "15", "backup.continuous": "yes"}, conf.User{Name: "new"}, conf.User{Name: "app", Rules: "+get"})
	change(t, running, rotate)
	restored := backedUp(t, map[string]string{"multi-by-slot": "yes", "backup.continuous": "no", "backup.keep": "1h"},
		conf.User{Name: "other"}, conf.User{Name: "app", Rules: "+set"})
	a := adoption{own: conf.Default(), running: running.catalog(t).Snapshot()}
	got, err := a.applyAndCompare(restored)
	want := []string{
		"the setting backup.keep stays off, although it is 1h in the backup",
		"the restore changes the setting multi-by-slot from no to yes",
		`the restore adds these users: "other"`,
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
	wantRotated(t, restored)
	a.running = restored.catalog(t).Snapshot()
	if _, prunes := a.running.Get(catalog.Settings, "backup.keep"); prunes {
		t.Error("backup.keep is set")
	}
	if got, err := a.applyAndCompare(restored); len(got) > 0 || err != nil {
		t.Errorf("without a difference: %q, %v", got, err)
	}
}

func TestCopyGetsTheLaterUsersButNotTheLineage(t *testing.T) {
	original := backedUp(t, nil)
	change(t, original, func(edits catalog.Edits, seen *catalog.Snapshot) {
		if err := putLineage(edits, seen, repository.Lineage{Nodes: []object.NodeID{7}}); err != nil {
			t.Fatal(err)
		}
	})
	restored := maps.Clone(original)
	change(t, original, rotate)
	seen, _, err := adoption{running: noRecords(), later: original.catalog(t).Snapshot()}.apply(restored)
	if err != nil || len(lineageIn(seen).Nodes) > 0 {
		t.Fatalf("the copy takes the original's backups for its own, or: %v", err)
	}
	wantRotated(t, restored)
}

func TestChangeDuringTheSwitchIsCarried(t *testing.T) {
	running := backedUp(t, nil)
	restored := maps.Clone(running)
	running[configState] = []byte("fingerprints")
	c := &carrier{standby: backup.Standby{Dir: t.TempDir()}, store: running}
	open := func(dir string) error {
		s, err := engine.Open(dir, engine.Options{})
		if err != nil {
			return err
		}
		return s.Close()
	}
	arrive := func() error {
		return c.standby.Arrive(func(states map[string][]byte) error { return keepCarried(states, restored) })
	}
	if err := errors.Join(open(c.standby.Dir), c.standby.Build(open), c.choose()); err != nil {
		t.Fatal(err)
	}
	change(t, running, rotate)
	c.follow(nil)
	if _, err := c.standby.Switch(); errors.Join(err, arrive()) != nil || string(restored[configState]) != "fingerprints" {
		t.Fatalf("the fingerprints are %q: %v", restored[configState], err)
	}
	wantRotated(t, restored)
	delete(restored, configState)
	if err := arrive(); err != nil || restored[configState] != nil {
		t.Errorf("the next start has got the states again, or: %v", err)
	}
}

func TestOnlyARestoreByNodeTakesTheConfiguredUsers(t *testing.T) {
	for _, replaces := range []bool{true, false} {
		restored := backedUp(t, nil)
		change(t, restored, userlist.List{Configured: acl.Configure(nil, "of the backup")}.Put)
		seen, _, err := adoption{running: noRecords(), replaces: replaces}.apply(restored)
		if err != nil || userlist.In(seen).Users[acl.DefaultUser].Open() != replaces {
			t.Errorf("with a running node: %t; error %v", replaces, err)
		}
	}
}
