package cluster_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/test/servertest"
)

// eachLogCluster runs a test on clusters with logs. The last node of the cluster with four nodes is no replica of some keys.
func eachLogCluster(t *testing.T, test func(t *testing.T, w *servertest.Cluster)) {
	t.Parallel()
	for _, size := range [][2]int{{2, 2}, {4, 3}, {5, 5}} {
		servertest.RunVirtual(t, fmt.Sprint(size[1], " replicas"), func(t *testing.T) {
			o := servertest.ClusterOptions{Nodes: size[0], Replicas: size[1], Logs: true, Latency: 100 * time.Microsecond}
			test(t, servertest.StartCluster(t, o).Settled())
		})
	}
}

// commandsInOneSlot has the keys of a slot, which begin with %. Each line is a pipeline.
func commandsInOneSlot() []string {
	large, many := strings.Repeat("x", 300_000), ""
	for i := range 700 {
		many += fmt.Sprint(" ", i, " m", i)
	}
	return []string{
		"SET %s a; SET %s b NX; APPEND %s c; GETSET %s d; GETDEL %s; GET %s",
		"INCR %n; INCRBY %n 41; SET %n 7; DECR %n; INCRBYFLOAT %n 0.5; LPUSH %n x",
		"GET %n; DEL %n %none; INCR %n",
		"MSET %a 1 %b 2; MSETNX %b 3 %c 3; RENAME %a %c; COPY %c %d", "MGET %a %b %c %d",
		"MULTI; INCR %n; RPUSH %l a b c; HSET %h f v; LPUSH %n x; GET %n; EXEC",
		"WATCH %n; GET %n; MULTI; INCR %n; EXEC", "WATCH %n; INCR %n; MULTI; INCR %n; EXEC",
		"SET %p %n; EVAL return(redis.call('incr',redis.call('get',KEYS[1]))) 1 %p",
		"EVAL_RO return(redis.call('get',redis.call('get',KEYS[1]))) 1 %p",
		"EVAL redis.call('incr',KEYS[1])return(redis.error_reply('NO')) 1 %n", "GET %n",
		"LMOVE %l %l2 LEFT RIGHT; LINSERT %l BEFORE c x; LPOP %l", "LRANGE %l 0 -1; LRANGE %l2 0 -1",
		"SET %large " + large, "APPEND %large y; EXPIRE %large 1000", "SETRANGE %large 200000 z; PERSIST %large", "GET %large",
		"SETBIT %bits 8000000 1; SETBIT %bits 3 1", "BITCOUNT %bits; GETBIT %bits 8000000",
		"ZADD %z" + many, "ZPOPMIN %z 2; ZINCRBY %z 1000 m5", "ZRANK %z m5; ZRANGE %z 0 -1", "ZUNIONSTORE %z2 1 %z; DEL %z", "ZCARD %z2; ZCARD %z",
		"HSET %h" + many, "HINCRBY %h n 2; HDEL %h 3 4", "HLEN %h; HMGET %h n 3 5",
		"RPUSH %l" + many, "LTRIM %l 5 -5", "LINDEX %l 900; LLEN %l",
		"SADD %set a b c; SMOVE %set %set2 a; SINTERSTORE %set3 %set %set", "SCARD %set3; SISMEMBER %set2 a",
		"XADD %x 1-1 f v; XADD %x 1-* f w; XGROUP CREATE %x g 0", "XREADGROUP GROUP g c COUNT 1 STREAMS %x >",
		"XREADGROUP GROUP g d STREAMS %x >; XACK %x g 1-1", "XPENDING %x g; XRANGE %x - +",
		"PFADD %hll a b c", "PFADD %hll a; PFCOUNT %hll", `JSON.SET %j $ {"a":[1]}; JSON.ARRAPPEND %j $.a 2`, "JSON.GET %j",
	}
}

