package peer

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/rollback"
	"github.com/rondokv/rondo/engine/object"
)

// detectorGuard is a Guard over a detector whose records are saved at once.
type detectorGuard struct {
	mu sync.Mutex
	d  *rollback.Detector
}

func guardAt(own, required object.HLC) *detectorGuard {
	stored := rollback.Record{Node: 1, Own: rollback.Checkpoint{Epoch: 1, Time: own}, Required: rollback.Checkpoint{Epoch: 1, Time: required}}
	return &detectorGuard{d: rollback.New(rollback.Options{Node: 1, Stored: stored})}
}

func (g *detectorGuard) Status(object.NodeID) rollback.Status {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.d.Status()
}

func (g *detectorGuard) Admit(_ object.NodeID, s rollback.Status) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.d.Hear(s)
	return g.d.Admits(s)
}

func (g *detectorGuard) rolledBack() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.d.RolledBack()
}

// guardedPair starts nodes 1 and 2 in memory. Each node that is named in dials has the other one as its peer.
func guardedPair(t *testing.T, guards [2]Guard, dials ...object.NodeID) (nodes [2]*node) {
	t.Helper()
	net := newNetwork()
	for i := range nodes {
		id := object.NodeID(i + 1)
		nodes[i] = newNode(t, Options{Self: id, Cluster: ours, Listener: net.listen(id), Dial: net.dialer(id), Guard: guards[i]})
	}
	for _, id := range dials {
		nodes[id-1].links.SetPeers([]Peer{{ID: 3 - id, Addr: address(3 - id)}})
	}
	return nodes
}

func idle(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestOldCopyGetsNoLink(t *testing.T) {
	for name, dials := range map[string][]object.NodeID{"both dial": {1, 2}, "only the old copy dials": {2}, "the old copy knows no peer": {1}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				current, old := guardAt(200, 200), guardAt(100, 100)
				nodes := guardedPair(t, [2]Guard{current, old}, dials...)
				idle(5 * time.Second)
				if nodes[1].links.Send(1, request(1, 0, 10)) || nodes[0].take() != "[]" || nodes[1].take() != "[]" {
					t.Error("the old copy has a connection")
				}
				if !old.rolledBack() || current.rolledBack() {
					t.Errorf("rolled back: the old copy %t, the current node %t", old.rolledBack(), current.rolledBack())
				}
			})
		})
	}
}

// strangerGuard is the Guard of a node whose ring lacks its peer.
type strangerGuard struct{ Guard }

func (strangerGuard) Status(object.NodeID) rollback.Status { return rollback.Status{} }

// A member that has joined since the copy was made gets no status, and welcomes the old copy. So the old copy itself must hang up.
func TestOldCopyHangsUpOnANewMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := guardAt(100, 100)
		nodes := guardedPair(t, [2]Guard{guardAt(200, 200), strangerGuard{old}})
		nodes[0].links.SetPeers([]Peer{{ID: 2, Addr: address(3)}}) // nobody listens there, so only the welcome can notify the old copy
		nodes[1].links.SetPeers([]Peer{{ID: 1, Addr: address(1)}})
		idle(5 * time.Second)
		if sent := nodes[1].links.Send(1, request(1, 0, 10)); sent || !old.rolledBack() {
			t.Errorf("the old copy can send: %t, is found rolled back: %t", sent, old.rolledBack())
		}
	})
}

func TestPingsSpreadTheRequiredCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := guardAt(300, 100), guardAt(300, 100)
		nodes := guardedPair(t, [2]Guard{a, b}, 1, 2)
		nodes[0].await(t, "up", nodes[0].has("up 2"))
		purged := rollback.Checkpoint{Epoch: 1, Time: 300}
		a.Admit(3, rollback.Status{Own: purged, Latest: purged})
		idle(5 * time.Second)
		if got := b.Status(1).Latest; got != purged {
			t.Errorf("the peer knows %v", got)
		}
	})
}

// A version without checkpoints sends no status. It is refused for its version, and not as an old copy.
func TestHelloWithoutStatus(t *testing.T) {
	l := listen(t)
	n := newNode(t, Options{Self: 1, Cluster: ours, Listener: l, Guard: guardAt(200, 200)})
	n.links.SetPeers([]Peer{{ID: 2, Addr: "127.0.0.1:1"}})
	say := func(change func(*hello)) (welcome, error) {
		conn, err := dialTCP(t.Context(), l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return greet(t, conn, change)
	}
	w, err := say(func(h *hello) { h.able = ableAll &^ ableStatus })
	if refused := (*RefusedError)(nil); !errors.As(err, &refused) || refused.Reason != RefusedVersion || w.status != (rollback.Status{}) {
		t.Errorf("without a status: %+v, %v", w, err)
	}
	old := guardAt(100, 100).Status(1)
	w, err = say(func(h *hello) { h.able, h.status = ableAll, old })
	if refused := (*RefusedError)(nil); !errors.As(err, &refused) || refused.Reason != RefusedRollback || w.status.Latest.Time != 200 {
		t.Errorf("with an old status: %+v, %v", w, err)
	}
}
