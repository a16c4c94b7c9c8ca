package pubsub

import (
	"cmp"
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
	cuts    map[[2]object.NodeID]bool // links that are down
	silent  bool                      // these links have not broken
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

func pairOf(a, b object.NodeID) [2]object.NodeID { return [2]object.NodeID{min(a, b), max(a, b)} }

func (h *house) Linked(to object.NodeID) bool {
	h.street.mu.Lock()
	defer h.street.mu.Unlock()
	return h.street.nodes[to] != nil && !h.street.cuts[pairOf(h.id, to)]
}

func (h *house) silent(to object.NodeID) bool { return h.street.silent && !h.Linked(to) }

// setLink cuts or repairs the link between two nodes, and notifies both.
func (s *street) setLink(a, b *house, up bool) {
	synctest.Wait()
	s.mu.Lock()
	s.cuts[pairOf(a.id, b.id)] = !up
	s.mu.Unlock()
	if up {
		a.Up(b.id)
		b.Up(a.id)
	} else {
		a.Down(b.id)
		b.Down(a.id)
	}
	synctest.Wait()
}

// setLoss makes the street lose some notices on their way; nil: none.
func (s *street) setLoss(lose func(to object.NodeID, m *wire.Notice) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lose = lose
}

// pass lets some seconds pass, in which the nodes tick.
func pass(seconds int, houses ...*house) {
	for range seconds {
		time.Sleep(RepeatAfter)
		for _, h := range houses {
			h.Tick()
			synctest.Wait()
		}
	}
}

func (h *house) subscribe(names ...string) {
	for _, name := range names {
		h.Tell([]Interest{{Topic: Channel, Name: name, Clients: 1}}).Wait()
	}
}

// missed notes a loss among the messages, as "closed:" and the names.
func (h *house) missed(names []Name) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, name := range names {
		h.got = append(h.got, "closed:"+cmp.Or(name.Name, "all"))
	}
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
	if n == nil || h.street.cuts[pairOf(h.id, to)] {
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

// newTestExchange returns the Exchange of a node that is a replica of every slot, among near and prompt peers.
func newTestExchange(o Options) *Exchange {
	o.Holds = func(object.Slot) bool { return true }
	o.Epoch = func() uint64 { return 1 }
	o.Near = func(object.NodeID) bool { return true }
	o.Overdue = func(object.NodeID) bool { return false }
	o.Suspect = func(object.NodeID) {}
	return New(o)
}

// open starts node id. A node of that id that runs already is replaced, as by a restart.
func (s *street) open(t *testing.T, id object.NodeID, inc object.Incarnation, members ...object.NodeID) *house {
	h := &house{street: s, id: id, inc: inc, in: make(chan func(), 10000)}
	h.Exchange = newTestExchange(Options{
		Links: h, Life: inc, Silent: h.silent, Header: func() wire.Header { return wire.Header{Asker: h.inc} },
		Members: func() []object.NodeID { return members },
	})
	h.Attend(User{Match: func(p, n []byte) bool { return strings.HasPrefix(string(n), strings.TrimSuffix(string(p), "*")) }, Deliver: h.deliver, Missed: h.missed})
	done := make(chan struct{})
	go func() {
		defer close(done)
		for f := range h.in {
			f()
		}
	}()
	s.mu.Lock()
	if s.nodes == nil {
		s.nodes, s.crowded = make(map[object.NodeID]*house), make(map[object.NodeID]bool)
		s.cuts = make(map[[2]object.NodeID]bool)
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
		for _, h := range []*house{a, b, c} { // until the nodes have exchanged their lists, each gets every message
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
		s.setLink(b, c, false)
		s.setLink(a, c, false)
		if n := a.publish("x", "4"); n != 0 || a.Clients(Pattern, "x*") != 0 {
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
		for _, n := range []int{1, pieceBytes, 3 * pieceBytes, 2 * windowBytes, 1} {
			a.publish("x", strings.Repeat("a", n))
		}
		expect(t, b, fmt.Sprintf("x=a x=%d bytes x=%d bytes x=%d bytes x=a", pieceBytes, 3*pieceBytes, 2*windowBytes))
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

func TestNonsenseIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := new(street).open(t, 1, 1)
		for what, bodies := range map[uint8][]string{
			whatInterest: {"", "\x00\x01", "\x00\x06\x01\x01\x00", "\x00\x01\x01\x01\x05abc", "\x00\x00\x01\x01\x00"},
			whatMessage:  {"", "\x00\x02\x00", "\x00\x01\x05abc", "\x00\x01\xff"},
			whatStatus:   {"", "1234567"}, whatBegin: {"\x01", "\x04\x01\x00"}, whatPiece: {"", "\x02x"},
			whatRelay: {"1234567"}, whatRelayed: {"12345678"}, whatAnswer: {"x"}, 0: {"x"},
		} {
			for _, body := range bodies {
				number := x.peer(2).received + 1
				if x.Receive(2, &wire.Notice{Header: wire.Header{ID: number, Asker: 1}, What: what, Body: []byte(body)}) {
					t.Errorf("notice %d %q was taken", what, body)
				}
			}
		}
	})
}
