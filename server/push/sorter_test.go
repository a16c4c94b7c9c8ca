package push

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
)

// sortingHub is a hub with a subscriber of all channels. It notes the names of the events that have left its sorter.
type sortingHub struct {
	*Hub
	t *testing.T

	mu        sync.Mutex
	delivered []string
}

func withSortingHub(t *testing.T, test func(*sortingHub)) {
	withDispatcher(t, func(t *testing.T, d *Dispatcher) {
		h := &sortingHub{Hub: standaloneHub(), t: t}
		newClient(d).subscribe(h.Hub, pubsub.Pattern, "*", true)
		h.sorter.deliver = func(m *pubsub.Message, _ bool) {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.delivered = append(h.delivered, strings.TrimSpace(string(m.Payload)))
		}
		test(h)
		time.Sleep(2 * contestWait)
		if h.sorter.bytes.Load() != 0 {
			t.Error("events are left")
		}
	})
}

func eventOf(key, name string, at object.HLC, contested bool) *pubsub.Message {
	order := object.WriteOrder{At: at, Contested: contested}
	return &pubsub.Message{Topic: pubsub.Channel, Event: true, Name: []byte("__keyspace@0__:" + key), Payload: []byte(name), Order: order}
}

func copyOf(original *pubsub.Message) *pubsub.Message {
	c := *original
	c.Copy = pubsub.Substitute
	c.Order.Contested = false
	return &c
}

// wantAfter checks the events that were delivered since the last call.
func (h *sortingHub) wantAfter(pause time.Duration, want string) {
	h.t.Helper()
	time.Sleep(pause)
	synctest.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	if got := strings.Join(h.delivered, " "); got != want {
		h.t.Errorf("delivered %q, want %q", got, want)
	}
	h.delivered = nil
}

func TestContestedEventWaitsForEarlierWrites(t *testing.T) {
	withSortingHub(t, func(h *sortingHub) {
		h.receive(eventOf("k", "b1", 2, true), false)
		h.receive(eventOf("k", "b2", 2, true), false)
		h.receive(eventOf("other", "x", 9, false), false)
		h.wantAfter(contestWait/2, "x")
		h.receive(eventOf("k", "d", 4, false), false)
		h.receive(eventOf("k", "unstamped", 0, false), false)
		h.receive(eventOf("k", "a", 1, false), false)
		h.wantAfter(0, "a")
		h.receive(eventOf("k", "c", 3, true), false)
		h.wantAfter(contestWait/2, "b1 b2")
		h.wantAfter(contestWait/2, "c d unstamped")
	})
}

func TestCopiesOfEventsAreSorted(t *testing.T) {
	withSortingHub(t, func(h *sortingHub) {
		a, b := eventOf("k", "a", 1, false), eventOf("k", "b", 2, false)
		a.ID = 1
		b.ID = 2
		h.receive(copyOf(b), false)
		h.receive(copyOf(a), false)
		h.wantAfter(contestWait/2, "")
		h.receive(a, false)
		h.wantAfter(0, "a")
		h.wantAfter(contestWait/2, "b")
		h.receive(b, false)
		h.wantAfter(contestWait, "")
	})
}

func TestSpanningEventWaitsForALaterRound(t *testing.T) {
	withSortingHub(t, func(h *sortingHub) {
		h.sorter.beginRound = func(done func()) { time.AfterFunc(time.Millisecond, done) }
		spanning := func(name string, at object.HLC) *pubsub.Message {
			m := eventOf("k", name, at, false)
			m.Order.Spanning = true
			return m
		}
		h.receive(spanning("b", 2), false)
		h.receive(spanning("d", 4), false) // the first round has begun
		if clients := h.receive(&pubsub.Message{Topic: pubsub.Channel, Name: []byte("news"), Payload: []byte("plain")}, true); clients != 1 {
			t.Errorf("a held message counts %d clients", clients)
		}
		h.receive(eventOf("k", "a", 1, false), false)
		h.wantAfter(0, "a")
		h.wantAfter(time.Millisecond, "b")
		h.receive(eventOf("k", "c", 3, false), false)
		h.wantAfter(time.Millisecond, "c d plain")
	})
}

func TestHeldEventOwnsItsBytes(t *testing.T) {
	withSortingHub(t, func(h *sortingHub) {
		event := eventOf("k", "a", 1, true)
		h.receive(event, true)
		clear(event.Payload)
		h.wantAfter(contestWait, "a")
	})
}

func TestHeldEventsAreLimited(t *testing.T) {
	withSortingHub(t, func(h *sortingHub) {
		half := strings.Repeat(" ", maxHeldBytes/2)
		h.receive(eventOf("k", "b"+half, 2, true), false)
		h.wantAfter(0, "")
		h.receive(eventOf("k", "a"+half, 1, true), false)
		h.wantAfter(0, "a b")
	})
}
