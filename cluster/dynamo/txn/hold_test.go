package txn

import (
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/datatype/object"
)

type peerHost struct {
	local.Host
	peer func(object.NodeID) local.Peer
}

func (h peerHost) Peer(id object.NodeID) local.Peer { return h.peer(id) }

func TestHoldsOfBusyCoordinatorsLastLonger(t *testing.T) {
	const busy, idle, second = 1, 2, 1000 * timing.Millisecond
	var now timing.Time
	hs := holds{Env: &local.Env{Host: peerHost{peer: func(id object.NodeID) local.Peer {
		if id == busy {
			return local.Peer{BusyUntil: now + 2*second}
		}
		return local.Peer{}
	}}}}
	for _, node := range []object.NodeID{busy, idle} {
		hs.all = append(hs.all, &hold{id: object.Stamp{Node: node}, ticket: locks.Ticket{Held: true}, yieldAt: second, endAt: 30 * second})
	}
	var lasted [3]timing.Time
	for ; now < 2*timing.MaxBusyWait; now += second {
		hs.prolong(now)
		hs.tick(now, nil)
		for _, h := range hs.all {
			lasted[h.id.Node] += second
			if h.yields != (h.id.Node == idle && now > 0) {
				t.Fatalf("after %d s, the hold of node %d yields: %v", now/second, h.id.Node, h.yields)
			}
		}
	}
	if lasted != [3]timing.Time{busy: 30*second + timing.MaxBusyWait, idle: 30 * second} {
		t.Errorf("the holds have lasted for %v ns", lasted[1:])
	}
}
