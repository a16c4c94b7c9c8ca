package command_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

func TestMulti(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialCluster()
	c.Want("-ERR EXEC without MULTI", "EXEC")
	c.Want("-ERR DISCARD without MULTI", "DISCARD")
	c.Want("OK", "MULTI")
	c.Want("-ERR MULTI calls can not be nested", "MULTI")
	c.Want("QUEUED", "SET", "{t}a", "1")
	c.Want("QUEUED", "INCR", "{t}a")
	c.Want("QUEUED", "PING")
	c.Want("QUEUED", "GET", "{t}a")
	c.Want("QUEUED", "SET", "{t}a", "v", "BAD")
	c.Want("QUEUED", "SELECT", "3")
	c.Want("QUEUED", "DBSIZE")
	c.Want("QUEUED", "DEL", "{t}a")
	c.Want(`[OK :2 PONG "2" -ERR syntax error OK :0 :0]`, "EXEC")
	c.Want("OK", "SELECT", "0")
	c.Want(":1", "DEL", "{t}a")

	c.Want("OK", "MULTI")
	c.Want("QUEUED", "SET", "a", "1")
	c.Want("-ERR WATCH inside MULTI is not allowed", "WATCH", "a")
	c.Want("-ERR wrong number of arguments for 'get' command", "GET")
	c.Want("-EXECABORT Transaction discarded because of previous errors.", "EXEC")
	c.Want("nil", "GET", "a")

	c.Want("OK", "MULTI")
	c.Want("QUEUED", "SET", "a", "1")
	c.Want("OK", "DISCARD")
	c.Want("nil", "GET", "a")
	c.Want("OK", "MULTI")
	c.Want("[]", "EXEC")
}

// On a ring of one node a transaction is atomic, whatever its keys.
func TestMultiOverSlots(t *testing.T) {
	r := servertest.NewServer(t)
	f := r.DialForward()
	f.Want("OK", "MULTI")
	f.Want("QUEUED", "SET", "a", "1")
	f.Want("QUEUED", "SET", "b", "2")
	f.Want("QUEUED", "MGET", "b", "a", "zz")
	f.Want("QUEUED", "SELECT", "2")
	f.Want("QUEUED", "SET", "a", "other")
	f.Want("QUEUED", "FLUSHDB")
	f.Want("QUEUED", "GET", "a")
	f.Want("QUEUED", "SELECT", "0")
	f.Want("QUEUED", "MSETNX", "{t}1", "1", "{t}2", "2")
	f.Want("QUEUED", "GET", "b")
	f.Want(`[OK OK ["2" "1" nil] OK OK OK nil OK :1 "2"]`, "EXEC")
	if n := r.DialForward().Info("transactions_over_slots"); n != "0" {
		t.Errorf("%s transactions were split", n)
	}
	f.Want("OK", "MULTI")
	f.Want("QUEUED", "RENAME", "a", "b")
	f.Want("QUEUED", "INCR", "b")
	f.Want("QUEUED", "COPY", "b", "c", "DB", "4")
	f.Want("[OK :2 :1]", "EXEC")
}

func TestWatch(t *testing.T) {
	r := servertest.NewServer(t)
	a, b := r.DialCluster(), r.DialForward()
	a.Want("OK", "SET", "k", "1")
	a.Want("OK", "WATCH", "k")
	a.Want("OK", "MULTI")
	a.Want("QUEUED", "SET", "k", "mine")
	b.Want("OK", "SET", "k", "theirs")
	a.Want("nilarray", "EXEC")
	a.Want(`"theirs"`, "GET", "k")

	a.Want("OK", "WATCH", "k")
	a.Want("OK", "MULTI")
	a.Want("QUEUED", "SET", "k", "mine")
	a.Want("[OK]", "EXEC")

	a.Want("OK", "WATCH", "k")
	b.Want(":1", "DEL", "k")
	a.Want("OK", "UNWATCH")
	a.Want("OK", "MULTI")
	a.Want("QUEUED", "SET", "k", "again")
	a.Want("[OK]", "EXEC")

	// A watched key that has not changed, and a queue of commands that are not on keys.
	a.Want("OK", "WATCH", "k")
	b.Want(":1", "EXPIRE", "k", "100")
	a.Want("OK", "MULTI")
	a.Want("QUEUED", "PING")
	a.Want("nilarray", "EXEC")
	a.Want("OK", "WATCH", "k")
	b.Want(":1", "PERSIST", "k")
	a.Want("OK", "MULTI")
	a.Want("nilarray", "EXEC")

	// Keys in several slots, watched by two commands.
	for _, touched := range []string{"", "a", "b", "c"} {
		b.Want("OK", "WATCH", "a", "b")
		b.Want("OK", "WATCH", "c")
		if touched != "" {
			a.Want("OK", "SET", touched, touched)
		}
		b.Want("OK", "MULTI")
		b.Want("QUEUED", "SET", "d", "after "+touched)
		b.Want("QUEUED", "GET", "e")
		want := "nilarray"
		if touched == "" {
			want = "[OK nil]"
		}
		b.Want(want, "EXEC")
	}
	b.Want(`"after "`, "GET", "d")
}

