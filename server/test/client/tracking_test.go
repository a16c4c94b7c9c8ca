package client_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/tracking"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

const forgetK = `["invalidate" ["k"]]`

// Replies, errors and pushes are those of redis-server 7.0.15.
func TestTracking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c, w := r.DialRESP3(r.ClusterAddr), r.DialCluster()
		words := func(s string) []string { return strings.Fields(s) }
		c.Want("-ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled", "CLIENT", "CACHING", "YES")
		c.Want(":-1", "CLIENT", "GETREDIR")
		c.Want("OK", "CLIENT", "TRACKING", "ON")
		c.Want(`{"flags" <"on"> "redirect" :0 "prefixes" []}`, "CLIENT", "TRACKINGINFO")

		// A change is told once, whatever it is, until the client reads again.
		for i, change := range []string{"SET k 1", "APPEND k 1", "EXPIRE k 100", "DEL k", "SADD k a", "SREM k a", "MSET k 1 j 2", "RENAME j k", "DEL k"} {
			c.Do("TYPE", "k")
			w.Do(words(change)...)
			c.Next(forgetK)
			if i == 0 {
				w.Do("SET", "k", "2")
			}
		}
		c.Want("nil", "GET", "k")
		w.Want("OK", "FLUSHALL")
		c.Next(`["invalidate" nil]`)
		// The client's own writes too, after the reply.
		c.Want("nil", "GET", "k")
		c.Want("OK", "SET", "k", "1")
		c.Next(forgetK)
		c.Want("OK", "MULTI")
		c.Want("QUEUED", "GET", "k")
		c.Want("QUEUED", "SET", "k", "1")
		c.Want(`["1" OK]`, "EXEC")
		c.Next(forgetK)
		c.Want(`"1"`, "GET", "k")
		c.Want("OK", "SET", "k", "1", "PX", "20") // it expires
		c.Next(forgetK)
		c.Want(`"1"`, "GET", "k")
		c.Next(forgetK)
		w.Want("OK", "SET", "k", "1") // otherwise the expired key is purged at some later time, and BCAST reports that
		if info := w.Do("INFO", "clients").Str; !strings.Contains(info, "tracking_clients:1\r\n") {
			t.Errorf("INFO shows %s", info)
		}

		c.Want("-ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.", "CLIENT", "TRACKING", "ON", "BCAST")
		c.Want("OK", "CLIENT", "TRACKING", "OFF")
		c.Want("-ERR PREFIX option requires BCAST mode to be enabled", "CLIENT", "TRACKING", "ON", "PREFIX", "a")
		c.Want("-ERR You can't specify both OPTIN mode and OPTOUT mode", "CLIENT", "TRACKING", "ON", "OPTIN", "OPTOUT")
		c.Want("-ERR Prefix 'a' overlaps with another provided prefix 'ab'. Prefixes for a single client must not overlap.", words("CLIENT TRACKING ON BCAST PREFIX a PREFIX ab")...)
		c.Want("OK", words("CLIENT TRACKING ON BCAST PREFIX a PREFIX k")...)
		w.Want("OK", "MSET", "b", "1", "k", "1")
		c.Next(forgetK)
		w.Want("OK", "MSET", "a1", "1", "k", "1", "a2", "1")
		c.Next(`["invalidate" ["a1" "a2"]]`)
		c.Next(forgetK)

		c.Want("OK", "CLIENT", "TRACKING", "OFF")
		c.Want("OK", "CLIENT", "TRACKING", "ON", "OPTIN")
		c.Want(`"1"`, "GET", "k")
		c.Want("OK", "CLIENT", "CACHING", "YES")
		c.Want(`"1"`, "GET", "b")
		w.Want("OK", "SET", "k", "2")
		w.Want("OK", "SET", "b", "2")
		c.Next(`["invalidate" ["b"]]`)
		// This is how rueidis reads.
		c.Send(append(append(append(append(servertest.Encode("CLIENT", "CACHING", "YES"), servertest.Encode("MULTI")...), servertest.Encode("PTTL", "k")...), servertest.Encode("GET", "k")...), servertest.Encode("EXEC")...))
		for _, reply := range []string{"OK", "OK", "QUEUED", "QUEUED", `[:-1 "2"]`} {
			c.Next(reply)
		}
		w.Want("OK", "SET", "k", "3")
		c.Next(forgetK)

		c.Want("OK", "CLIENT", "TRACKING", "OFF")
		c.Want("OK", "CLIENT", "TRACKING", "ON", "OPTOUT", "NOLOOP")
		c.Want(`"3"`, "GET", "k")
		c.Want("OK", "CLIENT", "CACHING", "NO")
		c.Want(`"2"`, "GET", "b")
		c.Want("OK", "SET", "k", "4")
		w.Want("OK", "SET", "b", "3")
		c.Want(`"4"`, "GET", "k")
		w.Want("OK", "SET", "k", "5")
		c.Next(forgetK)
	})
}

