package pubsub

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// openPair returns two nodes that know each other's lists. A client of the second node has subscribed to x.
func openPair(t *testing.T) (s *street, a, b *house) {
	s = new(street)
	a, b = s.open(t, 1, 1, 2), s.open(t, 2, 1, 1)
	a.Tick()
	b.Tick()
	b.Tell([]Interest{{Topic: Channel, Name: "x", Clients: 1}}).Wait()
	synctest.Wait()
	return s, a, b
}

func (s *street) freeze(id object.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lose = func(to object.NodeID, _ *wire.Notice) bool { return to == id }
}

func TestRoundWaitsForOpenWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, a, b := openPair(t)
		wantRound := func(what string, want time.Duration) {
			t.Helper()
			began, done := time.Now(), make(chan struct{})
			b.BeginRound(func() { close(done) })
			<-done
			if took := time.Since(began); took != want {
				t.Errorf("%s: the round took %v, want %v", what, took, want)
			}
		}
		const soon = 100 * time.Millisecond
		wantRound("no open write", 0)
		for _, h := range []*house{a, b} {
			first, second := h.Open(), h.Open()
			second.Close()
			time.AfterFunc(soon/2, func() { time.AfterFunc(soon, h.Open().Close) })
			time.AfterFunc(soon, first.Close)
			wantRound("an open write, and a later write", soon)
			time.Sleep(soon)
		}
		a.Open()
		wantRound("a write that hangs", roundWait)
		time.Sleep(longestOpen)
		wantRound("a write that has hung for long", 0)
		s.freeze(1)
		time.AfterFunc(soon, func() { b.Down(1) })
		wantRound("a node that fails", soon)
		wantRound("a node that is down", 0)
	})
}

func TestPublisherSkipsLateAndDistantNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, a, _ := openPair(t)
		s.freeze(2)
		near, overdue := false, false
		a.o.Near = func(object.NodeID) bool { return near }
		a.o.Overdue = func(object.NodeID) bool { return overdue }
		a.o.Suspect = func(object.NodeID) { overdue = true }
		wantWait := func(what string, want time.Duration) {
			t.Helper()
			var d Delivery
			began := time.Now()
			a.PublishFor(&d, &Message{Topic: Channel, Name: []byte("x")})
			d.Await()
			if took := time.Since(began); took != want || d.Pending() {
				t.Errorf("%s: the wait took %v, want %v", what, took, want)
			}
		}
		wantWait("another datacenter", 0)
		near = true
		wantWait("a node that becomes overdue", 2*latenessPoll)
		wantWait("an overdue node", 0)
	})
}
