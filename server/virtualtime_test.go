package server

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/resp"
)

// A push wakes a blocked client at once, on every node. The client does not wait for its next refresh.
func TestWaitersAreWoken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSettledTown(t, 5, 3)
		for i := range 10 {
			c := w.dial(i % 5)
			c.send(encode("BLPOP", "l", "0"))
			synctest.Wait()
			if n := w.dial(i % 5).info("blocked_clients"); n != "1" {
				t.Fatalf("round %d: %s clients are blocked", i, n)
			}
			began := time.Now()
			w.dial(i%5).want(":1", "RPUSH", "l", "a")
			c.next(`["l" "a"]`)
			if took := time.Since(began); took != 0 {
				t.Errorf("round %d: the client was woken after %v", i, took)
			}
		}
	})
}

// A flush deletes the groups, so it ends the wait of all their consumers at once.
func TestFlushWakesConsumers(t *testing.T) {
	for _, nodes := range []int{1, 5} {
		synctest.Test(t, func(t *testing.T) {
			w := newSettledTown(t, nodes, min(nodes, 3))
			for db, flush := range map[string]string{"0": "FLUSHALL", "3": "FLUSHDB"} {
				c, consumers := w.dial(0), make([]*client, 5)
				c.want("OK", "SELECT", db)
				c.want("OK", "XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
				for i := range consumers {
					consumers[i] = w.dial(i % nodes)
					consumers[i].want("OK", "SELECT", db)
					consumers[i].send(encode("XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">"))
					synctest.Wait()
				}
				began := time.Now()
				c.want("OK", flush)
				for _, consumer := range consumers {
					consumer.next("-" + string(resp.NoGroupToRead([]byte("s"), []byte("g"))))
				}
				if took := time.Since(began); took > RefreshEvery/2 {
					t.Errorf("%d nodes, %s: the consumers were woken after %v", nodes, flush, took)
				}
			}
		})
	}
}

// WAIT for more replicas than answer returns by its timeout.
func TestWaitReturnsByItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSettledTown(t, 3, 3)
		replicas := w.replicas("k")
		c := w.dial(int(replicas[0]) - 1)
		c.want("OK", "SET", "k", "everywhere")
		w.mute[replicas[2]-1].Store(true)
		c.want("OK", "SET", "k", "on two replicas")
		began := time.Now()
		c.want(":2", "WAIT", "3", "100")
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("WAIT 3 100 took %v", took)
		}
	})
}
