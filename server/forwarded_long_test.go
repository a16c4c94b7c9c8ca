package server

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/engine/testseed"
)

// allocated returns how many bytes the process allocates for fn. It runs inside synctest.Test, where earlier work has ended first, and
// the speed of the machine does not decide which background jobs run meanwhile.
func allocated(fn func()) uint64 {
	var before, after runtime.MemStats
	synctest.Wait()
	runtime.ReadMemStats(&before)
	fn()
	synctest.Wait()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// fillLong writes n elements to a hash, a set, a sorted set and a list of one slot.
func fillLong(c *client, n int) {
	for at := 0; at < n; at += 1000 {
		var names, pairs []string
		for i := at; i < at+1000; i++ {
			names, pairs = append(names, fmt.Sprint("m", i)), append(pairs, fmt.Sprint(i), fmt.Sprint("m", i))
		}
		c.do(append([]string{"HSET", "{l}h"}, pairs...)...)
		c.do(append([]string{"ZADD", "{l}z"}, pairs...)...)
		c.do(append([]string{"SADD", "{l}s"}, names...)...)
		c.do(append([]string{"RPUSH", "{l}l"}, names...)...)
	}
}

const (
	longSize = 8000
	// loadedBytes is less than what loading longSize elements allocates.
	loadedBytes = longSize * 100
)

// A small command on a long collection loads few elements, whichever node it is sent to.
func TestSmallCommandsThroughAnyNode(t *testing.T) {
	synctest.Test(t, smallCommandsThroughAnyNode)
}

func smallCommandsThroughAnyNode(t *testing.T) {
	for _, replicas := range []int{3, 1}[:testseed.Size(2, 1)] {
		w := newSettledTown(t, replicas+1, replicas)
		fill := w.dial(0)
		fill.do("CONSISTENCY", "WRITE", "ALL")
		fillLong(fill, longSize)
		popped := map[string]bool{}
		for i := range w.servers {
			c, cursor := w.dial(i), "0"
			for _, command := range []string{"SPOP {l}s", "SRANDMEMBER {l}s", "HRANDFIELD {l}h 2", "ZRANDMEMBER {l}z", "OBJECT ENCODING {l}h", "HSCAN {l}h"} {
				run := func() {
					args := strings.Fields(command)
					if args[0] == "HSCAN" {
						args = append(args, cursor)
					}
					switch v := c.do(args...); {
					case v.IsError() || args[0] == "SPOP" && (v.Str == "" || popped[v.Str]):
						t.Fatalf("%d replicas, node %d, %s: %s", replicas, i+1, command, show(v))
					case args[0] == "SPOP":
						popped[v.Str] = true
					case args[0] == "HSCAN":
						cursor = v.Elems[0].Str
					}
				}
				run() // it may walk over all elements once
				if n := min(allocated(run), allocated(run), allocated(run)); n > loadedBytes {
					t.Errorf("%d replicas, node %d, %s: %d bytes allocated", replicas, i+1, command, n)
				}
			}
		}
		if v := fill.do("SCARD", "{l}s"); int(v.Int) != longSize-len(popped) {
			t.Errorf("%d replicas: %s members are left after %d pops", replicas, show(v), len(popped))
		}
	}
}

// A node that is no replica gives the same whole replies as a replica.
func TestWholeRepliesThroughAnyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 4, 3)
		fillLong(w.servers[0].dialForward(), 1000)
		for _, proto := range []string{"2", "3"} {
			for _, command := range []string{"HGETALL {l}h", "HVALS {l}h", "SMEMBERS {l}s", "ZRANGE {l}z 0 -1 REV WITHSCORES", "LRANGE {l}l 0 -1", "SPOP {l}h"} {
				var replies []string
				for _, r := range w.servers {
					c := r.dialForward()
					c.do("HELLO", proto)
					replies = append(replies, show(c.do(strings.Fields(command)...)))
				}
				if len(slices.Compact(replies)) != 1 {
					t.Errorf("RESP%s, %s: the nodes reply %.80q", proto, command, replies)
				}
			}
		}
	})
}