// Each pipeline goes to another node than the one before.
func TestLogsAnswerLikeAStandaloneNode(t *testing.T) {
	eachLogCluster(t, func(t *testing.T, w *servertest.Cluster) {
		alone := servertest.NewServer(t).DialForward()
		for i, level := range []string{"QUORUM", "ALL", "LINEAR", "TWO", "ONE", "QUORUM/SLOPPY"} {
			var clients []*servertest.Client
			for node := range w.Nodes {
				clients = append(clients, w.Dial(node))
				clients[node].Want("OK", "CONSISTENCY", level)
			}
			stays := level == "ONE" || level == "TWO" && len(w.Nodes) > 4 // the level promises no order
			for step, line := range commandsInOneSlot() {
				line = strings.ReplaceAll(line, "%", fmt.Sprint("{", i, "}"))
				pipelines := []string{line}
				if stays && !strings.Contains(line, "MULTI") {
					pipelines = strings.Split(line, "; ")
				} else if stays {
					continue
				}
				for _, commands := range pipelines {
					if got, want := clients[step%len(clients)].Pipelined(commands), alone.Pipelined(commands); got != want {
						t.Errorf("%.100s at %s: %.200s, want %.200s", commands, level, got, want)
					}
					if stays {
						<-time.After(5 * time.Millisecond)
					}
				}
			}
		}
		for node, n := range w.Nodes {
			for _, s := range n.Logs() {
				if s.Incomplete > 0 {
					t.Errorf("node %d has %d incomplete partitions", node, s.Incomplete)
				}
			}
		}
	})
}

func TestLogsListAndFlush(t *testing.T) {
	eachLogCluster(t, func(t *testing.T, w *servertest.Cluster) {
		const keys = 40
		writer, reader := w.Dial(0), w.Dial(1)
		for _, flush := range []string{"FLUSHALL", "FLUSHDB"} {
			for i := range keys {
				writer.Want(":1", "INCR", fmt.Sprint("k", i))
				reader.Want(fmt.Sprint(":", i+1), "DBSIZE")
			}
			if listed := len(reader.Do("KEYS", "*").Elems); listed != keys {
				t.Errorf("%d keys are listed", listed)
			}
			reader.Want("OK", flush)
			writer.WantPipelined(":0; nil; nil", "DBSIZE; GET k39; RANDOMKEY")
		}
	})
}

func TestLogsExpireKeys(t *testing.T) {
	eachLogCluster(t, func(t *testing.T, w *servertest.Cluster) {
		notifyOf(w, "Ex")
		c, subscriber := w.Dial(0), w.Dial(1)
		subscriber.Do("SUBSCRIBE", "__keyevent@0__:expired")
		c.WantPipelined("OK; OK; :1; :2; [:1]", "SET brief v PX 100; SET renewed v PX 100; PERSIST renewed; HSET h a 1 b 2; HPEXPIRE h 100 FIELDS 1 a")
		<-time.After(110 * time.Millisecond)
		for node := range w.Nodes {
			w.Dial(node).WantPipelined(`nil; "v"; ["b"]`, "GET brief; GET renewed; HKEYS h")
		}
		if got := nextPayloads(subscriber, 1); got != "brief" {
			t.Errorf("%s has expired", got)
		}
		c.Want(":2", "DBSIZE")
	})
}

func TestLogsWakeBlockedClients(t *testing.T) {
	eachLogCluster(t, func(t *testing.T, w *servertest.Cluster) {
		for node := range w.Nodes {
			for _, c := range [][3]string{
				{"BLPOP list 0", "RPUSH list a", `["list" "a"]`},
				{"BLMOVE {m}a {m}b LEFT LEFT 0", "EVAL return(redis.call('rpush',KEYS[1],'a')) 1 {m}a", `"a"`},
				{"XREAD BLOCK 0 STREAMS x $", fmt.Sprint("XADD x 1-", node+1, " f v"), fmt.Sprintf(`[["x" [["1-%d" ["f" "v"]]]]]`, node+1)},
			} {
				waiter := w.Dial(node)
				waiter.SendAll(c[0])
				<-time.After(50 * time.Millisecond)
				began := time.Now()
				w.Dial((node + 1) % len(w.Nodes)).Pipelined(c[1])
				waiter.Next(c[2])
				if took := time.Since(began); took > 10*time.Millisecond {
					t.Errorf("%s at node %d has taken %v", c[0], node, took)
				}
			}
		}
	})
}

