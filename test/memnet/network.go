package memnet

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Network connects the members of a ring. Nodes are numbered from 0, and node i has the id i+1.
type Network struct {
	Ring *ring.Ring
	Down []atomic.Bool // the node is cut off in both directions

	mail     []mailbox
	carriers sync.WaitGroup
}

// Receiver takes consecutive messages of one sender, as cluster.Node.Receive does.
type Receiver func(from object.NodeID, ms []wire.Message)

// mailbox holds the messages that are on their way to one node.
type mailbox struct {
	mu       sync.Mutex
	changed  sync.Cond
	queue    []batch
	receiver Receiver // nil: the messages wait
	closed   bool
}

type batch struct {
	from object.NodeID
	ms   []wire.Message
}

// New returns a network whose nodes are not attached yet. The caller must close the network. dcs are the datacenters of the first nodes.
func New(t testing.TB, nodes int, o ring.Options, dcs ...string) *Network {
	t.Helper()
	members := make([]ring.Node, nodes)
	for i := range members {
		members[i] = ring.Node{ID: ring.NodeID(i + 1), Weight: 1}
	}
	for i, dc := range dcs {
		members[i].DC = dc
	}
	r, err := ring.Build(members, o)
	if err != nil {
		t.Fatal(err)
	}
	n := &Network{Ring: r, Down: make([]atomic.Bool, nodes), mail: make([]mailbox, nodes)}
	for i := range n.mail {
		n.mail[i].changed.L = &n.mail[i].mu
		n.carriers.Go(n.mail[i].deliver)
	}
	return n
}

// Attach delivers the messages for a node to r, in place of any earlier receiver.
func (n *Network) Attach(node int, r Receiver) {
	b := &n.mail[node]
	b.change(func() { b.receiver = r })
}

// Close drops the waiting messages, and returns when no receiver runs.
func (n *Network) Close() {
	for i := range n.mail {
		b := &n.mail[i]
		b.change(func() { b.closed = true })
	}
	n.carriers.Wait()
}

func (b *mailbox) change(edit func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	edit()
	b.changed.Signal()
}

func (b *mailbox) deliver() {
	for {
		b.mu.Lock()
		for !b.closed && (len(b.queue) == 0 || b.receiver == nil) {
			b.changed.Wait()
		}
		queue, receive, closed := b.queue, b.receiver, b.closed
		b.queue = nil
		b.mu.Unlock()
		if closed {
			return
		}
		for _, next := range queue {
			receive(next.from, next.ms)
		}
	}
}

// Links implements cluster.Links for one node. Its queues have no limit.
type Links struct {
	network *Network
	from    object.NodeID
}

// Links returns the links of a node.
func (n *Network) Links(node int) Links { return Links{n, object.NodeID(node + 1)} }

// Send queues a copy of m, unless one of the two nodes is down.
func (l Links) Send(to object.NodeID, m wire.Message) bool {
	if !l.Linked(to) {
		return false
	}
	m, err := wire.Decode(wire.AppendFrame(nil, m))
	if err != nil {
		panic(err)
	}
	b := &l.network.mail[to-1]
	b.change(func() {
		if len(b.queue) == 0 || b.queue[len(b.queue)-1].from != l.from {
			b.queue = append(b.queue, batch{from: l.from})
		}
		last := &b.queue[len(b.queue)-1]
		last.ms = append(last.ms, m)
	})
	return true
}

// Linked reports whether both nodes are up.
func (l Links) Linked(to object.NodeID) bool {
	return !l.network.Down[l.from-1].Load() && !l.network.Down[to-1].Load()
}

// Crowded is always false.
func (Links) Crowded(object.NodeID) bool { return false }

// TakesLong is always true.
func (Links) TakesLong(object.NodeID, int, time.Duration) bool { return true }
