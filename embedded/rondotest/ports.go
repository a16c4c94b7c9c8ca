package rondotest

import (
	"testing"

	"github.com/rondokv/rondo/internal/proc"
)

type addresses struct{ listen, forward, admin, peer, gossip string }

// reserveAddresses keeps other clusters from a node's ports until the test ends, also while the node is stopped.
func reserveAddresses(t testing.TB) addresses {
	t.Helper()
	ports, err := proc.ReservePorts()
	if err != nil {
		t.Fatalf("rondotest: %v", err)
	}
	t.Cleanup(ports.Release)
	return addresses{
		listen:  ports.Addr(0),
		forward: ports.Addr(proc.ForwardDistance),
		admin:   ports.Addr(proc.AdminDistance),
		peer:    ports.Addr(proc.PeerDistance),
		gossip:  ports.Addr(proc.GossipDistance),
	}
}