// Another connection may be told, also a RESP2 one.
func TestTrackingRedirects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		w := r.DialCluster()
		for _, proto := range []string{"2", "3"} {
			c, ear := r.DialRESP3(r.ClusterAddr), r.DialCluster()
			c.Want("-ERR The client ID you want redirect to does not exist", "CLIENT", "TRACKING", "ON", "REDIRECT", "99999")
			ear.Do("HELLO", proto)
			id := strconv.FormatInt(ear.Do("CLIENT", "ID").Int, 10)
			want := forgetK
			if proto == "2" {
				ear.Do("SUBSCRIBE", "__redis__:invalidate")
				want = `["message" "__redis__:invalidate" ["k"]]`
			}
			c.Want("OK", "CLIENT", "TRACKING", "ON", "REDIRECT", id)
			c.Do("GET", "k")
			w.Want("OK", "SET", "k", "1")
			ear.Next(want)
			c.Do("GET", "k")
			_ = ear.Conn.Close()
			servertest.Eventually(t, "the end of the connection", func() bool { return len(r.Clients()) == 2 })
			w.Want("OK", "SET", "k", "2")
			c.Next(`["tracking-redir-broken" :` + id + `]`)
			_ = c.Conn.Close()
			servertest.Eventually(t, "one client is left", func() bool { return len(r.Clients()) == 1 })
		}
	})
}

// cache is a client that keeps copies, as client libraries do.
type cache struct {
	*servertest.Client
	copies map[string]int
}

// take reads until a reply that is no push comes.
func (c *cache) take() resp.Value {
	for {
		v, err := c.Read()
		if err != nil {
			c.T.Fatal(err)
		}
		if v.Kind != resp.KindPush {
			return v
		}
		if v.Elems[1].Kind != resp.KindArray {
			clear(c.copies)
			continue
		}
		for _, key := range v.Elems[1].Elems {
			delete(c.copies, key.Str)
		}
	}
}

// get returns the value of a key, from the copies if it is there.
func (c *cache) get(key string) int {
	if n, ok := c.copies[key]; ok {
		c.Send(servertest.Encode("PING"))
		c.take()
		return n
	}
	c.Send(servertest.Encode("GET", key))
	v := c.take()
	if v.IsError() {
		return -1
	}
	n, _ := strconv.Atoi(v.Str)
	c.copies[key] = n
	return n
}

