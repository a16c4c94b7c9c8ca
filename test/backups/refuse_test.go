//go:build blackbox

package backups

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

func TestDirectoryThatIsNotShared(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("SKIPPED: it needs /proc")
	}
	// Each node has a working directory of its own, so one path leads to three places.
	homes := t.TempDir()
	s := startSite(t, nil, "sh", "-c", `cd "$(mktemp -d "$0/XXXXXX")" && exec "$@"`, homes)
	const location = "/proc/self/cwd/repository"
	s.backUp("--to", location).expect(1, "has not begun", s.nodes[1].Clients, s.nodes[2].Clients, "is not shared")
	s.start("admin", "backup", "--addr", s.nodes[1].Admin, "--to", location).expect(1, "has not begun", s.nodes[0].Clients, "is not shared")
	if left, _ := filepath.Glob(homes + "/*/repository/backups/*"); len(left) > 0 {
		t.Errorf("left in the repositories: %q", left)
	}
	for _, n := range s.nodes {
		if log := n.LogTail(); strings.Contains(log, "state=begun") {
			t.Errorf("a node has begun the backup:\n%s", log)
		}
	}
	s.noLocalCopies()
}

// alone starts a standalone node with a password.
func alone(t *testing.T, location string, env ...string) *site {
	s := &site{T: t, location: location, env: append([]string{"RONDO_REQUIREPASS=" + password}, env...)}
	s.nodes = append(s.nodes, harness.StartRondo(t, harness.Options{Env: env, Flags: []string{"--requirepass", password, "--backup.to", location}}))
	return s
}

func TestOtherLocationsNeedMoreRights(t *testing.T) {
	s, other := alone(t, filepath.Join(t.TempDir(), "repository")), filepath.Join(t.TempDir(), "other")
	s.backUp("a", "--password", "guess").expect(1, "the password is wrong")
	c := harness.Dial(t, s.nodes[0].Forward)
	c.Do("AUTH", password)
	c.Do("ACL", "SETUSER", "cron", "on", ">"+password, "+bgsave")
	s.backUp("a", "--to", other, "--user", "cron").expect(1, "needs the right")
	s.backUp("a", "--to", s.location+"/../other", "--user", "cron").expect(1, "needs the right")
	if _, err := os.Stat(other); err == nil {
		t.Error("a refused command has made the repository")
	}
	s.backUp("a", "--to", other, "--password", password).expect(0, "is finished in "+other)
	s.backUp("b", "--to", s.location+"/").expect(0, "is finished in "+s.location)
	s.noLocalCopies()
	if out := s.backUp("c", "--to", "local", "--json").expect(0, `"dir"`).out.String(); strings.Contains(out, `"id"`) || strings.Contains(out, `"to"`) {
		t.Errorf("the JSON of a local backup: %s", out)
	}
	for to, text := range map[string]string{
		"relative": "an absolute path", "": "--to is empty", other + "/no/mount": "no such file", s.nodes[0].Dir + "/x": "inside the node's data directory",
	} {
		s.backUp("--to", to, "--password", password).expect(1, text)
	}
	s.backUp("latest").expect(1, "choose another name")
	s.backUp("../x").expect(1, "a backup's name has")
	s.repository("prune", "--keep", "0").expect(1, "at least 1")
	s.repository("prune", "--older-than", "0d").expect(1, "expected an age")
	s.repository("prune", "--older-than", "1ms").expect(0, "Deleted 0 backups")
	s.start("backup", "list", t.TempDir()).expect(1, "there is no backup repository")
}

func TestS3SettingsStayInTheNode(t *testing.T) {
	server := refusingS3(t)
	secrets := []string{strings.TrimPrefix(server.URL, "http://"), "the-region", "THEACCESSKEY", "the-secret-key"}
	s := alone(t, "s3://bucket/ring", "RONDO_BACKUP_ENDPOINT="+server.URL, "RONDO_BACKUP_REGION="+secrets[1],
		"RONDO_BACKUP_ACCESS_KEY="+secrets[2], "RONDO_BACKUP_SECRET_KEY="+secrets[3])
	c := harness.Dial(t, s.nodes[0].Forward)
	c.Do("AUTH", password)
	seen := c.Do("CONFIG", "GET", "*") + c.Do("INFO", "everything") + s.backUp().expect(1, "rejects the credentials").err.String()
	server.Close()
	seen += s.backUp().expect(1, "unreachable").err.String() + s.nodes[0].LogTail()
	for _, secret := range secrets {
		if strings.Contains(seen, secret) {
			t.Errorf("%s is shown", secret)
		}
	}
	for name, value := range map[string]string{"to": "/x", "endpoint": "http://127.0.0.1:1", "region": "x", "ca": "x", "access-key": "x", "secret-key": "x", "instance-role": "no"} {
		if got := c.Do("CONFIG", "SET", "backup."+name, value); !strings.HasPrefix(got, "-ERR") {
			t.Errorf("CONFIG SET backup.%s: %q", name, got)
		}
	}
	if got := c.Do("BGSAVE"); !strings.Contains(got, "rondo admin backup") {
		t.Errorf("BGSAVE: %q", got)
	}
}

// refusingS3 rejects every request, and repeats its host and signature in the message, as real servers do.
func refusingS3(t *testing.T) *httptest.Server {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		_, _ = fmt.Fprintf(w, "<Error><Code>SignatureDoesNotMatch</Code><Message>%s %s</Message></Error>", r.Host, r.Header.Get("Authorization"))
	}))
	t.Cleanup(server.Close)
	return server
}

func TestPruneAsksForItsCluster(t *testing.T) {
	t.Parallel()
	location := filepath.Join(t.TempDir(), "repository")
	shop := alone(t, location)
	shop.backUp("year-end").expect(0)
	shop.backUp("monday").expect(0)
	file := filepath.Join(t.TempDir(), "blog.yml")
	harness.Must(t, os.WriteFile(file, []byte("cluster.name: blog\n"), 0o600))
	shop.repository("prune", "--keep", "1", "--config", file).expect(1, "no backup of a cluster named blog")

	blog := alone(t, location) // it has the same name as the shop, and no backup yet
	harness.Must(t, os.WriteFile(file, []byte("dir: "+blog.nodes[0].Dir+"\n"), 0o600))
	blog.repository("prune", "--keep", "1", "--config", file).expect(1, "no backup of the node")
	harness.Must(t, os.WriteFile(file, []byte("dir: "+shop.nodes[0].Dir+"\n"), 0o600))
	shop.repository("prune", "--keep", "1", "--config", file, "--dry-run").expect(0, "Would delete 1 backup")
	blog.backUp("nightly-1").expect(0)
	blog.backUp("nightly-2").expect(0)
	choices := strings.Split(blog.repository("prune", "--keep", "1").expect(1, "several clusters").err.String(), "--cluster ")
	id := strings.Fields(choices[len(choices)-1])[0]
	blog.repository("prune", "--keep", "1", "--cluster", id).expect(0, "nightly-1", "Deleted 1 backup", "Kept 3 backups")
}
