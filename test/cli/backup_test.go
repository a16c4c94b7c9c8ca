//go:build blackbox

package cli

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

// writeLoad writes to a node all the time, each command after the reply of the one before: a key, a count of all keys, and the removal of every
// tenth key.
type writeLoad struct {
	acked atomic.Int64 // keys; removals are behind by one at most
	stop  chan struct{}
	ended chan error
}

func startLoad(t *testing.T, addr string) *writeLoad {
	t.Helper()
	conn, err := net.DialTimeout("tcp", addr, patience)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	l := &writeLoad{stop: make(chan struct{}), ended: make(chan error, 1)}
	go func() { l.ended <- l.run(conn) }()
	return l
}

func (l *writeLoad) run(conn net.Conn) error {
	replies := bufio.NewReader(conn)
	for i := 0; ; i++ {
		select {
		case <-l.stop:
			return nil
		default:
		}
		commands := []string{fmt.Sprintf("SET key:%d %d", i, i), "INCR all"}
		if i%10 == 0 {
			commands = append(commands, fmt.Sprintf("DEL key:%d", i))
		}
		for _, c := range commands {
			if _, err := fmt.Fprintf(conn, "%s\r\n", c); err != nil {
				return err
			}
			if reply, err := replies.ReadString('\n'); err != nil || reply[0] == '-' {
				return fmt.Errorf("%s: %q, %w", c, reply, err)
			}
		}
		l.acked.Store(int64(i + 1))
	}
}

// finish ends the load, and returns how many keys were acknowledged.
func (l *writeLoad) finish(t *testing.T) int {
	t.Helper()
	close(l.stop)
	if err := <-l.ended; err != nil {
		t.Fatal(err)
	}
	return int(l.acked.Load())
}

// restored checks that whatever load had acknowledged by before is there, and nothing that it can never have written.
func restored(t *testing.T, addr string, before, after int) {
	t.Helper()
	all := 0
	if _, err := fmt.Sscan(say(t, addr, "GET all"), &all); err != nil || all < before || all > after+1 {
		t.Errorf("%d were counted; %d before the backup, %d in all: %v", all, before, after, err)
	}
	conn, err := net.DialTimeout("tcp", addr, patience)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	replies, wrong := bufio.NewReader(conn), 0
	for i := range before {
		if _, err := fmt.Fprintf(conn, "GET key:%d\r\n", i); err != nil {
			t.Fatal(err)
		}
		got, err := replies.ReadString('\n')
		if err == nil && strings.HasPrefix(got, "$") && got != "$-1\r\n" {
			got, err = replies.ReadString('\n')
		}
		if err != nil {
			t.Fatal(err)
		}
		want := fmt.Sprintf("%d\r\n", i)
		if i%10 == 0 {
			want = "$-1\r\n"
		}
		if got != want {
			if wrong++; wrong < 5 {
				t.Errorf("key %d of %d: %q, want %q", i, before, got, want)
			}
		}
	}
	if wrong > 0 {
		t.Errorf("%d of %d keys are wrong", wrong, before)
	}
}

