package server

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Two replicas that cannot reach each other both run writes, and both are counted afterwards.
func TestHyperLogLogAfterSplit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 2, 2)
		homes, _ := w.replicasOf("{k}")
		left, right := w.servers[homes[0]].dialForward(), w.servers[homes[1]].dialForward()
		each := func(c *client, command string, more ...string) {
			for _, key := range strings.Fields("{k}read {k}add {k}merge {k}rename {k}del {k}set cart:{k}") {
				if v := c.do(append([]string{"AT", "ONE", command, key}, more...)...); v.IsError() {
					t.Fatal(command, key, v.Str)
				}
			}
		}
		each(left, "PFADD", "before")
		var many []string
		for i := range 3000 {
			many = append(many, strconv.Itoa(i))
		}
		left.do(append([]string{"PFADD", "{k}whole", "before", "left", "right"}, many...)...)
		all := show(left.do("PFCOUNT", "{k}whole"))

		cut := func(_, _ object.NodeID, _ peerwire.Message) bool { return true }
		w.lose.Store(&cut)
		side := func(c *client, other int, elements ...string) {
			w.held.Store(uint64(other + 1))
			each(c, "PFADD", elements...)
		}
		side(left, homes[1], append(many, "left")...)
		side(right, homes[0], "right")
		w.held.Store(0)
		w.lose.Store(nil)

		values := func(key string) int { return len(left.do("GETCTX", key).Elems[1].Elems) }
		for _, key := range []string{"{k}read", "cart:{k}"} {
			right.want(all, "PFCOUNT", key)
			left.want(all, "PFCOUNT", key, "{k}none")
			if n := values(key); n != 2 {
				t.Errorf("%s has %d values, so there was no conflict", key, n)
			}
		}
		left.want(":0", "PFADD", "{k}add", "left", "right")
		left.want("OK", "PFMERGE", "{k}merge")
		for _, key := range []string{"{k}add", "{k}merge"} {
			if left.do("GET", key).Str != left.do("GET", "{k}whole").Str || values(key) != 1 {
				t.Errorf("GET %s does not return the union", key)
			}
		}
		left.want("OK", "RENAME", "{k}rename", "{k}renamed")
		right.want(all, "PFCOUNT", "{k}renamed")
		left.want(":1", "DEL", "{k}del")
		right.want(":0", "PFCOUNT", "{k}del")
		left.want("OK", "SET", "{k}set", "text")
		right.siblings("{k}set", `["text"]`)
		for _, monitor := range w.conflicts {
			for _, c := range monitor.Counts() {
				if c.Siblings != 0 {
					t.Errorf("conflicts were counted: %+v", c)
				}
			}
		}
		left.addSiblings(cart, "text", left.do("GET", "{k}whole").Str)
		left.want(all, "PFCOUNT", cart) // the newer value wins against a string that is no HyperLogLog
		left.addSiblings(cart, "text")
		left.wantPrefix("-WRONGTYPE", "PFCOUNT", cart)
		left.want(all, "PFCOUNT", "{k}whole", "elsewhere")
	})
}
