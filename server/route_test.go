package server

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// loseSecondNode lets node 2 fail, and returns the nudge for a key of node 1.
func loseSecondNode(t *testing.T, r *ringRig, key string) string {
	v := view(5, 3, 2)
	v.Version = 2
	r.ring.now.Store(mustTopology(t, v))
	return "-" + string(resp.Moved(uint16(command.Slot([]byte(key))), "10.0.0.3:7003"))
}

// dialAs connects a library to the cluster port.
func (r *rig) dialAs(library string) *client {
	c := r.dialCluster()
	c.want("OK", "CLIENT", "SETINFO", "LIB-NAME", library)
	return c
}

func TestNudgedConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, key := newRingRig(t, view(5, 3)), keyOf(0)
		dial := func(args ...string) *client {
			c := r.dialAs("ioredis")
			c.do(args...)
			return c
		}
		plain, asked, silent, mixed := dial("PING"), dial("PING"), dial("PING"), dial("PING")
		reader, inMulti, watcher := dial("READONLY"), dial("MULTI"), dial("WATCH", keyOf(5))
		goRedis, jedis, nameless := r.dialAs("go-redis(,go1.26)"), r.dialAs("jedis"), r.dialCluster()
		nameless.do("PING")
		moved := loseSecondNode(t, r, key)

		plain.want(moved, "GET", key)
		asked.do("CLUSTER", "SLOTS")
		for _, c := range []*client{asked, reader, watcher, jedis, nameless, dial("PING")} {
			c.want("nil", "GET", key)
		}
		inMulti.want("QUEUED", "GET", key)
		inMulti.want("[nil]", "EXEC")
		for c, first := range map[*client]string{mixed: "nil", goRedis: moved} {
			c.send(slices.Concat(encode("GET", key), encode("GET", keyOf(5))))
			c.next(first)
			c.next("nil")
		}
		silent.want(moved, "GET", key)
		silent.send(slices.Concat(encode("CLIENT", "REPLY", "SKIP"), encode("SET", key, "v")))
		silent.want("PONG", "PING")
		reader.want(":1", "EXISTS", key)
		if n := r.dialForward().info("moved_nudges"); n != "3" {
			t.Errorf("%s nudges counted, want 3", n)
		}
	})
}

func TestNudgedCommandIsServedWhenItReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, key := newRingRig(t, view(5, 3)), keyOf(0)
		resender, other := r.dialAs("node-redis"), r.dialAs("node-redis")
		moved := loseSecondNode(t, r, key)

		resender.want(moved, "DEL", key)
		other.want(moved, "DEL", key)
		r.dialCluster().do("CLUSTER", "SLOTS")
		resender.want(":0", "DEL", key)
		other.want(moved, "RPUSH", key, "a")
	})
}

func TestNothingOvertakesARedirectedCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, key, other := newRingRig(t, view(5, 3)), keyOf(0), keyOf(5)
		c := r.dialAs("go-redis")
		moved := loseSecondNode(t, r, key)

		commands := [][]string{
			{"DEL", key}, {"RPUSH", key, "a"}, {"RPUSH", key, "b"}, {"BLPOP", key, "0"}, {"EVAL", "return 1", "1", key},
			{"WATCH", key}, {"SPUBLISH", key, "m"}, {"MSET", key, "v", other, "v"},
		}
		var pipeline []byte
		for _, args := range commands {
			pipeline = append(pipeline, encode(args...)...)
		}
		last := encode("EXEC")
		c.send(slices.Concat(pipeline, encode("DEL", other), encode("MULTI"), encode("DEL", key, other), last[:3]))
		for range commands {
			c.next(moved)
		}
		c.next("-" + string(resp.Moved(uint16(command.Slot([]byte(other))), "10.0.0.3:7003")))
		c.next("OK")
		c.next("QUEUED")
		c.send(last[3:])
		c.next(moved)
		c.want(":0", "EXISTS", key, other)
		c.want(":0", "EXISTS", other)
	})
}
