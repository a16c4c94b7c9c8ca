package server_test

import (
	"crypto/tls"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/test/servertest"
)

// takeHook holds a function that runs once, when the next blocking command has taken something and has not replied yet.
type takeHook struct{ atomic.Pointer[func()] }

func (h *takeHook) set(fn func())             { h.Store(&fn) }
func (h *takeHook) install(o *server.Options) { o.Node = takingNode{o.Node.(*cluster.Node), h} }

type takingNode struct {
	*cluster.Node
	hook *takeHook
}

func (n takingNode) Finish(calls []*cluster.Call) {
	n.Node.Finish(calls)
	for _, c := range calls {
		t, ok := c.Op.(*executor.Step)
		if ok && t.Command != nil && t.Command.Facts.Is(resp.Blocking) && c.Err == nil && !t.Reply.IsNil() {
			if fn := n.hook.Swap(nil); fn != nil {
				(*fn)()
			}
		}
	}
}

// onEachSide runs a test with a worker and a producer, on a standalone node and at different nodes of a cluster.
func onEachSide(t *testing.T, test func(t *testing.T, h *takeHook, worker, producer func() *servertest.Client)) {
	for name, nodes := range map[string][3]int{"standalone": {1, 0, 0}, "one node": {4, 0, 0}, "two nodes": {4, 1, 2}, "other two": {4, 3, 1}} {
		servertest.RunVirtual(t, name, func(t *testing.T) {
			h := new(takeHook)
			w := servertest.NewCluster(t, nodes[0], min(nodes[0], 3), h.install).Settled()
			dial := func(node int) func() *servertest.Client {
				return func() *servertest.Client {
					c := w.Dial(node)
					c.Want("OK", "SELECT", "3")
					return c
				}
			}
			test(t, h, dial(nodes[1]), dial(nodes[2]))
		})
	}
}

