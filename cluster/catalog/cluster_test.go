package catalog

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
)

var errLost = errors.New("lost")

// network is a cluster of catalogs without background repair.
type network struct {
	t     *testing.T
	nodes map[ring.NodeID]*member
	doc   *ring.Document
	ring  *ring.Ring

	mu sync.Mutex
	// lose decides whether a message, or its answer, is lost; nil: none is.
	lose func(from, to ring.NodeID, message []byte) bool
}

type member struct {
	*Catalog
	*Replicator
	net      *network
	id       ring.NodeID
	disk     []byte
	diskErr  error
	granted  Stamp
	clock    int64
	side     int // members of different sides cannot reach each other
	received int // bytes
}

// newNetwork founds a ring of the nodes 1 to size.
func newNetwork(t *testing.T, size int) *network {
	t.Helper()
	n := &network{t: t, nodes: map[ring.NodeID]*member{}}
	f := ring.Founding{Cluster: strings.Repeat("ab", 16), Name: "test", Replicas: 3, Slots: 1024}
	for id := range ring.NodeID(size) {
		f.Members = append(f.Members, n.add(id+1))
	}
	n.adopt(ring.Found(f))
	return n
}

func (n *network) add(id ring.NodeID) ring.Member {
	n.nodes[id] = &member{net: n, id: id}
	n.nodes[id].restart()
	return ring.Member{Node: ring.Node{ID: id, Weight: 1}}
}

func (n *network) adopt(d *ring.Document, err error) {
	n.t.Helper()
	if err == nil {
		n.doc = d
		n.ring, err = d.Ring()
	}
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *network) propose(o ring.PlanOptions, changes ...ring.Change) {
	n.t.Helper()
	p, err := n.doc.Propose(changes, o)
	if err != nil {
		n.t.Fatal(err)
	}
	n.adopt(p.Next, nil)
}

// finishMoves goes through the stages of a plan. Leaving members stay.
func (n *network) finishMoves() {
	for n.doc.Stage != ring.Stable {
		next, _ := ring.Next(n.doc, func(ring.NodeID) ring.Known {
			return ring.Known{Alive: true, Adopted: n.doc.Epoch, Copied: n.doc.Epoch}
		})
		n.adopt(next, nil)
	}
}

// split cuts the given members off from the others; without members it joins all.
func (n *network) split(ids ...ring.NodeID) {
	for _, m := range n.nodes {
		m.side = 0
	}
	for _, id := range ids {
		n.nodes[id].side = 1
	}
}

func (m *member) restart() {
	m.Catalog = New(Options{
		Now:         func() time.Time { return time.Unix(0, m.clock) },
		Granted:     m.granted,
		SaveGranted: func(s Stamp) error { m.granted = s; return nil },
		Save: func(stored []byte) error {
			if m.diskErr == nil {
				m.disk = stored
			}
			return m.diskErr
		},
	})
	if err := m.Load(m.disk); err != nil {
		m.net.t.Fatal(err)
	}
	m.Replicator = m.Replicate(m.id, link{m})
}

func (m *member) edit(e Edit) error {
	return m.Change(Libraries, func(*Snapshot) (Edit, error) { return e, nil })
}

func (m *member) mustEdit(e Edit) {
	m.net.t.Helper()
	if err := m.edit(e); err != nil {
		m.net.t.Fatal(err)
	}
}

func (m *member) String() string { return fmt.Sprint(maps.Collect(m.Snapshot().All(Libraries))) }

func (m *member) want(records string) {
	m.net.t.Helper()
	if got := m.String(); got != "map["+records+"]" {
		m.net.t.Errorf("node %d has %s, want %s", m.id, got, records)
	}
}

func put(name, value string) Edit { return Edit{Put: map[string]string{name: value}} }

// link implements Cluster.
type link struct{ from *member }

func (l link) Ring() *ring.Ring          { return l.from.net.ring }
func (l link) Alive(id ring.NodeID) bool { return l.from.net.nodes[id].side == l.from.side }
func (l link) Settled()                  {}

func (l link) Ask(to ring.NodeID, message []byte, _ time.Duration) ([]byte, error) {
	if !l.deliver(l.from.id, to, message) {
		return nil, errLost
	}
	answer := l.from.net.nodes[to].Answer(message)
	if !l.deliver(to, l.from.id, answer) {
		return nil, errLost
	}
	return answer, nil
}

func (l link) deliver(from, to ring.NodeID, message []byte) bool {
	n := l.from.net
	n.mu.Lock()
	defer n.mu.Unlock()
	n.nodes[to].received += len(message)
	return n.lose == nil || !n.lose(from, to, message)
}

func putEverywhere(m *member, value string) error {
	return m.ChangeEverywhere(func(seen *Snapshot) (Edits, error) {
		edits := Edits{}
		edits.Put(seen, Settings, "s", value)
		edits.Put(seen, Users, "u", value)
		return edits, nil
	})
}

func TestChangeEverywhere(t *testing.T) { synctest.Test(t, testChangeEverywhere) }

func testChangeEverywhere(t *testing.T) {
	n := newNetwork(t, 3)
	var applied []string
	n.nodes[3].Watch(func(s *Snapshot) {
		setting, _ := s.Get(Settings, "s")
		user, _ := s.Get(Users, "u")
		applied = append(applied, setting+user)
	})
	if err := putEverywhere(n.nodes[1], "a"); err != nil || fmt.Sprint(applied) != "[ aa]" {
		t.Fatalf("%v; node 3 has applied %q", err, applied)
	}

	rounds, before := n.nodes[2].begun.Load(), n.nodes[2].Snapshot()
	if err := putEverywhere(n.nodes[2], "a"); err != nil || n.nodes[2].Snapshot() != before || n.nodes[2].begun.Load() != rounds+1 {
		t.Errorf("the present value took a write or a second round: %v", err)
	}

	n.nodes[3].diskErr = errLost
	for range 2 { // the second time nothing is left to write at node 1
		var short *QuorumError
		if err := putEverywhere(n.nodes[1], "b"); !errors.As(err, &short) || !short.Stored || len(applied) != 2 {
			t.Errorf("with a member that cannot store: %v; it has applied %q", err, applied)
		}
	}
}

func TestInformedNeedsAMajority(t *testing.T) { synctest.Test(t, testInformedNeedsAMajority) }

func testInformedNeedsAMajority(t *testing.T) {
	n := newNetwork(t, 5)
	n.split(1, 2)
	if n.nodes[1].Refresh(); n.nodes[1].Informed() {
		t.Error("informed by two of five")
	}
	n.split(1, 2, 3)
	if n.nodes[1].Refresh(); !n.nodes[1].Informed() {
		t.Error("not informed by three of five")
	}
}
