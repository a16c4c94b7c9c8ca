package server

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/resp"
)

// A whole long sorted set is shown in the order of its ranks, and is no more than the limit of replies in memory allows.
func TestLongRange(t *testing.T) {
	store := new(countedStore)
	r := newRigOver(t, func(s *failingStore) cluster.Store { store.failingStore = s; return store },
		func(o *Options) { o.Settings.OutputBufferLimit = 100 << 10 })
	c := r.dialCluster()
	const n, same = 6000, 10 // so many have one score
	add := []string{"ZADD", "z"}
	for i := range n { // from the last name on
		add = append(add, fmt.Sprint(i/same), fmt.Sprintf("member:%05d", n-1-i))
	}
	c.do(add...)
	name := func(rank int) string { return fmt.Sprintf("member:%05d", n-same-rank/same*same+rank%same) }
	for _, proto := range []int{2, 3} {
		c.do("HELLO", fmt.Sprint(proto))
		for _, reverse := range []bool{false, true} {
			for _, scores := range []bool{false, true} {
				args := []string{"ZRANGE", "z", "0", "-1"}
				if reverse {
					args = append(args, "REV")
				}
				if scores {
					args = append(args, "WITHSCORES")
				}
				var want []resp.Value
				for i := range n {
					rank := i
					if reverse {
						rank = n - 1 - i
					}
					one := []resp.Value{resp.BulkString(name(rank))}
					if scores && proto == 2 {
						one = append(one, resp.BulkString(fmt.Sprint(rank/same)))
					} else if scores {
						one = []resp.Value{resp.Array(one[0], resp.Double(float64(rank/same)))}
					}
					want = append(want, one...)
				}
				if got := c.do(args...); show(got) != show(resp.Array(want...)) {
					t.Errorf("RESP%d: %v answers with %d values, %.200s, want %d, %.200s", proto, args, len(got.Elems), show(got), len(want), show(resp.Array(want...)))
				}
			}
		}
	}
	if store.taken.Load() != 8 || store.open.Load() != 0 {
		t.Errorf("%d snapshots were taken, %d are open", store.taken.Load(), store.open.Load())
	}
	store.bad.Store(true)
	if v := c.do("ZRANGE", "z", "0", "-1"); !v.IsError() {
		t.Errorf("what cannot be read is shown: %.200s", show(v))
	}
	c.want("PONG", "PING")
}
