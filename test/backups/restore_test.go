//go:build blackbox

package backups

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// TestRestoreOfRing restores a running ring with one command.
func TestRestoreOfRing(t *testing.T) {
	t.Parallel()
	s := startSite(t, nil)
	s.fill(1)
	s.do("+OK", "SET", "when", "before")
	s.backUp("monday").expect(0)
	s.do("+OK", "SET", "when", "after")
	s.step("a refused restore changes nothing", s.refuseRestores)
	s.step("--replace goes back to the backup", func() {
		s.adminRestore(0, "monday", "--replace").expect(0, "The cluster serves the backup monday")
		s.servesMonday()
	})
	if testing.Short() {
		testenv.SkipPart(t, "further restores", "runs only without -short")
		return
	}
	s.step("nodes that missed the switch finish it", s.finishOneByOne)
	s.step("--reshape merges a ring's own backup", func() {
		s.do("+OK", "SET", "when", "after")
		key, _ := s.largestFile()
		s.flipByte(key)
		s.adminRestore(1, "monday", "--replace", "--reshape").expect(1, "is damaged", "The cluster is unchanged")
		s.flipByte(key)
		s.noDownloads()
		s.adminRestore(1, "monday", "--replace", "--reshape").expect(0, " all ")
		s.servesMonday()
	})
	s.step("a wiped ring is restored", func() {
		s.wipe()
		s.adminRestore(2, "latest").expect(0)
		s.servesMonday()
	})
	s.step("another ring is restored beside it", func() {
		drill := *s
		drill.ring = harness.StartRing(s, 3, harness.Options{Flags: []string{"--cluster.name", "drill", "--partition.slots", "512"}})
		drill.nodes = drill.ring.Nodes
		s.do("+OK", "SET", "when", "after")
		drill.adminRestore(0, "monday", "--from", s.location).expect(1, "add --rename")
		drill.adminRestore(0, "monday", "--from", s.location, "--rename").expect(0)
		drill.servesMonday()
		s.do("after", "AT", "ALL", "GET", "when")
	})
	s.step("a backup without a member is restored onto two nodes", s.restoreWithoutMember)
}

func (s *site) adminRestore(node int, args ...string) *command {
	return s.start(append([]string{"admin", "restore", "--addr", s.nodes[node].Admin}, args...)...)
}

func (s *site) servesMonday() {
	s.Helper()
	for _, n := range s.nodes {
		c := harness.Dial(s, n.Forward)
		if got := c.Do("AT", "ALL", "GET", "when"); got != "$6\r\nbefore\r\n" {
			s.Errorf("%s: when is %q", n.Clients, got)
		}
		for i := range s.filled {
			if got := c.Do("GET", fmt.Sprint("bulk:", i)); !strings.Contains(got, bulk(i)) {
				s.Fatalf("%s: bulk:%d is %.40q", n.Clients, i, got)
			}
		}
	}
	s.noDownloads()
}

func (s *site) noDownloads() {
	s.Helper()
	for _, n := range s.nodes {
		if _, err := os.Stat(filepath.Join(n.Dir, "backups", ".restore")); !errors.Is(err, fs.ErrNotExist) {
			s.Errorf("%s keeps files of a restore: %v", n.Clients, err)
		}
	}
}

func (s *site) refuseRestores() {
	s.adminRestore(0, "monday").expect(1, "the cluster has keys", "--replace")
	s.adminRestore(0, "sunday", "--replace").expect(1, `no backup named "sunday"`)
	s.adminRestore(0, "--finish", "--replace").expect(1, "no prepared restore")
	key, _ := s.largestFile()
	s.flipByte(key)
	s.adminRestore(1, "monday", "--replace").expect(1, "is damaged", "The cluster is unchanged")
	s.flipByte(key)
	s.noDownloads()
	s.do("after", "AT", "ALL", "GET", "when")
}

// prepare takes the steps of a restore up to the switch, as a command does that is killed then.
func (s *site) prepare(req adminapi.RestoreRequest) (post func(adminapi.RestoreStep) error) {
	s.Helper()
	post = func(step adminapi.RestoreStep) error {
		req.Step = step
		body, err := adminapi.Client{Addr: s.nodes[0].Admin}.Post(s.Context(), "/admin/restore", req)
		if err == nil {
			req.ID = decode[adminapi.RestoreStatus](s.T, body).ID
		}
		return err
	}
	if err := post(adminapi.RestoreBegin); err != nil {
		s.Fatal(err)
	}
	s.await("all nodes are ready", func() bool { return post(adminapi.RestoreCheck) == nil })
	return post
}