// No copy stays out of date: not beside concurrent writes, on any port, with lost messages, a dead node, nor where another node ran the read.
func TestCopiesAreNotStale(t *testing.T) {
	const keys = 8
	each := testseed.Size(150, 80)
	const pause = 200 * time.Microsecond // a reader that never sleeps would stop the virtual clock
	for nodes, replicas := range map[int]int{1: 1, 3: 3, 5: 3} {
		servertest.RunVirtual(t, fmt.Sprintf("%d nodes", nodes), func(t *testing.T) {
			w := servertest.NewBusyCluster(t, nodes, replicas)
			var last [keys]atomic.Int64
			var writing, reading sync.WaitGroup
			for k := range keys {
				c := w.Servers[k%min(nodes, 2)].Dial(w.Servers[k%min(nodes, 2)].ForwardAddr)
				writing.Go(func() {
					for n := 1; n <= each; n++ {
						if !c.Do("SET", "k"+strconv.Itoa(k), strconv.Itoa(n)).IsError() {
							last[k].Store(int64(n))
						}
						time.Sleep(pause)
					}
				})
			}
			done := make(chan struct{})
			for i := range 2 * min(nodes, 2) {
				r := w.Servers[i/2]
				c := &cache{Client: r.DialRESP3([]string{r.ClusterAddr, r.ForwardAddr}[i%2]), copies: map[string]int{}}
				c.Want("OK", "CLIENT", "TRACKING", "ON")
				if nodes == 5 && i%2 == 0 {
					continue // it would have to follow MOVED
				}
				reading.Go(func() {
					for over := false; !over; {
						select {
						case <-done:
							over = true
						default:
						}
						c.get("k" + strconv.Itoa(rand.IntN(keys)))
						time.Sleep(pause)
					}
					for k := range keys {
						key := "k" + strconv.Itoa(k)
						for began := time.Now(); c.get(key) != int(last[k].Load()); time.Sleep(10 * time.Millisecond) {
							if time.Since(began) > 10*time.Second {
								t.Errorf("client %d keeps %s = %d, which is %d", i, key, c.get(key), last[k].Load())
								return
							}
						}
					}
				})
			}
			if nodes > 1 {
				w.Muted[0].Store(true)
				time.Sleep(50 * time.Millisecond) // faults last a while
				w.Muted[0].Store(false)
				w.Kill(nodes-1, 2)
			}
			writing.Wait()
			close(done)
			reading.Wait()
		})
	}
}

// When a node is lost, changes may have been missed. Without a majority of the replicas, a copy is kept for a second at most.
func TestCopiesOfAnUnsureRing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		c := w.Servers[0].DialRESP3(w.Servers[0].ForwardAddr)
		c.Want("OK", "CLIENT", "TRACKING", "ON")
		c.Want("nil", "GET", "k")
		w.Kill(2, 2)
		c.Next(`["invalidate" nil]`)
		w.Kill(1, 3)
		c.Next(`["invalidate" nil]`)
		c.Want("nil", "AT", "ONE", "GET", "k")
		c.Next(forgetK)
	})
}

// A node that the others hold down does not know it, and gets no writes. Its clients keep a copy for a second or two all the same.
func TestCopiesAtUnusedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		w.HeldDown.Store(1)
		c, casts, writer := w.Servers[0].DialRESP3(w.Servers[0].ForwardAddr), w.Servers[0].DialRESP3(w.Servers[0].ForwardAddr), w.Servers[1].DialForward()
		c.Want("OK", "CLIENT", "TRACKING", "ON")
		casts.Want("OK", "CLIENT", "TRACKING", "ON", "BCAST")
		c.Do("GET", "k")
		writer.Want("OK", "SET", "k", "1")
		c.Next(forgetK)
		casts.Next(`["invalidate" nil]`)
		c.Want(`"1"`, "GET", "k")
	})
}

// trackedScripts replaces the names of scripts in a test's commands with their sources.
func trackedScripts() *strings.Replacer {
	return strings.NewReplacer("$get", "return redis.call('get', 'k')", "$incr", "return redis.call('incr', 'k')",
		"$set", "return redis.call('set', KEYS[1], redis.call('get', KEYS[2]) or 1)", "$both", "redis.call('incr', 'k') return redis.call('get', 'k')")
}

// allKeys stands for an invalidation of all keys.
const allKeys = "*"

