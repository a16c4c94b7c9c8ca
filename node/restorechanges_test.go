package node

import (
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/server/acl"
)

func TestRestoreNamesItsChanges(t *testing.T) {
	running := backedUp(t, map[string]string{"feed.db": "15", "maxmemory": "1gb", "backup.continuous": "yes"},
		conf.User{Name: "new"}, conf.User{Name: "same"}, conf.User{Name: "app", Rules: "+get"}).catalog(t)
	restored := backedUp(t, map[string]string{"maxmemory": "1gb", "backup.continuous": "no", "backup.keep": "1h"},
		conf.User{Name: "fired"}, conf.User{Name: "same"}, conf.User{Name: "app", Rules: "+set"})
	err := running.ChangeEverywhere(func(seen *catalog.Snapshot) (catalog.Edits, error) {
		edits := catalog.Edits{catalog.Libraries: {Put: map[string]string{"lib": "code"}}}
		acl.PutPassword(edits, seen, "rotated")
		return edits, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	got, err := adoptCatalog(conf.Default(), running.Snapshot(), restored)
	want := []string{
		"the setting backup.keep stays off, although it is 1h in the backup",
		"the restore changes the setting feed.db from 15 to off",
		"the restore changes the password in requirepass",
		`the restore deletes these users: "new"`, `the restore changes these users: "app"`, `the restore adds these users: "fired"`,
		`the restore deletes these function libraries: "lib"`,
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
	after := restored.catalog(t).Snapshot()
	continuous, _ := after.Get(catalog.Settings, "backup.continuous")
	if _, prunes := after.Get(catalog.Settings, "backup.keep"); prunes || continuous != "yes" {
		t.Errorf("backup.keep is set: %t; backup.continuous is %q", prunes, continuous)
	}
	if got, err := adoptCatalog(conf.Default(), after, restored); len(got) > 0 || err != nil {
		t.Errorf("without a difference: %q, %v", got, err)
	}
}