func TestPushIsConfirmedAfterTheWaitersReply(t *testing.T) {
	onEachSide(t, func(t *testing.T, h *takeHook, worker, producer func() *servertest.Client) {
		w, p := worker(), producer()
		p.Want("OK", "XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
		for _, x := range []struct{ wait, push string }{
			{"BLPOP l 0", "RPUSH l a"},
			{"BRPOP none l 0", "SET k v; LPUSH l a; LPUSH other a; GET k"},
			{"BLMPOP 0 1 l LEFT COUNT 5", "RPUSH l a; RPUSH l b"},
			{"BLMOVE l m LEFT LEFT 0", "MULTI; RPUSH l a; SET k v; EXEC"},
			{"BLPOP l 0", "MULTI; RPUSH l a; EXPIRE l 100; EXEC"},
			{"BRPOPLPUSH l m 0", "EVAL redis.call('rpush',KEYS[1],'a') 1 l"},
			{"BLPOP l 0", "RPUSH n a; LMOVE n l LEFT LEFT"},
			{"BLPOP l 0", "RPUSH n a; RENAME n l"},
			{"BZPOPMIN z 0", "ZADD z 1 a"},
			{"XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "XADD s * f a"},
		} {
			p.Pipelined("DEL l")
			w.SendAll(x.wait)
			synctest.Wait()
			h.set(func() { time.Sleep(20 * time.Millisecond) })
			began := time.Now()
			p.Pipelined(x.push)
			confirmed := time.Now()
			got, err := w.Read()
			if late := time.Since(confirmed); late > 0 || err != nil || !strings.Contains(servertest.Show(got), `"a"`) {
				t.Errorf("%s | %s: the worker got %s, %v, %v after the producer", x.wait, x.push, servertest.Show(got), err, late)
			}
			if took := confirmed.Sub(began); took > 100*time.Millisecond { // in virtual time
				t.Errorf("%s | %s: a timer has ended the wait, after %v", x.wait, x.push, took)
			}
		}
	})
}

// The worker's connection ends after its command has taken something, and before the reply.
func TestGiveBack(t *testing.T) {
	const (
		fill    = "RPUSH l a b c"
		scores  = "ZADD z -inf a 0.1 b 3 c"
		entries = "XGROUP CREATE s g 0 MKSTREAM; XADD s 1-1 f v; XREADGROUP GROUP g old STREAMS s >"
		add     = "MULTI; XADD s 2-1 f v; XADD s 3-1 f v; EXEC"
		pending = "XPENDING s g; XREADGROUP GROUP g next STREAMS s >"
		abc     = `["a" "b" "c"]`
		unread  = `[:1 "1-1" "1-1" [["old" "1"]]]; [["s" [["2-1" ["f" "v"]] ["3-1" ["f" "v"]]]]]`
		group   = "XREADGROUP GROUP g c BLOCK 0 "
	)
	onEachSide(t, func(t *testing.T, h *takeHook, worker, producer func() *servertest.Client) {
		p, killer := producer(), worker()
		for _, x := range []struct{ before, wait, push, meanwhile, look, want string }{
			{wait: "BLPOP l 0", push: fill, look: "LRANGE l 0 -1", want: abc},
			{wait: "BRPOP none l 0", push: fill, look: "LRANGE l 0 -1", want: abc},
			{wait: "BLMPOP 0 2 none l LEFT COUNT 2", push: fill, look: "LRANGE l 0 -1", want: abc},
			{wait: "BLMPOP 0 1 l RIGHT COUNT 9", push: fill, look: "LRANGE l 0 -1", want: abc},
			{wait: "BLMOVE l l LEFT RIGHT 0", push: fill, look: "LRANGE l 0 -1", want: abc},
			{before: "RPUSH m a x", wait: "BLMOVE l m LEFT RIGHT 0", push: fill, look: "LRANGE l 0 -1; LRANGE m 0 -1", want: abc + `; ["a" "x"]`},
			{before: "RPUSH m x c", wait: "BRPOPLPUSH l m 0", push: fill, look: "LRANGE l 0 -1; LRANGE m 0 -1", want: abc + `; ["x" "c"]`},
			{wait: "BLMOVE l m LEFT LEFT 0", push: fill, meanwhile: "LPOP m", look: "LRANGE l 0 -1", want: `["b" "c"]`},
			{wait: "BZPOPMIN z 0", push: scores, look: "ZRANGE z 0 -1 WITHSCORES", want: `["a" "-inf" "b" "0.1" "c" "3"]`},
			{wait: "BZMPOP 0 1 z MAX COUNT 2", push: scores, look: "ZRANGE z 0 -1 WITHSCORES", want: `["a" "-inf" "b" "0.1" "c" "3"]`},
			{wait: "BZPOPMAX z 0", push: scores, meanwhile: "ZADD z 7 c", look: "ZSCORE z c", want: `"7"`},
			{before: entries, wait: group + "STREAMS s >", push: add, look: pending, want: unread},
			{before: entries, wait: group + "NOACK STREAMS s >", push: add, look: pending, want: unread},
			{before: entries + "; XGROUP CREATE t g 0 MKSTREAM", wait: group + "STREAMS t s > >", push: add, look: pending, want: unread},
			{before: "XGROUP CREATE s g 0 MKSTREAM", wait: group + "STREAMS s >", push: add, look: "XINFO GROUPS s", want: `"pending" :0 "last-delivered-id" "0-0" "entries-read" :0 "lag" :2]]`},
			{before: entries, wait: group + "STREAMS s >", push: add, meanwhile: "XREADGROUP GROUP g c COUNT 1 STREAMS s 0", look: pending, want: `["c" "2"] ["old" "1"]]]; nilarray`},
			{before: entries, wait: group + "STREAMS s >", push: add, meanwhile: "XCLAIM s g other 0 2-1 JUSTID", look: pending, want: `["other" "1"]]]; nilarray`},
			{before: entries, wait: group + "COUNT 1 STREAMS s >", push: add, meanwhile: "XREADGROUP GROUP g old STREAMS s >", look: pending, want: `["c" "1"] ["old" "2"]]]; nilarray`},
			{before: entries, wait: group + "CLAIM 60000 STREAMS s >", push: add, look: pending, want: unread},
			{
				before: entries, wait: group + "CLAIM 60000 STREAMS s >", push: "MULTI; XNACK s g SILENT IDS 1 1-1; XADD s 2-1 f v; EXEC",
				look: pending, want: `[["c" "1"]]]; [["s" [["2-1" ["f" "v"]]]]]`,
			},
			{before: entries, wait: "XREAD BLOCK 0 STREAMS s $", push: add, look: pending, want: unread},
		} {
			p.Pipelined("DEL l m z s t")
			if x.before != "" {
				p.Pipelined(x.before)
			}
			w := worker()
			id := servertest.Show(w.Do("CLIENT", "ID"))[1:]
			w.SendAll(x.wait)
			synctest.Wait()
			h.set(func() {
				killer.Pipelined("CLIENT KILL ID " + id)
				if x.meanwhile != "" {
					killer.Pipelined(x.meanwhile)
				}
			})
			p.Pipelined(x.push)
			w.WantEnd()
			if x.meanwhile != "" { // that command has waited for the worker's turn, and so has outlasted the producer's patience
				<-time.After(time.Second)
			}
			if got := p.Pipelined(x.look); !strings.HasSuffix(got, x.want) {
				t.Errorf("%s | %s | %s: %s, want %s", x.wait, x.push, x.meanwhile, got, x.want)
			}
		}
	})
}

// The next worker gets the job, also on a full node and from a user who may only pop.
func TestJobOfAClosedConnectionGoesToTheNextWorker(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux shows a close before the reply is written")
	}
	a, h := newAuthority(t), new(takeHook)
	plain := servertest.NewServer(t, h.install)
	cert, _ := a.sign("node", false)
	secure := servertest.NewServer(t, h.install, func(o *server.Options) {
		o.TLS = &conn.TLSOptions{Config: &tls.Config{Certificates: []tls.Certificate{cert}}}
	})
	for _, x := range []struct {
		r    *servertest.Server
		dial func() *servertest.Client
	}{
		{plain, plain.DialForward},
		{plain, func() *servertest.Client { return plain.DialCluster() }},
		{secure, func() *servertest.Client { return dialTLS(secure, t, secure.ForwardAddr, a) }},
	} {
		p, first, second := x.dial(), x.dial(), x.dial()
		p.Want("OK", "ACL", "SETUSER", "popper", "on", ">secret", "~*", "+blpop")
		closed := sessionOf(x.r, first)
		first.Want("OK", "AUTH", "popper", "secret")
		for i, w := range []*servertest.Client{first, second} {
			w.SendAll("BLPOP l 0")
			servertest.Eventually(t, "the worker waits", func() bool { return p.Info("blocked_clients") == "12"[i:i+1] })
		}
		h.set(func() {
			x.r.Node.Evictor().SetLimit(evict.Limit{Policy: "noeviction", Bytes: 1})
			servertest.Eventually(t, "the node is full", x.r.Node.Evictor().Full)
			_ = first.Conn.Close()
			servertest.Eventually(t, "the close arrives", closed.Conn().PeerClosed)
		})
		p.Want(":2", "RPUSH", "l", "a", "b")
		second.Next(`["l" "a"]`)
		p.Want(`"b"`, "LPOP", "l")
		x.r.Node.Evictor().SetLimit(evict.Limit{Policy: "noeviction"})
		servertest.Eventually(t, "the node has space", func() bool { return !x.r.Node.Evictor().Full() })
	}
}

func TestWorkerThatDoesNotReadHoldsUpNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		p := r.DialForward()
		r.Srv.Conns().SetLimits(conn.Limits{MaxBulk: 1 << 30, QueryBuffer: 1 << 30, OutputBuffer: 1}) // so that a write waits for its client
		deaf := r.DialBlocked(p, "1", "BLPOP", "l", "0")
		if err := deaf.Conn.(bufferedConn).SetReadBuffer(16); err != nil {
			t.Fatal(err)
		}
		next := r.DialBlocked(p, "2", "BLPOP", "l", "0")
		began := time.Now()
		p.Want(":2", "RPUSH", "l", strings.Repeat("x", 1<<20), "b")
		next.Next(`["l" "b"]`)
		if took := time.Since(began); took > time.Second { // in virtual time
			t.Errorf("the next worker has waited for %v", took)
		}
		_ = deaf.Conn.Close()
	})
}

