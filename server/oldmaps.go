package server

import (
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/routing/oldmap"
	"github.com/rondokv/rondo/server/routing/redirect"
	"github.com/rondokv/rondo/server/routing/topology"
)

// ledgerWait is how long a command waits for the ledgers of the other primaries.
const ledgerWait = time.Second

// ledgerSources is how many ledgers a starting node copies. One could be of another starting node.
const ledgerSources = 3

// announceWait is how long the first map of an address waits until the disk and the other nodes have its record.
const announceWait = 200 * time.Millisecond

// oldMaps connects this node's ledger of slot maps with its disk, and with the ledgers of the other nodes. Any goroutine may use it.
type oldMaps struct {
	ledger  oldmap.Ledger
	node    peers
	state   SavedState // may be nil
	log     *slog.Logger
	history func() *redirect.History
	nanos   func() int64
	urgent  chan chan struct{} // asks run for a round, after which run closes the element

	// Only run uses the following fields.
	copied  bool   // another node has answered the request for its ledger
	saved   uint64 // the version of the addresses on the disk
	failing bool   // the last save has failed, and was logged
}

func newOldMaps(o *Options, history func() *redirect.History, nanos func() int64) *oldMaps {
	m := &oldMaps{node: o.Node, state: o.MapClients, log: o.Logger, history: history, nanos: nanos, urgent: make(chan chan struct{})}
	m.load()
	o.Node.SlotMaps().Attend(m.answer)
	return m
}

func (m *oldMaps) load() {
	if m.state == nil {
		return
	}
	addresses, err := m.state.Load()
	if err != nil { // the other nodes have them too
		m.log.Warn("the addresses of cluster clients cannot be read", "error", err)
	}
	m.ledger.Merge(addresses)
	_, m.saved = m.ledger.Addresses(0)
}

// run saves and shares the ledger's news until stop is closed.
func (m *oldMaps) run(stop <-chan struct{}) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-stop:
			m.save()
			return
		case <-tick.C:
			m.save()
			m.share()
		case done := <-m.urgent:
			m.save()
			m.share()
			close(done)
		}
	}
}

// announce waits for a round of run, but not for a slow disk or node.
func (m *oldMaps) announce() {
	done, late := make(chan struct{}), time.NewTimer(announceWait)
	defer late.Stop()
	select {
	case m.urgent <- done:
	case <-late.C:
		return
	}
	select {
	case <-done:
	case <-late.C:
	}
}

// save stores which addresses have fetched a map. Otherwise a restart of all nodes would turn their clients into plain clients.
func (m *oldMaps) save() {
	if m.state == nil {
		return
	}
	addresses, version := m.ledger.Addresses(m.saved)
	if addresses == nil {
		return
	}
	err := m.state.Save(addresses)
	if err == nil {
		m.saved = version
	} else if !m.failing {
		m.log.Warn("the addresses of cluster clients cannot be saved", "error", err)
	}
	m.failing = err != nil
}

func (m *oldMaps) answer(question []byte) []byte {
	return m.ledger.Answer(question, m.history(), time.Duration(m.nanos()))
}

// share exchanges the ledger's records with the other nodes, so that they outlive this process.
func (m *oldMaps) share() {
	if m.copied && !m.ledger.HasNews() {
		return
	}
	t := m.history().Map
	others := t.Nodes(func(o *topology.Member) bool { return !o.Failed && o.ID != t.Self })
	if len(others) == 0 {
		return
	}
	if !m.copied {
		rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
		for _, answer := range m.node.SlotMaps().Ask(others[:min(len(others), ledgerSources)], oldmap.RequestCopy(), ledgerWait) {
			m.ledger.Merge(answer)
			m.copied = m.copied || len(answer) > 0
		}
	}
	if news := m.ledger.TakeNews(); news != nil {
		m.node.SlotMaps().Ask(others, news, ledgerWait)
	}
}