// A ring is backed up under load, all its directories are lost, and it is restored: on as many nodes, then on more.
func TestBackupOfRing(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 5, 3)
	l := startLoad(t, c.Nodes[0].Forward)
	eventually(t, func() error {
		if l.acked.Load() < 500 {
			return fmt.Errorf("%d writes", l.acked.Load())
		}
		return nil
	})
	before := int(l.acked.Load())
	out := c.mustAdmin(t, 1, "backup", "monday")
	if strings.Count(out, " done ") != 3 {
		t.Errorf("a backup of three nodes:\n%s", out)
	}
	c.refused(t, 2, "there is a backup named monday already", "backup", "monday")
	c.refused(t, 2, "a backup's name has up to 64 letters", "backup", "../monday")
	after := l.finish(t)
	t.Logf("%d writes before the backup, %d in all", before, after)
	c.kill(t, 0, 1, 2)
	if err := c.running[0].Process.Kill(); err != nil {
		t.Fatal(err)
	}
	c.end(t, 0)

	var rings []string
	for i := range 3 {
		rings = append(rings, c.restore(t, i, "--as", "tuesday"))
	}
	if rings[0] != rings[1] || rings[0] != rings[2] {
		t.Errorf("three members, rings %v", rings)
	}
	for i := range 3 {
		c.start(t, i)
	}
	for i := range 3 {
		c.ready(t, i)
	}
	restored(t, c.Nodes[2].Forward, before, after)
	if got := say(t, c.Nodes[1].Forward, "AT ALL INCR all"); !strings.HasPrefix(got, ":") {
		t.Errorf("a write to all replicas: %s", got)
	}

	c.start(t, 3)
	c.start(t, 4)
	c.await(t, 0, "aware of two that wait", func(p *adminapi.Ring) bool { return len(p.Waiting) == 2 })
	c.mustAdmin(t, 0, "ring", "plan")
	c.refused(t, 4, "waits to be admitted to the ring", "backup")
	c.mustAdmin(t, 0, "ring", "commit", "--watch")
	c.await(t, 0, "a ring of five", func(p *adminapi.Ring) bool { return len(p.Members) == 5 && p.Cleared })
	restored(t, c.Nodes[4].Forward, before, after+1)
}

// restore moves the directory of node i aside and makes a new one of its backup. It returns the ring that it says.
func (c *managedCluster) restore(t *testing.T, i int, args ...string) string {
	t.Helper()
	n := &c.Nodes[i]
	lost := n.Dir + ".lost"
	if err := os.Rename(n.Dir, lost); err != nil {
		t.Fatal(err)
	}
	args = append([]string{"restore", filepath.Join(lost, "backups", "monday"), "--dir", n.Dir, "--cluster.name", c.Name}, args...)
	code, out, errs := command(t, nil, args...)
	if code != 0 {
		t.Fatalf("restore: %s%s", out, errs)
	}
	_, ring, _ := strings.Cut(out, " members of ring ")
	ring, _, _ = strings.Cut(ring, ":")
	return ring
}

// A member that is restored alone would bring back what was deleted since: it stops, and says what to do instead.
func TestRestoreOfOneMember(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 3, 3)
	c.mustAdmin(t, 0, "backup", "monday")
	c.kill(t, 0, 2)
	c.restore(t, 2, "--as", "tuesday")
	c.start(t, 2)
	code, log := c.end(t, 2)
	if code != 1 || !strings.Contains(log, "cannot run beside the one that the backup is of") || !strings.Contains(log, "--replace <that member>") {
		t.Errorf("exit status %d:\n%s", code, log)
	}
	if got := say(t, c.Nodes[0].Forward, "SET a b"); got != "+OK" {
		t.Errorf("the ring that serves: %s", got)
	}
}

// A backup is tried under another name, at other addresses, while the ring that it is of goes on.
func TestRestoreBesideTheRing(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 4, 2)
	eventually(t, func() error { return expect(say(t, c.Nodes[0].Forward, "SET a before"), "+OK") })
	c.mustAdmin(t, 0, "backup", "monday")
	for i := range 2 {
		n := &c.Nodes[i+2]
		code, out, errs := command(t, nil, "restore", filepath.Join(c.Nodes[i].Dir, "backups", "monday"), "--dir", n.Dir, "--as", "tuesday", "--cluster.name", "drill", "--rename")
		if code != 0 {
			t.Fatalf("restore: %s%s", out, errs)
		}
		n.Command = append(withoutFlag(withoutFlag(n.Command, "--join"), "--cluster.name"), "--join", c.Nodes[3-i].Gossip)
		c.start(t, i+2)
	}
	eventually(t, func() error { return expect(say(t, c.Nodes[0].Forward, "AT ALL SET a after"), "+OK") })
	for i := range 2 {
		c.ready(t, i+2)
	}
	eventually(t, func() error { return expect(say(t, c.Nodes[2].Forward, "AT ALL APPEND a -drill"), ":12") })
	for i, want := range []string{"after", "after", "before-drill", "before-drill"} {
		if got := say(t, c.Nodes[i].Forward, "GET a"); got != want {
			t.Errorf("node %d: %s, want %s", i+1, got, want)
		}
	}
	for i := range 2 {
		if log := c.log(t, i); strings.Contains(log, "unacceptable label") {
			t.Errorf("the restored nodes have dialled node %d:\n%s", i+1, log)
		}
		if info, err := os.Stat(c.Nodes[i+2].Dir); err != nil || info.Mode().Perm() != 0o700 {
			t.Errorf("the restored directory: %v, %v", info, err)
		}
	}
}