// invalidations sends commands, which are separated by '|', in one batch. It returns the keys of the invalidations that come before the
// reply to a later PING.
func invalidations(c *servertest.Client, commands string) (keys []string) {
	c.T.Helper()
	for _, batch := range [][]string{strings.Split(commands, "|"), {"PING"}} {
		var out []byte
		for _, command := range batch {
			words := strings.Fields(command)
			for i := range words {
				words[i] = trackedScripts().Replace(words[i])
			}
			out = append(out, servertest.Encode(words...)...)
		}
		c.Send(out)
		for left := len(batch); left > 0; {
			v, err := c.Read()
			switch {
			case err != nil:
				c.T.Fatal(err)
			case v.Kind != resp.KindPush:
				left--
			case v.Elems[1].Kind != resp.KindArray:
				keys = append(keys, allKeys)
			default:
				for _, key := range v.Elems[1].Elems {
					keys = append(keys, key.Str)
				}
			}
		}
	}
	return keys
}

// After each of these reads of k, the client hears of the next write, or was told to forget k already.
func TestEveryReadIsTracked(t *testing.T) {
	cases := []string{
		"ON|GET k|CLIENT TRACKING ON NOLOOP",
		"ON|EVAL $get 1 k",
		"ON|EVAL $get 0",
		"ON|EVAL_RO $get 1 k",
		"ON|EVAL_RO $get 0",
		"ON|FCALL get 1 k",
		"ON|FCALL_RO get 0",
		"ON|MULTI|EVAL $get 1 k|EXEC",
		"ON|MULTI|EVAL $get 0|EXEC",
		"ON|MULTI|EVAL $incr 1 k|GET k|EXEC",
		"ON|MGET a k b",
		"ON|MULTI|MGET a k b|EXEC",
		"ON NOLOOP|SET k 1|GET k",
		"ON NOLOOP|MULTI|SET k 1|GET k|EXEC",
		"ON NOLOOP|EVAL $both 1 k",
		"OFF|MULTI|CLIENT TRACKING ON|GET k|EXEC",
		"ON|MULTI|CLIENT TRACKING OFF|CLIENT TRACKING ON|MGET a k|EXEC",
		"ON OPTIN|CLIENT CACHING YES|EVAL $get 1 k",
		"ON OPTIN|CLIENT CACHING YES|CLIENT TRACKING ON OPTIN|GET k",
		"ON OPTIN|MULTI|CLIENT CACHING YES|GET k|EXEC",
		"ON OPTOUT|CLIENT CACHING NO|NOSUCH|GET k",
		"ON OPTOUT|CLIENT CACHING NO|GET|GET k",
		"ON OPTOUT|MULTI|GET k|CLIENT CACHING NO|EXEC",
	}
	for nodes, replicas := range map[int]int{1: 1, 5: 3} {
		servertest.RunVirtual(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			w := servertest.NewCluster(t, nodes, replicas)
			w.Dial(0).Want(`"lib"`, "FUNCTION", "LOAD",
				"#!lua name=lib\nredis.register_function{function_name='get', flags={'no-writes'}, callback=function() return redis.call('get', 'k') end}")
			for i, r := range w.Servers {
				for _, commands := range cases {
					c, writer := r.DialRESP3(r.ForwardAddr), w.Dial(0)
					early := invalidations(c, "CLIENT TRACKING "+commands)
					writer.Want("OK", "AT", "ALL", "SET", "k", "2")
					if !slices.Contains(early, "k") {
						if got, err := c.Read(); err != nil || servertest.Show(got) != forgetK {
							t.Fatalf("node %d, %s: got %s, %v; want %s", i+1, commands, servertest.Show(got), err, forgetK)
						}
					}
					invalidations(c, "CLIENT TRACKING OFF")
				}
			}
		})
	}
}

func TestScriptsTrackOnlyTheirReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c, w := r.DialRESP3(r.ClusterAddr), r.DialCluster()
		got := invalidations(c, "CLIENT TRACKING ON|EVAL $incr 1 k|CLIENT TRACKING ON OPTIN|EVAL $get 1 k")
		w.Want("OK", "SET", "k", "1")
		if got = append(got, invalidations(c, "PING")...); len(got) > 0 {
			t.Errorf("invalidated %v", got)
		}
	})
}

