package server

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/engine/testseed"
)

// onEachLayout runs a test in virtual time: on a standalone node, and in a cluster with two clients at the same node or at different nodes.
// dial returns a client of the first or the second of these nodes, in database 3.
func onEachLayout(t *testing.T, test func(t *testing.T, standalone bool, dial func(side int) *client)) {
	for name, layout := range map[string]struct {
		nodes int
		sides [][2]int
	}{"standalone": {1, [][2]int{{0, 0}}}, "cluster": {4, [][2]int{{0, 0}, {1, 2}, {3, 1}}}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, sides := range layout.sides[:min(testseed.Size(3, 2), len(layout.sides))] {
				synctest.Test(t, func(t *testing.T) {
					w := newSettledTown(t, layout.nodes, min(layout.nodes, 3))
					test(t, layout.nodes == 1, func(side int) *client {
						c := w.dial(sides[side])
						c.want("OK", "SELECT", "3")
						return c
					})
				})
			}
		})
	}
}

// EXEC fails if a missing key was written, even if the key is missing again.
func TestWatchOfMissingKey(t *testing.T) {
	const luaSetAndDelete = "redis.call('set',KEYS[1],1)redis.call('del',KEYS[1])"
	onEachLayout(t, func(t *testing.T, standalone bool, dial func(int) *client) {
		watcher, writer := dial(0), dial(1)
		run := func(steps, key string) {
			for step := range strings.SplitSeq(strings.ReplaceAll(steps, "@", key), " | ") {
				if step == "later" {
					<-time.After(300 * time.Millisecond) // for expiry and the sweep
				} else if got := writer.pipelined(step); strings.Contains(got, "-ERR") {
					t.Fatalf("%s: %s", step, got)
				}
			}
		}
		for i, x := range []struct {
			before, between string
			fails           bool
		}{
			{"PING", "SET @ 1 NX | DEL @", true},
			{"SET @ 1 | DEL @", "SET @ 1 | DEL @", true},
			{"PING", "INCR @ | GETDEL @", true},
			{"PING", "RPUSH @ a | LPOP @", true},
			{"RPUSH @ a | LPOP @", "RPUSH @ a; LPOP @", true},
			{"PING", "HSET @ f v | HDEL @ f", true},
			{"PING", "ZADD @ 1 m | ZPOPMIN @", true},
			{"PING", "SET @ 1 PX 10 | later", true},
			{"PING", "SET @ 1 | RENAME @ other", true},
			{"PING", "MULTI; SET @ 1; DEL @; EXEC", true},
			{"PING", "EVAL " + luaSetAndDelete + " 1 @", true},
			{"PING", "SET @ 1 | FLUSHDB | later", true},
			{"PING", "DEL @ | LPOP @ | SET @ 1 XX | EXPIRE @ 1 | HDEL @ f | SREM @ m | ZREM @ m", false},
			{"SET @ 1 | DEL @", "DEL @ | SET {@}x 1 | DEL {@}x", false},
			{"RPUSH @ a | LPOP @", "LPOP @", false},
			{"SET @ 1 PX 1 | later", "later", false},
			{"PING", "SELECT 4; SET @ 1; DEL @; SELECT 3", false},
			{"SET @ 1 | FLUSHDB", "later", false},
			{"SET {@}x 1", "FLUSHDB", !standalone},
		} {
			for j, body := range []string{"SET {@}y 1", "SET elsewhere 1", "EVAL return(redis.call('get',KEYS[1])) 1 {@}y", "PING"} {
				if testing.Short() && !standalone && (i+j)%2 == 1 {
					continue
				}
				key := string([]byte{'a' + byte(i), 'a' + byte(j)})
				run(x.before, key)
				watcher.want("OK", "WATCH", key)
				run(x.between, key)
				got := watcher.pipelined("MULTI; " + strings.ReplaceAll(body, "@", key) + "; EXEC")
				if strings.HasSuffix(got, "nilarray") != x.fails || strings.Contains(got, "-") {
					t.Errorf("%s | WATCH | %s | %s: %s; want failure %v", x.before, x.between, body, got, x.fails)
				}
			}
		}
	})
}

// A watch sees only the writes that follow it, whoever else watches the key.
func TestWatchesOfOneMissingKey(t *testing.T) {
	onEachLayout(t, func(_ *testing.T, _ bool, dial func(int) *client) {
		early, late, gone, writer := dial(0), dial(0), dial(0), dial(1)
		early.want("OK", "WATCH", "k", "k")
		gone.wantPipelined("OK; OK", "WATCH k; UNWATCH")
		writer.wantPipelined("OK; :1", "SET k 1; DEL k")
		late.want("OK", "WATCH", "k")
		early.wantPipelined("OK; OK; nilarray", "WATCH k; MULTI; EXEC")
		late.wantPipelined("OK; []", "MULTI; EXEC")
		gone.wantPipelined("OK; []", "MULTI; EXEC")
	})
}