func TestWorkerThatReadsNoPushesHoldsUpNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		p, deaf := r.DialForward(), r.DialForward()
		r.Srv.Conns().SetLimits(conn.Limits{MaxBulk: 1 << 30, QueryBuffer: 1 << 30, OutputBuffer: 1}) // so that a write waits for its client
		deaf.Do("HELLO", "3")
		deaf.Want("OK", "CLIENT", "TRACKING", "ON", "BCAST")
		if err := deaf.Conn.(bufferedConn).SetReadBuffer(16); err != nil {
			t.Fatal(err)
		}
		deaf.Send(servertest.Encode("BLPOP", "l", "0"))
		synctest.Wait()
		p.Want("OK", "SET", strings.Repeat("k", 1<<10), "v")
		<-time.After(server.RefreshEvery + time.Millisecond) // virtual time stands still if the worker waits for its outbox
		next := r.DialBlocked(p, "2", "BLPOP", "l", "0")
		_ = deaf.Conn.Close()
		synctest.Wait() // a connection in memory shows its close only when the waiting write fails
		p.Want(":1", "RPUSH", "l", "a")
		next.Next(`["l" "a"]`)
	})
}

func TestBlockedClientShowsItsCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c := r.DialForward()
		c.Want("OK", "CLIENT", "PAUSE", "60000", "WRITE")
		r.DialForward().SendAll("GET k; XREAD BLOCK 0 STREAMS s $")
		r.DialForward().SendAll("GET k; INCR n")
		synctest.Wait()
		for _, want := range []string{"cmd=xread ", "cmd=incr "} {
			if list := c.Do("CLIENT", "LIST").Str; !strings.Contains(list, want) {
				t.Errorf("no %s in %s", want, list)
			}
		}
	})
}