func TestBroadcastKeepsItsPrefixes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c, w := r.DialRESP3(r.ClusterAddr), r.DialCluster()
		c.Want("OK", "CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "a")
		c.Want("OK", "CLIENT", "TRACKING", "ON", "BCAST")
		c.Want("OK", "CLIENT", "TRACKING", "ON", "BCAST")
		c.Want(`{"flags" <"on" "bcast"> "redirect" :0 "prefixes" ["" "a"]}`, "CLIENT", "TRACKINGINFO")
		c.Want("-ERR Prefix 'b' overlaps with an existing prefix ''. Prefixes for a single client must not overlap.", "CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "b")
		w.Want("OK", "SET", "k", "1")
		c.Next(forgetK)
	})
}

func TestTrackingTableHasALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t, func(o *server.Options) { o.Settings.TrackingMaxKeys = 100 })
		c := r.DialRESP3(r.ForwardAddr)
		commands := "CLIENT TRACKING ON"
		for i := range 1000 {
			commands += "|GET " + strconv.Itoa(i)
		}
		forgotten := len(invalidations(c, commands))
		if keys := r.DialForward().Info("tracking_total_keys"); keys != "100" || forgotten != 900 {
			t.Errorf("%s keys are tracked, %d were invalidated", keys, forgotten)
		}
		r.Configure(func(s *server.Settings) { s.TrackingMaxKeys = 10 })
		servertest.Eventually(t, "the lower limit", func() bool { return r.DialForward().Info("tracking_total_keys") == "10" })
	})
}

func TestTrackerKeepsNothingOfThePast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var spy trackerSpy
		r := servertest.NewServer(t, spy.install)
		stays, goes, w := r.DialRESP3(r.ForwardAddr), r.DialRESP3(r.ForwardAddr), r.DialForward()
		stays.Want("OK", "CLIENT", "TRACKING", "ON")
		for range 20 {
			w.Want("OK", "SET", "k", "1", "EX", "1000")
			invalidations(stays, "GET k")
		}
		goes.Want("OK", "CLIENT", "TRACKING", "ON")
		keys := []string{"EXISTS", "k"}
		for i := range 3 * 1024 { // more keys than the tracker removes at a time
			keys = append(keys, strconv.Itoa(i))
		}
		goes.Want(":1", keys...)
		_ = goes.Conn.Close()
		tr := spy.trackers[0]
		servertest.Eventually(t, "the end of the connection", func() bool { return tr.Clients() == 1 })
		left := tr.Stats()
		if left.Keys != 1 || left.Copies != 1 || left.Expiring != 1 {
			t.Errorf("%d keys, %d copies, %d expiries", left.Keys, left.Copies, left.Expiring)
		}
	})
}

// trackerSpy collects the trackers that servers register with their nodes.
type trackerSpy struct{ trackers []*tracking.Tracker }

func (s *trackerSpy) install(o *server.Options) { o.Node = spiedNode{o.Node.(*cluster.Node), s} }

type spiedNode struct {
	*cluster.Node
	spy *trackerSpy
}

func (n spiedNode) WatchRows(w cluster.RowWatch) {
	n.spy.trackers = append(n.spy.trackers, w.(*tracking.Tracker))
	n.Node.WatchRows(w)
}

// cacher returns a client of node i that has tracking on.
func cacher(w *servertest.Cluster, i int) *servertest.Client {
	c := w.Servers[i].DialRESP3(w.Servers[i].ForwardAddr)
	c.Want("OK", "CLIENT", "TRACKING", "ON")
	return c
}

// byRole returns the indexes of the replicas of the key k, and those of the other nodes.
func byRole(w *servertest.Cluster) (replicas, others []int) {
	list := w.Ring.Lookup(ring.Slot(command.Layout(0).Slot(object.KeyRef{Name: []byte("k")})))
	for _, id := range list {
		replicas = append(replicas, int(id)-1)
	}
	for i := range w.Servers {
		if !slices.Contains(replicas, i) {
			others = append(others, i)
		}
	}
	return replicas, others
}

