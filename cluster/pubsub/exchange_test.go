package pubsub

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// street is a ring of exchanges. Notices are delivered in order by one goroutine for each receiver, as links do.
type street struct {
	mu      sync.Mutex
	nodes   map[object.NodeID]*house
	old     map[object.NodeID]bool // nodes that know no notices
	crowded map[object.NodeID]bool
	lose    func(to object.NodeID, m *wire.Notice) bool
}

type house struct {
	*Exchange
	street *street
	id     object.NodeID
	inc    object.Incarnation
	in     chan func()
	mu     sync.Mutex
	got    []string
}

func (h *house) Crowded(to object.NodeID) bool {
	h.street.mu.Lock()
	defer h.street.mu.Unlock()
	return h.street.crowded[to]
}

func (h *house) Send(to object.NodeID, m wire.Message) bool {
	h.street.mu.Lock()
	defer h.street.mu.Unlock()
	n := h.street.nodes[to]
	if n == nil || h.street.old[to] {
		return false
	}
	notice := m.(*wire.Notice)
	if h.street.lose != nil && h.street.lose(to, notice) {
		return true
	}
	frame := wire.AppendFrame(nil, m)
	n.in <- func() {
		d, err := wire.Decode(frame)
		if err != nil {
			panic(err)
		}
		if !n.Receive(h.id, d.(*wire.Notice)) {
			panic(fmt.Sprintf("notice %d of %d makes no sense", notice.What, len(notice.Body)))
		}
	}
	return true
}

func (h *house) deliver(m *Message) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(m.Payload) > 100 {
		m.Payload = fmt.Appendf(nil, "%d bytes", len(m.Payload))
	}
	h.got = append(h.got, string(m.Name)+"="+string(m.Payload))
}

func (h *house) messages() string {
	synctest.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	s := strings.Join(h.got, " ")
	h.got = nil
	return s
}

// open starts node id. A node of that id that runs already is replaced, as by a restart.
// newTestExchange returns the Exchange of a node that is a replica of every slot, among near and prompt peers.
func newTestExchange(o Options) *Exchange {
	o.Holds = func(object.Slot) bool { return true }
	o.Epoch = func() uint64 { return 1 }
	o.Near = func(object.NodeID) bool { return true }
	o.Overdue = func(object.NodeID) bool { return false }
	o.Suspect = func(object.NodeID) {}
	return New(o)
}

func (s *street) open(t *testing.T, id object.NodeID, inc object.Incarnation, members ...object.NodeID) *house {
	h := &house{street: s, id: id, inc: inc, in: make(chan func(), 10000)}
	h.Exchange = newTestExchange(Options{
		Links: h, Header: func() wire.Header { return wire.Header{Asker: h.inc} },
		Members: func() []object.NodeID { return members },
	})
	h.Attend(User{Match: func(p, n []byte) bool { return strings.HasPrefix(string(n), strings.TrimSuffix(string(p), "*")) }, Deliver: h.deliver})
	done := make(chan struct{})
	go func() {
		defer close(done)
		for f := range h.in {
			f()
		}
	}()
	s.mu.Lock()
	if s.nodes == nil {
		s.nodes, s.old, s.crowded = make(map[object.NodeID]*house), make(map[object.NodeID]bool), make(map[object.NodeID]bool)
	}
	s.nodes[id] = h
	s.mu.Unlock()
	t.Cleanup(func() {
		s.mu.Lock()
		if s.nodes[id] == h {
			delete(s.nodes, id)
		}
		s.mu.Unlock()
		close(h.in)
		<-done
	})
	return h
}

func (h *house) publish(name, payload string) int {
	return h.Publish(&Message{Topic: Channel, Name: []byte(name), Payload: []byte(payload)})
}

func expect(t *testing.T, h *house, want string) {
	t.Helper()
	if got := h.messages(); got != want {
		t.Errorf("node %d got %q, want %q", h.id, got, want)
	}
}

func TestMessagesGoWhereSomebodyListens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(street)
		a, b, c := s.open(t, 1, 1, 2, 3), s.open(t, 2, 1, 1, 3), s.open(t, 3, 1, 1, 2)
		for _, h := range []*house{a, b, c} { // until the nodes have exchanged their lists, each gets every message of a shard channel
			h.Tick()
		}
		synctest.Wait()
		b.Tell([]Interest{{Topic: Channel, Name: "x", Clients: 2, Whole: 1}}).Wait()
		if n := a.publish("x", "1"); n != 2 {
			t.Errorf("%d clients right after the subscription, want 2", n)
		}
		c.Tell([]Interest{{Topic: Pattern, Name: "x*", Clients: 1}}).Wait()
		if n := a.publish("x", "2"); n != 3 {
			t.Errorf("%d clients with a pattern, want 3", n)
		}
		if n := a.Publish(&Message{Topic: Shard, Name: []byte("x")}); n != 0 {
			t.Errorf("%d clients of a shard channel, want 0", n)
		}
		if n := a.Publish(&Message{Topic: Channel, Event: true, Name: []byte("x"), Payload: []byte("set")}); n != 1 {
			t.Errorf("%d clients of an event, want 1", n)
		}
		expect(t, b, "x=1 x=2 x=set")
		expect(t, c, "x=2 x=set") // its client has not subscribed at node 1
		a.Tell([]Interest{{Topic: Pattern, Name: "x*", Clients: 1}}).Wait()
		a.Publish(&Message{Topic: Channel, Event: true, Name: []byte("x"), Payload: []byte("del")})
		expect(t, b, "x=del")
		expect(t, c, "")
		b.Tell([]Interest{{Topic: Channel, Name: "x"}}).Wait()
		synctest.Wait()
		if n := a.publish("x", "3"); n != 1 {
			t.Errorf("%d clients after one has left, want 1", n)
		}
		expect(t, b, "")
		a.Down(3)
		if n := a.publish("x", "4"); n != 0 || a.Wanted() {
			t.Errorf("%d clients of a node that is down", n)
		}
	})
}

