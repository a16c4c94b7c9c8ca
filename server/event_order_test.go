package server

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// A follower knows of a commit before the primary, which sends the event. The client's next write must not overtake that event.
func TestEventsKeepTheOrderOfAClientsWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSettledTown(t, 3, 3)
		w.notifyOf("E$")
		c, listener, first, second := w.dial(0), w.dial(0), w.tagAt(1), w.tagAt(0)
		c.wantPipelined(":1; :1", "INCR "+first+"; INCR "+second) // their primaries take the lead
		listener.do("SUBSCRIBE", "__keyevent@0__:incrby")
		until := time.Now().Add(time.Millisecond)
		w.lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
			_, vote := m.(*peerwire.Accepted)
			return vote && to == 2 && time.Now().Before(until)
		}))
		c.want(":2", "INCR", first)
		c.want(":2", "INCR", second)
		for _, key := range []string{first, second} {
			listener.next(fmt.Sprintf(`["message" "__keyevent@0__:incrby" %q]`, key))
		}
	})
}
