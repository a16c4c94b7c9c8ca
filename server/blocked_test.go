package server

import (
	"context"
	"net"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
)

// waits sends a command and returns once its client is blocked, as the n-th.
func (r *rig) waits(watcher *client, n string, words ...string) *client {
	r.t.Helper()
	c := r.dialForward()
	c.send(encode(words...))
	eventually(r.t, strings.Join(words, " ")+" waits", func() bool { return watcher.info("blocked_clients") == n })
	return c
}

func TestWaitingPops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		c := r.dialForward()
		for _, x := range []struct{ wait, push, reply, left string }{
			{"BLPOP no l 0", "RPUSH l a b", `["l" "a"]`, `["b"]`},
			{"BRPOP l no 100", "RPUSH l a b", `["l" "b"]`, `["a"]`},
			{"BLMPOP 0 2 no l RIGHT COUNT 2", "RPUSH l a b c", `["l" ["c" "b"]]`, `["a"]`},
			{"BLMOVE l m LEFT RIGHT 0", "RPUSH l a b", `"a"`, `["b"]`},
			{"BRPOPLPUSH l m 0", "LPUSH l a b", `"a"`, `["b"]`},
			{"BLPOP l 0", "RENAME filled l", `["l" "x"]`, "[]"},
			{"BZPOPMIN no z 0", "ZADD z 2 b 1.5 a", `["z" "a" "1.5"]`, `["b" "2"]`},
			{"BZPOPMAX z no 100", "ZADD z 2 b 1.5 a", `["z" "b" "2"]`, `["a" "1.5"]`},
			{"BZMPOP 0 2 no z MAX COUNT 2", "ZADD z 1 a 2 b 3 c", `["z" [["c" "3"] ["b" "2"]]]`, `["a" "1"]`},
			{"BZPOPMIN z 0", "ZUNIONSTORE z 1 scores", `["z" "x" "7"]`, "[]"},
			{"BZPOPMIN z 0", "ZINCRBY z 3 x", `["z" "x" "3"]`, "[]"},
		} {
			c.want(":1", "RPUSH", "filled", "x")
			c.want(":1", "ZADD", "scores", "7", "x")
			w := r.waits(c, "1", strings.Fields(x.wait)...)
			c.do(strings.Fields(x.push)...)
			w.next(x.reply)
			if strings.HasPrefix(x.wait, "BZ") {
				c.want(x.left, "ZRANGE", "z", "0", "-1", "WITHSCORES")
			} else {
				c.want(x.left, "LRANGE", "l", "0", "-1")
			}
			c.do("DEL", "l", "m", "filled", "z", "scores")
		}
		if n := c.info("blocked_clients"); n != "0" {
			t.Errorf("%s are blocked", n)
		}
	})
}

// Who has waited longest is served first, from a single push and from one of several elements.
func TestWaitersInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		c := r.dialForward()
		var all []*client
		for _, n := range []string{"1", "2", "3", "4"} {
			all = append(all, r.waits(c, n, "BLPOP", "l", "other", "0"))
		}
		c.want(":1", "RPUSH", "l", "a")
		all[0].next(`["l" "a"]`)
		c.want(":1", "RPUSH", "other", "b")
		all[1].next(`["other" "b"]`)
		c.want(":3", "RPUSH", "l", "c", "d", "e")
		all[2].next(`["l" "c"]`)
		all[3].next(`["l" "d"]`)
		c.want(`["e"]`, "LRANGE", "l", "0", "-1")
	})
}

