package server

import (
	"strings"
	"sync/atomic"
	"testing"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// rowsIn returns how many rows a message asks its receiver to store.
func rowsIn(m peerwire.Message) (n int) {
	if write, ok := m.(*peerwire.Write); ok {
		return len(write.Rows)
	}
	if accept, ok := m.(*peerwire.Accept); ok && accept.Decisive {
		for _, e := range accept.Entries {
			n += len(e.Rows)
		}
	}
	return n
}

// A follower answers a push that neither other replica has stored. A command at the leader must see it even so.
func TestCommandsAtTheLeaderAwaitAnsweredEntries(t *testing.T) {
	t.Parallel()
	for _, c := range []exchange{
		{"LLEN k", ":1"}, {"AT LINEAR LLEN k", ":1"}, {"EXISTS k other", ":1"}, {"DBSIZE", ":1"}, {"KEYS *", `["k"]`}, {"DEL k", ":1"},
		{"BLPOP k 0", `["k" "a"]`}, {"AT ONE RPUSH k b", ":2"}, {"AT LINEAR EVAL_RO return(redis.call('llen','k')) 1 {k}2", ":1"},
	} {
		runVirtual(t, c.words, func(t *testing.T) {
			w := newTown(t, 3, 3)
			homes, _ := w.replicasOf("k")
			leader, follower := w.servers[homes[0]].dialForward(), w.servers[homes[2]].dialForward()
			var repeats atomic.Int32 // of the Accept, to the second replica
			w.lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
				if isEntry(m) && to == object.NodeID(homes[1]+1) {
					return repeats.Add(1) <= 3
				}
				n := repeats.Load()
				return isMessage[*peerwire.Accepted](m) && n > 0 && n <= 3
			}))
			follower.want(":1", "RPUSH", "k", "a")
			leader.want(c.reply, strings.Fields(c.words)...)
		})
	}
}