// judge asks all primaries about a client that is at this node.
func (m *oldMaps) judge(q oldmap.Question, c oldmap.Caution, nowMillis int64) oldmap.Verdict {
	t, question := m.history().For(q.Local).Map, q.Encode()
	m.ledger.Visit(q.Host, t, nowMillis)
	self, primaries := t.Members[t.SelfIndex].Node, oldmap.Primaries(t)
	others := slices.DeleteFunc(slices.Clone(primaries), func(id object.NodeID) bool { return id == self })
	answers := m.node.SlotMaps().Ask(others, question, ledgerWait)
	answers[self] = m.answer(question)
	v := oldmap.Judge(primaries, answers, c)
	v.Plain = !v.HasMap && !m.ledger.HasMap(q.Host)
	return v
}

// host returns the client's IP address.
func (s *session) host() string {
	host, _, _ := net.SplitHostPort(s.addr) // empty for a connection without an address
	return host
}

func (s *session) mapQuestion() oldmap.Question {
	return oldmap.Question{Host: s.host(), Local: s.exec.SlotMap(s.exec.Topology) != s.exec.Topology}
}

// agreedMap returns the verdict on the client's slot map that all nodes reach. It is for results that the client adds up.
func (s *session) agreedMap(c oldmap.Caution) oldmap.Verdict {
	if s.mode != clusterMode {
		return oldmap.Verdict{}
	}
	return s.srv.oldMaps.judge(s.mapQuestion(), c, s.srv.node.NowMillis())
}

// presumedMap is agreedMap, but trusts a connection that has fetched the present map. It is for commands in which nodes may overlap.
func (s *session) presumedMap(c oldmap.Caution) keyspace.ClientMap {
	if s.fetchedMap == s.exec.Topology.Version {
		return keyspace.ClientMap{}
	}
	return s.agreedMap(c).ClientMap
}

// scanCaution spares a connection the duplicates of SCAN if it is newer than all primaries.
func (s *session) scanCaution() oldmap.Caution {
	if len(oldmap.PromotedAfter(s.srv.history(), s.ledgerEntry.Version())) == 0 {
		return oldmap.UntilFound
	}
	return oldmap.UntilListed
}

// recordMap records that the client has fetched a map. A connection that has selected another database than 0 is of a tool, and leaves the
// other clients at its address plain.
func (s *session) recordMap(t *topology.Topology) {
	if s.plain {
		return
	}
	m, q, now := s.srv.oldMaps, s.mapQuestion(), s.srv.node.NowMillis()
	first := m.ledger.HandOut(q, t, now)
	if next := nextHost(q.Host, t.Members[t.SelfIndex].Host); next != q.Host {
		q.Host = next
		first = m.ledger.HandOut(q, t, now) || first
	}
	if first {
		m.announce()
	}
}

// nextHost returns the IP address with which a client will follow a map. A client that has fetched the map over loopback is on this node's
// machine, so it will use the address that this node advertises.
func nextHost(client, advertised string) string {
	from, _ := netip.ParseAddr(client) // the zero address is no loopback address
	to, err := netip.ParseAddr(advertised)
	if err != nil || !from.IsLoopback() || to.IsLoopback() && from.Is4() == to.Is4() {
		return client
	}
	return to.String()
}

// recordVisit records that the client has found this node, because it sends a command on keys. A health check shows nothing.
func (s *session) recordVisit() {
	if !s.visited {
		s.visited = true
		s.srv.oldMaps.ledger.Visit(s.host(), s.exec.Topology, s.srv.node.NowMillis())
	}
}

// routeEvery is how often a connection records its commands for the slots of one primary.
const routeEvery = time.Second

// recordRoute records whose slot the client has sent here. If that is another primary, the client's map may lack it.
func (s *session) recordRoute(h *redirect.History, slot object.Slot) {
	primary, now := h.Map.Members[h.Map.Place(slot).Primary].Node, time.Duration(s.exec.Since)
	if last, ok := s.routes[primary]; ok && now-last < routeEvery {
		return
	}
	if s.routes == nil {
		s.routes = make(map[object.NodeID]time.Duration)
	}
	s.routes[primary] = now
	s.srv.oldMaps.ledger.Route(s.host(), primary, now)
}

// recordListing records that the client's map has this node, because the client lists its keys.
func (s *session) recordListing() {
	if m := s.srv.oldMaps; s.mode == clusterMode {
		m.ledger.List(s.host(), m.history(), time.Duration(m.nanos()))
	}
}
