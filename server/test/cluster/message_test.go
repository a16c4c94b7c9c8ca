package cluster_test

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// delayNotices holds back the notices from one node to another for a time. The nodes' other messages are not delayed.
func delayNotices(w *servertest.Cluster, from, to int, delay time.Duration) {
	var mu sync.Mutex
	var held []peerwire.Message
	over := false
	w.Lose.Store(new(func(sender, receiver object.NodeID, m peerwire.Message) bool {
		mu.Lock()
		defer mu.Unlock()
		holds := !over && int(sender) == from+1 && int(receiver) == to+1 && isMessage[*peerwire.Notice](m)
		if holds {
			held = append(held, m)
		}
		return holds
	}))
	time.AfterFunc(delay, func() {
		for !over {
			mu.Lock()
			some := held
			held = nil
			over = len(some) == 0
			mu.Unlock()
			w.Nodes[to].Receive(object.NodeID(from+1), some)
		}
	})
}

// nextPayloads returns the payloads of a subscriber's next messages.
func nextPayloads(c *servertest.Client, n int) string {
	c.T.Helper()
	payloads := make([]string, n)
	for i := range payloads {
		v, err := c.Read()
		if err != nil {
			c.T.Fatal(err)
		}
		payloads[i] = v.Elems[len(v.Elems)-1].Str
	}
	return strings.Join(payloads, " ")
}

func wantTime(t *testing.T, what string, want time.Duration, run func()) {
	t.Helper()
	began := time.Now()
	run()
	if took := time.Since(began); took != want {
		t.Errorf("%s took %v, want %v", what, took, want)
	}
}

func TestPublishWaitsForItsSubscribersNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 100 * time.Millisecond
		w := servertest.NewSettledCluster(t, 3, 3)
		c, slow := w.Dial(0), w.Dial(2)
		slow.Do("SUBSCRIBE", "news") // it reads no message
		script := "EVAL redis.call('incr',KEYS[1])redis.call('publish','news','x') 1 "
		for _, commands := range []string{
			"PUBLISH news x", "MULTI; PUBLISH news x; EXEC", "EVAL redis.call('publish','news','x') 0", script + w.TagAt(0), script + w.TagAt(1),
			"MULTI; INCR " + w.TagAt(1) + "; PUBLISH news x; EXEC",
		} {
			delayNotices(w, 0, 2, delay)
			wantTime(t, commands, delay, func() { c.Pipelined(commands) })
			synctest.Wait()
		}

		before := w.Sent[peerwire.KindNotice].Load()
		c.Pipelined(strings.Repeat("PUBLISH news x; SET k v; ", 20) + "PING")
		if notices := w.Sent[peerwire.KindNotice].Load() - before; notices != 20+2 {
			t.Errorf("a pipeline of 20 messages took %d notices", notices)
		}
		wantTime(t, "a slow subscriber", 0, func() {
			for range 8 {
				c.Want(":1", "PUBLISH", "news", strings.Repeat("x", 1<<20))
			}
		})

		w.Muted[1].Store(true)
		wantTime(t, "a frozen node without subscribers", 0, func() { c.Want(":1", "PUBLISH", "news", "x") })
		w.Muted[2].Store(true)
		wantTime(t, "the first message to a frozen node", 250*time.Millisecond, func() { c.Want(":1", "PUBLISH", "news", "x") })
		wantTime(t, "the next message", 0, func() { c.Want(":1", "PUBLISH", "news", "x") })
		<-time.After(time.Second)
		time.AfterFunc(delay, func() { w.Kill(2, 2) })
		wantTime(t, "a node that dies", delay, func() { c.Want(":1", "PUBLISH", "news", "x") })
	})
}

// Two clients write a key one after the other. The notices of any one node reach the subscriber's node late.
func TestMessagesKeepTheOrderOfTheirWrites(t *testing.T) {
	t.Parallel()
	writes := map[string]string{
		"script":          "EVAL redis.call('incr',KEYS[1])redis.call('publish',ARGV[1],ARGV[1]) 1 $k $m",
		"MULTI":           "MULTI; PUBLISH $m $m; INCR $k; EXEC",
		"keyless script":  "MULTI; INCR $k; EVAL redis.call('publish',ARGV[1],ARGV[1]) 0 $m; EXEC",
		"spanning script": "EVAL redis.call('incr',KEYS[1])redis.call('incr',KEYS[2])redis.call('publish',ARGV[1],ARGV[1]) 2 $k $other $m",
		"spanning MULTI":  "MULTI; INCR $other; INCR $k; PUBLISH $m $m; EXEC",
	}
	for name, first := range writes {
		servertest.RunVirtual(t, name, func(t *testing.T) {
			w := servertest.NewSettledCluster(t, 4, 3)
			a, b, subscriber := w.Dial(0), w.Dial(1), w.Dial(3)
			subscriber.Do("SUBSCRIBE", "first", "second")
			subscriber.Next(`["subscribe" "second" :2]`)
			fill := func(commands, message string) string {
				return strings.NewReplacer("$k", w.TagAt(2), "$other", w.TagAt(0), "$m", message).Replace(commands)
			}
			for _, second := range writes {
				for late := range 3 {
					delayNotices(w, late, 3, 100*time.Millisecond)
					replies := a.SendAll(fill(first, "first"))
					<-time.After(30 * time.Millisecond)
					b.Pipelined(fill(second, "second"))
					a.NextReplies(replies)
					if got := nextPayloads(subscriber, 2); got != "first second" {
						t.Errorf("%s, with node %d late: %s", second, late, got)
					}
					<-time.After(1100 * time.Millisecond) // the partition forgets the transactions
				}
			}
		})
	}
}

func TestEventsOfSpanningTransactionsKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewSettledCluster(t, 4, 3)
		notifyOf(w, "KA")
		key, a, b, subscriber := w.TagAt(2), w.Dial(0), w.Dial(1), w.Dial(3)
		subscriber.Do("SUBSCRIBE", "__keyspace@0__:"+key)
		for late := range 3 {
			delayNotices(w, late, 3, 100*time.Millisecond)
			b.Want("OK", "SET", key, "1")
			a.Exec("INCR "+w.TagAt(0), "INCR "+key)
			b.Exec("INCR "+w.TagAt(1), "APPEND "+key+" 0")
			a.Want(":1", "DEL", key)
			if got := nextPayloads(subscriber, 4); got != "set incrby append del" {
				t.Errorf("with node %d late: %s", late, got)
			}
			<-time.After(1100 * time.Millisecond)
		}
	})
}

// pausingNode stands still for a time after each transaction over several slots.
type pausingNode struct {
	server.Node
	pause time.Duration
}

func (n pausingNode) Finish(calls []*cluster.Call) {
	n.Node.Finish(calls)
	if calls[0].Multi != nil {
		time.Sleep(n.pause)
	}
}

// The clients' nodes publish for the home of hot keys. One of these nodes pauses after each commit.
func TestRoundWaitsForATransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pause := 20 * time.Millisecond
		w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, Latency: time.Millisecond}, func(o *server.Options) {
			o.Node = pausingNode{o.Node, pause}
			pause = 0
		})
		wantCounterInOrder(t, w.Settled(), func(c *servertest.Client) { publishCounter(c, "other") })
	})
}

// A client's messages leave from its own node and from the primaries of its keys.
func TestMessagesOfOneClientKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewSettledCluster(t, 4, 3)
		c, subscriber := w.Dial(0), w.Dial(3)
		subscriber.Do("PSUBSCRIBE", "?")
		const script = "EVAL redis.call('incr',KEYS[1])redis.call('publish',ARGV[1],ARGV[1]) 1 "
		for late := range 3 {
			delayNotices(w, late, 3, 100*time.Millisecond)
			c.Pipelined("PUBLISH 1 1; " + script + w.TagAt(1) + " 2; PUBLISH 3 3; MULTI; INCR " + w.TagAt(2) + "; PUBLISH 4 4; EXEC; PUBLISH 5 5")
			if got := nextPayloads(subscriber, 5); got != "1 2 3 4 5" {
				t.Errorf("with node %d late: %s", late, got)
			}
			<-time.After(time.Second)
		}
	})
}

// publishCounter increments two keys, and publishes the value of the key n.
func publishCounter(c *servertest.Client, other string) {
	c.Want("nil", "EVAL", "redis.call('incr',KEYS[2]) redis.call('publish','room',redis.call('incr',KEYS[1]))", "2", "n", other)
}

// wantCounterInOrder runs concurrent clients, each of whose writes publishes the next number.
func wantCounterInOrder(t *testing.T, w *servertest.Cluster, write func(*servertest.Client)) {
	const workers, each = 6, 8
	subscriber := w.Dial(0)
	subscriber.Do("SUBSCRIBE", "room")
	var wg sync.WaitGroup
	for i := range workers {
		c := w.Dial(i % len(w.Servers))
		wg.Go(func() {
			for range each {
				write(c)
			}
		})
	}
	for n := range workers * each {
		if got := nextPayloads(subscriber, 1); got != strconv.Itoa(n+1) && !t.Failed() {
			t.Errorf("message %d is %s", n+1, got)
		}
	}
	wg.Wait()
}

// The transactions form batches, also at the home of hot keys.
func TestConcurrentWritersPublishInOrder(t *testing.T) {
	t.Parallel()
	watch := func(c *servertest.Client, other string) {
		for done := false; !done; {
			c.Want("OK", "WATCH", "n")
			n, _ := strconv.Atoi(c.Do("GET", "n").Str)
			done = !c.Exec(fmt.Sprint("PUBLISH room ", n+1), "INCR "+other, "INCR n").IsNil()
		}
	}
	for _, nodes := range []int{1, 3} {
		for _, other := range []string{"{n}other", "other"} {
			for name, write := range map[string]func(*servertest.Client, string){"script": publishCounter, "WATCH": watch} {
				servertest.RunVirtual(t, fmt.Sprint(nodes, " nodes, ", name, " with ", other), func(t *testing.T) {
					w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: nodes, Replicas: nodes, Latency: time.Millisecond}).Settled()
					wantCounterInOrder(t, w, func(c *servertest.Client) { write(c, other) })
				})
			}
		}
	}
}

