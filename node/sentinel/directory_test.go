package sentinel

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/node/sentinel/choice"
)

// datacenter is a simulation of directories. Node i has the id i+1.
type datacenter []*simulatedNode

type simulatedNode struct {
	*Directory
	all         *datacenter
	self        Member // Reachable is false while it is paused
	condition   choice.Condition
	connections int
	lossy       bool // its questions are lost
}

func (n *simulatedNode) Ask(to object.NodeID, _ ask.Question, body []byte, _ time.Duration) ([]byte, error) {
	if n.lossy {
		return nil, ask.ErrNoAnswer
	}
	return (*n.all)[to-1].answer(n.self.ID, body)
}

func (n *simulatedNode) restart() {
	n.self.Incarnation++
	n.Directory = NewDirectory(n.self.ID, n.self.Incarnation)
	n.asker = n
}

func (n *simulatedNode) step() {
	if !n.self.Reachable {
		return
	}
	s := Status{Condition: n.condition, connections: n.connections}
	for _, other := range *n.all {
		if other != n {
			s.Members = append(s.Members, other.self)
		}
	}
	n.update(choice.Node{ID: n.self.ID}, s)
	n.sending.Wait()
}

func newDatacenter(size int) (dc datacenter) {
	for i := range size {
		n := &simulatedNode{all: &dc, self: Member{ID: object.NodeID(i + 1), Reachable: true}, condition: choice.Serving}
		n.restart()
		dc = append(dc, n)
	}
	dc.settle()
	return dc
}

func (dc datacenter) settle() {
	for range 4 {
		for _, n := range dc {
			n.step()
		}
	}
}

// answers returns the node of each of 30 clients, on which all Sentinels must agree.
func (dc datacenter) answers(t *testing.T) (nodes [30]object.NodeID) {
	t.Helper()
	dc.settle()
	for _, n := range dc {
		if !n.self.Reachable || n.condition == choice.Unavailable {
			continue
		}
		for c, agreed := range nodes {
			a := n.assign(choice.Client(c))
			if a == nil || agreed != 0 && a.master.ID != agreed {
				t.Fatalf("node %d gives client %d %+v, but another node names %d", n.self.ID, c, a, agreed)
			}
			nodes[c] = a.master.ID
		}
	}
	return nodes
}

func TestClientsMoveOnlyWhenTheirNodeFails(t *testing.T) {
	random, dc := rand.New(rand.NewPCG(1, 1)), newDatacenter(4)
	first := dc.answers(t)
	for round := range 100 {
		before, victim := dc.answers(t), dc[random.IntN(len(dc))]
		victim.condition = choice.Condition(random.IntN(4))
		victim.self.Reachable = victim.condition != choice.Serving
		for range 10 {
			n := dc[random.IntN(len(dc))]
			n.lossy = random.IntN(2) == 0
			n.step()
			n.lossy = false
		}
		during := dc.answers(t)
		for c := range during {
			if (during[c] != before[c]) != (before[c] == victim.self.ID) {
				t.Fatalf("round %d: node %d failed, and client %d went from %d to %d", round, victim.self.ID, c, before[c], during[c])
			}
		}
		victim.condition, victim.self.Reachable = choice.Serving, true
		if random.IntN(2) == 0 {
			victim.restart()
			victim.step()
			if victim.assign(0) != nil {
				t.Fatalf("round %d: a node answers before it has the reports", round)
			}
		}
		if after := dc.answers(t); after != during {
			t.Fatalf("round %d: the return of node %d moved clients from %v to %v", round, victim.self.ID, during, after)
		}
	}
	dc[0].spread()
	if got := dc.answers(t); got != first {
		t.Errorf("after a reset: %v, want %v", got, first)
	}
}

func TestPinsAreLimitedAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dc := newDatacenter(2)
		for c := range choice.Client(2 * maxPins) {
			if dc[0].assign(c) == nil {
				t.Fatalf("client %d gets no node", c)
			}
		}
		var shared []int
		for range 3 {
			dc[0].assign(0)
			dc.settle()
			shared = append(shared, len(dc[1].peers[1].report.Pins))
			<-time.After(pinLife * 2 / 3)
		}
		if want := []int{maxPins, maxPins, 1}; !slices.Equal(shared, want) {
			t.Errorf("reported pins: %v, want %v", shared, want)
		}
	})
}

func TestStandbysMoveOnlyToKnownNodes(t *testing.T) {
	for known := range 4 {
		dc := newDatacenter(4)
		first := dc[0].assign(choice.WithStandbys).master.ID
		if first == dc[known].self.ID {
			continue
		}
		dc[known].connections = 1
		dc.settle()
		dc[first-1].self.Reachable = false
		dc.settle()
		if a := dc[known].assign(choice.WithStandbys); a.master.ID != dc[known].self.ID || len(a.replicas) != 3 {
			t.Errorf("a client that knows node %d gets %+v", known+1, a)
		}
	}
}
