package pubsub

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// openThree returns three nodes that know each other's lists. Clients of the second node have subscribed to x and to quiet.
func openThree(t *testing.T) (s *street, a, b, c *house) {
	s = &street{silent: true}
	a = s.open(t, 1, 1, 2, 3)
	b = s.open(t, 2, 1, 1, 3)
	c = s.open(t, 3, 1, 1, 2)
	pass(1, a, b, c)
	b.subscribe("x", "quiet")
	return s, a, b, c
}

func (s *street) isolate(h *house, up bool, others ...*house) {
	for _, other := range others {
		s.setLink(h, other, up)
	}
}

func loseAll(object.NodeID, *wire.Notice) bool { return true }

func TestNoticesGoAroundACutLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, a, b, c := openThree(t)
		s.setLoss(loseAll) // the link is cut, and nobody knows yet
		a.publish("x", "1")
		s.setLoss(nil)
		s.setLink(a, b, false)
		expect(t, b, "x=1")
		pass(30, a, b, c)
		b.subscribe("y")
		if n := a.publish("x", "2") + a.publish("y", "3"); n != 2 {
			t.Errorf("%d clients behind the cut, want 2", n)
		}
		a.publish("x", strings.Repeat("a", 3*pieceBytes))
		expect(t, b, fmt.Sprintf("x=2 y=3 x=%d bytes", 3*pieceBytes))
		expect(t, c, "")

		s.setLink(a, b, true)
		s.setLoss(func(to object.NodeID, _ *wire.Notice) bool { return to == c.id })
		a.publish("x", "4")
		expect(t, b, "x=4")
	})
}

func TestFailedRelayIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(street)
		all := []*house{s.open(t, 1, 1, 2, 3, 4), s.open(t, 2, 1, 1, 3, 4), s.open(t, 3, 1, 1, 2, 4), s.open(t, 4, 1, 1, 2, 3)}
		a, b := all[0], all[1]
		pass(1, all...)
		b.subscribe("x")
		s.setLink(a, b, false)
		s.setLink(all[a.peer(b.id).route.next()-1], b, false)
		a.publish("x", "1")
		pass(relayTicks+2, all...)
		expect(t, b, "x=1")
	})
}

// Links fail and return, and lose notices. Each message arrives once and in order.
func TestChangingRoutesLoseNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, a, b, c := openThree(t)
		r, losses := rand.New(rand.NewPCG(1, 2)), rand.New(rand.NewPCG(3, 4))
		var want []string
		for round := range 200 {
			s.setLoss(func(object.NodeID, *wire.Notice) bool { return losses.IntN(8) == 0 })
			for i := range 10 {
				want = append(want, fmt.Sprintf("x=%d.%d", round, i))
				a.publish("x", want[len(want)-1][2:])
				if r.IntN(5) == 0 {
					s.setLink(a, b, r.IntN(2) == 0)
				}
			}
			s.setLoss(nil)
			pass(r.IntN(2), a, b, c)
		}
		pass(3, a, b, c)
		expect(t, b, strings.Join(want, " "))
	})
}

func TestLostNoticesAreRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, a, b, c := openThree(t)
		s.setLoss(loseAll)
		time.AfterFunc(toldPoll/2, func() { s.setLoss(nil) })
		b.subscribe("y")
		s.setLoss(func(_ object.NodeID, m *wire.Notice) bool { return m.What == whatPiece })
		a.publish("y", strings.Repeat("a", pieceBytes))
		synctest.Wait()
		s.setLoss(nil)
		pass(1, a, b, c)
		expect(t, b, fmt.Sprintf("y=%d bytes", pieceBytes))

		s.crowded[b.id] = true
		a.publish("x", "1")
		expect(t, b, "")
		s.crowded[b.id] = false
		pass(1, a, b, c)
		expect(t, b, "x=1")
	})
}

func TestShortSplitLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, a, b, c := openThree(t)
		s.isolate(b, false, a, c)
		a.publish("x", "1")
		pass(5, a, b, c)
		s.isolate(b, true, a, c)
		expect(t, b, "x=1")
	})
}

