package push

import (
	"maps"
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/routing/topology"
)

// topics is the length of an array that is indexed by pubsub.Topic.
const topics = 4

// Hub holds the subscriptions of this node's clients, and delivers published messages to them. Its methods may be
// called concurrently.
//
// A subscription is cluster-wide if its client uses the cluster as a single server. Such a client also receives the
// keyspace notifications of other nodes, and keeps its shard channels when their slots move.
type Hub struct {
	exchange *pubsub.Exchange
	pairs    pairs
	sorter   sorter

	mu    sync.RWMutex
	names [topics]map[string]*audience
}

// audience holds the subscribers of one channel or pattern.
type audience struct {
	topic       pubsub.Topic
	name        string
	clients     map[*Outbox]bool // true if the subscription is cluster-wide
	clusterWide int              // the number of cluster-wide subscriptions
	// The subscriptions that still get messages, although the other nodes are told that they have ended:
	leaving, leavingWide int
}

func (a *audience) interest() pubsub.Interest {
	return pubsub.Interest{Topic: a.topic, Name: a.name, Clients: len(a.clients) - a.leaving, Whole: a.clusterWide - a.leavingWide}
}

// NewHub returns a hub that reaches the other nodes through exchange, and receives their messages.
func NewHub(exchange *pubsub.Exchange) *Hub {
	h := &Hub{exchange: exchange}
	for t := range h.names {
		h.names[t] = make(map[string]*audience)
	}
	h.pairs.deliver = func(m *pubsub.Message) { h.deliverInOrder(m, false) }
	h.sorter.deliver = func(m *pubsub.Message, local bool) { h.deliver(m, local) }
	h.sorter.beginRound = exchange.BeginRound
	h.exchange.Attend(pubsub.User{
		Match:   func(pattern, name []byte) bool { return resp.Match(pattern, name, false) },
		Deliver: func(m *pubsub.Message) { h.receive(m, false) },
		Slot:    command.Slot,
		Missed:  h.closeSubscribers,
		Down:    h.pairs.flush,
	})
	return h
}

// Publish sends a message to its subscribers on all nodes. It returns their numbers on this node and on the other nodes.
// It adds these nodes to d, which may be nil.
func (h *Hub) Publish(m *pubsub.Message, d *pubsub.Delivery) (local, remote int) {
	return h.receive(m, true), h.exchange.PublishFor(d, m)
}

// Receivers returns what Publish would return, and sends nothing. remote counts only one other node, unless that is 0.
func (h *Hub) Receivers(m *pubsub.Message, node object.NodeID) (local, remote int) {
	return h.count(m), h.exchange.Receivers(m, node)
}

// count returns how many subscriptions at this node get a message that arrives from another node.
func (h *Hub) count(m *pubsub.Message) (n int) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	add := func(a *audience) {
		if m.Event {
			n += a.clusterWide
		} else {
			n += len(a.clients)
		}
	}
	if a := h.names[m.Topic][string(m.Name)]; a != nil {
		add(a)
	}
	for pattern, a := range h.names[pubsub.Pattern] {
		if m.Topic == pubsub.Channel && resp.Match([]byte(pattern), m.Name, false) {
			add(a)
		}
	}
	return n
}

// receive is deliverInOrder, except that it delivers only one of an original and its copy.
func (h *Hub) receive(m *pubsub.Message, local bool) (clients int) {
	if m.ID == 0 {
		return h.deliverInOrder(m, local)
	}
	wanted := h.count(m) > 0
	if m.Copy != pubsub.Original && !holdsPlace(m) {
		h.pairs.copy(new(*m), wanted) // without the clone, every message would be on the heap
		return 0
	}
	first := h.pairs.original(m.ID, wanted)
	if first {
		return h.deliverInOrder(m, local)
	}
	if m.Copy == pubsub.Original {
		h.sorter.replace(m, local)
	}
	return 0
}

// deliverInOrder is deliver, except that a message may wait for the messages of earlier writes.
func (h *Hub) deliverInOrder(m *pubsub.Message, local bool) (clients int) {
	if !h.sorter.mayHold(m) {
		return h.deliver(m, local)
	}
	clients = h.count(&pubsub.Message{Topic: m.Topic, Name: m.Name}) // of any port
	if clients > 0 {
		h.sorter.add(m, local)
	}
	return clients
}

// anySubscribers reports whether any client of the cluster may receive keyspace notifications.
func (h *Hub) anySubscribers() bool {
	h.mu.RLock()
	local := len(h.names[pubsub.Channel]) > 0 || len(h.names[pubsub.Pattern]) > 0
	h.mu.RUnlock()
	return local || h.exchange.Wanted()
}