func TestLogsCountReplicasForWait(t *testing.T) {
	eachLogCluster(t, func(_ *testing.T, w *servertest.Cluster) {
		homes, _ := w.ReplicasOf("k")
		others := fmt.Sprint(len(homes) - 1)
		for node := range w.Nodes {
			for _, level := range []string{"QUORUM", "ONE"} {
				value := fmt.Sprint(level, node)
				w.Dial(node).WantPipelined("OK; :"+others, "AT "+level+" SET k "+value+"; WAIT "+others+" 1000")
				for _, home := range homes {
					w.Dial(home).Want(`"`+value+`"`, "AT", "ONE", "GET", "k")
				}
			}
		}
	})
}

// Writers at all nodes share a key. Each event and each message comes once, in the order of the writes.
func TestLogsPublishInOrder(t *testing.T) {
	eachLogCluster(t, func(t *testing.T, w *servertest.Cluster) {
		const each = 10
		notifyOf(w, "K$")
		subscriber := w.Dial(len(w.Nodes) - 1)
		subscriber.Do("PSUBSCRIBE", "*")
		var writers sync.WaitGroup
		for node := range w.Nodes {
			c := w.Dial(node)
			writers.Go(func() {
				for range each {
					c.Do("EVAL", "redis.call('publish', 'news', redis.call('incr', KEYS[1]))", "1", "n")
				}
			})
		}
		writers.Wait()
		for i := range each * len(w.Nodes) {
			if got, want := nextPayloads(subscriber, 2), fmt.Sprint("incrby ", i+1); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	})
}

func TestLogsInvalidateTrackedKeys(t *testing.T) {
	eachLogCluster(t, func(_ *testing.T, w *servertest.Cluster) {
		for node := range w.Nodes {
			reader := w.Dial(node)
			reader.Do("HELLO", "3")
			reader.Want("OK", "CLIENT", "TRACKING", "ON")
			reader.Do("GET", "k")
			w.Dial((node+1)%len(w.Nodes)).Want("OK", "SET", "k", fmt.Sprint(node))
			reader.Next(`["invalidate" ["k"]]`)
			reader.Want(fmt.Sprintf(`"%d"`, node), "GET", "k")
		}
	})
}

func TestLogsKeepSiblingsOfASplit(t *testing.T) {
	eachLogCluster(t, func(t *testing.T, w *servertest.Cluster) {
		homes, _ := w.ReplicasOf("cart:1")
		leader, follower := w.Dial(homes[0]), w.Dial(homes[1])
		leader.Want("OK", "SET", "cart:1", "first")
		follower.Want("OK", "AT", "ALL", "SET", "cart:1", "second")
		w.Kill(homes[0], 2)
		follower.Want("OK", "AT", "ONE", "SET", "cart:1", "left")
		w.Down[homes[0]].Store(false)
		for _, home := range homes[1:] {
			w.Kill(home, 3)
		}
		leader.Want("OK", "AT", "ONE", "SET", "cart:1", "right")
		for _, home := range homes {
			w.Down[home].Store(false)
		}
		w.UpdateTopology(4)
		<-time.After(time.Second)
		synctest.Wait()
		got := servertest.Show(follower.Do("AT", "ALL", "GETCTX", "cart:1"))
		if !strings.Contains(got, `"left"`) || !strings.Contains(got, `"right"`) || strings.Contains(got, `"second"`) {
			t.Errorf("the siblings are %s", got)
		}
	})
}
