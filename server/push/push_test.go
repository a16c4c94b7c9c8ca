package push

import (
	"bytes"
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace/expiry"
	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/conn"
)

// client is an open outbox on a connection in memory.
type client struct {
	Outbox
	disconnected bool

	mu       sync.Mutex
	received []byte
	space    int           // the bytes that TryWrite still takes
	reading  chan struct{} // Write waits until it is closed
}

func newClient(d *Dispatcher) *client {
	c := &client{space: math.MaxInt, reading: make(chan struct{})}
	c.Init(d, c, func() { c.disconnected = true })
	c.Open()
	return c
}

func (c *client) TryWrite(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := min(len(b), c.space)
	c.received, c.space = append(c.received, b[:n]...), c.space-n
	return n, nil
}

func (c *client) Write(b []byte) (int, error) {
	<-c.reading
	c.mu.Lock()
	defer c.mu.Unlock()
	c.received = append(c.received, b...)
	return len(b), nil
}

func (*client) RecordClose(conn.Cause, string) {}
func (*client) Ended() bool                    { return false }
func (*client) Wake()                          {}

// want checks what has arrived since the last call. A space stands for CRLF.
func (c *client) want(t *testing.T, want string) {
	t.Helper()
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	if got := strings.ReplaceAll(string(c.received), "\r\n", " "); got != want {
		t.Errorf("received %q, want %q", got, want)
	}
	c.received = nil
}

// withDispatcher runs a test beside a dispatcher whose clients all share one worker.
func withDispatcher(t *testing.T, test func(*testing.T, *Dispatcher)) {
	synctest.Test(t, func(t *testing.T) {
		d := NewDispatcher(2, func() int64 { return 1 })
		d.workers = d.workers[:1]
		go d.Run(t.Context().Done())
		test(t, d)
	})
}

func TestPushesWaitForRelease(t *testing.T) {
	withDispatcher(t, func(t *testing.T, d *Dispatcher) {
		c := newClient(d)
		c.Hold()
		c.Put([]byte("a"))
		c.Put([]byte("b"))
		c.want(t, "")
		c.Release()
		c.want(t, "ab")
	})
}

func TestFullSocketAffectsNoOtherClient(t *testing.T) {
	withDispatcher(t, func(t *testing.T, d *Dispatcher) {
		slow, fast := newClient(d), newClient(d)
		slow.space = 1
		putJoined := func(c *client, a, b string) { // joined pushes use the worker's buffer
			c.Hold()
			c.Put([]byte(a))
			c.Put([]byte(b))
			c.Release()
		}
		putJoined(slow, "ab", "cd")
		slow.want(t, "a")
		putJoined(fast, "12", "34")
		fast.want(t, "1234")
		slow.Put([]byte("e"))
		close(slow.reading)
		slow.want(t, "bcde")
	})
}

func TestLimits(t *testing.T) {
	const drain = 0
	for name, tc := range map[string]struct {
		sizes []int // one push each second
		want  bool
	}{
		"at the hard limit":            {[]int{100}, false},
		"above the hard limit":         {[]int{100, 1}, true},
		"briefly above the soft limit": {[]int{11, 1, 1}, false},
		"long above the soft limit":    {[]int{11, 1, 1, 1}, true},
		"below it in between":          {[]int{11, drain, 1, 11, 1}, false},
	} {
		var now time.Duration
		d := NewDispatcher(2, func() int64 { return int64(now) })
		d.SetLimits(Limits{Hard: 100, Soft: 10, SoftFor: 2 * time.Second})
		c := newClient(d)
		c.Hold()
		for _, size := range tc.sizes {
			now += time.Second
			if size == drain {
				c.Drain(func([]byte) {})
			} else {
				c.Put(make([]byte, size))
			}
		}
		if c.disconnected != tc.want || (c.QueuedBytes() == 0) != tc.want {
			t.Errorf("%s: disconnected is %v, with %d bytes queued", name, c.disconnected, c.QueuedBytes())
		}
	}
}

func standaloneHub() *Hub {
	return NewHub(pubsub.New(pubsub.Options{
		Members: func() []object.NodeID { return nil }, Holds: func(object.Slot) bool { return true }, Epoch: func() uint64 { return 1 },
	}))
}

func (c *client) subscribe(h *Hub, t pubsub.Topic, names string, clusterWide bool) {
	c.Hold()
	defer c.Release()
	h.Subscribe(&c.Outbox, t, bytes.Fields([]byte(names)), clusterWide)
}

func TestRemoteNotificationsAreForClusterWideClients(t *testing.T) {
	withDispatcher(t, func(t *testing.T, d *Dispatcher) {
		h, local, wide := standaloneHub(), newClient(d), newClient(d)
		wide.SetProtocol(3)
		local.subscribe(h, pubsub.Channel, "c", false)
		wide.subscribe(h, pubsub.Channel, "c", true)
		h.deliver(&pubsub.Message{Topic: pubsub.Channel, Name: []byte("c"), Payload: []byte("1"), Event: true}, false)
		h.deliver(&pubsub.Message{Topic: pubsub.Channel, Name: []byte("c"), Payload: []byte("2")}, false)
		local.want(t, "*3 $7 message $1 c $1 2 ")
		wide.want(t, ">3 $7 message $1 c $1 1 >3 $7 message $1 c $1 2 ")
	})
}

func TestNotifierFollowsItsSetting(t *testing.T) {
	withDispatcher(t, func(t *testing.T, d *Dispatcher) {
		h, c := standaloneHub(), newClient(d)
		c.subscribe(h, pubsub.Channel, "__keyspace@3__:k __keyevent@3__:expired", false)
		var n Notifier
		n.Attach(h)
		const (
			byKey   = "*3 $7 message $16 __keyspace@3__:k $7 expired "
			byEvent = "*3 $7 message $22 __keyevent@3__:expired $1 k "
		)
		for setting, want := range map[string]string{"A": "", "KEg": "", "Kx": byKey, "EA": byEvent, "KEx": byKey + byEvent} {
			n.Configure(setting)
			n.Removed(expiry.Removal{Key: object.KeyRef{DB: 3, Name: []byte("k")}, Cause: expiry.KeyExpired})
			c.want(t, want)
		}
	})
}