// deliver queues a message for this node's subscribers, and returns their number. local is false for a message from
// another node.
func (h *Hub) deliver(m *pubsub.Message, local bool) (clients int) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	name, payload := resp.Bulk(m.Name), resp.Bulk(m.Payload)
	send := func(a *audience, p *frame) {
		all := subscribers{a.interest(), h.exchange}
		for o, clusterWide := range a.clients {
			if !m.Event || o.getsEvent(m, local, clusterWide, all) {
				o.putShared(p.bytes(o.Protocol()), len(a.clients))
				clients++
			}
		}
	}
	if a := h.names[m.Topic][string(m.Name)]; a != nil {
		word := "message"
		if m.Topic == pubsub.Shard {
			word = "smessage"
		}
		send(a, newFrame(resp.BulkString(word), name, payload))
	}
	if m.Topic != pubsub.Channel {
		return clients
	}
	for pattern, a := range h.names[pubsub.Pattern] {
		if resp.Match([]byte(pattern), m.Name, false) {
			send(a, newFrame(resp.BulkString("pmessage"), resp.BulkString(pattern), name, payload))
		}
	}
	return clients
}

// closeSubscribers disconnects the clients that have subscribed to any of some names, because they may have missed a message.
func (h *Hub) closeSubscribers(names []pubsub.Name) {
	clients := make(map[*Outbox]bool)
	h.mu.RLock()
	for _, n := range names {
		if a := h.names[n.Topic][n.Name]; a != nil {
			maps.Copy(clients, a.clients)
		}
	}
	if slices.Contains(names, pubsub.Name{}) {
		for _, audiences := range h.names {
			for _, a := range audiences {
				maps.Copy(clients, a.clients)
			}
		}
	}
	h.mu.RUnlock()
	for o := range clients {
		if !o.Ended() {
			o.conn.RecordClose(conn.MissedMessage, "may have missed a message of another node")
			o.Disconnect()
		}
	}
}

// Subscribe adds subscriptions. The client must get the reply only when the other nodes know of them, so that it receives every message
// that is published after the reply. The announcement may be nil. REQUIRES: o.Held, which keeps the messages behind the reply,
// and no departures.
func (h *Hub) Subscribe(o *Outbox, t pubsub.Topic, names [][]byte, clusterWide bool) (_ resp.Value, announcement *pubsub.Told) {
	var reply []byte
	h.mu.Lock()
	defer h.mu.Unlock()
	var changes []pubsub.Interest
	for _, n := range names {
		name := string(n)
		if _, has := o.names[t][name]; !has {
			o.names[t][name] = struct{}{}
			o.count[t].Add(1)
			o.nameBytes.Add(int64(len(name)))
			a := h.names[t][name]
			if a == nil {
				a = &audience{topic: t, name: name, clients: make(map[*Outbox]bool)}
				h.names[t][name] = a
			}
			a.clients[o] = clusterWide
			if clusterWide {
				a.clusterWide++
			}
			changes = append(changes, a.interest())
		}
		reply = appendConfirmation(reply, o, t, "subscribe", n)
	}
	return resp.Encoded(reply), h.announceLocked(changes)
}

// Unsubscribe begins the departure from some subscriptions, or from all of a kind if names is empty. The client gets their messages until
// EndDepartures, because other nodes count it until they have confirmed the announcement. The reply must follow these messages.
func (h *Hub) Unsubscribe(o *Outbox, t pubsub.Topic, names [][]byte) (_ resp.Value, announcement *pubsub.Told) {
	if len(names) == 0 {
		names = h.namesOf(o, t)
	}
	if len(names) == 0 {
		return resp.Encoded(appendConfirmation(nil, o, t, "unsubscribe", nil)), nil
	}
	var reply []byte
	h.mu.Lock()
	defer h.mu.Unlock()
	var changes []pubsub.Interest
	for _, n := range names {
		if a := h.leaveLocked(o, t, string(n)); a != nil {
			o.departures = append(o.departures, a)
			changes = append(changes, a.interest())
		}
		reply = appendConfirmation(reply, o, t, "unsubscribe", n)
	}
	return resp.Encoded(reply), h.announceLocked(changes)
}