func TestRestoreIsRefused(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 2, 1)
	if got := say(t, c.Nodes[0].Forward, "SET a b"); got != "+OK" {
		t.Fatal(got)
	}
	c.mustAdmin(t, 0, "backup", "monday")
	var p adminapi.BackupStatus
	if err := json.Unmarshal([]byte(c.mustAdmin(t, 0, "backup", "tuesday", "--json")), &p); err != nil || len(p.Nodes) != 1 {
		t.Fatalf("%+v: %v", p, err)
	}
	c.stop(t, 0)
	good, empty := p.Nodes[0].Dir, filepath.Join(t.TempDir(), "new")
	for _, tc := range []struct {
		name, want string
		change     func(dir string) error // a copy of the backup
		args       []string
	}{
		{name: "changed manifest", want: "BACKUP.json has been changed", change: func(dir string) error {
			return edit(filepath.Join(dir, "BACKUP.json"), func(b []byte) []byte { return []byte(strings.Replace(string(b), "tuesday", "someday", 1)) })
		}},
		{name: "cut manifest", want: "BACKUP.json cannot be read", change: func(dir string) error {
			return edit(filepath.Join(dir, "BACKUP.json"), func(b []byte) []byte { return b[:len(b)/2] })
		}},
		{name: "no manifest", want: "is not a whole backup: it was interrupted", change: func(dir string) error { return os.Remove(filepath.Join(dir, "BACKUP.json")) }},
		{name: "damaged file", want: "has other bytes than were backed up", change: func(dir string) error {
			return edit(oneOf(dir, "MANIFEST-*"), func(b []byte) []byte { b[len(b)/2] ^= 1; return b })
		}},
		{name: "missing file", want: "is not whole: rows/MANIFEST-", change: func(dir string) error { return os.Remove(oneOf(dir, "MANIFEST-*")) }},
		{name: "not a backup", want: "holds no backup of rondo", change: func(dir string) error { return os.Rename(filepath.Join(dir), dir+".old") }, args: []string{t.TempDir()}},
		{name: "many backups", want: "name one of them (monday, tuesday)", args: []string{filepath.Dir(good)}},
		{name: "another cluster", want: "is of the cluster named " + c.Name, args: []string{good, "--cluster.name", "other"}},
		{name: "not empty", want: "is not empty, it holds", args: []string{good, "--dir", c.Nodes[0].Dir}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			from := filepath.Join(t.TempDir(), "copy")
			if err := os.CopyFS(from, os.DirFS(good)); err != nil {
				t.Fatal(err)
			}
			if tc.change != nil {
				if err := tc.change(from); err != nil {
					t.Fatal(err)
				}
			}
			if code, _, errs := command(t, nil, "restore", from, "--check"); tc.change != nil && tc.args == nil && (code != 1 || !strings.Contains(errs, tc.want)) {
				t.Errorf("check: %d, %s; want %q", code, errs, tc.want)
			}
			args := tc.args
			if args == nil {
				args = []string{from}
			}
			if !slices.Contains(args, "--dir") {
				args = append(args, "--dir", empty)
			}
			code, _, errs := command(t, nil, append([]string{"restore"}, args...)...)
			if code != 1 || !strings.Contains(errs, tc.want) {
				t.Errorf("%d, %s; want %q", code, errs, tc.want)
			}
			if _, err := os.Stat(filepath.Join(empty, "rows")); err == nil {
				t.Error("rows are left behind")
			}
		})
	}
	if code, out, errs := command(t, nil, "restore", good, "--check"); code != 0 || !strings.Contains(out, "is whole") {
		t.Errorf("check of a good backup: %d, %s%s", code, out, errs)
	}
	// The node goes on from the backup, under a new id and without a word for it, since it was alone.
	code, out, errs := command(t, nil, "restore", good, "--dir", empty)
	if code != 0 || strings.Contains(out, "is node "+p.Nodes[0].Node) {
		t.Fatalf("%d, %s%s", code, out, errs)
	}
	c.Nodes[0].Command = append(withoutFlag(withoutFlag(c.Nodes[0].Command, "--dir"), "--founders"), "--dir", empty)
	c.start(t, 0)
	c.ready(t, 0)
	if got := say(t, c.Nodes[0].Forward, "GET a"); got != "b" {
		t.Errorf("after the restore: %s", got)
	}
}