func isTracking(m peerwire.Message) bool {
	a, ok := m.(*peerwire.Ask)
	return ok && ask.Question(a.What) == ask.Tracking
}

func dropsK(keys []string) bool { return slices.Contains(keys, "k") || slices.Contains(keys, allKeys) }

// After a write through a node, no client of that node gets a reply before the invalidation. The node does not wait for the rows or a report.
func TestInvalidationPrecedesLaterReplies(t *testing.T) {
	writes := []string{
		"SET k 2", "INCR k", "DEL k", "MSET a 1 k 2", "INCR k|INCR k", "RENAME k b", "MULTI|SET a 1|SET k 2|EXEC", "MULTI|INCR k|EXEC",
		"EVAL $incr 1 k", "EVAL $set 2 k a", "FLUSHDB", "FLUSHALL",
	}
	for nodes, replicas := range map[int]int{1: 1, 3: 3, 5: 3} {
		servertest.RunVirtual(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			w := servertest.NewCluster(t, nodes, replicas)
			for i := range w.Servers {
				for _, write := range writes {
					for _, own := range []bool{true, false} {
						w.Dial(0).Want("OK", "AT", "ALL", "SET", "k", "1")
						time.Sleep(time.Second) // the previous case's messages arrive
						c, casts := cacher(w, i), w.Servers[i].DialRESP3(w.Servers[i].ClusterAddr)
						casts.Want("OK", "CLIENT", "TRACKING", "ON", "BCAST")
						c.Want(`"1"`, "GET", "k")
						w.Lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
							return to == object.NodeID(i+1) && (isTracking(m) || m.Kind() == peerwire.KindWrite)
						}))
						commands := write
						if !own {
							invalidations(w.Dial(i), write)
							commands = "PING"
						}
						if got, cast := invalidations(c, commands), invalidations(casts, "PING"); !dropsK(got) || !dropsK(cast) {
							t.Errorf("node %d, %s, own write %t: invalidated %v, and with BCAST %v", i+1, write, own, got, cast)
						}
						w.Lose.Store(nil)
						invalidations(c, "CLIENT TRACKING OFF")
						invalidations(casts, "CLIENT TRACKING OFF")
					}
				}
			}
		})
	}
}

func TestBlockedClientGetsInvalidations(t *testing.T) {
	for nodes, replicas := range map[int]int{1: 1, 5: 3} {
		servertest.RunVirtual(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			w := servertest.NewCluster(t, nodes, replicas)
			for i := range w.Servers {
				worker, producer := cacher(w, i), w.Dial(i)
				worker.Do("GET", "k")
				worker.Send(servertest.Encode("BLPOP", "jobs", "0"))
				synctest.Wait()
				producer.Want("OK", "SET", "k", "1")
				worker.Next(forgetK) // while it waits
				producer.Want(":1", "LPUSH", "jobs", "ship")
				worker.Next(`["jobs" "ship"]`)
			}
		})
	}
}

// A copy stays until its key changes: at every node, after every kind of read, and while a node is down.
func TestCopiesStayValid(t *testing.T) {
	reads := []string{
		"GET k", "MGET a k b", "MULTI|PTTL k|GET k|EXEC", "MULTI|PTTL a|PTTL k|MGET a k|EXEC", "SUNION k a", "AT LINEAR GET k",
		"EVAL_RO $get 1 k", "SELECT 1|GET k",
	}
	for _, shape := range []struct{ nodes, down int }{{3, 0}, {5, 0}, {3, 1}, {5, 1}} {
		servertest.RunVirtual(t, fmt.Sprintf("%+v", shape), func(t *testing.T) {
			w := servertest.NewCluster(t, shape.nodes, 3)
			replicas, _ := byRole(w)
			if shape.down > 0 {
				w.Kill(replicas[0], 2)
				time.Sleep(time.Second) // the trackers see the new topology
			}
			for _, read := range reads {
				var clients []*servertest.Client
				for i := range w.Servers {
					if !w.Down[i].Load() {
						clients = append(clients, cacher(w, i))
					}
				}
				for _, c := range clients {
					if got := invalidations(c, read); len(got) > 0 {
						t.Errorf("%s: invalidated %v at once", read, got)
					}
				}
				invalidations(w.Dial(replicas[1]), "EVAL $get 1 k") // it writes nothing
				time.Sleep(4 * time.Second)
				for _, c := range clients {
					if got := invalidations(c, "PING"); len(got) > 0 {
						t.Errorf("%s: invalidated %v", read, got)
					}
				}
				invalidations(w.Dial(replicas[1]), "SET k 1|DEL k")
				for _, c := range clients {
					c.Next(forgetK)
					invalidations(c, "CLIENT TRACKING OFF")
				}
				time.Sleep(time.Second) // the last replica gets the write
			}
		})
	}
}

