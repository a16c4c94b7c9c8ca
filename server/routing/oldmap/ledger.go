package oldmap

import (
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/routing/redirect"
	"github.com/rondokv/rondo/server/routing/topology"
)

const (
	// grace is how long any client may lack a new primary. go-redis and Redisson reload their maps within a minute.
	grace = 2 * time.Minute
	// maxHandouts limits the different sets of primaries. At the limit, the set that was handed out longest ago is dropped.
	maxHandouts = 64
	// maxHosts limits the addresses of clients. At the limit, the idlest of evictionSample random addresses is dropped.
	maxHosts       = 1 << 16
	evictionSample = 16
)

// handout is a slot map that a client has fetched.
type handout struct {
	primaries []object.NodeID // never changed
	local     bool            // it is the map of one datacenter
	at        int64
}

// host is what the clients at one IP address have done at this node.
type host struct {
	visited int64
	latest  handout
	// common are the primaries that were in every map, by handout.local. The slices are never changed.
	common map[bool][]object.NodeID
	listed listing
	routes map[object.NodeID]time.Duration // when it last sent this node a slot of each primary
}

// listing is a host's first KEYS or SCAN under one version of the map.
type listing struct {
	version uint64
	at      time.Duration
}

func (h *host) lastSeen() int64 { return max(h.visited, h.latest.at) }

// receive records a map that the host has fetched. The caller sets latest.
func (h *host) receive(next handout) {
	common := next.primaries
	if before, ok := h.common[next.local]; ok && !slices.Equal(before, common) {
		common = slices.DeleteFunc(slices.Clone(before), func(id object.NodeID) bool { return !slices.Contains(next.primaries, id) })
	}
	if h.common == nil {
		h.common = make(map[bool][]object.NodeID)
	}
	h.common[next.local] = common
}

// lacked returns the members that some map of the host has lacked.
func (h *host) lacked(t *topology.Topology, local bool) (nodes []object.NodeID) {
	common, fetched := h.common[local]
	for _, m := range t.Members {
		if fetched && !slices.Contains(common, m.Node) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// Ledger records the slot maps that clients have fetched, and how they have used one node.
// Its zero value is ready, and any goroutine may use it.
type Ledger struct {
	mu       sync.Mutex
	handouts []handout // the latest for each set of primaries, oldest first
	hosts    map[string]*host
	open     connections
	news     map[string]bool // the addresses whose latest map the other nodes lack
}

// Track records that a connection has opened, or has fetched a map, while the node's map has this version.
func (l *Ledger) Track(c *Connection, address string, version uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open == nil {
		l.open = make(connections)
	}
	l.open.remove(*c)
	*c = Connection{host: address, version: version, open: true}
	l.open.add(*c)
}

// Release records that a connection has closed.
func (l *Ledger) Release(c *Connection) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open.remove(*c)
	*c = Connection{}
}

// HandOut records that a client has fetched a map.
func (l *Ledger) HandOut(to Question, t *topology.Topology, nowMillis int64) {
	next := handout{Primaries(t), to.Local, nowMillis}
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.handouts, func(h handout) bool { return h.local == next.local && slices.Equal(h.primaries, next.primaries) })
	if i >= 0 {
		next.primaries = l.handouts[i].primaries // all hosts share one copy
		l.handouts = slices.Delete(l.handouts, i, i+1)
	} else if len(l.handouts) == maxHandouts {
		l.handouts = slices.Delete(l.handouts, 0, 1)
	}
	l.handouts = append(l.handouts, next)
	client := l.hostLocked(to.Host)
	if client.latest.local != next.local || !slices.Equal(client.latest.primaries, next.primaries) {
		l.news[to.Host] = true
	}
	client.receive(next)
	client.latest = next
}

// Route records that a client has sent this node a command for a primary's slot. now is on the clock of Answer.
func (l *Ledger) Route(address string, primary object.NodeID, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	client := l.hostLocked(address)
	if client.routes == nil {
		client.routes = make(map[object.NodeID]time.Duration)
	}
	client.routes[primary] = now
}

// Visit records that a client has come to this node. That shows nothing about its map unless the node is a primary.
func (l *Ledger) Visit(address string, t *topology.Topology, nowMillis int64) {
	if t.Standalone() || len(t.Members[t.SelfIndex].Slots) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hostLocked(address).visited = nowMillis
}

// List records that a client lists the keys of this node. now is on the clock of h.
func (l *Ledger) List(address string, h *redirect.History, now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	client := l.hostLocked(address)
	if client.listed.version != h.Map.Version {
		client.listed = listing{h.Map.Version, now}
	}
}

func (l *Ledger) hostLocked(address string) *host {
	if h := l.hosts[address]; h != nil {
		return h
	}
	if l.hosts == nil {
		l.hosts, l.news = make(map[string]*host), make(map[string]bool)
	}
	if len(l.hosts) == maxHosts {
		l.evictLocked()
	}
	l.hosts[address] = new(host)
	return l.hosts[address]
}

// evictLocked drops an address that has been idle for long.
func (l *Ledger) evictLocked() {
	victim, sampled := "", 0
	for address, client := range l.hosts {
		if sampled == 0 || client.lastSeen() < l.hosts[victim].lastSeen() {
			victim = address
		}
		sampled++
		if sampled == evictionSample {
			break
		}
	}
	delete(l.hosts, victim)
	delete(l.news, victim)
}

// Answer returns this node's answer to an encoded Question, to RequestCopy, or to the news of another ledger. now is on the clock of h.
func (l *Ledger) Answer(message []byte, h *redirect.History, now time.Duration) []byte {
	switch {
	case isKind(message, kindRecords):
		l.Merge(message)
		return nil
	case isKind(message, kindRequest):
		return l.copy()
	}
	return l.report(decodeQuestion(message), h, now).encode()
}

func (l *Ledger) report(q Question, h *redirect.History, now time.Duration) report {
	h = h.For(q.Local)
	l.mu.Lock()
	defer l.mu.Unlock()
	r := report{promoted: PromotedAfter(h, l.open.oldest(q.Host, h.Map.Version))}
	if client := l.hosts[q.Host]; client != nil {
		r.visited, r.lacked = client.visited, client.lacked(h.Map, q.Local)
		r.listed = client.listed.version == h.Map.Version && now-client.listed.at >= grace // the verdict must outlast the first listing
		if client.latest.local == q.Local {
			r.fetched, r.primaries = client.latest.at, client.latest.primaries
		}
		for node, at := range client.routes {
			if now-at < grace {
				r.routed = append(r.routed, node)
			}
		}
	}
	for i, m := range h.Map.Members {
		if len(m.Slots) > 0 && !h.PromotedWithin(i, grace, now) { // a member without slots may be a primary for the asking node already
			continue
		}
		for _, old := range slices.Backward(l.handouts) {
			if old.local == q.Local && !slices.Contains(old.primaries, m.Node) {
				r.omissions = append(r.omissions, omission{m.Node, old.at})
				break
			}
		}
	}
	return r
}

// PromotedAfter returns the primaries that got their first slot after a version of the map.
func PromotedAfter(h *redirect.History, version uint64) (nodes []object.NodeID) {
	for i, m := range h.Map.Members {
		if len(m.Slots) > 0 && !h.PrimarySince(i, version) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// Primaries returns the nodes that have slots, in ascending order.
func Primaries(t *topology.Topology) (nodes []object.NodeID) {
	for _, m := range t.Primaries() {
		nodes = append(nodes, m.Node)
	}
	slices.Sort(nodes)
	return nodes
}