func edit(name string, change func([]byte) []byte) error {
	b, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	return os.WriteFile(name, change(b), 0o600)
}

// oneOf returns a file of a backup's rows.
func oneOf(dir, pattern string) string {
	found, err := filepath.Glob(filepath.Join(dir, "rows", pattern))
	if err != nil || len(found) == 0 {
		return pattern
	}
	return found[0]
}

// A backup pauses transactions if the live nodes are a majority. If one of them fails, no node keeps that backup.
func TestBackupPausesTransactions(t *testing.T) {
	t.Parallel()
	c := startManaged(t, 3, 3)
	paused := func(out string) (n int) {
		var p adminapi.BackupStatus
		if err := json.Unmarshal([]byte(out), &p); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return len(slices.DeleteFunc(p.Nodes, func(l adminapi.NodeBackup) bool { return !l.Paused || l.Stage != adminapi.BackupDone }))
	}
	c.replies(t, 0, "AT LINEAR INCR n", ":1")
	if out := c.mustAdmin(t, 1, "backup", "monday", "--json"); paused(out) != 3 {
		t.Errorf("three nodes:\n%s", out)
	}
	c.replies(t, 0, "AT LINEAR INCR n", ":2")

	dir := func(i int) string { return filepath.Join(c.Nodes[i].Dir, "backups", "monday") }
	if err := errors.Join(os.RemoveAll(dir(0)), os.RemoveAll(dir(1))); err != nil {
		t.Fatal(err)
	}
	c.refused(t, 1, "there is a backup named monday already", "backup", "monday")
	for i := range 3 {
		if _, err := os.Stat(dir(i)); (err == nil) != (i == 2) {
			t.Errorf("node %d after the failed backup: %v", i, err)
		}
	}
	c.replies(t, 0, "AT LINEAR INCR n", ":3")

	c.kill(t, 0, 2)
	c.await(t, 1, "aware of the dead", func(p *adminapi.Ring) bool { return !c.of(p, 2).Alive })
	if code, out, _ := c.admin(t, 1, "backup", "tuesday", "--json"); code == 0 || paused(out) != 2 {
		t.Errorf("two of three nodes, exit status %d:\n%s", code, out)
	}
	c.kill(t, 0, 1)
	if code, out, _ := c.admin(t, 0, "backup", "wednesday", "--json"); code == 0 || paused(out) != 0 || strings.Count(out, `"done"`) != 1 {
		t.Errorf("one of three nodes, exit status %d:\n%s", code, out)
	}
}
