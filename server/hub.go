package server

import (
	"maps"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/topology"
)

// hub knows what the clients of this node have subscribed to, and delivers messages to them.
type hub struct {
	srv      *Server
	exchange *pubsub.Exchange // with the other nodes
	pushers  []*pusher

	mu    sync.RWMutex
	names [4]map[string]*audience // by topic
}

// audience are the subscribers of one name.
type audience struct {
	clients map[*outbox]bool // true: the client sees the ring as a single server
	whole   int              // number of these
}

func newHub(s *Server) *hub {
	h := &hub{srv: s, exchange: s.node.PubSub()}
	for t := range h.names {
		h.names[t] = make(map[string]*audience)
	}
	for range min(runtime.GOMAXPROCS(0), 16) {
		h.pushers = append(h.pushers, &pusher{wake: make(chan struct{}, 1)})
	}
	h.exchange.Attend(pubsub.User{
		Match:   func(pattern, name []byte) bool { return resp.Match(pattern, name, false) },
		Deliver: func(m *pubsub.Message) { h.deliver(m, false) },
	})
	return h
}

func (h *hub) pusherOf(session int64) *pusher {
	return h.pushers[uint64(session)%uint64(len(h.pushers))]
}

// start starts the hub's goroutines. They end when all connections have.
func (h *hub) start() {
	for _, p := range h.pushers {
		h.srv.loops.Go(func() { p.run(h.srv.drained) })
	}
	h.srv.loops.Go(h.watchSlots)
}

// publish sends a message to all subscribers of the ring. It returns how many clients of this node and of the others get it.
func (h *hub) publish(m *pubsub.Message) (own, others int) {
	return h.deliver(m, true), h.exchange.Publish(m)
}

// wanted reports whether anybody may want events: whether there are subscribers at all.
func (h *hub) wanted() bool {
	h.mu.RLock()
	own := len(h.names[pubsub.Channel]) > 0 || len(h.names[pubsub.Pattern]) > 0
	h.mu.RUnlock()
	return own || h.exchange.Wanted()
}

// deliver puts a message into the boxes of this node's subscribers, and returns their number. Events of other nodes are only for clients that
// see the whole ring.
func (h *hub) deliver(m *pubsub.Message, own bool) (clients int) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	send := func(a *audience, p *parcel) {
		for o, whole := range a.clients {
			if own || whole || !m.Event {
				o.put(p.bytes(int(o.s.shownRES.Load())))
				clients++
			}
		}
	}
	if a := h.names[m.Topic][string(m.Name)]; a != nil {
		word := "message"
		if m.Topic == pubsub.Shard {
			word = "smessage"
		}
		send(a, newParcel(resp.BulkString(word), resp.Bulk(m.Name), resp.Bulk(m.Payload)))
	}
	if m.Topic != pubsub.Channel {
		return clients
	}
	for pattern, a := range h.names[pubsub.Pattern] {
		if resp.Match([]byte(pattern), m.Name, false) {
			send(a, newParcel(resp.BulkString("pmessage"), resp.BulkString(pattern), resp.Bulk(m.Name), resp.Bulk(m.Payload)))
		}
	}
	return clients
}

// parcel is a push that is encoded once for each version of the protocol.
type parcel struct {
	push    resp.Value
	encoded [2][]byte
}

func newParcel(words ...resp.Value) *parcel { return &parcel{push: resp.Push(words...)} }

func (p *parcel) bytes(proto int) []byte {
	b := &p.encoded[proto-2]
	if *b == nil {
		*b = p.push.AppendTo(make([]byte, 0, weight(&p.push)), proto)
	}
	return *b
}

// subscribe adds names to what a client has subscribed to, and calls note after each. The client gets no message of them before it lets go of
// its turn. REQUIRES: the session has the turn.
func (h *hub) subscribe(o *outbox, t pubsub.Topic, names [][]byte, whole bool, note func(name []byte)) *pubsub.Told {
	h.mu.Lock()
	defer h.mu.Unlock()
	var changes []pubsub.Interest
	for _, n := range names {
		name := string(n)
		if _, has := o.names[t][name]; !has {
			o.names[t][name] = struct{}{}
			o.count[t].Add(1)
			a := h.names[t][name]
			if a == nil {
				a = &audience{clients: make(map[*outbox]bool)}
				h.names[t][name] = a
			}
			a.clients[o] = whole
			if whole {
				a.whole++
			}
			changes = append(changes, pubsub.Interest{Topic: t, Name: name, Clients: len(a.clients), Whole: a.whole})
		}
		note(n)
	}
	return h.tellLocked(changes)
}