// A node that has lost its link to the primary hears of the primary's writes from the third replica.
func TestWriteBehindACutLinkIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		replicas, _ := byRole(w)
		primary, reader := replicas[0], replicas[2]
		w.Dial(primary).Want(":0", "AT", "ALL", "DEL", "k") // it gets the permission to write
		w.Down[primary].Store(true)
		w.UpdateTopology(2)
		seen := w.Topologies[reader].Current.Load()
		w.Down[primary].Store(false)
		w.UpdateTopology(2)
		w.Topologies[reader].Current.Store(seen)
		time.Sleep(time.Second) // the trackers see the new topology
		c := cacher(w, reader)
		c.Want("nil", "GET", "k")
		w.Lose.Store(new(func(from, to object.NodeID, _ peerwire.Message) bool {
			return from == object.NodeID(primary+1) && to == object.NodeID(reader+1)
		}))
		w.Dial(primary).Want("OK", "SET", "k", "1")
		synctest.Wait()
		if got := invalidations(c, "PING"); !slices.Equal(got, []string{"k"}) {
			t.Errorf("invalidated %v", got)
		}
	})
}

// These are the ways in which a copy ends at a node without a replica.
func TestCopiesWithoutAReplica(t *testing.T) {
	lose := func(w *servertest.Cluster, match func(from, to object.NodeID) bool) {
		w.Lose.Store(new(func(from, to object.NodeID, m peerwire.Message) bool { return isTracking(m) && match(from, to) }))
	}
	for name, story := range map[string]func(w *servertest.Cluster, c, other *servertest.Client, node object.NodeID) (want string){
		"the key expires": func(_ *servertest.Cluster, c, other *servertest.Client, _ object.NodeID) string {
			other.Want("OK", "AT", "ALL", "SET", "k", "1", "EX", "5")
			c.Want(`"1"`, "GET", "k")
			return "k"
		},
		"a field expires": func(_ *servertest.Cluster, c, other *servertest.Client, _ object.NodeID) string {
			invalidations(other, "AT ALL HSET k a 1 b 2|AT ALL HEXPIRE k 5 FIELDS 1 a")
			c.Want(`"1"`, "HGET", "k", "a")
			return "k"
		},
		"a flush": func(_ *servertest.Cluster, c, other *servertest.Client, _ object.NodeID) string {
			c.Want("nil", "GET", "k")
			other.Want("OK", "FLUSHALL")
			return allKeys
		},
		"the announcement is lost": func(w *servertest.Cluster, c, _ *servertest.Client, node object.NodeID) string {
			lose(w, func(from, _ object.NodeID) bool { return from == node })
			c.Want("nil", "GET", "k")
			w.Lose.Store(nil)
			return allKeys
		},
		"the reports are lost": func(w *servertest.Cluster, c, other *servertest.Client, node object.NodeID) string {
			c.Want("nil", "GET", "k")
			lose(w, func(_, to object.NodeID) bool { return to == node })
			other.Want("OK", "AT", "ALL", "SET", "k", "1")
			w.Lose.Store(nil)
			return allKeys
		},
		"the replicas are silent": func(w *servertest.Cluster, c, _ *servertest.Client, node object.NodeID) string {
			c.Want("nil", "GET", "k")
			lose(w, func(_, to object.NodeID) bool { return to == node })
			return allKeys
		},
	} {
		servertest.RunVirtual(t, name, func(t *testing.T) {
			var spy trackerSpy
			w := servertest.NewCluster(t, 5, 3, spy.install)
			_, others := byRole(w)
			c := cacher(w, others[0])
			want := story(w, c, w.Dial(others[1]), object.NodeID(others[0]+1))
			time.Sleep(6 * time.Second)
			if got := invalidations(c, "PING"); !slices.Equal(slices.Compact(got), []string{want}) {
				t.Errorf("invalidated %v, want %s", got, want)
			}
			c.Want("OK", "CLIENT", "TRACKING", "OFF")
			time.Sleep(12 * time.Second)
			for i, tracker := range spy.trackers {
				if tracker.Watches() {
					t.Errorf("node %d still tracks keys", i+1)
				}
			}
		})
	}
}