func TestLongSplitClosesSubscribers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, a, b, c := openThree(t)
		s.isolate(a, false, b, c)
		a.publish("x", "1")
		pass(30, a, b, c)
		expect(t, a, "closed:all") // it is in the minority
		expect(t, b, "")
		s.isolate(a, true, b, c)
		a.publish("x", "2")
		expect(t, b, "closed:x x=2")
		expect(t, c, "")
		if a.Lost() != 1 {
			t.Errorf("%d messages count as lost, want 1", a.Lost())
		}
	})
}

// Only the confirmation of a dropped message was lost.
func TestDroppedMessageThatArrivedIsNoLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, a, b, c := openThree(t)
		a.publish("x", "1")
		s.isolate(a, false, c, b)
		pass(30, a, b, c)
		s.isolate(a, true, b, c)
		expect(t, b, "x=1")
	})
}

func TestFullQueueClosesSubscribers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, a, b, c := openThree(t)
		s.crowded[b.id] = true
		for range 10 {
			a.publish("x", strings.Repeat("a", maxQueueBytes/8))
		}
		s.crowded[b.id] = false
		pass(1, a, b, c)
		a.publish("quiet", "1")
		expect(t, b, "closed:x quiet=1")
	})
}

func TestUnknownSubscriptionIsClosed(t *testing.T) {
	for _, publishes := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, a, b, c := openThree(t)
			a.publish("other", "before")
			s.isolate(b, false, a, c)
			pass(1, a, b, c)
			b.subscribe("y")
			want := ""
			if publishes {
				a.publish("y", "1")
				want = "closed:y"
			}
			s.isolate(b, true, a, c)
			expect(t, b, want)
		})
	}
}

// The link is up, but the announcement takes longer than the client waits.
func TestLateAnnouncementClosesItsSubscribers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, a, b, c := openThree(t)
		s.freeze(a.id)
		b.subscribe("y")
		a.publish("y", "1")
		synctest.Wait()
		s.setLoss(nil)
		pass(1, a, b, c)
		expect(t, b, "closed:y")
	})
}

func TestEndOfAPeer(t *testing.T) {
	for name, c := range map[string]struct {
		silent, paused bool
		want           string
	}{
		"a kill":                {want: "x=1"},
		"a kill during a split": {silent: true, want: "closed:all x=1"},
		"a kill during a pause": {paused: true, want: "closed:all x=1"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, a, b, third := openThree(t)
				s.silent = c.silent
				if c.paused {
					time.Sleep(5 * time.Second)
				}
				s.isolate(a, false, third, b)
				pass(30, b, third)
				a = s.open(t, 1, 2, 2, 3)
				a.publish("x", "1") // before it has any link
				s.isolate(a, true, b, third)
				expect(t, b, c.want)
			})
		})
	}
}

// A pause that has passed does not make a later kill close subscribers.
func TestDoubtEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, a, b, c := openThree(t)
		s.isolate(a, false, b, c)
		s.isolate(a, true, b, c)
		time.Sleep(5 * time.Second)
		pass(2, a, b, c)
		a = s.open(t, 1, 2, 2, 3)
		pass(1, a, b, c)
		expect(t, b, "")
	})
}

// One node deletes its streams with a node that it takes for a former member. The other node has kept its streams.
func TestFormerMemberReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, a, b := openPair(t)
		a.subscribe("y")
		a.o.Members = func() []object.NodeID { return nil }
		s.setLink(a, b, false)
		pass(12, a)
		if len(a.peers) != 0 {
			t.Fatal("the former member is kept")
		}
		a.o.Members = func() []object.NodeID { return []object.NodeID{b.id} }
		s.setLink(a, b, true)
		pass(2, a, b)
		a.publish("x", "1")
		b.publish("y", "2")
		expect(t, b, "x=1")
		expect(t, a, "y=2")
	})
}

// A message that has counted a client arrives before that client's departure is confirmed, even if it must be repeated.
func TestDepartureFollowsCountedMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, a, b, _ := openThree(t)
		s.setLoss(func(_ object.NodeID, m *wire.Notice) bool { return m.What == whatMessage })
		a.publish("x", "1")
		time.AfterFunc(toldPoll/2, func() {
			s.setLoss(nil)
			a.Tick()
		})
		b.Tell([]Interest{{Topic: Channel, Name: "x"}}).Wait()
		b.deliver(&Message{Name: []byte("left")})
		if n := a.publish("x", "2"); n != 0 {
			t.Errorf("%d clients after the departure", n)
		}
		expect(t, b, "x=1 left=")
	})
}
