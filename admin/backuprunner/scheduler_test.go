package backuprunner

import (
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/backup/repository"
)

func TestMajorityConfirmsKeepBeforeAPrune(t *testing.T) {
	type lines = []adminapi.NodeBackup
	same, starting := adminapi.NodeBackup{KeepMs: 60_000}, adminapi.NodeBackup{Starting: true}
	for name, c := range map[string]struct {
		answers lines
		down    int
		want    string
	}{
		"standalone":             {lines{same}, 0, ""},
		"a node is down":         {lines{same, same}, 1, ""},
		"a node is starting":     {lines{same, same, starting}, 0, ""},
		"the leader is cut off":  {lines{same}, 2, "most nodes are up"},
		"an even split":          {lines{same, same, starting}, 1, "most nodes are up"},
		"the setting is off now": {lines{same, same, {}}, 0, "all nodes have the same backup.keep"},
		"the setting was raised": {lines{same, {KeepMs: 120_000}}, 1, "all nodes have the same backup.keep"},
	} {
		if got := keepObstacle(&adminapi.BackupStatus{Nodes: c.answers, Missing: make(lines, c.down)}, time.Minute); got != c.want {
			t.Errorf("%s: %q; want %q", name, got, c.want)
		}
	}
}

func TestACopyWithoutAKeySeesOnlyItsOwnBackups(t *testing.T) {
	at := func(address string) repository.Backup {
		return repository.Backup{Finished: true, Members: []repository.Member{{Node: 1, Client: address}}}
	}
	for keyless, want := range map[bool]int{true: 1, false: 2} {
		s := scheduler{runner: &Runner{node: Options{Keyless: keyless}}}
		own := repository.Backup{Missing: at("staging:6379").Members} // no member has answered for that record
		s.see(own, []repository.Backup{at("production:6379"), at("staging:6379")})
		if len(s.view.Backups) != want {
			t.Errorf("keyless %t: %d backups", keyless, len(s.view.Backups))
		}
	}
}