func TestStoreErrors(t *testing.T) {
	full := errors.New("full")
	r := servertest.NewServer(t)
	c := r.DialCluster()
	c.Want("OK", "SET", "k", "v")
	r.Store.SetFailure(full)
	if got := servertest.Show(c.Do("GET", "k")); !strings.HasPrefix(got, "-TIMEOUT The store has failed") {
		t.Errorf("GET from a broken store: %s", got)
	}
	c.Want("OK", "MULTI")
	c.Want("QUEUED", "GET", "k")
	if got := servertest.Show(c.Do("EXEC")); !strings.HasPrefix(got, "-TIMEOUT The store has failed") {
		t.Errorf("EXEC on a broken store: %s", got)
	}
	r.Store.SetFailure(nil)
	c.Want(`"v"`, "GET", "k")
}

// onEachLayout runs a test in virtual time: on a standalone node, and in a cluster with two clients at the same node or at different nodes.
// dial returns a client of the first or the second of these nodes, in database 3.
func onEachLayout(t *testing.T, test func(t *testing.T, standalone bool, dial func(side int) *servertest.Client)) {
	for name, layout := range map[string]struct {
		nodes int
		sides [][2]int
	}{"standalone": {1, [][2]int{{0, 0}}}, "cluster": {4, [][2]int{{0, 0}, {1, 2}, {3, 1}}}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, sides := range layout.sides[:min(testseed.Size(3, 2), len(layout.sides))] {
				synctest.Test(t, func(t *testing.T) {
					w := servertest.NewSettledCluster(t, layout.nodes, min(layout.nodes, 3))
					test(t, layout.nodes == 1, func(side int) *servertest.Client {
						c := w.Dial(sides[side])
						c.Want("OK", "SELECT", "3")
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
	onEachLayout(t, func(t *testing.T, standalone bool, dial func(int) *servertest.Client) {
		watcher, writer := dial(0), dial(1)
		run := func(steps, key string) {
			for step := range strings.SplitSeq(strings.ReplaceAll(steps, "@", key), " | ") {
				if step == "later" {
					<-time.After(300 * time.Millisecond) // for expiry and the sweep
				} else if got := writer.Pipelined(step); strings.Contains(got, "-ERR") {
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
				watcher.Want("OK", "WATCH", key)
				run(x.between, key)
				got := watcher.Pipelined("MULTI; " + strings.ReplaceAll(body, "@", key) + "; EXEC")
				if strings.HasSuffix(got, "nilarray") != x.fails || strings.Contains(got, "-") {
					t.Errorf("%s | WATCH | %s | %s: %s; want failure %v", x.before, x.between, body, got, x.fails)
				}
			}
		}
	})
}

// A watch sees only the writes that follow it, whoever else watches the key.
func TestWatchesOfOneMissingKey(t *testing.T) {
	onEachLayout(t, func(_ *testing.T, _ bool, dial func(int) *servertest.Client) {
		early, late, gone, writer := dial(0), dial(0), dial(0), dial(1)
		early.Want("OK", "WATCH", "k", "k")
		gone.WantPipelined("OK; OK", "WATCH k; UNWATCH")
		writer.WantPipelined("OK; :1", "SET k 1; DEL k")
		late.Want("OK", "WATCH", "k")
		early.WantPipelined("OK; OK; nilarray", "WATCH k; MULTI; EXEC")
		late.WantPipelined("OK; []", "MULTI; EXEC")
		gone.WantPipelined("OK; []", "MULTI; EXEC")
	})
}

// No other client comes between the commands of a MULTI, or between them and the comparison of the watched keys.
func TestNothingDividesAMulti(t *testing.T) {
	onEachLayout(t, func(t *testing.T, _ bool, dial func(int) *servertest.Client) {
		for i, between := range []string{"DBSIZE", "INFO server", "KEYS none", "CLIENT ID", "PUBLISH news x", "EVAL return(redis.call('incr','v')) 0; PUBLISH news x"} {
			const workers, each = 4, 5
			key := fmt.Sprint("n", i)
			var wg sync.WaitGroup
			for w := range workers {
				c := dial(w % 2)
				wg.Go(func() {
					for done := 0; done < each; {
						c.Want("OK", "WATCH", key)
						n, _ := strconv.Atoi(c.Do("GET", key).Str)
						if reply := c.Exec(append(strings.Split(between, "; "), fmt.Sprint("SET ", key, " ", n+1))...); !reply.IsNil() {
							done++
						}
					}
				})
			}
			wg.Wait()
			if got := dial(0).Do("GET", key).Str; got != strconv.Itoa(workers*each) {
				t.Errorf("with %s, the counter is %s", between, got)
			}
		}
	})
}

func TestMultiCallsTheCodeThatItHasLoaded(t *testing.T) {
	onEachLayout(t, func(t *testing.T, _ bool, dial func(int) *servertest.Client) {
		c := dial(0)
		load := func(step int) []string {
			code := "#!lua name=l\nredis.register_function('f', function(keys) return redis.call('incrby', keys[1], %d) end)"
			return []string{"FUNCTION", "LOAD", "REPLACE", fmt.Sprintf(code, step)}
		}
		want := func(reply string, queue ...[]string) {
			t.Helper()
			c.Want("OK", "MULTI")
			for _, words := range queue {
				c.Want("QUEUED", words...)
			}
			c.Want(reply, "EXEC")
		}
		call := strings.Fields("FCALL f 1 a")
		want(`["l" :1 OK]`, load(1), call, strings.Fields("SET b 1"))
		want(`[:2 "l" :12]`, call, load(10), call)
		want(`[OK -ERR Function not found "12"]`, strings.Fields("FUNCTION DELETE l"), call, strings.Fields("GET a"))
		const sha = "70393c02c0ae956b2d4f6cd749d6f669d6a804fc"
		want(`["`+sha+`" :21]`, strings.Fields("SCRIPT LOAD return(21)"), []string{"EVALSHA", sha, "0"})
	})
}

// The replies are those of Redis 8, except for the two refusals.
func TestServerCommandsInMulti(t *testing.T) {
	onEachLayout(t, func(t *testing.T, _ bool, dial func(int) *servertest.Client) {
		c, other := dial(0), dial(1)
		want := func(reply, queue string) {
			t.Helper()
			if got := servertest.Show(c.Exec(strings.Split(queue, "; ")...)); got != reply {
				t.Errorf("%s\n got: %s\nwant: %s", queue, got, reply)
			}
		}
		want(`[:0 nil OK :1 PONG ["a"] "a" OK :2 :0]`, "DBSIZE; RANDOMKEY; SET a 1; DBSIZE; PING; KEYS *; RANDOMKEY; SET b 1; DBSIZE; PUBLISH news x")
		want(`[["0" ["b"]] -ERR syntax error -ERR invalid cursor "1"]`, "SCAN 0 MATCH b COUNT 1000; FLUSHDB NOW; SCAN x; GET a")
		want(`["1" OK nil OK :1]`, "GET a; FLUSHDB; GET a; SET c 1; DBSIZE")
		want(`[["c"] OK :0]`, "KEYS *; FLUSHALL; DBSIZE")
		want(`[OK OK :0 OK :1]`, "SET d 1; SELECT 4; DBSIZE; SELECT 3; DBSIZE")

		c.Want("OK", "WATCH", "d")
		other.Want(":2", "INCR", "d")
		want("nilarray", "CLIENT SETNAME early; FLUSHDB")
		c.Want("nil", "CLIENT", "GETNAME")
		c.Want("OK", "WATCH", "d")
		want("-EXECABORT Transaction discarded because of: after WATCH, 'config|set' must come after all commands on keys", "CONFIG SET maxmemory 1; INCR d")
		want("-EXECABORT Transaction discarded because of: 'acl|setuser' must come before all scripts, or after all commands on keys",
			"EVAL return(redis.call('incr','d')) 0; ACL SETUSER default -incr; GET d")
		c.Want("OK", "WATCH", "d")
		want(`["2" OK]`, "GET d; ACL SETUSER nobody")
	})
}
