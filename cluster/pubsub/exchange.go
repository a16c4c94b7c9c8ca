package pubsub

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Topic is a kind of name that clients subscribe to. Values are permanent: append only.
type Topic uint8

// The topics.
const (
	Channel Topic = 1
	Pattern Topic = 2
	Shard   Topic = 3 // a channel that belongs to a slot

	eventLetters Topic = 4 // see eventSetting
	scopeBits    Topic = 5 // the name is a scope
	topics       Topic = 6
)

// MaxName is the longest name that a client may subscribe to, in bytes.
const MaxName = 64 << 10

// Interest is how many clients of one node have subscribed to a name. Whole counts those among them that see the ring as a single server:
// they get the keyspace events of all nodes.
type Interest struct {
	Topic          Topic
	Name           string
	Clients, Whole int
}

// Partial returns how many clients must subscribe at every node to get all keyspace events.
func (i Interest) Partial() int { return i.Clients - i.Whole }

// Message is what a client has published, or a keyspace event.
type Message struct {
	Topic         Topic // Channel or Shard
	Event         bool
	Name, Payload []byte
	// ID is the same for an original and its copy; 0 if there is no copy.
	ID   uint64
	Copy Copy
	// Order is that of the write that has caused the message.
	Order object.WriteOrder
	// From is the node that has sent the message; 0 at that node.
	From object.NodeID
}

// Copy says why a second node sends a message.
type Copy uint8

// The kinds of copies.
const (
	// Original is no copy.
	Original Copy = iota
	// Spare follows an original that was sent, but that may be lost with its node.
	Spare
	// Substitute stands for an original that may never have been sent.
	Substitute
)

// Links send messages to other nodes. Send never blocks; false: the message was not sent. Crowded reports whether the queue to a node is so
// full that nothing should be added that can wait. Linked reports whether the link to a node works in both directions.
type Links interface {
	Send(to object.NodeID, m wire.Message) bool
	Crowded(to object.NodeID) bool
	Linked(to object.NodeID) bool
}

// Options are the parameters of New.
type Options struct {
	Links Links
	Life  object.Incarnation
	// Header returns the header of a notice, with Life as the Asker.
	Header func() wire.Header
	// Members returns the other members of the ring. It is called with a lock held.
	Members func() []object.NodeID
	// Holds reports whether this node is a replica of a slot. Its answers change only together with Epoch, which is
	// never 0. Both are called with a lock held.
	Holds func(object.Slot) bool
	Epoch func() uint64
	// Near reports whether a node is in this node's datacenter.
	Near func(object.NodeID) bool
	// Overdue reports whether a node has stopped answering. Suspect makes this node find that out.
	Overdue func(object.NodeID) bool
	Suspect func(object.NodeID)
	// Silent reports whether the link to a node is down for lack of answers. The link to a killed process breaks instead.
	Silent func(object.NodeID) bool
	// Wait is how long Told.Wait waits at most; 0: 800 ms.
	Wait time.Duration
}

// Exchange is one node's part in carrying messages. Its methods may be called concurrently.
type Exchange struct {
	o    Options
	user atomic.Pointer[User]
	lost atomic.Int64

	started     time.Time
	publishedAt atomic.Int64  // one more than the ns from started to the latest message or skipped event; 0: there was none
	epoch       atomic.Uint64 // for which all members have a peer

	events eventSetting
	writes openWrites
	round  round

	mu        sync.RWMutex
	own       [topics]map[string]Interest
	peers     map[object.NodeID]*peer
	names     [topics]map[string][]listener // by name
	waiters   map[*Told]struct{}
	following following
	unlisted  []*peer // with asks set
	// usedNumbers is the latest number of any deleted stream. A node that returns may still remember that number.
	usedNumbers uint64
	tickedAt    time.Time
	isolated    bool // at the latest tick
	// eventWatcher is the argument of WatchEvents; it may be nil.
	eventWatcher func(letters string)
}

// User is who publishes and receives messages.
type User struct {
	// Match reports whether a pattern matches a channel.
	Match func(pattern, name []byte) bool
	// Slot returns the slot of a shard channel; nil: 0. All nodes must agree on it.
	Slot func(channel []byte) object.Slot
	// Deliver takes a message of another node. It must not block, and may keep the message.
	Deliver func(m *Message)
	// Missed takes subscriptions that may have missed a message, before any later message is delivered. It must not block.
	Missed func(names []Name)
	// Down is called when a node has become unreachable. It must not block, and may be nil.
	Down func()
}

// listener is a node whose clients have subscribed to a name.
type listener struct {
	peer *peer
	Interest
	names []Name // only its own name, shared by the notices of its messages
}

// reachable reports whether the listener's clients count. The clients of an unreachable node may be gone.
func (l listener) reachable() bool { return l.peer.route.open() }

// New returns an exchange that has no user yet.
func New(o Options) *Exchange {
	if o.Wait == 0 {
		o.Wait = 800 * time.Millisecond
	}
	x := &Exchange{o: o, started: time.Now(), peers: make(map[object.NodeID]*peer), waiters: make(map[*Told]struct{})}
	for t := range x.own {
		x.own[t], x.names[t] = make(map[string]Interest), make(map[string][]listener)
	}
	return x
}

