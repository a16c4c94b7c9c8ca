package rondotest

import (
	"math/rand/v2"
	"net"
	"strconv"
	"testing"

	"github.com/rondokv/rondo/node"
)

// The ports lie below the range of outgoing connections. Otherwise a connection could take the port of a stopped node.
const (
	lowestPort  = 10000
	highestPort = 32000
	blockPorts  = 5
)

// addresses are a block of consecutive ports.
type addresses struct{ listen, forward, admin, peer, gossip string }

// reserveAddresses finds a free block, and keeps other clusters from it until the test ends, in other processes too. The lock is a UDP
// socket on the block's first port, of which the node uses only TCP.
func reserveAddresses(t testing.TB) addresses {
	t.Helper()
	for range 200 {
		first := lowestPort + blockPorts*rand.N((highestPort-lowestPort)/blockPorts)
		at := func(i int) string { return "127.0.0.1:" + strconv.Itoa(first+i) }
		a := addresses{listen: at(0), forward: at(1), admin: at(2), peer: at(3), gossip: at(4)}
		lock, err := net.ListenPacket("udp", a.listen)
		if err != nil {
			continue
		}
		t.Cleanup(func() { _ = lock.Close() }) // nothing was sent
		if udpFree(a.gossip) && node.PortsFree(t.Context(), a.listen, a.forward, a.admin, a.peer, a.gossip) {
			return a
		}
	}
	t.Fatalf("rondotest: found no free ports from %d to %d on 127.0.0.1", lowestPort, highestPort)
	return addresses{}
}

func udpFree(addr string) bool {
	socket, err := net.ListenPacket("udp", addr)
	return err == nil && socket.Close() == nil
}
