package server

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/resp"
)

// resp3 returns a client that speaks RESP3.
func (r *rig) resp3(addr string) *client {
	c := r.dial(addr)
	c.do("HELLO", "3")
	return c
}

const forgetK = `["invalidate" ["k"]]`

// Replies, errors and pushes are those of redis-server 7.0.15.
func TestTracking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		c, w := r.resp3(r.cluster), r.dialCluster()
		words := func(s string) []string { return strings.Fields(s) }
		c.want("-ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled", "CLIENT", "CACHING", "YES")
		c.want(":-1", "CLIENT", "GETREDIR")
		c.want("OK", "CLIENT", "TRACKING", "ON")
		c.want(`{"flags" <"on"> "redirect" :0 "prefixes" []}`, "CLIENT", "TRACKINGINFO")

		// A change is told once, whatever it is, until the client reads again.
		for i, change := range []string{"SET k 1", "APPEND k 1", "EXPIRE k 100", "DEL k", "SADD k a", "SREM k a", "MSET k 1 j 2", "RENAME j k", "DEL k"} {
			c.do("TYPE", "k")
			w.do(words(change)...)
			c.next(forgetK)
			if i == 0 {
				w.do("SET", "k", "2")
			}
		}
		c.want("nil", "GET", "k")
		w.want("OK", "FLUSHALL")
		c.next(`["invalidate" nil]`)
		// The client's own writes too, after the reply.
		c.want("nil", "GET", "k")
		c.want("OK", "SET", "k", "1")
		c.next(forgetK)
		c.want("OK", "MULTI")
		c.want("QUEUED", "GET", "k")
		c.want("QUEUED", "SET", "k", "1")
		c.want(`["1" OK]`, "EXEC")
		c.next(forgetK)
		c.want(`"1"`, "GET", "k")
		c.want("OK", "SET", "k", "1", "PX", "20") // it expires
		c.next(forgetK)
		c.want(`"1"`, "GET", "k")
		c.next(forgetK)
		w.want("OK", "SET", "k", "1") // otherwise the expired key is purged at some later time, and BCAST reports that
		if info := w.do("INFO", "clients").Str; !strings.Contains(info, "tracking_clients:1\r\n") {
			t.Errorf("INFO shows %s", info)
		}

		c.want("-ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.", "CLIENT", "TRACKING", "ON", "BCAST")
		c.want("OK", "CLIENT", "TRACKING", "OFF")
		c.want("-ERR PREFIX option requires BCAST mode to be enabled", "CLIENT", "TRACKING", "ON", "PREFIX", "a")
		c.want("-ERR You can't specify both OPTIN mode and OPTOUT mode", "CLIENT", "TRACKING", "ON", "OPTIN", "OPTOUT")
		c.want("-ERR Prefix 'a' overlaps with another provided prefix 'ab'. Prefixes for a single client must not overlap.", words("CLIENT TRACKING ON BCAST PREFIX a PREFIX ab")...)
		c.want("OK", words("CLIENT TRACKING ON BCAST PREFIX a PREFIX k")...)
		w.want("OK", "MSET", "b", "1", "k", "1")
		c.next(forgetK)
		w.want("OK", "MSET", "a1", "1", "k", "1", "a2", "1")
		c.next(`["invalidate" ["a1" "a2"]]`)
		c.next(forgetK)

		c.want("OK", "CLIENT", "TRACKING", "OFF")
		c.want("OK", "CLIENT", "TRACKING", "ON", "OPTIN")
		c.want(`"1"`, "GET", "k")
		c.want("OK", "CLIENT", "CACHING", "YES")
		c.want(`"1"`, "GET", "b")
		w.want("OK", "SET", "k", "2")
		w.want("OK", "SET", "b", "2")
		c.next(`["invalidate" ["b"]]`)
		// This is how rueidis reads.
		c.send(append(append(append(append(encode("CLIENT", "CACHING", "YES"), encode("MULTI")...), encode("PTTL", "k")...), encode("GET", "k")...), encode("EXEC")...))
		for _, reply := range []string{"OK", "OK", "QUEUED", "QUEUED", `[:-1 "2"]`} {
			c.next(reply)
		}
		w.want("OK", "SET", "k", "3")
		c.next(forgetK)

		c.want("OK", "CLIENT", "TRACKING", "OFF")
		c.want("OK", "CLIENT", "TRACKING", "ON", "OPTOUT", "NOLOOP")
		c.want(`"3"`, "GET", "k")
		c.want("OK", "CLIENT", "CACHING", "NO")
		c.want(`"2"`, "GET", "b")
		c.want("OK", "SET", "k", "4")
		w.want("OK", "SET", "b", "3")
		c.want(`"4"`, "GET", "k")
		w.want("OK", "SET", "k", "5")
		c.next(forgetK)
	})
}

