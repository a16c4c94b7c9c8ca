package server

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/engine/testseed"
)

func (w *town) hasRoom(int) bool { return !w.short.Load() }

// A node that is short of memory refuses every command that holds a large key, stores nothing of it, and serves the other commands.
func TestLargeCommandsAreRefusedWithoutMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		value := strings.Repeat("v", 1<<20)
		for _, size := range []struct{ nodes, replicas int }{{1, 1}, {3, 2}}[:testseed.Size(2, 1)] {
			w := newTown(t, size.nodes, size.replicas)
			c := w.servers[0].dialForward()
			for i := range 17 {
				c.do("HSET", "{c}hash", strconv.Itoa(i), value)
				c.do("XADD", "{c}stream", "*", "f", value)
				if i < 9 {
					c.do("RPUSH", "{c}list", value) // it can be read, but not written again
				}
			}
			c.do("SETBIT", "{c}bits", "400000000", "1")
			w.short.Store(true)
			for _, s := range w.servers {
				c := s.dialForward()
				for _, line := range []string{
					"RENAME {c}hash {c}to", "COPY {c}hash elsewhere", "DUMP {c}hash", "XRANGE {c}stream - +", "XREAD STREAMS {c}stream 0",
					"COPY {c}list {c}to", "RENAME {c}list elsewhere", "SORT {c}list ALPHA STORE {c}to", "GET {c}bits", "BITOP NOT {c}to {c}bits",
					"EVAL redis.call('SET',KEYS[1],1)redis.pcall('DUMP',KEYS[2]) 2 {c}to {c}hash",
				} {
					if got := c.do(strings.Fields(line)...); got.Str != errMemory {
						t.Fatalf("%d nodes: %s: %.200s", size.nodes, line, show(got))
					}
				}
				c.do("MULTI")
				c.do("SET", "{c}to", "1")
				c.do("XRANGE", "{c}stream", "-", "+")
				if got := c.do("EXEC"); !strings.Contains(got.Str, errMemory) {
					t.Fatalf("%d nodes: EXEC: %.200s", size.nodes, show(got))
				}
				c.want(":0", "EXISTS", "{c}to", "elsewhere")
				c.want(":17", "HLEN", "{c}hash")
			}
			c.want(":2", "DEL", "{c}hash", "{c}bits")
			w.short.Store(false)
			c.want("OK", "RENAME", "{c}list", "{c}to")
			if got := c.do("XRANGE", "{c}stream", "-", "+"); len(got.Elems) != 17 {
				t.Errorf("%d nodes: XRANGE has %d entries after it was refused", size.nodes, len(got.Elems))
			}
		}
	})
}

func TestPartsOfAReadShareABudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 1, 1)
		c, mget := w.servers[0].dialForward(), []string{"MGET"}
		w.short.Store(true)
		for i := range 10 {
			mget = append(mget, strconv.Itoa(i))
			c.do("SETRANGE", strconv.Itoa(i), "5000000", "x")
		}
		if got := c.do(mget...); got.Str != errMemory {
			t.Errorf("MGET: %.200s", show(got))
		}
	})
}

const errMemory = "OOM the command needs more memory than memory.limit leaves free; nothing was stored. Work on the data in parts, or raise memory.limit"