// What a command that waits does at once: errors, elements that are there, transactions.
func TestWaitingNotAtAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newRig(t).dialCluster()
		c.want("OK", "SET", "s", "v")
		c.want("-WRONGTYPE Operation against a key holding the wrong kind of value", "BLPOP", "s", "0")
		c.want("-ERR timeout is negative", "BLPOP", "no", "-1")
		c.want("-ERR timeout is not a float or out of range", "BLMOVE", "no", "no", "LEFT", "LEFT", "x")
		c.want(":1", "RPUSH", "l", "a")
		c.want(`["l" "a"]`, "BLPOP", "no", "l", "0")
		c.want("OK", "MULTI")
		c.want("QUEUED", "BLPOP", "l", "0")
		c.want("QUEUED", "BLMOVE", "l", "l", "LEFT", "LEFT", "0")
		c.want("QUEUED", "BZPOPMIN", "z", "0")
		c.want("QUEUED", "BZMPOP", "0", "1", "z", "MIN")
		c.want("[nilarray nil nilarray nilarray]", "EXEC")
		c.want(":1", "ZADD", "z", "1", "a")
		c.want(`["z" "a" "1"]`, "BZPOPMAX", "no", "z", "0")
		c.send(append(encode("SET", "k", "v"), append(encode("BLPOP", "l", "0.01"), encode("GET", "k")...)...))
		c.next("OK")
		c.next("nilarray")
		c.next(`"v"`)
	})
}

// While a command waits it passes over keys of another type, and whoever waits for that type is served. Only the target of a move is an error then.
func TestWaitersAndOtherTypes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		c := r.dialForward()
		list := r.waits(c, "1", "BLPOP", "a", "b", "0")
		several := r.waits(c, "2", "BLMPOP", "0", "2", "a", "c", "LEFT", "COUNT", "5")
		ranked := r.waits(c, "3", "BZPOPMIN", "a", "0")
		move := r.waits(c, "4", "BLMOVE", "a", "text", "LEFT", "LEFT", "0")
		c.want("OK", "SET", "text", "x")
		c.want(":2", "ZADD", "a", "1", "x", "2", "y")
		ranked.next(`["a" "x" "1"]`)
		c.want(":1", "RPUSH", "b", "1")
		list.next(`["b" "1"]`)
		c.want(":2", "RPUSH", "c", "2", "3")
		several.next(`["c" ["2" "3"]]`)
		c.want(":1", "DEL", "a")
		c.want(":1", "RPUSH", "a", "4")
		move.next("-WRONGTYPE Operation against a key holding the wrong kind of value")
		c.want(`["4"]`, "LRANGE", "a", "0", "-1")
	})
}

func TestUnblock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		c := r.dialForward()
		w := r.dialForward()
		id := strconv.FormatInt(w.do("CLIENT", "ID").Int, 10)
		c.want(":0", "CLIENT", "UNBLOCK", id)
		for reply, reason := range map[string]string{"nilarray": "TIMEOUT", "-UNBLOCKED client unblocked via CLIENT UNBLOCK": "ERROR"} {
			w.send(encode("BLPOP", "l", "0"))
			eventually(t, "it waits", func() bool { return c.info("blocked_clients") == "1" })
			c.want(":1", "CLIENT", "UNBLOCK", id, reason)
			w.next(reply)
			w.want("PONG", "PING")
		}
		c.want(":1", "RPUSH", "l", "a")
		c.want(":1", "LLEN", "l")
	})
}

// Clients that are killed or leave take nothing with them.
func TestWaitersThatGo(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	killed := r.waits(c, "1", "BLPOP", "l", "0")
	left := r.waits(c, "2", "BLPOP", "l", "0")
	last := r.waits(c, "3", "BLPOP", "l", "0")
	c.want("OK", "CLIENT", "KILL", killed.conn.LocalAddr().String())
	killed.wantEnd()
	left.send(encode("PING")) // what it has sent does not hide that it is gone
	_ = left.conn.(*net.TCPConn).CloseWrite()
	eventually(t, "the server notices", func() bool { return c.info("blocked_clients") == "1" })
	c.want(":1", "RPUSH", "l", "a")
	last.next(`["l" "a"]`)
}

func TestShutdownEndsWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		w := r.waits(r.dialForward(), "1", "BLPOP", "l", "0")
		ctx, stop := context.WithTimeout(t.Context(), hangLimit)
		defer stop()
		if err := r.srv.Shutdown(ctx); err != nil {
			t.Error(err)
		}
		w.wantEnd()
	})
}