// LeaveAll is Unsubscribe for all subscriptions of a client, without a reply.
func (h *Hub) LeaveAll(o *Outbox) (announcement *pubsub.Told) {
	if !o.Subscribed() {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	var changes []pubsub.Interest
	for t := range o.names {
		for name := range o.names[t] {
			a := h.leaveLocked(o, pubsub.Topic(t), name)
			o.departures = append(o.departures, a)
			changes = append(changes, a.interest())
		}
	}
	return h.announceLocked(changes)
}

// EndDepartures stops the messages of the subscriptions that a client has left.
func (h *Hub) EndDepartures(o *Outbox) {
	if len(o.departures) == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, a := range o.departures {
		h.removeLocked(o, a)
	}
	o.departures = nil
}

// UnsubscribeAll removes all subscriptions of a client at once.
func (h *Hub) UnsubscribeAll(o *Outbox) {
	h.LeaveAll(o)
	h.EndDepartures(o)
}

// leaveLocked takes a subscription out of the counts of its client and of the other nodes. It returns nil if the client does not have it.
func (h *Hub) leaveLocked(o *Outbox, t pubsub.Topic, name string) *audience {
	if _, has := o.names[t][name]; !has {
		return nil
	}
	delete(o.names[t], name)
	o.count[t].Add(-1)
	o.nameBytes.Add(-int64(len(name)))
	a := h.names[t][name]
	a.leaving++
	if a.clients[o] {
		a.leavingWide++
	}
	return a
}

// removeLocked removes a client from an audience that it has left.
func (h *Hub) removeLocked(o *Outbox, a *audience) {
	a.leaving--
	if a.clients[o] {
		a.clusterWide--
		a.leavingWide--
	}
	delete(a.clients, o)
	if len(a.clients) == 0 {
		delete(h.names[a.topic], a.name)
	}
}

func (h *Hub) announceLocked(changes []pubsub.Interest) *pubsub.Told {
	if len(changes) == 0 {
		return nil
	}
	return h.exchange.Tell(changes)
}

// namesOf returns the sorted channels or patterns to which a client has subscribed.
func (h *Hub) namesOf(o *Outbox, t pubsub.Topic) [][]byte {
	h.mu.RLock()
	defer h.mu.RUnlock()
	var all [][]byte
	for _, name := range slices.Sorted(maps.Keys(o.names[t])) {
		all = append(all, []byte(name))
	}
	return all
}

// AllAllowed reports whether allowed accepts every subscription of a client.
func (h *Hub) AllAllowed(o *Outbox, allowed func(name []byte, pattern bool) bool) bool {
	if !o.Subscribed() {
		return true
	}
	for t := range pubsub.Topic(topics) {
		for _, name := range h.namesOf(o, t) {
			if !allowed(name, t == pubsub.Pattern) {
				return false
			}
		}
	}
	return true
}

// Subscribers returns how many clients of this node have subscribed to a channel or pattern.
func (h *Hub) Subscribers(t pubsub.Topic, name []byte) int {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if a := h.names[t][string(name)]; a != nil {
		return len(a.clients)
	}
	return 0
}

// Count returns how many channels or patterns have subscribers on this node.
func (h *Hub) Count(t pubsub.Topic) int {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return len(h.names[t])
}

// list returns the sorted channels or patterns that have subscribers within a reach.
func (h *Hub) list(t pubsub.Topic, r Reach) []string {
	all := make(map[string]struct{})
	h.mu.RLock()
	for name := range h.names[t] {
		all[name] = struct{}{}
	}
	h.mu.RUnlock()
	add := func(name string) { all[name] = struct{}{} }
	if r.All {
		h.exchange.Each(t, add)
	}
	for _, node := range r.Nodes {
		h.exchange.EachAt(node, t, add)
	}
	return slices.Sorted(maps.Keys(all))
}

// DropMoved ends the subscriptions to shard channels whose slots have left this node, as a Redis Cluster does.
func (h *Hub) DropMoved(t *topology.Topology) {
	if t.Standalone() {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	var changes []pubsub.Interest
	for name, a := range h.names[pubsub.Shard] {
		if p := t.Place(command.Slot([]byte(name))); p.Local || p.Primary == t.SelfIndex {
			continue
		}
		for o, clusterWide := range a.clients {
			if clusterWide || h.leaveLocked(o, pubsub.Shard, name) == nil {
				continue
			}
			h.removeLocked(o, a)
			changes = append(changes, a.interest())
			o.Put(appendConfirmation(nil, o, pubsub.Shard, "unsubscribe", []byte(name)))
		}
	}
	h.announceLocked(changes)
}

// Lost returns the number of messages that this node has dropped for other nodes.
func (h *Hub) Lost() int64 { return h.exchange.Lost() }
