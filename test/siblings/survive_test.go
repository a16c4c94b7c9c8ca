//go:build blackbox

package siblings

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// TestPurge: siblings are deleted or expire while a node is down, and a repair then purges the empty keys. No deleted value comes back, the
// sibling that DELCTX had not seen stays, and a context from before the purge covers no value that is written after it.
func TestPurge(t *testing.T) {
	s := newStory(t, rule)
	partly, wholly, expired := s.plant("partly", nil), s.plant("wholly", nil), s.plant("expired", nil)
	s.awaitSiblings(slices.Concat(partly, wholly, expired), 3)
	s.kill(s.Nodes[2])
	contexts := map[string]string{} // of all three siblings
	for i := range keysEach {
		for _, k := range []planted{wholly[i], expired[i]} {
			contexts[k.name] = s.shows(k.name, "c", "b", "a")
		}
		s.expect("2", "DELCTX", partly[i].name, partly[i].ab)
		s.expect("3", "DELCTX", wholly[i].name, contexts[wholly[i].name])
		s.expect("1", "PEXPIRE", expired[i].name, "1")
	}
	s.revive()
	empty := slices.Concat(wholly, expired)
	s.awaitSiblings(empty, 0)
	harness.AwaitPurgeWindow(time.Now())
	s.Admin("repair", "--watch")
	s.awaitReplicas(empty, "no row", func(r Replica) bool { return r.Bytes == 0 })
	t.Logf("%.0f rows were purged", s.Sum("rondo_core_forgotten_total"))

	for _, k := range partly {
		s.shows(k.name, "c")
		s.do("SET", k.name, "d", "CTX", k.ab)
		s.shows(k.name, "d", "c")
	}
	for i, k := range empty {
		s.shows(k.name)
		old := contexts[k.name]
		first := []string{"", old}[i%2] // the old context may also be the first thing that the new row learns
		s.do("SET", k.name, "x", "CTX", first)
		s.expect("0", "DELCTX", k.name, old)
		s.do("SET", k.name, "y", "CTX", old)
		s.shows(k.name, "y", "x")
	}
}

// TestHints: hints alone bring the siblings to a node that was down, and remove the value that they replaced.
func TestHints(t *testing.T) {
	s := newStory(t, rule)
	keys := s.plant("hints", func() { s.kill(s.Nodes[2]) })
	if s.Sum("rondo_hint_bytes") == 0 {
		t.Fatal("no hints are stored")
	}
	s.revive()
	s.awaitSiblings(keys, 3)
	s.kill(s.Nodes[:2]...)
	s.survived(keys)
}

// TestRepair: a node is down for longer than hints are collected, and gets the siblings from `rondo admin repair`.
func TestRepair(t *testing.T) {
	s := newStory(t, rule, "--hints.window", hintsWindow.String())
	keys := s.plant("repair", func() { s.killPastHints(s.Nodes[2], "repair") })
	s.revive()
	s.awaitReplicas(keys, "3 siblings, or 1 on the node that was down", func(r Replica) bool {
		if r.Address == s.Nodes[2].Clients {
			return r.Siblings == 1
		}
		return r.Siblings == 3
	})
	s.Admin("repair", "--watch")
	s.kill(s.Nodes[:2]...)
	s.survived(keys)
}

const hintsWindow = time.Second

// killPastHints kills a node, and returns when no more hints are collected for a group of planted keys. The window of a partition begins
// with its first hint.
func (s *scene) killPastHints(n *harness.Node, group string) {
	s.t.Helper()
	s.kill(n)
	for i := range keysEach {
		s.do("SET", "probe:{"+keyOf(group, i)+"}", "1")
	}
	<-time.After(2 * hintsWindow)
}

// TestJoinAndLeave: siblings move to a node that joins, and from a node that leaves.
func TestJoinAndLeave(t *testing.T) {
	s := newStory(t, rule)
	first, second := s.plant("join", nil), s.plant("leave", nil)
	joiner := s.Grow("joiner")
	s.awaitSiblings(first, 3)
	if !slices.ContainsFunc(first, func(k planted) bool {
		replicas, err := s.client().Replicas(k.name)
		harness.Must(s.t, err)
		return replicas[0].Address == joiner.Clients
	}) {
		t.Fatal("the new node is the primary of no key")
	}
	s.survived(first)

	leaver := s.Nodes[0]
	s.Leave(leaver)
	s.awaitReplicas(second, "3 siblings, and another node than the one that left", func(r Replica) bool {
		return r.Siblings == 3 && r.Address != leaver.Clients
	})
	s.kill(s.Nodes[:2]...)
	s.survived(second)
}

// TestKill: all nodes are killed at once.
func TestKill(t *testing.T) {
	s := newStory(t, rule)
	keys := s.plant("kill", nil)
	s.kill(s.Nodes...)
	s.revive()
	s.survived(keys)
}

