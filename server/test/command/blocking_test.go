package command_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

func TestWaitingPops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c := r.DialForward()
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
			c.Want(":1", "RPUSH", "filled", "x")
			c.Want(":1", "ZADD", "scores", "7", "x")
			w := r.DialBlocked(c, "1", strings.Fields(x.wait)...)
			c.Do(strings.Fields(x.push)...)
			w.Next(x.reply)
			if strings.HasPrefix(x.wait, "BZ") {
				c.Want(x.left, "ZRANGE", "z", "0", "-1", "WITHSCORES")
			} else {
				c.Want(x.left, "LRANGE", "l", "0", "-1")
			}
			c.Do("DEL", "l", "m", "filled", "z", "scores")
		}
		if n := c.Info("blocked_clients"); n != "0" {
			t.Errorf("%s are blocked", n)
		}
	})
}

// Who has waited longest is served first, from a single push and from one of several elements.
func TestWaitersInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c := r.DialForward()
		var all []*servertest.Client
		for _, n := range []string{"1", "2", "3", "4"} {
			all = append(all, r.DialBlocked(c, n, "BLPOP", "l", "other", "0"))
		}
		c.Want(":1", "RPUSH", "l", "a")
		all[0].Next(`["l" "a"]`)
		c.Want(":1", "RPUSH", "other", "b")
		all[1].Next(`["other" "b"]`)
		c.Want(":3", "RPUSH", "l", "c", "d", "e")
		all[2].Next(`["l" "c"]`)
		all[3].Next(`["l" "d"]`)
		c.Want(`["e"]`, "LRANGE", "l", "0", "-1")
	})
}

// What a command that waits does at once: errors, elements that are there, transactions.
func TestWaitingNotAtAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := servertest.NewServer(t).DialCluster()
		c.Want("OK", "SET", "s", "v")
		c.Want("-WRONGTYPE Operation against a key holding the wrong kind of value", "BLPOP", "s", "0")
		c.Want("-ERR timeout is negative", "BLPOP", "no", "-1")
		c.Want("-ERR timeout is not a float or out of range", "BLMOVE", "no", "no", "LEFT", "LEFT", "x")
		c.Want(":1", "RPUSH", "l", "a")
		c.Want(`["l" "a"]`, "BLPOP", "no", "l", "0")
		c.Want("OK", "MULTI")
		c.Want("QUEUED", "BLPOP", "l", "0")
		c.Want("QUEUED", "BLMOVE", "l", "l", "LEFT", "LEFT", "0")
		c.Want("QUEUED", "BZPOPMIN", "z", "0")
		c.Want("QUEUED", "BZMPOP", "0", "1", "z", "MIN")
		c.Want("[nilarray nil nilarray nilarray]", "EXEC")
		c.Want(":1", "ZADD", "z", "1", "a")
		c.Want(`["z" "a" "1"]`, "BZPOPMAX", "no", "z", "0")
		c.Send(append(servertest.Encode("SET", "k", "v"), append(servertest.Encode("BLPOP", "l", "0.01"), servertest.Encode("GET", "k")...)...))
		c.Next("OK")
		c.Next("nilarray")
		c.Next(`"v"`)
	})
}

// While a command waits it passes over keys of another type, and whoever waits for that type is served. Only the target of a move is an error then.
func TestWaitersAndOtherTypes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c := r.DialForward()
		list := r.DialBlocked(c, "1", "BLPOP", "a", "b", "0")
		several := r.DialBlocked(c, "2", "BLMPOP", "0", "2", "a", "c", "LEFT", "COUNT", "5")
		ranked := r.DialBlocked(c, "3", "BZPOPMIN", "a", "0")
		move := r.DialBlocked(c, "4", "BLMOVE", "a", "text", "LEFT", "LEFT", "0")
		c.Want("OK", "SET", "text", "x")
		c.Want(":2", "ZADD", "a", "1", "x", "2", "y")
		ranked.Next(`["a" "x" "1"]`)
		c.Want(":1", "RPUSH", "b", "1")
		list.Next(`["b" "1"]`)
		c.Want(":2", "RPUSH", "c", "2", "3")
		several.Next(`["c" ["2" "3"]]`)
		c.Want(":1", "DEL", "a")
		c.Want(":1", "RPUSH", "a", "4")
		move.Next("-WRONGTYPE Operation against a key holding the wrong kind of value")
		c.Want(`["4"]`, "LRANGE", "a", "0", "-1")
	})
}

