package peer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// network is a set of connections in memory and virtual time. They pass through relays, which can drop or delay the bytes from
// one node to another.
type network struct {
	mu        sync.Mutex
	changed   *sync.Cond
	listeners map[string]*listener
	lossy     map[path]bool // bytes are lost
	stuck     map[path]bool // bytes are delayed
	hang      map[path]bool // connecting hangs
	dials     map[path]int
	oneWay    time.Duration         // how long bytes travel. Set it before the first connection
	conns     map[net.Conn]struct{} // the relays' ends of the connections
}

type path struct{ from, to object.NodeID }

func newNetwork() *network {
	n := &network{
		listeners: make(map[string]*listener), lossy: make(map[path]bool), stuck: make(map[path]bool), hang: make(map[path]bool), dials: make(map[path]int),
		conns: make(map[net.Conn]struct{}),
	}
	n.changed = sync.NewCond(&n.mu)
	return n
}

// set changes what happens to bytes on a path.
func (n *network) set(kind map[path]bool, from, to object.NodeID, on bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	kind[path{from, to}] = on
	n.changed.Broadcast()
}

// sever breaks all connections.
func (n *network) sever() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		_ = c.Close()
	}
}

func address(id object.NodeID) string { return fmt.Sprintf("node-%d", id) }

func (n *network) listen(id object.NodeID) net.Listener {
	l := &listener{id: id, incoming: make(chan net.Conn), done: make(chan struct{})}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.listeners[address(id)] = l
	return l
}

func (n *network) dialer(from object.NodeID) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		n.mu.Lock()
		l := n.listeners[addr]
		if l == nil {
			n.mu.Unlock()
			return nil, errors.New("no such address")
		}
		n.dials[path{from, l.id}]++
		dead := n.hang[path{from, l.id}] || n.lossy[path{from, l.id}] || n.lossy[path{l.id, from}]
		n.mu.Unlock()
		if dead {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		time.Sleep(2 * n.oneWay)
		near, nearRelay := net.Pipe()
		farRelay, far := net.Pipe()
		select {
		case l.incoming <- far:
		case <-l.done:
			return nil, errors.New("connection refused")
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		n.mu.Lock()
		n.conns[nearRelay], n.conns[farRelay] = struct{}{}, struct{}{}
		n.mu.Unlock()
		go n.relay(path{from, l.id}, nearRelay, farRelay)
		go n.relay(path{l.id, from}, farRelay, nearRelay)
		return near, nil
	}
}

func (n *network) relay(p path, from, to net.Conn) {
	buf := make([]byte, 32<<10)
	if n.oneWay > 0 {
		from = delayed(from, n.oneWay)
	}
	for {
		size, err := from.Read(buf)
		n.mu.Lock()
		for n.stuck[p] {
			n.changed.Wait()
		}
		lossy := n.lossy[p]
		n.mu.Unlock()
		if size > 0 && !lossy {
			if _, werr := to.Write(buf[:size]); werr != nil {
				err = werr
			}
		}
		if err != nil {
			_ = from.Close()
			_ = to.Close()
			n.mu.Lock()
			delete(n.conns, from)
			n.mu.Unlock()
			return
		}
	}
}

// lateConn is a connection whose bytes can be read only some time after they were written.
type lateConn struct {
	net.Conn
	parts chan latePart
}

type latePart struct {
	bytes []byte
	err   error
	due   time.Time
}

func delayed(c net.Conn, by time.Duration) net.Conn {
	parts := make(chan latePart, 1024)
	go func() {
		for err := error(nil); err == nil; {
			buf, size := make([]byte, 4<<10), 0
			size, err = c.Read(buf)
			parts <- latePart{buf[:size], err, time.Now().Add(by)}
		}
	}()
	return lateConn{c, parts}
}

func (c lateConn) Read(p []byte) (int, error) {
	part := <-c.parts
	time.Sleep(time.Until(part.due))
	return copy(p, part.bytes), part.err
}