// TestExpiry: the expiry of a key ends all its siblings. A node that was down and missed the expiry brings none of them back.
func TestExpiry(t *testing.T) {
	s := newStory(t, rule, "--hints.window", hintsWindow.String())
	short, long := s.plant("short", nil), s.plant("long", nil)
	s.awaitSiblings(short, 3)
	s.killPastHints(s.Nodes[2], "short")
	for i := range keysEach {
		s.do("SET", short[i].name, "d", "CTX", "", "PX", "200")
		s.expect("1", "EXPIRE", long[i].name, "3600")
	}
	for _, k := range short {
		s.Eventually("the expiry", func() error {
			if s.do("EXISTS", k.name).Int != 0 {
				return fmt.Errorf("%s has not expired", k.name)
			}
			return nil
		})
		s.shows(k.name)
	}
	// Half of the keys are written again before the node returns, and half after. The new value has no expiry that could hide the old ones.
	early, late := short[:keysEach/2], short[keysEach/2:]
	for _, k := range early {
		s.do("SET", k.name, "new", "CTX", "")
	}
	s.revive()
	s.Admin("repair", "--watch")
	s.kill(s.Nodes[:2]...)
	for _, k := range late {
		s.shows(k.name)
		s.do("SET", k.name, "new", "CTX", "")
	}
	for _, k := range short {
		s.shows(k.name, "new")
		s.expect("-1", "TTL", k.name)
		s.do("SET", k.name, "ab", "CTX", k.ab)
		s.shows(k.name, "ab", "new")
	}
	s.survived(long)
}

// TestBackup: a restored cluster has the siblings of the backup. A context from after the backup covers no value that is written after the restore.
func TestBackup(t *testing.T) {
	s := newStory(t, rule)
	keys, overwritten := s.plant("backup", nil), s.plant("overwritten", nil)
	s.Admin("backup", "monday")
	var later []string
	for _, k := range overwritten {
		s.do("SET", k.name, "lost", "CTX", k.ab)
		later = append(later, s.shows(k.name, "lost", "c"))
	}
	s.kill(s.Nodes...)
	for _, n := range s.Nodes {
		harness.Must(s.t, os.Rename(n.Dir, n.Dir+".old"))
		restore := exec.Command(os.Getenv("RONDO_BIN"), "restore", filepath.Join(n.Dir+".old", "backups", "monday"), "--dir", n.Dir, "--as", "test")
		if out, err := restore.CombinedOutput(); err != nil {
			t.Fatalf("rondo restore: %v\n%s", err, out)
		}
	}
	s.revive()
	s.survived(keys)
	for i, k := range overwritten {
		s.shows(k.name, "c", "b", "a")
		s.do("SET", k.name, "new", "CTX", "")
		s.expect("3", "DELCTX", k.name, later[i])
		s.shows(k.name, "new")
	}
}

// TestRule: the rule is added to a cluster with data, removed, and added again, each time by a rolling restart.
func TestRule(t *testing.T) {
	const noRule = "keyspaces: []"
	s := newStory(t, noRule)
	s.do("SET", "cart:plain", "plain")
	s.do("INCRBY", "cart:counter", "7")
	plain := s.shows("cart:plain", "plain")
	s.refuses("SET", "cart:plain", "x", "CTX", plain)

	s.reconfigure(rule)
	s.do("SET", "cart:plain", "x", "CTX", "")
	s.shows("cart:plain", "x", "plain")
	s.do("SET", "cart:plain", "y", "CTX", plain)
	s.shows("cart:plain", "y", "x")
	s.do("SET", "cart:counter", "41", "CTX", "")
	s.shows("cart:counter", "41", "7")
	kept, overwritten, deleted := s.plant("kept", nil), s.plant("overwritten", nil), s.plant("deleted", nil)

	s.reconfigure(noRule)
	s.expect("42", "INCR", "cart:counter")
	s.shows("cart:counter", "42")
	for i, k := range kept {
		s.refuses("SET", k.name, "x", "CTX", k.ab)
		s.refuses("DELCTX", k.name, k.ab)
		s.shows(k.name, "c", "b", "a")
		s.expect("c", "GET", k.name)
		s.do("SET", overwritten[i].name, "plain")
		s.shows(overwritten[i].name, "plain")
		s.expect("1", "DEL", deleted[i].name)
		s.shows(deleted[i].name)
	}

	s.reconfigure(rule)
	s.survived(kept)
	for i, k := range overwritten {
		s.do("SET", k.name, "ab", "CTX", k.ab)
		s.shows(k.name, "ab", "plain")
		s.shows(deleted[i].name)
	}
}

// reconfigure restarts one node after the other with a new configuration file.
func (s *scene) reconfigure(config string) {
	s.t.Helper()
	s.configure(config)
	for _, n := range s.Nodes {
		n.Stop()
		s.revive()
	}
}

// refuses checks that a command is refused with a message that names the setting.
func (s *scene) refuses(args ...string) {
	s.t.Helper()
	if _, err := s.try(args...); err == nil || !strings.Contains(err.Error(), "siblings") {
		s.t.Fatalf("%q without the rule: %v", args, err)
	}
}