func TestUnblock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c := r.DialForward()
		w := r.DialForward()
		id := strconv.FormatInt(w.Do("CLIENT", "ID").Int, 10)
		c.Want(":0", "CLIENT", "UNBLOCK", id)
		for reply, reason := range map[string]string{"nilarray": "TIMEOUT", "-UNBLOCKED client unblocked via CLIENT UNBLOCK": "ERROR"} {
			w.Send(servertest.Encode("BLPOP", "l", "0"))
			servertest.Eventually(t, "it waits", func() bool { return c.Info("blocked_clients") == "1" })
			c.Want(":1", "CLIENT", "UNBLOCK", id, reason)
			w.Next(reply)
			w.Want("PONG", "PING")
		}
		c.Want(":1", "RPUSH", "l", "a")
		c.Want(":1", "LLEN", "l")
	})
}

// Clients that are killed or leave take nothing with them.
func TestWaitersThatGo(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	killed := r.DialBlocked(c, "1", "BLPOP", "l", "0")
	left := r.DialBlocked(c, "2", "BLPOP", "l", "0")
	last := r.DialBlocked(c, "3", "BLPOP", "l", "0")
	c.Want("OK", "CLIENT", "KILL", killed.Conn.LocalAddr().String())
	killed.WantEnd()
	left.Send(servertest.Encode("PING")) // what it has sent does not hide that it is gone
	_ = left.Conn.(*net.TCPConn).CloseWrite()
	servertest.Eventually(t, "the server notices", func() bool { return c.Info("blocked_clients") == "1" })
	c.Want(":1", "RPUSH", "l", "a")
	last.Next(`["l" "a"]`)
}

func TestShutdownEndsWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		w := r.DialBlocked(r.DialForward(), "1", "BLPOP", "l", "0")
		ctx, stop := context.WithTimeout(t.Context(), servertest.HangLimit)
		defer stop()
		if err := r.Srv.Shutdown(ctx); err != nil {
			t.Error(err)
		}
		w.WantEnd()
	})
}

// Clients of all nodes wait in one queue, at the primary, and are woken by pushes through any node.
func TestWaitersOfARing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		var all []*servertest.Client
		for i := range 10 {
			r := w.Servers[i%5]
			watcher := r.DialForward()
			all = append(all, r.DialBlocked(watcher, fmt.Sprint(1+i/5), "BLPOP", "l", "0"))
		}
		for i := range all {
			r := w.Servers[(3*i)%5]
			r.DialForward().Want(":1", "RPUSH", "l", fmt.Sprint(i))
			all[i].Next(fmt.Sprintf(`["l" "%d"]`, i))
		}
	})
}

// A sorted set wakes its waiters as a list does, whichever of their keys it is, and those of lists stay asleep.
func TestWaitersForRanked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		list := w.Servers[0].DialBlocked(w.Servers[0].DialForward(), "1", "BLPOP", "{q}l", "{q}a", "0")
		for i := range 10 {
			r, key := w.Servers[1+i%4], []string{"{q}a", "{q}b"}[i%2]
			c := r.DialBlocked(r.DialForward(), "1", "BZPOPMIN", "{q}a", "{q}b", "0")
			other := w.Servers[(3*i)%5]
			other.DialForward().Want(":2", "ZADD", key, "20", "x", fmt.Sprint(i), "y")
			c.Next(fmt.Sprintf(`["%s" "y" "%d"]`, key, i))
			other.DialForward().Want(`["x" "20"]`, "ZPOPMAX", key)
		}
		w.Servers[0].DialForward().Want(":1", "RPUSH", "{q}l", "a")
		list.Next(`["{q}l" "a"]`)
	})
}

// Who waits at a primary that dies is served by the next one.
func TestWaitersOutliveThePrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		list := w.Ring.PreferenceList(w.Ring.PartitionOf(ring.Slot(command.Slot([]byte("l")))))
		first, other := int(list[0])-1, int(list[1])-1
		r := w.Servers[other]
		c := r.DialBlocked(r.DialForward(), "1", "BLPOP", "l", "0")
		w.Kill(first, 2)
		r.DialForward().Want(":1", "RPUSH", "l", "a")
		c.Next(`["l" "a"]`)
	})
}