// As in Redis, a message comes between the events of the commands around it.
func TestMessagesHaveTheirPlaceAmongEvents(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			w := servertest.NewSettledCluster(t, nodes, nodes)
			notifyOf(w, "K$")
			subscriber := w.Dial(0)
			subscriber.Do("PSUBSCRIBE", "*")
			for i := range nodes {
				for _, other := range []string{"{k}2", "other"} {
					c := w.Dial(i)
					c.Exec("PUBLISH c a", "SET k 1", "RPUSH {k}list x", "PUBLISH c b", "INCR "+other, "PUBLISH c c")
					c.Exec("PUBLISH c a", "EVAL redis.call('set','k',1)redis.call('publish','c','b') 1 k", "INCR "+other, "PUBLISH c c")
					if got := nextPayloads(subscriber, 10); got != "a set b incrby c a set b incrby c" {
						t.Errorf("%d nodes, at node %d with %s: %s", nodes, i, other, got)
					}
				}
			}
		})
	}
}

// A write that uses only quorums is stored before it has met its level. A subscriber must not hear of it that early.
func TestPlainWritePublishesAfterItsLevel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3).Settled()
		subscriber := w.Dial(0)
		subscriber.Do("SUBSCRIBE", "news")
		w.Lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool { return isMessage[*peerwire.Write](m) }))
		for i := range 2 {
			c := w.Dial(i)
			c.Want("OK", "CONSISTENCY", "QUORUM/SLOPPY")
			c.WantPrefix("-TIMEOUT", "EVAL", "redis.call('incr',KEYS[1]) redis.call('publish','news','early')", "1", w.TagAt(0))
			c.Do("PUBLISH", "news", "end")
			if got := nextPayloads(subscriber, 1); got != "end" {
				t.Fatalf("the write of a client at node %d has published %s", i, got)
			}
		}
	})
}

// Each way of leaving is confirmed behind the messages that have counted the client, and no later command counts it.
func TestDepartedSubscriberIsNotCounted(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ subscribe, leave, publish, count, none string }{
		{"SUBSCRIBE c", "UNSUBSCRIBE c", "PUBLISH", "NUMSUB c", `["c" :0]`},
		{"PSUBSCRIBE c*", "PUNSUBSCRIBE", "PUBLISH", "NUMPAT", ":0"},
		{"SSUBSCRIBE c", "SUNSUBSCRIBE c", "SPUBLISH", "SHARDNUMSUB c", `["c" :0]`},
		{"SUBSCRIBE c", "UNSUBSCRIBE d; UNSUBSCRIBE c; SUBSCRIBE d; PING", "PUBLISH", "CHANNELS c", "[]"},
		{"SUBSCRIBE c", "RESET", "PUBLISH", "NUMSUB c", `["c" :0]`},
		{"SUBSCRIBE c", "QUIT", "PUBLISH", "NUMSUB c", `["c" :0]`},
	} {
		servertest.RunVirtual(t, c.leave, func(t *testing.T) {
			w := servertest.NewSettledCluster(t, 3, 3)
			publisher, subscriber := w.Dial(0), w.Dial(2)
			subscriber.Pipelined(c.subscribe)
			delayNotices(w, 2, 0, 50*time.Millisecond)
			replies := subscriber.SendAll(c.leave)
			synctest.Wait()
			publisher.Want(":1", c.publish, "c", "last")
			got := subscriber.NextReplies(replies + 1)
			if at := strings.Index(got, `"last"`); at < 0 || strings.Contains(got[:at], `unsubscribe" "c`) {
				t.Errorf("the subscriber got %s", got)
			}
			publisher.WantPipelined(":0; "+c.none, c.publish+" c late; PUBSUB "+c.count)
		})
	}
}

func TestPipelinedDeparturesShareARoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const latency = 10 * time.Millisecond
		w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 2, Replicas: 2, Latency: latency}).Settled()
		c := w.Dial(0)
		c.Pipelined("SUBSCRIBE a; SUBSCRIBE b; SUBSCRIBE c; SUBSCRIBE d")
		c.SendAll("UNSUBSCRIBE a; UNSUBSCRIBE b; UNSUBSCRIBE c; UNSUBSCRIBE d")
		synctest.Wait() // no virtual time passes, so no notice has arrived
		if clients := w.Dial(0).Do("CLIENT", "LIST").Str; strings.Count(clients, " sub=0") != strings.Count(clients, " sub=") {
			t.Errorf("a departure has waited for the other node: %s", clients)
		}
		c.Next(`["unsubscribe" "a" :3]`)
	})
}
