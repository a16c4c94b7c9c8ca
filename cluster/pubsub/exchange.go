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
// full that nothing should be added that may be left out.
type Links interface {
	Send(to object.NodeID, m wire.Message) bool
	Crowded(to object.NodeID) bool
}

// Options are the parameters of New.
type Options struct {
	Links Links
	// Header returns the header of a notice, with the node's incarnation as the Asker.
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
	// Wait is how long Told.Wait waits at most; 0: 800 ms.
	Wait time.Duration
}

// Exchange is one node's part in carrying messages. Its methods may be called concurrently.
type Exchange struct {
	o    Options
	user atomic.Pointer[User]
	lost atomic.Int64

	events eventSetting
	writes openWrites
	round  round

	mu        sync.RWMutex
	own       [topics]map[string]Interest
	peers     map[object.NodeID]*peer
	names     [topics]map[string][]listener // by name
	waiters   map[*Told]struct{}
	following following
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
	// Down is called when a node has become unreachable. It must not block, and may be nil.
	Down func()
}

// listener is a node whose clients have subscribed to a name.
type listener struct {
	peer *peer
	Interest
}

// New returns an exchange that has no user yet.
func New(o Options) *Exchange {
	if o.Wait == 0 {
		o.Wait = 800 * time.Millisecond
	}
	x := &Exchange{o: o, peers: make(map[object.NodeID]*peer), waiters: make(map[*Told]struct{})}
	for t := range x.own {
		x.own[t], x.names[t] = make(map[string]Interest), make(map[string][]listener)
	}
	return x
}

// Attend sets the user. Messages that arrive before are lost.
func (x *Exchange) Attend(u User) { x.user.Store(&u) }

// Lost returns how many messages were not sent to a node that has subscribers for them.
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
	x.mu.RLock()
	defer x.mu.RUnlock()
	to := make([]*peer, 0, 8)
	x.eachListenerLocked(m, func(p *peer, n int) {
		clients += n
		if !slices.Contains(to, p) {
			to = append(to, p)
		}
	})
	unsure := x.unsureLocked(m)
	if len(to)+len(unsure) == 0 {
		return 0
	}
	body := appendMessage(nil, m)
	for _, p := range to {
		sent := !x.o.Links.Crowded(p.id) && x.sendBody(p, body)
		if sent {
			d.add(x, p)
		} else if m.Copy != Spare {
			x.lost.Add(1)
		}
	}
	for _, p := range unsure {
		if !slices.Contains(to, p) && !x.o.Links.Crowded(p.id) {
			x.sendBody(p, body)
		}
	}
	return clients
}

// Receivers returns what Publish would return, and sends nothing. It counts only the clients of one other node, unless that is 0.
func (x *Exchange) Receivers(m *Message, node object.NodeID) (clients int) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	x.eachListenerLocked(m, func(p *peer, n int) {
		if node == 0 || p.id == node {
			clients += n
		}
	})
	return clients
}

// eachListenerLocked calls fn for each node and each name under which clients of that node get a message.
func (x *Exchange) eachListenerLocked(m *Message, fn func(p *peer, clients int)) {
	each := func(ls []listener) {
		for i := range ls {
			switch l := &ls[i]; {
			case !m.Event:
				fn(l.peer, l.Clients)
			case l.Whole > 0, m.Copy == Original && l.Partial() > x.own[l.Topic][l.Name].Partial():
				fn(l.peer, l.Whole)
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
	x.mu.RLock()
	defer x.mu.RUnlock()
	return len(x.names[Channel]) > 0 || len(x.names[Pattern]) > 0
}

// Clients returns how many clients of other nodes have subscribed to a name.
func (x *Exchange) Clients(t Topic, name string) (n int) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, l := range x.names[t][name] {
		n += l.Clients
	}
	return n
}

// Each calls fn with every name of a topic to which clients of other nodes have subscribed. fn must not call the exchange.
func (x *Exchange) Each(t Topic, fn func(name string)) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for name := range x.names[t] {
		fn(name)
	}
}

// InterestAt returns how many clients of one other node have subscribed to a name.
func (x *Exchange) InterestAt(node object.NodeID, t Topic, name string) Interest {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, l := range x.names[t][name] {
		if l.peer.id == node {
			return l.Interest
		}
	}
	return Interest{Topic: t, Name: name}
}

// EachAt is Each for the clients of one other node.
func (x *Exchange) EachAt(node object.NodeID, t Topic, fn func(name string)) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	if p := x.peers[node]; p != nil {
		for name := range p.names[t] {
			fn(name)
		}
	}
}

// Tell tells the other nodes the new numbers of this node's subscribers. Calls must be in the order of the changes.
func (x *Exchange) Tell(changes []Interest) *Told {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.changeLocked(changes)
}

// change is a change of this node's list.
type change struct {
	before, after Interest
	slot          object.Slot
}

// visibleChanges returns the changes that a node with a scope is sent, and whether Told waits for that node.
func visibleChanges(changes []change, s scope) (list []Interest, awaited bool) {
	for _, c := range changes {
		before, after := s.visible(c.before, c.slot), s.visible(c.after, c.slot)
		if before.Clients != after.Clients || before.Whole != after.Whole {
			list = append(list, after)
			awaited = awaited || before.Clients == 0 || after.Topic == scopeBits
		}
	}
	return list, awaited
}

func (x *Exchange) changeLocked(interests []Interest) *Told {
	changes := make([]change, len(interests))
	for n, i := range interests {
		changes[n] = change{before: x.own[i.Topic][i.Name], after: i, slot: x.slotOf(i.Topic, []byte(i.Name))}
		if i.Clients == 0 {
			delete(x.own[i.Topic], i.Name)
		} else {
			x.own[i.Topic][i.Name] = i
		}
	}
	t := &Told{x: x, left: make(map[*peer]uint64), done: make(chan struct{})}
	for _, id := range x.o.Members() {
		p := x.peerLocked(id)
		list, awaited := visibleChanges(changes, p.scope)
		sent := len(list) > 0 && x.tellLocked(p, list)
		if sent && awaited {
			t.left[p] = p.interest
		}
	}
	if len(t.left) == 0 {
		close(t.done)
	} else {
		x.waiters[t] = struct{}{}
	}
	return t
}

// Told is a change that was told to other nodes.
type Told struct {
	x    *Exchange
	left map[*peer]uint64 // who has not confirmed yet, and the number of the notice; under the exchange's lock
	done chan struct{}
}

// Pending reports whether Wait would block. t may be nil.
func (t *Told) Pending() bool {
	if t == nil {
		return false
	}
	select {
	case <-t.done:
		return false
	default:
		return true
	}
}

// Wait returns when all nodes that can be reached know of the names in the change that are new, or after a time. t may be nil.
func (t *Told) Wait() {
	if !t.Pending() {
		return
	}
	timer := time.NewTimer(t.x.o.Wait)
	defer timer.Stop()
	select {
	case <-t.done:
	case <-timer.C:
		t.x.mu.Lock()
		defer t.x.mu.Unlock()
		if _, waits := t.x.waiters[t]; waits { // later calls must not wait again
			delete(t.x.waiters, t)
			close(t.done)
		}
	}
}

// heardLocked ends the waiting for a peer: it has got all notices up to this number.
func (x *Exchange) heardLocked(p *peer, number uint64) {
	p.confirmations.end(number)
	for t := range x.waiters {
		if want, ok := t.left[p]; !ok || want > number {
			continue
		}
		delete(t.left, p)
		if len(t.left) == 0 {
			delete(x.waiters, t)
			close(t.done)
		}
	}
}
