package server

import (
	"math/rand/v2"
	"net"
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

// oldMaps connects this node's ledger of slot maps with the ledgers of the other nodes. Any goroutine may use it.
type oldMaps struct {
	ledger  oldmap.Ledger
	node    peers
	history func() *redirect.History
	nanos   func() int64
	copied  bool // another node has answered the request for its ledger. Only share uses it
}

func newOldMaps(node peers, history func() *redirect.History, nanos func() int64) *oldMaps {
	m := &oldMaps{node: node, history: history, nanos: nanos}
	node.SlotMaps().Attend(m.answer)
	return m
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
	return oldmap.Judge(primaries, answers, c)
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

// recordMap records that the client has fetched a map. A connection that has selected another database than 0 is of a tool, which
// only looks for the nodes and does not follow the map.
func (s *session) recordMap(t *topology.Topology, asText bool) {
	if s.plain {
		return
	}
	// People read CLUSTER NODES, and must not end the redirection of plain clients. Libraries that fail at MOVED fetch another form.
	if !asText || s.attrs.library() != "" {
		s.srv.history().HandOut(t)
	}
	s.srv.oldMaps.ledger.HandOut(s.mapQuestion(), t, s.srv.node.NowMillis())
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

// recordListed records that a listing has returned a key. An application may then use the key at this node.
func (s *session) recordListed(name []byte) {
	if s.mode == clusterMode {
		s.history().List(s.srv.opt.Layout.Slot(object.KeyRef{DB: s.db, Name: name}), time.Duration(s.exec.Since))
	}
}

// recordListing records that the client's map has this node, because the client lists its keys.
func (s *session) recordListing() {
	if m := s.srv.oldMaps; s.mode == clusterMode {
		m.ledger.List(s.host(), m.history(), time.Duration(m.nanos()))
	}
}
