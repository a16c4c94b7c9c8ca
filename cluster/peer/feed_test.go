package peer

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestDetachedCalls: while detached calls of the handler go on, later messages arrive and the link stays up.
func TestDetachedCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := inMemory(t, 2, Limits{})
		a, b := nodes[0], nodes[1]
		b.hold, b.detaches = make(chan struct{}), true
		defer close(b.hold)
		for id := uint64(1); id <= 6; id += 2 {
			a.links.Send(2, request(id, 0, 10))
			a.links.Send(2, long(id+1, 1_000_000))
			synctest.Wait()
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if e := a.take(); e != "[]" || b.count() != 6 {
			t.Errorf("events %s, %d of 6 messages", e, b.count())
		}
		if s := b.links.Stats()[0]; s.Held != 0 {
			t.Errorf("bytes are still counted: %+v", s)
		}
	})
}
