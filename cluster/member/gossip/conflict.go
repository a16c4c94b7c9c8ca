package gossip

import (
	"fmt"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	maxRivals   = 16 // waiting to be checked; more are dropped, and reported again
	rivalPings  = 3
	rivalSilent = time.Minute // between two log lines about the same pair of addresses
)

// rival is a node that was met with an id which another node has.
type rival struct {
	id          object.NodeID
	addr        string // of the rival
	known       string // of the node that had the id before, which may be this one
	incarnation object.Incarnation
	settled     bool // it has joined another node, or another node has joined it; having heard of others is not enough
}

// ConflictError says that another live node uses this node's id and may keep it. The likely cause is a copied data directory.
type ConflictError struct {
	ID                 object.NodeID
	Mine, Theirs       string // gossip addresses
	MineInc, TheirsInc object.Incarnation
}

func (e *ConflictError) Error() string {
	return fmt.Sprintf("gossip: node id %s is in use at %s (incarnation %d); this node at %s (incarnation %d) must not use it: was a data directory copied? "+
		"A copy for a staging cluster needs its own gossip-key",
		nodeName(e.ID), e.Theirs, e.TheirsInc, e.Mine, e.MineInc)
}

// mustGo says which of two nodes with one id must stop: the one that was never settled, if the other was; between equals the one
// that started later. Both nodes compare the same facts, so exactly one stops.
func mustGo(mine, theirs rival) bool {
	if mine.settled != theirs.settled {
		return !mine.settled
	}
	if mine.incarnation != theirs.incarnation {
		return mine.incarnation > theirs.incarnation
	}
	return mine.addr > theirs.addr
}

// conflicted queues a rival. It is called with memberlist's lock held. Views are Disputed from now on, until it is decided which
// node stops.
func (g *Gossip) conflicted(r rival) {
	g.change(func(time.Time) bool {
		select {
		case g.rivals <- r:
		default:
			return false // it is reported again
		}
		if r.id != g.id {
			return false
		}
		g.disputes++
		g.table.changed = true
		return true
	})
}

// undisputed ends a dispute that this node survived.
func (g *Gossip) undisputed() {
	g.change(func(time.Time) bool {
		g.disputes--
		g.table.changed = true
		return true
	})
}

// conflictLoop handles rivals: it logs those of other nodes, and checks whether a rival for this node's id is alive.
func (g *Gossip) conflictLoop() {
	told := map[rival]time.Time{}
	for {
		var r rival
		select {
		case r = <-g.rivals:
		case <-g.ctx.Done():
			return
		}
		if r.id == g.id {
			if g.settle(r) {
				return // this node stops
			}
			g.undisputed()
		}
		if now := time.Now(); now.Sub(told[r]) >= rivalSilent {
			if len(told) >= maxRivals {
				clear(told)
			}
			told[r] = now
			g.log.Warn("gossip: two addresses for one node id", "node", nodeName(r.id), "known", r.known, "other", r.addr,
				"incarnation", uint64(r.incarnation))
		}
	}
}

// settle reports whether this node must stop. If the rival does not answer, it is left from an earlier life of this node at
// another address. The other nodes will soon find it dead and accept the new address.
func (g *Gossip) settle(r rival) bool {
	lives := false
	g.twin.Store(false)
	for range rivalPings {
		g.sendEcho(r.id, r.addr)
		if _, err := g.ping(r.id, r.addr); err == nil || g.twin.Load() {
			lives = true
			break
		}
		if g.ctx.Err() != nil {
			return false
		}
	}
	mine := rival{addr: g.addr, incarnation: g.incarnation, settled: g.isSettled()}
	if !lives || !mustGo(mine, r) {
		return false
	}
	g.fail(&ConflictError{ID: g.id, Mine: g.addr, Theirs: r.addr, MineInc: g.incarnation, TheirsInc: r.incarnation})
	return true
}

// fail ends this node's part in the cluster.
func (g *Gossip) fail(err error) {
	g.stopMemberlist()
	g.change(func(now time.Time) bool {
		g.err = err
		close(g.failed)
		for _, e := range g.table.entries {
			g.table.sank(now, e.id)
		}
		return true
	})
	g.log.Error("gossip: stopped", "error", err)
}
