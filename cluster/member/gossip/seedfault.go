package gossip

import (
	"errors"
	"fmt"
	"net"
	"syscall"
)

// SeedFault says why the last attempt to join a seed has failed, and what to do. It is empty before the first attempt, and after a success.
func (g *Gossip) SeedFault(seed string) string {
	err, _ := g.seedErrors.Load(seed)
	failure, _ := err.(error)
	return seedFault(failure)
}

func seedFault(err error) string {
	dial, failed := errors.AsType[*net.OpError](err)
	switch {
	case err == nil:
		return ""
	case errors.As(err, new(*net.DNSError)):
		return "its name does not resolve: check the name and the name servers"
	case errors.Is(err, errOnlySelf):
		return "it leads back to this node: check the address, and the peer-advertise of that node"
	case failed && errors.Is(dial, syscall.ECONNREFUSED):
		return fmt.Sprintf("not running, or TCP to %s is rejected: start the node, or open that port", dial.Addr)
	case failed:
		return fmt.Sprintf("no answer over TCP at %s: start the machine, or open that port", dial.Addr)
	}
	return "running, but refuses gossip: give all nodes the same gossip-key and cluster.name"
}

// awaitsRing reports whether this node has no ring yet. An operator may then be waiting for a current SeedFault.
func (g *Gossip) awaitsRing() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mine.Epoch == 0
}
