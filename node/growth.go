package node

import (
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// growthShownFor is how long rondo admin warns of a growth. A small node has joined before the operator's next command.
const growthShownFor = 10 * time.Minute

// growth notices when a standalone node gets its first peer, on that node and on the peer. Any goroutine may use it.
type growth struct {
	mu         sync.Mutex
	standalone bool      // the last ring had one member that stays
	at         time.Time // of the growth; zero if the ring has not grown since it was standalone
}

// observe takes each version of the ring, and reports whether the growth begins with it.
func (g *growth) observe(d *ring.Document, lists [][]object.NodeID, now time.Time) bool {
	staying := 0
	for i := range d.Members {
		if !d.Departs(&d.Members[i]) {
			staying++
		}
	}
	// A peer never sees the ring without itself, but it sees that one node still has all partitions.
	oneOwner := !slices.ContainsFunc(lists, func(list []object.NodeID) bool { return len(list) != 1 || list[0] != lists[0][0] })
	g.mu.Lock()
	defer g.mu.Unlock()
	wasStandalone := g.standalone || oneOwner
	g.standalone = staying == 1
	switch {
	case g.standalone:
		g.at = time.Time{}
	case wasStandalone && g.at.IsZero():
		g.at = now
		return true
	}
	return false
}

// recent reports whether the growth began in the last growthShownFor.
func (g *growth) recent(now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return !g.at.IsZero() && now.Sub(g.at) < growthShownFor
}
