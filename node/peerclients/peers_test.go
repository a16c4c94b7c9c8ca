package peerclients

import (
	"encoding/json"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
)

// The nodes of mixedPeers.
const (
	pagedNode object.NodeID = iota + 1
	garblingNode
	hangingNode
	deadNode
	busyNode
	fullNode
)

type mixedPeers struct{ refusals, hanging, mostHanging atomic.Int64 }

func (m *mixedPeers) Ask(to object.NodeID, _ ask.Question, body []byte, timeout time.Duration) ([]byte, error) {
	var q server.ClientQuery
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, err
	}
	switch {
	case to == pagedNode && q.After == 0:
		return json.Marshal(server.ClientAnswer{Lines: []byte("a\n"), Next: 7})
	case to == pagedNode:
		return json.Marshal(server.ClientAnswer{Lines: []byte("b\n"), Count: 1})
	case to == garblingNode:
		return nil, nil
	case to == hangingNode:
		if n := m.hanging.Add(1); n > questionsAtOnce {
			m.mostHanging.Store(n)
		}
		defer m.hanging.Add(-1)
		<-time.After(timeout)
	case to == fullNode, to == busyNode && m.refusals.Add(1) < 4:
		return nil, ask.ErrOverloaded
	case to == busyNode:
		return json.Marshal(server.ClientAnswer{Lines: []byte("c\n"), Count: 2})
	}
	return nil, ask.ErrNoAnswer
}

func TestFailedPeersAreNotConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := new(mixedPeers)
		p := &Peers{asker: nodes, log: slog.New(slog.DiscardHandler)}
		all := []object.NodeID{pagedNode, garblingNode, hangingNode, deadNode, busyNode, fullNode}
		began := time.Now()
		var clients sync.WaitGroup
		for range 50 {
			clients.Go(func() {
				got, confirmed := p.Ask(all, server.ClientQuery{})
				if string(got.Lines) != "a\nb\nc\n" || got.Count != 3 {
					t.Errorf("lines %q, count %d", got.Lines, got.Count)
				}
				if !slices.Equal(confirmed, []object.NodeID{pagedNode, busyNode}) {
					t.Errorf("nodes %v have confirmed", confirmed)
				}
			})
		}
		clients.Wait()
		if took := time.Since(began); took > 2*clientsTimeout {
			t.Errorf("the clients waited for %v of virtual time", took)
		}
		if n := nodes.mostHanging.Load(); n > 0 {
			t.Errorf("%d questions were under way to one node", n)
		}
	})
}