// Nor does it load all elements because a replica lacks a write, be that the coordinator or the replica that it asks.
func TestSmallCommandsWhileReplicasDiffer(t *testing.T) {
	synctest.Test(t, smallCommandsWhileReplicasDiffer)
}

func smallCommandsWhileReplicasDiffer(t *testing.T) {
	w := newSettledTown(t, 3, 3)
	var clients []*client // the primary first
	list := w.replicas("{l}s")
	for _, id := range list {
		c := w.dial(int(id) - 1)
		c.do("CONSISTENCY", "READ", "QUORUM")
		clients = append(clients, c)
	}
	primary := clients[0]
	primary.do("CONSISTENCY", "WRITE", "ALL")
	fillLong(primary, longSize)
	primary.do("CONSISTENCY", "WRITE", "QUORUM")
	for n, test := range []struct{ write, read string }{
		{"SADD {l}s new%d", "SRANDMEMBER {l}s"},
		{"HSET {l}h new%d v", "HRANDFIELD {l}h"},
		{"ZADD {l}z 1 new%d", "ZRANK {l}z m4000"},
		{"ZREM {l}z m%d", "ZRANGE {l}z 4000 4002"},
		{"RPUSH {l}l new%d", "LRANGE {l}l -3 -2"},
		{"LPUSH {l}l new%d", "LINDEX {l}l 4000"},
		{"RPUSH {l}l new%d", "LRANGE {l}l -4003 -4000"},
		{"LREM {l}l 1 m%d", "LRANGE {l}l 4000 4003"},
	} {
		read := strings.Fields(test.read)
		for reader, c := range clients[:2] {
			if thinnedOut(n, reader) {
				continue
			}
			c.do(read...)
			var costs []uint64
			for i := range 3 {
				// The second replica misses a write, and the third one the read.
				w.mute[list[1]-1].Store(true)
				primary.do(strings.Fields(fmt.Sprintf(test.write, 10*n+3*reader+i))...)
				synctest.Wait()
				w.mute[list[2]-1].Store(true)
				w.mute[list[1]-1].Store(false)
				var got string
				before := w.rowsRead.Load()
				costs = append(costs, allocated(func() { got = show(c.do(read...)) }))
				if rows := w.rowsRead.Load() - before; rows > longSize/4 {
					t.Errorf("%s at replica %d: %d rows read", test.read, reader, rows)
				}
				w.mute[list[2]-1].Store(false)
				if want := show(primary.do(append([]string{"AT", "ONE"}, read...)...)); got != want && !strings.Contains(test.read, "RAND") || got[0] == '-' {
					t.Errorf("%s at replica %d: got %s, want %s", test.read, reader, got, want)
				}
			}
			if slices.Min(costs) > loadedBytes {
				t.Errorf("%s at replica %d: %d bytes allocated", test.read, reader, costs)
			}
		}
	}
}

// A coordinator that lacks a few changes of a long collection shows them all the same.
func TestLongReplyWithMissedChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		list := w.replicas("{l}s")
		primary, stale := w.servers[list[0]-1].dial(w.servers[list[0]-1].forward), w.servers[list[1]-1].dial(w.servers[list[1]-1].forward)
		primary.do("CONSISTENCY", "WRITE", "ALL")
		fillLong(primary, 1000)
		primary.do("CONSISTENCY", "WRITE", "QUORUM")
		w.mute[list[1]-1].Store(true)
		primary.do("HSET", "{l}h", "!first", "v", "5", "other", "last", "v")
		primary.do("HDEL", "{l}h", "0", "500", "999")
		w.mute[list[1]-1].Store(false)
		if got, want := show(stale.do("HGETALL", "{l}h")), show(primary.do("HGETALL", "{l}h")); got != want {
			t.Errorf("got %.200s, want %.200s", got, want)
		}
	})
}
