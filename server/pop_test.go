package server

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/resp"
)

// Clients that empty a set together get each member once, and all of them, while others come and go.
func TestPopTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := newRig(t), newBusyTown(t, 4, 3)
		for name, servers := range map[string][]*rig{"alone": {r}, "on a ring": w.servers} {
			c := servers[0].dialForward()
			const members = 1000
			for i := 0; i < members; i += 500 {
				args := []string{"SADD", "s"}
				for j := i; j < i+500; j++ {
					args = append(args, fmt.Sprint("m", j))
				}
				if v := c.do(args...); v.IsError() {
					t.Fatal(v.Str)
				}
			}
			var mu sync.Mutex
			seen, added := map[string]int{}, members
			var clients sync.WaitGroup
			for i := range 4 {
				c := servers[i%len(servers)].dial(servers[i%len(servers)].forward)
				clients.Go(func() {
					for round := 0; ; round++ {
						if round < 20 {
							c.do("SADD", "s", fmt.Sprint("late", i, "-", round))
							mu.Lock()
							added++
							mu.Unlock()
						}
						v := c.do("SPOP", "s", fmt.Sprint(10+round%40))
						if v.IsError() || len(v.Elems) == 0 {
							if v.IsError() {
								t.Errorf("%s: %s", name, v.Str)
							}
							return
						}
						mu.Lock()
						for _, e := range v.Elems {
							seen[e.Str]++
						}
						mu.Unlock()
					}
				})
			}
			clients.Wait()
			for c.do("SCARD", "s").Int > 0 { // a client can have seen the set empty before the last came
				seen[c.do("SPOP", "s").Str]++
			}
			if len(seen) != added {
				t.Errorf("%s: %d of %d members", name, len(seen), added)
			}
			for member, n := range seen {
				if n != 1 {
					t.Errorf("%s: %s came %d times", name, member, n)
				}
			}
		}
	})
}

// A command behind SPOP in a pipeline sees the set without what was popped.
func TestPopInAPipeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, r := range []*rig{newRig(t), newTown(t, 3, 3).servers[0]} {
			c := r.dialForward()
			longHash(c, 1000, 0, "v")
			size := c.do("SCARD", "{l}s").Int
			var in []byte
			for range 100 {
				in = append(append(in, encode("SPOP", "{l}s")...), encode("SCARD", "{l}s")...)
			}
			c.send(in)
			for i := range int64(100) {
				v, err := c.read()
				if err != nil || v.Kind != resp.KindBulk {
					t.Fatal(show(v), err)
				}
				c.next(fmt.Sprint(":", size-1-i))
			}
			c.want("-WRONGTYPE Operation against a key holding the wrong kind of value", "SPOP", "{l}h")
			c.want("nil", "SPOP", "{l}no")
			c.want("[]", "SPOP", "{l}s", "0")
			c.do("DEL", "{l}s")
			c.want("nil", "SPOP", "{l}s") // though names were drawn
			c.want(":2", "SADD", "{l}s", "a", "b")
			if got := c.do("SPOP", "{l}s", "5"); len(got.Elems) != 2 {
				t.Errorf("of two: %s", show(got))
			}
		}
	})
}

// A pop whose drawn names are gone begins again. First it waits for what came before it in its pipeline, which nobody else makes durable.
func TestPopBehindWrites(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	longHash(c, 1000, 0, "v")
	if v := c.do("SPOP", "{l}s"); v.Kind != resp.KindBulk {
		t.Fatal(show(v))
	}
	c.send(slices.Concat(encode("DEL", "{l}s"), encode("SADD", "{l}s", "x"), encode("SPOP", "{l}s")))
	c.next(":1")
	c.next(":1")
	c.next(`"x"`)
	longHash(c, 1000, 0, "v")
	if v := c.do("SPOP", "{l}s"); v.Kind != resp.KindBulk {
		t.Fatal(show(v))
	}
	c.send(slices.Concat(encode("DEL", "{l}s", "in another slot"), encode("SPOP", "{l}s")))
	c.next(":1")
	c.next("nil")
}