// Keys of any slots are served on both ports, by their order in the command and by the order of the waiters.
func TestWaitersOverSeveralSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		r := w.Servers[0]
		c := r.DialForward()
		for _, port := range []string{r.ForwardAddr, r.ClusterAddr} {
			pop := r.Dial(port)
			c.Want(":1", "RPUSH", "low", "l")
			c.Want(":2", "RPUSH", "high", "h1", "h2")
			c.Want(":1", "ZADD", "z", "1", "m")
			pop.Want("-"+string(resp.ErrWrongType), "BLPOP", "none", "z", "high", "0")
			pop.Want(`["high" "h2"]`, "BRPOP", "none", "high", "low", "0")
			pop.Want(`["high" ["h1"]]`, "BLMPOP", "0", "3", "none", "high", "low", "LEFT", "COUNT", "5")
			pop.Want(`["low" "l"]`, "BLPOP", "high", "low", "z", "0")
			pop.Want(`["z" "m" "1"]`, "BZPOPMIN", "none", "z", "0")
			pop.Want("nilarray", "BZMPOP", "0.01", "2", "none", "z", "MIN")
			pop.Want("nilarray", "BLMOVE", "high", "low", "LEFT", "LEFT", "0.01")
		}
		queues := make([]string, 300)
		for i := range queues {
			queues[i] = fmt.Sprint("queue", i)
		}
		var all []*servertest.Client
		for i := range 6 {
			all = append(all, r.DialBlocked(c, fmt.Sprint(i+1), slices.Concat([]string{"BLPOP"}, queues, []string{"0"})...))
		}
		for i, waiter := range all {
			c.Want(":1", "RPUSH", queues[50*i], "job")
			waiter.Next(fmt.Sprintf(`["%s" "job"]`, queues[50*i]))
		}
	})
}

// A burst of elements goes to the waiters in order, on a standalone node and in a cluster.
func TestWaitersTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{1, testseed.Size(5, 4)} {
			w := servertest.NewCluster(t, nodes, min(nodes, 3))
			homes, other := w.ReplicasOf("l")
			for _, r := range []*servertest.Server{w.Servers[homes[0]], w.Servers[other]} {
				c := r.DialForward()
				var all []*servertest.Client
				push := []string{"RPUSH", "l"}
				for i := range 40 {
					all, push = append(all, r.DialBlocked(c, fmt.Sprint(i+1), "BLPOP", "l", "0")), append(push, fmt.Sprint(i))
				}
				c.Want(":20", push[:22]...)
				for _, element := range push[22:] {
					c.Do("RPUSH", "l", element)
				}
				for i, waiter := range all {
					waiter.Next(fmt.Sprintf(`["l" "%d"]`, i))
				}
			}
		}
	})
}