// unsubscribe removes names from what a client has subscribed to, and calls note after each.
func (h *hub) unsubscribe(o *outbox, t pubsub.Topic, names [][]byte, note func(name []byte)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var changes []pubsub.Interest
	for _, n := range names {
		changes = h.removeLocked(changes, o, t, string(n))
		note(n)
	}
	h.tellLocked(changes)
}

// removeLocked removes one subscription, if the client has it, and appends the change for the other nodes.
func (h *hub) removeLocked(changes []pubsub.Interest, o *outbox, t pubsub.Topic, name string) []pubsub.Interest {
	if _, has := o.names[t][name]; !has {
		return changes
	}
	delete(o.names[t], name)
	o.count[t].Add(-1)
	a := h.names[t][name]
	if a.clients[o] {
		a.whole--
	}
	delete(a.clients, o)
	if len(a.clients) == 0 {
		delete(h.names[t], name)
	}
	return append(changes, pubsub.Interest{Topic: t, Name: name, Clients: len(a.clients), Whole: a.whole})
}

func (h *hub) tellLocked(changes []pubsub.Interest) *pubsub.Told {
	if len(changes) == 0 {
		return nil
	}
	return h.exchange.Tell(changes)
}

// namesOf returns what a client has subscribed to, in order.
func (h *hub) namesOf(o *outbox, t pubsub.Topic) [][]byte {
	h.mu.RLock()
	defer h.mu.RUnlock()
	var all [][]byte
	for _, name := range slices.Sorted(maps.Keys(o.names[t])) {
		all = append(all, []byte(name))
	}
	return all
}

// leave removes all subscriptions of a client.
func (h *hub) leave(o *outbox) {
	if !o.s.listening() {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	var changes []pubsub.Interest
	for t := range o.names {
		for name := range o.names[t] {
			changes = h.removeLocked(changes, o, pubsub.Topic(t), name)
		}
	}
	h.tellLocked(changes)
}

// clients returns how many clients have subscribed to a name, and active how many names there are.
func (h *hub) clients(t pubsub.Topic, name []byte) int {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if a := h.names[t][string(name)]; a != nil {
		return len(a.clients)
	}
	return 0
}

func (h *hub) active(t pubsub.Topic) int {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return len(h.names[t])
}

// list returns the names of a topic that have subscribers, in order; with whole those of other nodes too.
func (h *hub) list(t pubsub.Topic, whole bool) []string {
	all := make(map[string]struct{})
	h.mu.RLock()
	for name := range h.names[t] {
		all[name] = struct{}{}
	}
	h.mu.RUnlock()
	if whole {
		h.exchange.Each(t, func(name string) { all[name] = struct{}{} })
	}
	return slices.Sorted(maps.Keys(all))
}

// watchSlots ends subscriptions to shard channels whose slot has moved to other nodes, as a Redis Cluster does.
func (h *hub) watchSlots() {
	version := uint64(0)
	h.srv.every(time.Second, func() {
		if now := h.srv.topology(); now.Version != version {
			version = now.Version
			h.dropMoved(now)
		}
	})
}

func (h *hub) dropMoved(t *topology.Topology) {
	if t.Standalone() {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	var changes []pubsub.Interest
	for name, a := range h.names[pubsub.Shard] {
		if t.Place(command.Slot([]byte(name))).Local {
			continue
		}
		for o, whole := range a.clients {
			if whole {
				continue
			}
			changes = h.removeLocked(changes, o, pubsub.Shard, name)
			left := int64(o.count[pubsub.Shard].Load())
			o.put(appendSubscription(nil, int(o.s.shownRES.Load()), "sunsubscribe", []byte(name), left))
		}
	}
	h.tellLocked(changes)
}