// A long message keeps its place, and one of any length arrives.
func TestLongMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(street)
		a, b := s.open(t, 1, 1, 2), s.open(t, 2, 1, 1)
		b.Tell([]Interest{{Topic: Channel, Name: "x", Clients: 1}}).Wait()
		for _, n := range []int{1, pieceBytes, 3 * pieceBytes, wholeAbove, 1} {
			a.publish("x", strings.Repeat("a", n))
		}
		expect(t, b, fmt.Sprintf("x=a x=%d bytes x=%d bytes x=%d bytes x=a", pieceBytes, 3*pieceBytes, wholeAbove))
	})
}

func TestLostNotices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(street)
		a, b := s.open(t, 1, 1, 2), s.open(t, 2, 1, 1)
		lose := func(what uint8) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.lose = func(_ object.NodeID, m *wire.Notice) bool { return m.What == what }
		}
		lose(whatInterest)
		start := time.Now()
		b.Tell([]Interest{{Topic: Channel, Name: "x", Clients: 1}}).Wait()
		if took := time.Since(start); took != 800*time.Millisecond {
			t.Errorf("waited %s for a node that says nothing", took)
		}
		lose(0)
		if n := a.publish("x", "1"); n != 0 {
			t.Errorf("%d clients, want 0", n)
		}
		// The next notice shows the gap.
		b.Tell([]Interest{{Topic: Channel, Name: "y", Clients: 1}}).Wait()
		synctest.Wait()
		if a.publish("x", "2") != 1 || a.publish("y", "3") != 1 {
			t.Error("the list was not sent again after a gap")
		}
		// At the end there is no gap.
		lose(whatInterest)
		b.Tell([]Interest{{Topic: Channel, Name: "z", Clients: 1}}).Wait()
		lose(0)
		time.Sleep(RepeatAfter)
		b.Tick()
		synctest.Wait()
		if a.publish("z", "4") != 1 {
			t.Error("the list was not sent again by the clock")
		}
		expect(t, b, "x=2 y=3 z=4")
		// The rest of a message whose beginning was lost is no message.
		lose(whatPiece)
		a.publish("x", strings.Repeat("a", 2*pieceBytes))
		lose(0)
		a.publish("x", "5")
		if got := b.messages(); !strings.HasSuffix(got, "x=5") || strings.Contains(got, fmt.Sprint(2*pieceBytes)) {
			t.Errorf("got %q", got)
		}
	})
}

func TestRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(street)
		a, b := s.open(t, 1, 1, 2), s.open(t, 2, 1, 1)
		b.Tell([]Interest{{Topic: Channel, Name: "x", Clients: 1}}).Wait()
		a.Tell([]Interest{{Topic: Channel, Name: "y", Clients: 1}}).Wait()
		a.publish("x", "1")
		expect(t, b, "x=1")

		// Node 1 starts anew, which node 2 sees as Down and Up. Both know the subscriptions of the other, and no old ones.
		a = s.open(t, 1, 2, 2)
		b.Down(1)
		b.Up(1)
		a.Tick()
		synctest.Wait()
		if n := b.publish("y", "2"); n != 0 {
			t.Errorf("%d clients of the earlier life", n)
		}
		if n := a.publish("x", "3"); n != 1 {
			t.Errorf("%d clients known after the restart, want 1", n)
		}
		expect(t, b, "x=3")
		// What the earlier life sent arrives late.
		b.Receive(1, &wire.Notice{Header: wire.Header{ID: 99, Asker: 1}, What: whatMessage, Body: appendMessage(nil, &Message{Topic: Channel, Name: []byte("x")})})
		expect(t, b, "")
	})
}

func TestNodesThatAreLeftOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(street)
		a, b := s.open(t, 1, 1, 2, 3), s.open(t, 2, 1, 1, 3)
		s.open(t, 3, 1, 1, 2)
		s.mu.Lock()
		s.old[3] = true
		s.mu.Unlock()
		start := time.Now()
		b.Tell([]Interest{{Topic: Channel, Name: "x", Clients: 1}}).Wait()
		if took := time.Since(start); took != 0 {
			t.Errorf("waited %s for a node that knows no notices", took)
		}
		s.mu.Lock()
		s.crowded[2] = true
		s.mu.Unlock()
		a.publish("x", "1")
		if a.Lost() != 1 {
			t.Errorf("%d messages lost, want 1", a.Lost())
		}
		expect(t, b, "")
	})
}

func TestNonsenseIsRefused(t *testing.T) {
	x := newTestExchange(Options{Header: func() wire.Header { return wire.Header{} }, Members: func() []object.NodeID { return nil }})
	for what, bodies := range map[uint8][]string{
		whatInterest: {"", "\x00\x01", "\x00\x06\x01\x01\x00", "\x00\x01\x01\x01\x05abc", "\x00\x00\x01\x01\x00"},
		whatHeard:    {"", "1234567"}, whatMessage: {"", "\x00\x02\x00", "\x00\x01\x05abc", "\x00\x01\xff"}, 7: {"x"}, 0: {"x"},
	} {
		for _, body := range bodies {
			if x.Receive(2, &wire.Notice{What: what, Body: []byte(body)}) {
				t.Errorf("notice %d %q was taken", what, body)
			}
		}
	}
}
