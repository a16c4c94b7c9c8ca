//go:build blackbox && linux

package crash

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

// overwriter changes its own keys, mostly by overwrites.
type overwriter struct {
	keys   []int
	random *rand.Rand
	shown  map[int]string // how the reply to a GET begins, for each changed key; empty after a write without an acknowledgement
}

func coldKey(n int) string { return fmt.Sprint("cold:", n) }

func coldValue(version uint64) string {
	return fmt.Sprint(version, strings.Repeat("v", 300+int(version%2)*600))
}

// change returns some commands, and how the key looks after them.
func (w *overwriter) change(key string) (commands [][]string, shown string) {
	value := coldValue(w.random.Uint64())
	shown = fmt.Sprintf("$%d\r\n%s\r\n", len(value), value)
	switch w.random.IntN(40) {
	case 0:
		return [][]string{{"DEL", key}}, "$-1"
	case 1:
		return [][]string{{"DEL", key}, {"HSET", key, "a", value, "b", value}}, "-WRONGTYPE"
	case 2:
		return [][]string{{"SET", key, "5"}, {"INCR", key}}, "$1\r\n6"
	case 3, 4, 5:
		return [][]string{{"SETEX", key, []string{"3000", "900000"}[w.random.IntN(2)], value}}, shown
	}
	return [][]string{{"SET", key, value}}, shown
}

// send sends one pipeline, and reports whether all its commands have succeeded.
func (w *overwriter) send(c *harness.Conn) bool {
	var raw []byte
	replies, shown := 0, map[int]string{}
	for range []int{1, 8}[w.random.IntN(2)] {
		n := w.keys[w.random.IntN(len(w.keys))]
		commands, after := w.change(coldKey(n))
		for _, command := range commands {
			raw = harness.AppendCommand(raw, command...)
		}
		replies, shown[n], w.shown[n] = replies+len(commands), after, ""
	}
	if c.Send(raw) != nil {
		return false
	}
	for range replies {
		if reply, err := c.Receive(); err != nil || reply[0] == '-' {
			return false
		}
	}
	maps.Copy(w.shown, shown)
	return true
}

func (w *overwriter) run(ctx context.Context, nodes []*harness.Node) {
	for ; ctx.Err() == nil; <-time.After(50 * time.Millisecond) {
		c, err := harness.Connect(nodes[w.random.IntN(len(nodes))].Forward)
		if err != nil {
			continue
		}
		for ok := true; ok && ctx.Err() == nil; {
			ok = w.send(c)
		}
		_ = c.Close() // nothing is pending
	}
}

// keepCold removes the tables of some nodes from the page cache until ctx ends.
func keepCold(ctx context.Context, nodes []*harness.Node) {
	for ; ctx.Err() == nil; <-time.After(100 * time.Millisecond) {
		for _, n := range nodes {
			_ = filepath.WalkDir(n.Dir, func(path string, _ os.DirEntry, _ error) error { // compactions delete files meanwhile
				if f, err := os.Open(path); err == nil {
					_ = errors.Join(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close()) // the test notices if no write is deferred
				}
				return nil
			})
		}
	}
}

// TestKillsWithDeferredWrites kills nodes that have deferred writes. Afterwards no write is lost, and an audit finds nothing to correct.
func TestKillsWithDeferredWrites(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs more data than fits into memory")
	}
	ring := harness.StartRing(t, 3, harness.Options{Flags: []string{"--memory.limit", "200mb", "--cache.rows", "1mb", "--scrub.interval", "off"}})
	keys, first := harness.Number(t, "KEYS", 100_000, 0), ring.Nodes[0]
	stress.Bulk{Count: keys, Command: func(i int) ([]string, string) {
		return []string{"SET", coldKey(i), coldValue(uint64(i))}, "+OK\r\n"
	}}.Run(t, first.Forward)

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { keepCold(ctx, ring.Nodes) })
	writers := make([]overwriter, 8)
	for n := range keys {
		writers[n%len(writers)].keys = append(writers[n%len(writers)].keys, n)
	}
	seed := harness.Seed(t)
	for i := range writers {
		w := &writers[i]
		w.random, w.shown = rand.New(rand.NewPCG(seed, uint64(i))), map[int]string{}
		running.Go(func() { w.run(ctx, ring.Nodes) })
	}
	for round := range harness.Number(t, "CRASH_ROUNDS", 9, 0) {
		n := ring.Nodes[round%len(ring.Nodes)]
		<-time.After(3 * time.Second)
		ring.Until("the node has deferred writes", func() bool { return metric(t, n, "rondo_deferred_writes") >= 10 })
		t.Logf("killing %v with %v deferred writes", n, metric(t, n, "rondo_deferred_writes"))
		n.Kill()
		ring.Revive()
	}
	stop()
	running.Wait()

	ring.Until("all writes are counted", func() bool { return ring.Sum("rondo_keys_estimated") == 0 })
	ring.Admin("repair", "--watch")
	ring.Admin("audit", "--watch")
	for _, name := range []string{"rondo_audit_wrong_counts_total", "rondo_audit_keys_repaired_total"} {
		if n := ring.Sum(name); n != 0 {
			t.Errorf("%s is %v", name, n)
		}
	}
	c, checked := harness.Dial(t, first.Forward), 0
	for _, w := range writers {
		for n, want := range w.shown {
			if got := c.Do("GET", coldKey(n)); !strings.HasPrefix(got, want) {
				t.Fatalf("%s is %.50q, want %.50q", coldKey(n), got, want)
			}
			checked++
		}
	}
	listed, _, _ := strings.Cut(c.Do("KEYS", "*"), "\r\n")
	if size := c.Do("AT", "ALL", "DBSIZE"); size != ":"+listed[1:]+"\r\n" {
		t.Errorf("DBSIZE is %q, and KEYS lists %s", size, listed)
	}
	t.Logf("%d changed keys were checked", checked)
}