func (s *site) finishOneByOne() {
	s.do("+OK", "SET", "when", "after")
	post := s.prepare(adminapi.RestoreRequest{Name: "monday", Replace: true})
	s.nodes[2].Kill()
	if err := post(adminapi.RestoreSwitch); err == nil || !strings.Contains(err.Error(), s.nodes[2].Clients) {
		s.Fatalf("a switch while a node is down: %v", err)
	}
	s.adminRestore(0, "monday", "--replace").expect(1, s.nodes[2].Clients, "A restore needs all nodes")
	s.do("after", "GET", "when")
	s.nodes[2].Start()
	s.adminRestore(2, "--finish").expect(1, "has keys", "--replace") // the restart has made it forget that flag
	for i := range s.nodes {
		s.adminRestore(i, "--finish", "--replace").expect(0)
	}
	s.await("the restored ring serves", func() bool {
		c, err := harness.Connect(s.nodes[2].Forward)
		if err != nil {
			return false
		}
		defer func() { _ = c.Close() }()
		_ = c.Send(harness.AppendCommand(nil, "AT", "ALL", "GET", "when")) // the reply shows a failure
		reply, _ := c.Receive()
		return strings.Contains(string(reply), "before")
	})
	s.start("admin", "ring", "wait", "--healthy", "--addr", s.nodes[0].Admin).expect(0)
	s.servesMonday()
}

// wipe kills all nodes, deletes their data, and starts them as a new ring.
func (s *site) wipe() {
	for _, n := range s.nodes {
		n.Kill()
		if err := os.RemoveAll(n.Dir); err != nil {
			s.Fatal(err)
		}
	}
	s.startAll()
	s.start("admin", "ring", "wait", "--healthy", "--addr", s.nodes[0].Admin).expect(0)
}

func (s *site) startAll() {
	var starting sync.WaitGroup
	for _, n := range s.nodes {
		starting.Go(func() {
			if err := n.TryStart(); err != nil {
				s.Error(err)
			}
		})
	}
	starting.Wait()
}

func (s *site) restoreWithoutMember() {
	s.nodes[2].Kill()
	s.backUp("partial").expect(1, "is finished")
	two := *s
	two.nodes = harness.StartRing(s, 2, harness.Options{}).Nodes
	s.adminRestore(0, "partial", "--replace").expect(1, "the node is down")
	two.adminRestore(0, "partial", "--from", s.location, "--rename").expect(0, "The backup lacks 1 member")
	two.do("after", "GET", "when")
}

// A standalone node is restored in the same way. A key that is written during the download stops the restore, and so does a missing password.
func TestRestoreOfStandaloneNode(t *testing.T) {
	t.Parallel()
	s := &site{T: t, location: filepath.Join(t.TempDir(), "repository")}
	s.nodes = []*harness.Node{harness.StartRondo(t, harness.Options{Flags: []string{"--backup.to", s.location}})}
	s.do("+OK", "SET", "when", "before")
	s.backUp("monday").expect(0)
	s.do("+OK", "FLUSHALL")

	post := s.prepare(adminapi.RestoreRequest{Name: "monday"})
	s.do("+OK", "SET", "when", "after")
	if err := post(adminapi.RestoreSwitch); err == nil || !strings.Contains(err.Error(), "the cluster has keys") {
		t.Errorf("a switch after a write: %v", err)
	}
	s.adminRestore(0, "--cancel").expect(0)
	s.noDownloads()

	s.do("+OK", "CONFIG", "SET", "requirepass", password)
	s.adminRestore(0, "latest", "--replace").expect(1, "needs the node's requirepass")
	s.adminRestore(0, "latest", "--replace", "--password", password).expect(0)
	s.do("-NOAUTH", "GET", "when") // although the backup has no password
	c := harness.Dial(t, s.nodes[0].Forward)
	if got := c.Do("AUTH", password) + c.Do("GET", "when"); !strings.Contains(got, "before") {
		t.Errorf("after the restore: %q", got)
	}
	s.noDownloads()
}
