package sim

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/rollback"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

// guard drives a node's rollback.Detector: it saves the record, and does the handshakes and pings of the links.
type guard struct {
	n        *node
	detector *rollback.Detector // nil: the node is down, or no member yet
	record   rollback.Record    // on the disk
	greeted  map[*node]uint32   // the life of each peer whose handshake was accepted
	saving   bool
	stalls   Time // no record is saved before
	oldDisk  bool // the node's disk was replaced by a copy from before a purge
}

// start makes the detector of a life.
func (g *guard) start(e ring.Epoch) {
	g.detector = rollback.New(rollback.Options{Node: g.n.id, Epoch: e, Stored: g.record})
	g.greeted, g.saving = map[*node]uint32{}, false
	g.react()
}

// Reach implements local.Checkpoints.
func (g *guard) Reach(c rollback.Checkpoint) bool {
	g.detector.Reach(c)
	g.react()
	return g.detector.Reach(c)
}

// Require implements local.Checkpoints.
func (g *guard) Require(c rollback.Checkpoint, mark object.HLC) bool {
	g.detector.Require(c, mark)
	g.react()
	return g.detector.Require(c, mark)
}

// RequireOf implements local.Checkpoints.
func (g *guard) RequireOf(members []object.NodeID, c rollback.Checkpoint, mark object.HLC) bool {
	g.detector.RequireOf(members, c, mark)
	g.react()
	return g.detector.RequireOf(members, c, mark)
}

// react saves the record, at once unless the disk is slow, and stops a node that was found rolled back.
func (g *guard) react() {
	n, w := g.n, g.n.w
	if g.detector.RolledBack() {
		w.stopRolledBack(n)
	}
	r, unsaved := g.detector.Unsaved()
	if !unsaved || g.saving {
		return
	}
	save := func() {
		n.flushDisk()
		g.record, g.saving = r, false
		g.detector.Saved(r)
		g.react()
	}
	if in := max(g.stalls, n.slowUntil) - w.now; in > 0 && w.phase == chaos {
		g.saving = true
		w.after(in, n, save)
		return
	}
	save()
}

// hasMember reports whether a node is a member of the ring that this node works by.
func (g *guard) hasMember(peer *node) bool {
	return g.detector != nil && g.n.target.Member(ring.NodeID(peer.id)) != nil
}

// statusFor returns the status that a hello or a ping to a peer carries.
func (g *guard) statusFor(peer *node) rollback.Status {
	if !g.hasMember(peer) {
		return rollback.Status{}
	}
	return g.detector.StatusFor(peer.id)
}

func (g *guard) hear(s rollback.Status) {
	if g.detector != nil {
		g.detector.Hear(s)
		g.react()
	}
}

// ping spreads the required checkpoint over the links that work.
func (g *guard) ping() {
	for _, peer := range g.n.w.nodes {
		if peer != g.n && peer.up && peer.pausedUntil <= g.n.w.now && g.n.w.link(g.n, peer).cuts == 0 {
			peer.guard.hear(g.statusFor(peer))
		}
	}
}

// admits does the handshake before the first message of a peer's life, and reports whether the message is delivered.
//
// I31: no member takes a message from a node with an old disk.
func (g *guard) admits(p *parcel) bool {
	from, w := p.from, g.n.w
	if g.detector == nil || g.greeted[from] == p.life {
		return true
	}
	hello, running := p.hello, from.up && from.life == p.life
	if running {
		hello = from.guard.statusFor(g.n)
		from.guard.hear(g.statusFor(from))
	}
	g.hear(hello)
	if !g.hasMember(from) {
		hello = rollback.Status{}
	}
	w.totals.Checks[checkRollback]++
	if !g.detector.AdmitsMember(from.id, hello) {
		return false
	}
	if running && from.guard.oldDisk && g.hasMember(from) {
		// An old disk has no status for a member that has joined since. The sender then learns its verdict from the welcome, and hangs up.
		if d := from.guard.detector; d != nil && !from.guard.hasMember(g.n) && d.RolledBack() {
			return false
		}
		w.fail("I31 rollback", -1, "node %d takes a %v from node %d, whose disk is older than a purge", g.n.index, p.message.Kind(), from.index)
	}
	g.greeted[from] = p.life
	return true
}

// stopRolledBack ends a node for good, and has it replaced.
//
// I31: only a node with an old disk is found rolled back.
func (w *world) stopRolledBack(n *node) {
	if !n.guard.oldDisk {
		w.fail("I31 rollback", -1, "node %d is found rolled back, and its disk is intact: %+v", n.index, n.guard.detector.Status())
	}
	if n.gone {
		return
	}
	n.gone, w.lost = true, true
	w.totals.NodesLost++
	w.totals.effects[oldDisks]++
	w.after(0, n, func() { n.die(0, 0) })
	// A node that is replaced while it seems alive is expected to hand over its rows. So the order waits until all members see it down.
	seenDown := func() bool {
		return !slices.ContainsFunc(w.doc.Members, func(m ring.Member) bool {
			other := w.nodeWith(m.ID)
			return other != n && (!other.up || other.alive(n))
		})
	}
	w.await(seenDown, func() {
		w.wish(w.orders, n)
		w.grant()
	})
}

// copyDisk takes a snapshot of a node's disk, and returns the function that puts the snapshot back.
func (n *node) copyDisk() (restore func()) {
	var rows []object.Write
	err := n.store.ScanStored(nil, []byte{0xff}, func(key, row []byte) bool {
		rows = append(rows, object.Write{Key: bytes.Clone(key), Row: bytes.Clone(row)})
		return true
	})
	store := memstore.New()
	if err == nil && len(rows) > 0 {
		_, err = store.Apply(rows)
	}
	if err != nil {
		panic(err)
	}
	ceiling, saved, record := n.ceiling, n.saved, n.guard.record
	return func() {
		n.store, n.ceiling, n.saved = store.Crash(store.Unsynced()), ceiling, saved
		n.guard.record, n.guard.oldDisk = record, true
	}
}