// Attend sets the user. Messages that arrive before are lost.
func (x *Exchange) Attend(u User) { x.user.Store(&u) }

// Lost returns how many messages this node has dropped for nodes that were still running.
func (x *Exchange) Lost() int64 { return x.lost.Load() }

// Publish sends a message to the other nodes that have subscribers for it, and returns how many these are. An event counts only clients that
// see the whole ring. It also goes to a node that has more other subscribers than this node, because some of them may not know this node.
// The count for a shard channel is complete only after Follow, but all subscribers get the message.
func (x *Exchange) Publish(m *Message) (clients int) { return x.PublishFor(nil, m) }

// PublishFor is Publish, and adds the subscribers' nodes to a Delivery, which may be nil.
func (x *Exchange) PublishFor(d *Delivery, m *Message) (clients int) {
	if m.Topic == Shard {
		x.Follow(m.Name)
	}
	x.meetMembers()
	x.mu.RLock()
	defer x.mu.RUnlock()
	x.Skip() // for the subscribers that this node does not know yet
	to := make([]target, 0, 8)
	find := func(p *peer) int { return slices.IndexFunc(to, func(t target) bool { return t.peer == p }) }
	x.eachListenerLocked(m, func(l *listener, n int) {
		clients += n
		if i := find(l.peer); i >= 0 {
			to[i].names = slices.Concat(to[i].names, l.names)
		} else {
			to = append(to, target{l.peer, l.names})
			d.add(x, l.peer)
		}
	})
	for _, p := range x.unsureLocked(m) {
		if find(p) < 0 {
			to = append(to, target{peer: p})
		}
	}
	if len(to) == 0 {
		return 0
	}
	body := appendMessage(nil, m)
	for _, t := range to {
		t.peer.stream.addMessage(body, t.names)
	}
	return clients
}

// target is a node that gets a message, with the subscriptions that the message matches there.
type target struct {
	peer  *peer
	names []Name
}

// Receivers returns what Publish would return, and sends nothing. It counts only the clients of one other node, unless that is 0.
func (x *Exchange) Receivers(m *Message, node object.NodeID) (clients int) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	x.eachListenerLocked(m, func(l *listener, n int) {
		if node == 0 || l.peer.id == node {
			clients += n
		}
	})
	return clients
}

// eachListenerLocked calls fn for each node and each name under which clients of that node get a message. clients is how many of them count.
func (x *Exchange) eachListenerLocked(m *Message, fn func(l *listener, clients int)) {
	visit := func(l *listener, clients int) {
		if !l.reachable() {
			clients = 0
		}
		fn(l, clients)
	}
	each := func(ls []listener) {
		for i := range ls {
			switch l := &ls[i]; {
			case !m.Event:
				visit(l, l.Clients)
			case l.Whole > 0, m.Copy == Original && l.Partial() > x.own[l.Topic][l.Name].Partial():
				visit(l, l.Whole)
			}
		}
	}
	each(x.names[m.Topic][string(m.Name)])
	if u := x.user.Load(); m.Topic == Channel && u != nil {
		for pattern, ls := range x.names[Pattern] {
			if u.Match([]byte(pattern), m.Name) {
				each(ls)
			}
		}
	}
}

// Wanted reports whether another node may have subscribers for events. It is cheap, for those who would have to make the event first.
func (x *Exchange) Wanted() bool {
	x.meetMembers()
	x.mu.RLock()
	defer x.mu.RUnlock()
	return len(x.names[Channel]) > 0 || len(x.names[Pattern]) > 0 || len(x.unlisted) > 0
}

// Clients returns how many clients of other nodes have subscribed to a name.
func (x *Exchange) Clients(t Topic, name string) (n int) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, l := range x.names[t][name] {
		if l.reachable() {
			n += l.Clients
		}
	}
	return n
}

// Each calls fn with every name of a topic to which clients of other nodes have subscribed. fn must not call the exchange.
func (x *Exchange) Each(t Topic, fn func(name string)) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	x.eachLocked(t, fn)
}

func (x *Exchange) eachLocked(t Topic, fn func(name string)) {
	for name, ls := range x.names[t] {
		if slices.ContainsFunc(ls, listener.reachable) {
			fn(name)
		}
	}
}

// InterestAt returns how many clients of one other node have subscribed to a name.
func (x *Exchange) InterestAt(node object.NodeID, t Topic, name string) Interest {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, l := range x.names[t][name] {
		if l.peer.id == node && l.reachable() {
			return l.Interest
		}
	}
	return Interest{Topic: t, Name: name}
}

// EachAt is Each for the clients of one other node.
func (x *Exchange) EachAt(node object.NodeID, t Topic, fn func(name string)) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	if p := x.peers[node]; p != nil && p.route.open() {
		for name := range p.names[t] {
			fn(name)
		}
	}
}