// Another connection may be told, also a RESP2 one.
func TestTrackingRedirects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		w := r.dialCluster()
		for _, proto := range []string{"2", "3"} {
			c, ear := r.resp3(r.cluster), r.dialCluster()
			c.want("-ERR The client ID you want redirect to does not exist", "CLIENT", "TRACKING", "ON", "REDIRECT", "99999")
			ear.do("HELLO", proto)
			id := strconv.FormatInt(ear.do("CLIENT", "ID").Int, 10)
			want := forgetK
			if proto == "2" {
				ear.do("SUBSCRIBE", "__redis__:invalidate")
				want = `["message" "__redis__:invalidate" ["k"]]`
			}
			c.want("OK", "CLIENT", "TRACKING", "ON", "REDIRECT", id)
			c.do("GET", "k")
			w.want("OK", "SET", "k", "1")
			ear.next(want)
			c.do("GET", "k")
			_ = ear.conn.Close()
			eventually(t, "the end of the connection", func() bool { return len(r.clients()) == 2 })
			w.want("OK", "SET", "k", "2")
			c.next(`["tracking-redir-broken" :` + id + `]`)
			_ = c.conn.Close()
			eventually(t, "one client is left", func() bool { return len(r.clients()) == 1 })
		}
	})
}

// cache is a client that keeps copies, as client libraries do.
type cache struct {
	*client
	copies map[string]int
}

// take reads until a reply that is no push comes.
func (c *cache) take() resp.Value {
	for {
		v, err := c.read()
		if err != nil {
			c.t.Fatal(err)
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
		c.send(encode("PING"))
		c.take()
		return n
	}
	c.send(encode("GET", key))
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
		runVirtual(t, fmt.Sprintf("%d nodes", nodes), func(t *testing.T) {
			w := newBusyTown(t, nodes, replicas)
			var last [keys]atomic.Int64
			var writing, reading sync.WaitGroup
			for k := range keys {
				c := w.servers[k%min(nodes, 2)].dial(w.servers[k%min(nodes, 2)].forward)
				writing.Go(func() {
					for n := 1; n <= each; n++ {
						if !c.do("SET", "k"+strconv.Itoa(k), strconv.Itoa(n)).IsError() {
							last[k].Store(int64(n))
						}
						time.Sleep(pause)
					}
				})
			}
			done := make(chan struct{})
			for i := range 2 * min(nodes, 2) {
				r := w.servers[i/2]
				c := &cache{client: r.resp3([]string{r.cluster, r.forward}[i%2]), copies: map[string]int{}}
				c.want("OK", "CLIENT", "TRACKING", "ON")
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
				w.mute[0].Store(true)
				time.Sleep(50 * time.Millisecond) // faults last a while
				w.mute[0].Store(false)
				w.kill(nodes-1, 2)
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
		w := newTown(t, 3, 3)
		c := w.servers[0].resp3(w.servers[0].forward)
		c.want("OK", "CLIENT", "TRACKING", "ON")
		c.want("nil", "GET", "k")
		w.kill(2, 2)
		c.next(`["invalidate" nil]`)
		w.kill(1, 3)
		c.next(`["invalidate" nil]`)
		c.want("nil", "AT", "ONE", "GET", "k")
		c.next(forgetK)
	})
}

// A node that the others hold down does not know it, and gets no writes. Its clients keep a copy for a second or two all the same.
func TestCopiesAtUnusedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		w.held.Store(1)
		c, casts, writer := w.servers[0].resp3(w.servers[0].forward), w.servers[0].resp3(w.servers[0].forward), w.servers[1].dialForward()
		c.want("OK", "CLIENT", "TRACKING", "ON")
		casts.want("OK", "CLIENT", "TRACKING", "ON", "BCAST")
		c.do("GET", "k")
		writer.want("OK", "SET", "k", "1")
		c.next(forgetK)
		casts.next(`["invalidate" nil]`)
		c.want(`"1"`, "GET", "k")
	})
}