type listener struct {
	id       object.NodeID
	incoming chan net.Conn
	done     chan struct{}
	once     sync.Once
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.incoming:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

func (l *listener) Addr() net.Addr { return &net.UnixAddr{Name: address(l.id), Net: "memory"} }

// node is a Handler that records its calls.
type node struct {
	id    object.NodeID
	links *Links

	mu     sync.Mutex
	got    []wire.Message
	events []string // "up 2", "down 2"
	hold   chan struct{}
	more   chan struct{} // signalled by every call

	takes time.Duration // how long Receive works on each message
	done  atomic.Uint64 // messages that Receive has worked on

	detaches bool // Receive detaches before it waits for hold
}

func (n *node) Receive(from object.NodeID, ms []wire.Message, detach func()) {
	n.mu.Lock()
	n.got = append(n.got, ms...)
	hold, detaches, takes := n.hold, n.detaches, n.takes
	n.mu.Unlock()
	n.poke()
	if detaches {
		detach()
	}
	for i := 0; takes > 0 && i < len(ms); i++ {
		time.Sleep(takes)
		n.done.Add(1)
	}
	if hold != nil {
		<-hold
	}
}

func (n *node) Up(id object.NodeID)   { n.event("up", id) }
func (n *node) Down(id object.NodeID) { n.event("down", id) }

func (n *node) event(what string, id object.NodeID) {
	n.mu.Lock()
	n.events = append(n.events, fmt.Sprint(what, " ", uint64(id)))
	n.mu.Unlock()
	n.poke()
}

func (n *node) poke() {
	select {
	case n.more <- struct{}{}:
	default:
	}
}

// take returns the events since the last call.
func (n *node) take() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	e := fmt.Sprint(n.events)
	n.events = nil
	return e
}

func (n *node) count() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.got)
}

// await waits until holds returns true. It checks again after each call of the Handler.
func (n *node) await(t testing.TB, what string, holds func() bool) {
	t.Helper()
	limit := time.NewTimer(hangLimit)
	defer limit.Stop()
	for !holds() {
		select {
		case <-n.more:
		case <-limit.C:
			t.Fatalf("node %d: waited in vain for %s; events %s, %d messages, %+v", n.id, what, n.take(), n.count(), n.links.Stats())
		}
	}
}

// has returns a func that reports whether the last event is e.
func (n *node) has(e string) func() bool {
	return func() bool {
		n.mu.Lock()
		defer n.mu.Unlock()
		return len(n.events) > 0 && n.events[len(n.events)-1] == e
	}
}

func newNode(t testing.TB, o Options) *node {
	t.Helper()
	n := &node{id: o.Self, more: make(chan struct{}, 1)}
	o.Handler, o.Progress = n, func(object.NodeID) uint64 { return n.done.Load() }
	if o.Incarnation == 0 {
		o.Incarnation = 1
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelInfo}))
	}
	n.links = start(t, o)
	return n
}

// inMemory starts nodes 1 to n on a network in memory, and waits until all links between them are up.
func inMemory(t *testing.T, n int, limits Limits) (*network, []*node) {
	t.Helper()
	net := newNetwork()
	var nodes []*node
	var peers []Peer
	for id := object.NodeID(1); id <= object.NodeID(n); id++ {
		nodes = append(nodes, newNode(t, Options{Self: id, Listener: net.listen(id), Dial: net.dialer(id), Limits: limits}))
		peers = append(peers, Peer{ID: id, Addr: address(id)})
	}
	t.Cleanup(func() { // runs before the nodes are closed
		net.mu.Lock()
		clear(net.stuck)
		net.changed.Broadcast()
		net.mu.Unlock()
	})
	for _, node := range nodes {
		node.links.SetPeers(peers)
	}
	synctest.Wait()
	for _, node := range nodes {
		for _, s := range node.links.Stats() {
			if !s.Up {
				t.Fatalf("node %d: %+v", node.id, s)
			}
		}
		node.take()
	}
	return net, nodes
}

// request returns a Read of about n bytes.
func request(id uint64, budget uint32, n int) *wire.Read {
	return &wire.Read{Header: wire.Header{ID: id, Asker: 1, Budget: budget}, Keys: []wire.KeyRead{{Ref: object.KeyRef{Name: make([]byte, n)}}}}
}
