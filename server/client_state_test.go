package server_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/server/quota"
	"github.com/rondokv/rondo/test/servertest"
)

// keeper is a command that keeps state for each of its names. Its words come before and after these names.
type keeper struct {
	before, after string
	blocks        bool
}

func keepers() map[string]keeper {
	return map[string]keeper{
		"WATCH": {before: "WATCH"}, "SUBSCRIBE": {before: "SUBSCRIBE"}, "PSUBSCRIBE": {before: "PSUBSCRIBE"},
		"BLPOP": {before: "BLPOP", after: "0", blocks: true}, "XREAD": {before: "XREAD BLOCK 0 STREAMS", after: "$", blocks: true},
	}
}

// send sends the command with n names, and returns when the server keeps them.
func (k keeper) send(r *servertest.Server, c *servertest.Client, prefix string, n int) {
	c.Send(k.encode(prefix, n))
	switch {
	case k.blocks:
		other := r.DialForward()
		servertest.Eventually(r.T, "the client is blocked", func() bool { return strings.Contains(other.Do("INFO", "clients").Str, "blocked_clients:1") })
	case k.before == "WATCH":
		c.Next("OK")
	default:
		for range n {
			_, _ = c.Read() // a failure shows in the counted bytes
		}
	}
}

func (k keeper) encode(prefix string, n int) []byte {
	words := strings.Fields(k.before)
	for i := range n {
		words = append(words, fmt.Sprint(prefix, i))
	}
	if k.after == "$" {
		return servertest.Encode(append(words, strings.Fields(strings.Repeat("$ ", n))...)...)
	}
	return servertest.Encode(append(words, strings.Fields(k.after)...)...)
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestStateIsCountedAtItsSize(t *testing.T) {
	const names = 8000
	for name, k := range keepers() {
		for _, prefix := range []string{"k", strings.Repeat("k", 300)} {
			t.Run(fmt.Sprint(name, len(prefix)), func(t *testing.T) {
				r := memoryServer(t, 1<<30, 1<<30)
				c := r.DialForward()
				c.Want("PONG", "PING")
				before := liveHeap()
				k.send(r, c, prefix, names)
				taken, counted := (liveHeap()-before)/names, r.Srv.ClientMemory().Usage().Bytes/names
				if counted < taken*3/4 || counted > 3*taken {
					t.Errorf("the server counts %d bytes for each name, and has taken %d", counted, taken)
				}
				_ = c.Conn.Close()
				wantNoClientMemory(r)
			})
		}
	}
}

func TestTooMuchStateClosesTheConnection(t *testing.T) {
	for name, k := range keepers() {
		servertest.RunVirtual(t, name, func(t *testing.T) {
			r := memoryServer(t, 1<<20, 1<<20)
			c := r.DialForward()
			c.Send(append(k.encode("k", 4000), servertest.Encode("SET", "later", "1")...))
			if reply, _ := c.Read(); !strings.HasPrefix(reply.Str, "OOM the connection's watched keys") {
				t.Errorf("the reply is %s", servertest.Show(reply))
			}
			c.WantEnd()
			r.DialForward().Want("nil", "GET", "later")
			wantNoClientMemory(r)
		})
	}
}

// Each client stays below the limit, and none is stalled.
func TestTheClientWithTheMostStateIsClosed(t *testing.T) {
	servertest.RunVirtual(t, "watches", func(t *testing.T) {
		r, watch := memoryServer(t, 1<<20, 8<<20), keepers()["WATCH"]
		large, small := r.DialForward(), r.DialForward()
		watch.send(r, large, "a", 2000)
		watch.send(r, small, "b", 200)
		watch.send(r, small, "c", 600)
		synctest.Wait() // no time passes, or the larger client would be closed as stalled
		if open := len(r.Clients()); open != 1 {
			t.Errorf("%d connections are open", open)
		}
		large.WantEnd()
		small.Want("PONG", "PING")
	})
}

func TestEndedStateIsNotCounted(t *testing.T) {
	servertest.RunVirtual(t, "one client", func(t *testing.T) {
		r, watch := memoryServer(t, 1<<20, 1<<20), keepers()["WATCH"]
		c := r.DialForward()
		for _, end := range []string{"UNWATCH", "RESET", "MULTI EXEC", "MULTI DISCARD"} {
			watch.send(r, c, "k", 1000)
			for _, command := range strings.Fields(end) {
				c.Do(command)
			}
			wantNoClientMemory(r)
		}
		c.Want("OK", "CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", strings.Repeat("p", 2*quota.Unit))
		wantClientMemory(r, "the prefix is counted", func(u quota.Usage) bool { return u.Bytes >= 2*quota.Unit })
		c.Want("OK", "CLIENT", "TRACKING", "OFF")
		keepers()["SUBSCRIBE"].send(r, c, "k", 500)
		c.Want("RESET", "RESET")
		wantNoClientMemory(r)
	})
}

func TestTrackedKeysStayWithinTheMemoryOfClients(t *testing.T) {
	servertest.RunVirtual(t, "long names", func(t *testing.T) {
		r := memoryServer(t, 1<<20, 1<<20)
		c, name := r.DialForward(), strings.Repeat("k", 100<<10)
		c.Want("OK", "CLIENT", "TRACKING", "ON")
		for i := range 30 {
			c.Want("nil", "GET", fmt.Sprint(name, i))
		}
		if stats := c.Do("INFO", "stats").Str; !strings.Contains(stats, "tracking_total_keys:10\r") {
			t.Errorf("ten keys fit:\n%s", stats)
		}
	})
}

func TestLongNamesOfClientsAreRefused(t *testing.T) {
	servertest.RunVirtual(t, "names", func(t *testing.T) {
		c, longest := servertest.NewServer(t).DialForward(), strings.Repeat("n", 4096)
		for _, command := range []string{"CLIENT SETNAME", "CLIENT SETINFO LIB-NAME", "CLIENT SETINFO LIB-VER", "HELLO 2 SETNAME"} {
			if reply := c.Do(append(strings.Fields(command), longest)...); reply.IsError() {
				t.Errorf("%s: %s", command, reply.Str)
			}
			c.Want("-ERR the name of a client or its library may have 4096 bytes at most", append(strings.Fields(command), longest+"n")...)
		}
	})
}