// A pushed element belongs to the client that already waits for it.
func TestPopsYieldToWaiters(t *testing.T) {
	onEachLayout(t, func(t *testing.T, standalone bool, dial func(int) *servertest.Client) {
		waiter, pusher, other := dial(0), dial(1), dial(0)
		pusher.Want("OK", "XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
		for _, x := range []struct {
			wait, push, pop, popped, got string
			standaloneOnly               bool
		}{
			{wait: "BLPOP l 0", push: "RPUSH l a", pop: "LPOP l", popped: "nil", got: `["l" "a"]`},
			{wait: "BLPOP l 0", push: "RPUSH l a b", pop: "LPOP l", popped: `"b"`, got: `["l" "a"]`},
			{wait: "BRPOP none l 0", push: "RPUSH l a", pop: "BLPOP l 0.01", popped: "nilarray", got: `["l" "a"]`},
			{wait: "BLPOP l 0", push: "RPUSH l a", pop: "BLPOP none l 0.01", popped: "nilarray", got: `["l" "a"]`},
			{wait: "BLMOVE l m LEFT LEFT 0", push: "RPUSH l a", pop: "RPOPLPUSH l n", popped: "nil", got: `"a"`},
			{wait: "BLMPOP 0 1 l LEFT", push: "MULTI; RPUSH l a; SET k v; EXEC", pop: "LMPOP 1 l LEFT", popped: "nilarray", got: `["l" ["a"]]`},
			{wait: "BLPOP l 0", push: "EVAL redis.call('rpush',KEYS[1],'a') 1 l", pop: "MULTI; LPOP l; EXEC", popped: "[nil]", got: `["l" "a"]`},
			{wait: "BLPOP l 0", push: "RPUSH n a; LMOVE n l LEFT LEFT", pop: "RPOP l", popped: "nil", got: `["l" "a"]`},
			{wait: "BLPOP l 0", push: "RPUSH n a; RENAME n l", pop: "RPOP l", popped: "nil", got: `["l" "a"]`},
			{wait: "BLPOP l 0", push: "MULTI; RPUSH l a; LPOP l; EXEC; RPUSH l b", pop: "LPOP l", popped: "nil", got: `["l" "b"]`},
			{wait: "BZPOPMIN z 0", push: "ZADD z 1 a", pop: "ZPOPMIN z", popped: "[]", got: `["z" "a" "1"]`},
			{wait: "BZMPOP 0 1 z MIN", push: "ZADD z 1 a", pop: "ZMPOP 1 z MAX", popped: "nilarray", got: `["z" [["a" "1"]]]`},
			{wait: "XREADGROUP GROUP g first BLOCK 0 STREAMS s >", push: "XADD s * f a", pop: "XREADGROUP GROUP g second STREAMS s >", popped: "nilarray", got: `["f" "a"]`},
			{wait: "BLPOP l 0", push: "RPUSH l a", pop: "LLEN l", popped: ":0", got: `["l" "a"]`, standaloneOnly: true},
			{wait: "BLPOP l 0", push: "RPUSH l a", pop: "DEL l k2", popped: ":0", got: `["l" "a"]`, standaloneOnly: true},
			{wait: "BLPOP l 0", push: "LPUSH l a; LPUSH l b", pop: "LPOP l", popped: `"b"`, got: `["l" "a"]`, standaloneOnly: true},
			{wait: "BLPOP l 0", push: "RPUSH l a", pop: "EVAL return(redis.call('lpop',KEYS[2])) 2 k l", popped: "nil", got: `["l" "a"]`, standaloneOnly: true},
		} {
			for _, samePipeline := range []bool{true, false} {
				if x.standaloneOnly && !standalone {
					continue
				}
				waiter.SendAll(x.wait)
				synctest.Wait()
				began, popped := time.Now(), ""
				if samePipeline {
					popped = pusher.Pipelined(x.push + "; " + x.pop)
				} else {
					pusher.Pipelined(x.push)
					popped = other.Pipelined(x.pop)
				}
				if !strings.HasSuffix(popped, x.popped) {
					t.Fatalf("%s | %s; %s: %s, want %s", x.wait, x.push, x.pop, popped, x.popped)
				}
				if got, err := waiter.Read(); err != nil || !strings.Contains(servertest.Show(got), x.got) {
					t.Fatalf("%s | %s; %s: the waiter got %s, %v; want %s", x.wait, x.push, x.pop, servertest.Show(got), err, x.got)
				}
				if took := time.Since(began); took > 100*time.Millisecond { // in virtual time
					t.Errorf("%s | %s; %s: a timer has ended the wait, after %v", x.wait, x.push, x.pop, took)
				}
			}
		}
	})
}

// All waiters go before a later pop, and a pop of an empty key waits for no timer.
func TestPopsYieldToEachWaiter(t *testing.T) {
	onEachLayout(t, func(t *testing.T, _ bool, dial func(int) *servertest.Client) {
		c, waiters := dial(1), []*servertest.Client{dial(0), dial(1), dial(0), dial(1)}
		for _, w := range waiters {
			w.SendAll("BLPOP l 0")
			<-time.After(time.Millisecond)
		}
		<-time.After(20 * time.Second) // longer than other nodes remember one announcement
		synctest.Wait()
		began := time.Now()
		c.WantPipelined("nil; :3; nil; nil", "LPOP l; RPUSH l a b c; LPOP l; LPOP l")
		c.WantPipelined(`:2; "e"`, "RPUSH l d e; LPOP l")
		for i, w := range waiters {
			w.Next(`["l" "` + "abcd"[i:i+1] + `"]`)
		}
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("a timer has ended the wait, after %v", took)
		}
	})
}

// A waiter whose node has stopped answering delays pops only once.
func TestSilentWaiterBlocksNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewSettledCluster(t, 4, 3)
		homes, other := w.ReplicasOf("l")
		c := w.Dial(homes[0])
		w.Dial(other).SendAll("BLPOP l 0")
		synctest.Wait()
		w.Muted[other].Store(true)
		began := time.Now()
		for range 10 {
			c.WantPipelined(`:1; "a"`, "RPUSH l a; LPOP l")
		}
		if took := time.Since(began); took > 300*time.Millisecond { // in virtual time
			t.Errorf("ten pops took %v", took)
		}
	})
}

// A push wakes a blocked client at once, on every node. The client does not wait for its next refresh.
func TestWaitersAreWoken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewSettledCluster(t, 5, 3)
		for i := range 10 {
			c := w.Dial(i % 5)
			c.Send(servertest.Encode("BLPOP", "l", "0"))
			synctest.Wait()
			if n := w.Dial(i % 5).Info("blocked_clients"); n != "1" {
				t.Fatalf("round %d: %s clients are blocked", i, n)
			}
			began := time.Now()
			w.Dial(i%5).Want(":1", "RPUSH", "l", "a")
			c.Next(`["l" "a"]`)
			if took := time.Since(began); took != 0 {
				t.Errorf("round %d: the client was woken after %v", i, took)
			}
		}
	})
}
