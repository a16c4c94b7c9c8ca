//go:build blackbox

package backups

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

func (s *site) wantLogins(want map[[2]string]string) {
	s.Helper()
	for _, n := range s.nodes {
		for login, reply := range want {
			if got := harness.Dial(s, n.Forward).Do("AUTH", login[0], login[1]); got[:len(reply)] != reply {
				s.Errorf("%s answers AUTH %q with %q", n.Forward, login, got)
			}
		}
	}
}

func TestRevokedPasswordsStayRevoked(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	a := newArchived(t).launch(3, harness.Options{})
	a.do("+OK", "ACL", "SETUSER", "app", "on", ">leaked")
	a.do("+OK", "ACL", "SETUSER", "fired", "on", ">gone")
	from := a.beginRange("base")
	a.do("+OK", "ACL", "SETUSER", "app", "resetpass", ">fresh")
	a.do("+OK", "CONFIG", "SET", "maxmemory-samples", "7")
	at := instant()
	a.do(":1", "ACL", "DELUSER", "fired")
	a.do("+OK", "CONFIG", "SET", "maxmemory-samples", "9")
	a.awaitRange(from, instant())
	logins := map[[2]string]string{{"app", "fresh"}: "+", {"app", "leaked"}: "-", {"fired", "gone"}: "-"}

	fresh := a.cluster(1, harness.Options{})
	a.restoreAll(fresh, at)
	fresh.wantLogins(logins)
	fresh.do("7", "CONFIG", "GET", "maxmemory-samples")

	a.do("+OK", "CONFIG", "SET", "backup.continuous", "no")
	a.do("+OK", "ACL", "SETUSER", "app", "resetpass", ">newest")
	a.do("+OK", "ACL", "SETUSER", "boss", "on", ">secret", "~*", "&*", "+@all")
	a.adminRestore(0, "base", "--replace", "--user", "boss", "--password", "secret").expect(0)
	logins[[2]string{"app", "fresh"}], logins[[2]string{"app", "newest"}] = "-", "+"
	a.wantLogins(logins)
	a.do("9", "CONFIG", "GET", "maxmemory-samples")
}

func TestStagingCopyKeepsTheBackupsOfASilentOriginal(t *testing.T) {
	fullOnly(t)
	t.Parallel()
	original := newArchived(t).launch(1, harness.Options{})
	original.do("+OK", "SET", "k", "precious")
	first := original.awaitAutomatic(time.Time{})
	original.nodes[0].Stop()

	staging := &archived{site: original.cluster(1, harness.Options{})}
	staging.backUp("empty").expect(0)
	staging.adminRestore(0, "latest").expect(1, "several clusters", "(this cluster)")
	staging.adminRestore(0, first.Name).expect(0)
	staging.do("+OK", "CONFIG", "SET", "backup.schedule", "10s", "backup.keep", "10s")
	own := staging.awaitAutomatic(first.Began)
	has := func(all []listedBackup, name string) bool {
		return slices.ContainsFunc(all, func(b listedBackup) bool { return b.Name == name })
	}
	all := staging.awaitBackups("the copy's first backup expires", func(all []listedBackup) bool { return !has(all, own.Name) })
	if !has(all, first.Name) || !has(all, "empty") {
		t.Errorf("the backups are %+v", all)
	}
	staging.repository("verify", "latest").expect(1, "several clusters")
	staging.repository("verify").expect(0)
}

func TestAFileThatHasChangedSinceTheBackupWins(t *testing.T) {
	t.Parallel()
	s := alone(t, filepath.Join(t.TempDir(), "repository"))
	n := s.nodes[0]
	c := harness.Dial(t, n.Forward)
	c.Do("AUTH", password)
	c.Do("CONFIG", "SET", "requirepass", "leaked")
	s.backUp("base", "--password", "leaked").expect(0)
	n.Stop()
	harness.Must(t, os.RemoveAll(n.Dir))
	s.start("restore", "base", "--from", s.location, "--dir", n.Dir).expect(0)
	n.Options.Flags = []string{"--requirepass", "fresh"}
	n.Start()
	s.wantLogins(map[[2]string]string{{"default", "fresh"}: "+", {"default", "leaked"}: "-"})
}
