//go:build blackbox

package tiers

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/test/harness"
)

// offline runs a command that needs no node, and fails the test unless its output contains want.
func (s *storage) offline(want string, argv ...string) string {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), s.env()...)
	out, err := cmd.CombinedOutput()
	if !strings.Contains(string(out), want) {
		s.t.Fatalf("%q: %v; want %q in:\n%s", argv, err, want, out)
	}
	return string(out)
}

// storeOf returns the store id of a node.
func storeOf(t *testing.T, n *harness.Node) string {
	var claim struct{ Store string }
	b, err := os.ReadFile(filepath.Join(n.Dir, "tier", "claim"))
	must(t, errors.Join(err, json.Unmarshal(b, &claim)))
	return claim.Store
}

func (s *storage) hasStore(store string) bool {
	return len(s.objects("tables/"+store)) > 0 || s.objects("owners")["owners/"+store] > 0
}

// age makes the owner record of a stopped node old. With S3 it waits for that.
func (s *storage) age(store string) {
	if s.s3 != nil {
		<-time.After(tier.IdleAfter)
		return
	}
	name := filepath.Join(s.dir, "owners", store)
	b, err := os.ReadFile(name)
	must(s.t, err)
	must(s.t, os.WriteFile(name, bytes.Replace(b, []byte(`"renewed":"2`), []byte(`"renewed":"1`), 1), 0o600))
}

func TestFormerMembers(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for two changes of the ring")
	}
	s, d := startStorage(t), dataset{prefix: "k", keys: 1600, valueBytes: 10_000}
	nodes, stranger := harness.StartRing(t, 4, s.small()).Nodes, harness.StartRondo(t, s.small())
	d.load(t, nodes[0].Forward)
	d.load(t, stranger.Forward)
	for _, n := range append(nodes, stranger) {
		awaitRemote(t, n, 1)
	}
	dead, leaver := nodes[3], nodes[2]
	stranger.Stop()
	dead.Kill()

	t.Log("the members delete the objects of a removed node")
	await(t, "the removal is accepted", func() bool {
		_, err := nodes[0].Run("admin", "node", "remove", dead.Clients, "--watch")
		return err == nil
	})
	<-time.After(tier.IdleAfter) // the members watch its owner record for so long
	await(t, "its objects are deleted", func() bool { return !s.hasStore(storeOf(t, dead)) })

	t.Log("without its objects, the removed node still learns of its removal")
	_ = dead.TryStart() // it may serve for a moment
	await(t, "the removed node has stopped again", func() bool { return !dead.Running() })
	log, err := os.ReadFile(dead.Log)
	must(t, err)
	if !bytes.Contains(log, []byte("no member")) {
		t.Errorf("the removed node does not say why it stops:\n%s", dead.LogTail())
	}
	if s.hasStore(storeOf(t, dead)) {
		t.Error("the removed node has made its store again")
	}

	t.Log("a node that leaves deletes its own objects")
	if out, err := leaver.Run("admin", "node", "leave"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	await(t, "the node has left", func() bool { return !leaver.Running() })
	if s.hasStore(storeOf(t, leaver)) {
		t.Errorf("its objects remain:\n%s", leaver.LogTail())
	}
	d.check(t, nodes[0].Forward)
	stranger.Start()
	d.check(t, stranger.Forward)
}

// startIn returns the command line of a node in a directory.
func (s *storage) startIn(program, dir string) []string {
	return append([]string{program, "server", "--listen", "127.0.0.1:0", "--dir", dir}, s.small().Flags...)
}

func TestCopiedDirectory(t *testing.T) {
	t.Parallel()
	s, d := new(storage).another(t), dataset{prefix: "k", keys: 1200, valueBytes: 10_000}
	n := harness.StartRondo(t, s.small("--tier.local-bytes", "1gb"))
	d.load(t, n.Forward)
	if got := harness.Dial(t, n.Forward).Do("CONFIG", "SET", "tier.local-bytes", "1mb"); !strings.HasPrefix(got, "+OK") {
		t.Fatal(got)
	}
	awaitRemote(t, n, 1)
	n.Stop()
	rondo, store := n.Binary(), storeOf(t, n)
	id := s.offline("\n", append([]string{rondo, "admin", "node", "id", "--dir", n.Dir}, s.small().Flags...)...)
	s.offline(store+"  "+strings.TrimSpace(id), rondo, "tier", "list", s.location)

	t.Log("a copy is refused until it takes over, and then the original is refused")
	o := s.small("--tier.take-over")
	o.Dir = filepath.Join(t.TempDir(), "copy")
	must(t, exec.Command("cp", "-a", n.Dir, o.Dir).Run())
	s.offline("another copy of this data directory", s.startIn(rondo, o.Dir)...)
	heir := harness.StartRondo(t, o)
	s.offline("another copy of this data directory", s.startIn(rondo, n.Dir)...)
	d.check(t, heir.Forward)

	t.Log("the operator erases the store")
	erase := []string{rondo, "tier", "erase", s.location, "--store", store, "--yes"}
	s.offline("is in use", erase...)
	heir.Kill()
	s.age(store)
	s.offline("nothing was deleted", erase[:6]...)
	s.offline("Erased", erase...)
	if s.hasStore(store) {
		t.Errorf("left: %v", s.objects("."))
	}
}

func TestUnusableDirectory(t *testing.T) {
	t.Parallel()
	s := new(storage).another(t)
	n := harness.StartRondo(t, s.small())
	n.Stop()

	t.Log("an empty mount point is an outage, and stays empty")
	must(t, errors.Join(os.Rename(s.dir, s.dir+".away"), os.Mkdir(s.dir, 0o500)))
	n.Start()
	if made, _ := os.ReadDir(s.dir); len(made) > 0 || figure(t, n, "unreachable") != 1 {
		t.Errorf("the mount point has %v:\n%s", made, n.LogTail())
	}

	t.Log("a read-only directory is refused")
	start := s.startIn(n.Binary(), t.TempDir())
	if os.Getuid() == 0 {
		start = append([]string{harness.Tool(t, "setpriv"), "--bounding-set=-dac_override", "--inh-caps=-dac_override"}, start...)
	}
	s.offline("permission denied: give the node's user", start...)
}
