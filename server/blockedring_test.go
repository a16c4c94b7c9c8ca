package server

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// Clients of all nodes wait in one queue, at the primary, and are woken by pushes through any node.
func TestWaitersOfARing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 5, 3)
		var all []*client
		for i := range 10 {
			r := w.servers[i%5]
			watcher := r.dialForward()
			all = append(all, r.waits(watcher, fmt.Sprint(1+i/5), "BLPOP", "l", "0"))
		}
		for i := range all {
			r := w.servers[(3*i)%5]
			r.dialForward().want(":1", "RPUSH", "l", fmt.Sprint(i))
			all[i].next(fmt.Sprintf(`["l" "%d"]`, i))
		}
	})
}

// A sorted set wakes its waiters as a list does, whichever of their keys it is, and those of lists stay asleep.
func TestWaitersForRanked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 5, 3)
		list := w.servers[0].waits(w.servers[0].dialForward(), "1", "BLPOP", "{q}l", "{q}a", "0")
		for i := range 10 {
			r, key := w.servers[1+i%4], []string{"{q}a", "{q}b"}[i%2]
			c := r.waits(r.dialForward(), "1", "BZPOPMIN", "{q}a", "{q}b", "0")
			other := w.servers[(3*i)%5]
			other.dialForward().want(":2", "ZADD", key, "20", "x", fmt.Sprint(i), "y")
			c.next(fmt.Sprintf(`["%s" "y" "%d"]`, key, i))
			other.dialForward().want(`["x" "20"]`, "ZPOPMAX", key)
		}
		w.servers[0].dialForward().want(":1", "RPUSH", "{q}l", "a")
		list.next(`["{q}l" "a"]`)
	})
}

// Who waits at a primary that dies is served by the next one.
func TestWaitersOutliveThePrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 5, 3)
		list := w.ring.PreferenceList(w.ring.PartitionOf(ring.Slot(command.Slot([]byte("l")))))
		first, other := int(list[0])-1, int(list[1])-1
		r := w.servers[other]
		c := r.waits(r.dialForward(), "1", "BLPOP", "l", "0")
		w.kill(first, 2)
		r.dialForward().want(":1", "RPUSH", "l", "a")
		c.next(`["l" "a"]`)
	})
}

// Keys of any slots are served on both ports, by their order in the command and by the order of the waiters.
func TestWaitersOverSeveralSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 5, 3)
		r := w.servers[0]
		c := r.dialForward()
		for _, port := range []string{r.forward, r.cluster} {
			pop := r.dial(port)
			c.want(":1", "RPUSH", "low", "l")
			c.want(":2", "RPUSH", "high", "h1", "h2")
			c.want(":1", "ZADD", "z", "1", "m")
			pop.want("-"+string(resp.ErrWrongType), "BLPOP", "none", "z", "high", "0")
			pop.want(`["high" "h2"]`, "BRPOP", "none", "high", "low", "0")
			pop.want(`["high" ["h1"]]`, "BLMPOP", "0", "3", "none", "high", "low", "LEFT", "COUNT", "5")
			pop.want(`["low" "l"]`, "BLPOP", "high", "low", "z", "0")
			pop.want(`["z" "m" "1"]`, "BZPOPMIN", "none", "z", "0")
			pop.want("nilarray", "BZMPOP", "0.01", "2", "none", "z", "MIN")
			pop.want("nilarray", "BLMOVE", "high", "low", "LEFT", "LEFT", "0.01")
		}
		queues := make([]string, 300)
		for i := range queues {
			queues[i] = fmt.Sprint("queue", i)
		}
		var all []*client
		for i := range 6 {
			all = append(all, r.waits(c, fmt.Sprint(i+1), slices.Concat([]string{"BLPOP"}, queues, []string{"0"})...))
		}
		for i, waiter := range all {
			c.want(":1", "RPUSH", queues[50*i], "job")
			waiter.next(fmt.Sprintf(`["%s" "job"]`, queues[50*i]))
		}
	})
}

// A burst of elements goes to the waiters in order, on a standalone node and in a cluster.
func TestWaitersTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{1, testseed.Size(5, 4)} {
			w := newTown(t, nodes, min(nodes, 3))
			homes, other := w.replicasOf("l")
			for _, r := range []*rig{w.servers[homes[0]], w.servers[other]} {
				c := r.dialForward()
				var all []*client
				push := []string{"RPUSH", "l"}
				for i := range 40 {
					all, push = append(all, r.waits(c, fmt.Sprint(i+1), "BLPOP", "l", "0")), append(push, fmt.Sprint(i))
				}
				c.want(":20", push[:22]...)
				for _, element := range push[22:] {
					c.do("RPUSH", "l", element)
				}
				for i, waiter := range all {
					waiter.next(fmt.Sprintf(`["l" "%d"]`, i))
				}
			}
		}
	})
}