// A load balancer may give a client's connections different nodes.
func TestClientIDsNameNoStranger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 2, 2)
		stranger, own := w.Dial(0), w.Dial(1)
		stranger.Send(servertest.Encode("BLPOP", "jobs", "0"))
		synctest.Wait()
		number := own.Do("CLIENT", "ID").Int
		if number <= 0 || number >= 1<<53 {
			t.Errorf("the id is %d", number)
		}
		c, id := w.Dial(0), strconv.FormatInt(number, 10)
		c.Want("-ERR The client ID you want redirect to does not exist", strings.Fields("CLIENT TRACKING ON REDIRECT "+id)...)
		c.Want(":0", "CLIENT", "UNBLOCK", id)
		c.Want(":0", "CLIENT", "KILL", "ID", id)
	})
}

// Clients hear of keys of such a database by its one partition.
func TestOneSlotIsTracked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewClusterWithLayout(t, server.LayoutOf([]uint8{1}), 3, 3)
		r := w.Servers[0]
		c, writer := r.DialRESP3(r.ForwardAddr), w.Servers[1].DialForward()
		c.Want("OK", "SELECT", "1")
		writer.Want("OK", "SELECT", "1")
		c.Want("OK", "CLIENT", "TRACKING", "ON")
		for i := range 3 {
			c.Do("MGET", "k", "other")
			writer.Want("OK", "SET", "k", fmt.Sprint(i))
			c.Next(forgetK)
		}
		w.Kill(2, 2)
		c.Next(`["invalidate" nil]`)
		c.Want(`"2"`, "GET", "k")
		time.Sleep(3 * time.Second)
		c.Want("PONG", "PING") // the copy stays while a replica is down
		writer.Want("OK", "SET", "k", "3")
		c.Next(forgetK)
	})
}

func TestSharedScriptsAreTracked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		r, tag := w.Servers[0], w.TagAt(0)
		c, read := r.DialForward(), "EVAL return(redis.call('get',KEYS[1]..'k')) 1 "+tag
		c.Do("HELLO", "3")
		keys := invalidations(c, "CLIENT TRACKING ON|"+read+"|"+read)
		keys = append(keys, invalidations(c, "SET "+tag+"k v")...)
		if len(keys) != 1 || keys[0] != tag+"k" {
			t.Errorf("invalidated %q, want only the key that the scripts have read", keys)
		}
	})
}

func TestBroadcastsEndWithTheLossOfADatabase(t *testing.T) {
	servertest.RunVirtual(t, "standalone", func(t *testing.T) {
		r := servertest.NewServer(t)
		admin := r.DialForward()
		setBatch(admin, "alldbs")
		broadcast, cache := dialBatch(r), dialBatch(r)
		broadcast.Want("OK", "CLIENT", "TRACKING", "ON", "BCAST")
		cache.Want("OK", "CLIENT", "TRACKING", "ON")
		setBatch(admin, "db=0")
		broadcast.WantEnd()
		cache.Want("PONG", "PING")
	})
}
