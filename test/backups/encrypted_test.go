//go:build blackbox

package backups

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

func (s *site) keygen() (public, file string) {
	file = filepath.Join(s.TempDir(), "backup.key")
	return strings.TrimSpace(s.start("backup", "keygen", file).expect(0, "age1").out.String()), file
}

func TestEncryptionOfStandaloneNode(t *testing.T) {
	t.Parallel()
	n := harness.StartRondo(t, harness.Options{Flags: []string{"--partition.slots", "1024"}})
	s := &site{T: t, nodes: []*harness.Node{n}, location: filepath.Join(t.TempDir(), "repository")}
	public, file := s.keygen()
	n.Stop()
	s.start("server", "--dir", n.Dir, "--listen", "127.0.0.1:0", "--backup.public-keys", "age1"+strings.Repeat("q", 58)).expect(1, "typing error")
	n.StartWith("--backup.public-keys", public)
	s.fill(1)
	s.backUp().expect(1, "a local backup is not encrypted")
	s.backUp("--to", s.location).expect(0)
	for key := range s.files() {
		if content, err := os.ReadFile(filepath.Join(s.location, key)); err != nil || bytes.Contains(content, []byte(bulk(0)[:16])) {
			t.Errorf("%s shows a value: %v", key, err)
		}
	}
	s.repository("list").expect(0, public[:12])
	dir := filepath.Join(t.TempDir(), "data")
	s.start("restore", "latest", "--from", s.location, "--dir", dir).expect(1, "needs a private key", public)
	if _, err := os.Stat(dir); err == nil {
		t.Error("a refused restore has made the directory")
	}
	s.start("restore", "latest", "--from", s.location, "--dir", dir, "--backup.key-file", file).expect(0)
}

func TestEncryptionOfRingInS3(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED: make backups runs it")
	}
	s := startSite(t, harness.StartS3(t))
	public, file := s.keygen()
	other, lastFile := s.keygen()
	configure := func(i int, file string) {
		s.nodes[i].Stop()
		s.nodes[i].StartWith("--backup.public-keys", public, "--backup.key-file", file)
		for _, n := range s.nodes {
			s.ring.AwaitWhole(t, n)
		}
	}
	s.fill(20)
	s.do("+OK", "SET", "when", "before")
	s.step("nothing is uploaded until all nodes have the keys", func() {
		configure(1, file)
		s.backUp().expect(1, "has not begun", s.nodes[1].Clients, "the same keys")
		configure(0, file)
		s.backUp().expect(1, "has not begun", s.nodes[2].Clients, "the same keys")
		if files := s.files(); len(files) > 0 {
			s.Errorf("uploaded: %v", files)
		}
	})
	s.step("backups are incremental", func() {
		configure(2, lastFile)
		s.backUp("sunday").expect(0)
		for _, n := range decode[status](s.T, s.backUp("monday", "--json").expect(0).out.Bytes()).Nodes {
			s.Logf("the second backup has uploaded %d of %d bytes", n.Uploaded, n.All)
			if n.Uploaded > n.All/2 {
				s.Fail()
			}
		}
		s.repository("prune", "--keep", "1").expect(0, "Deleted 1 backup")
		s.repository("verify", "--backup.key-file", file).expect(0, "Nothing is damaged")
	})
	s.step("a restore needs the key on every node", func() {
		s.do("+OK", "SET", "when", "after")
		s.adminRestore(0, "monday", "--replace").expect(1, s.nodes[2].Clients, public, other)
		s.do("after", "AT", "ALL", "GET", "when")
		if err := os.Remove(lastFile); err != nil {
			s.Fatal(err)
		}
		if err := os.Symlink(file, lastFile); err != nil {
			s.Fatal(err)
		}
		s.adminRestore(0, "monday", "--replace").expect(0)
		s.servesMonday()
	})
}
