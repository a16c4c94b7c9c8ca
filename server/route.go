package server

import (
	"hash/crc32"
	"slices"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/routing/redirect"
)

// turn sets the connection's mode. Connections to the cluster port are in cluster mode, with two exceptions: on a node that is
// alone, since it has all keys, and after the client has selected another database than 0, since no cluster client does that.
func (s *session) turn() {
	s.mode = s.port
	if s.plain || s.exec.Topology.Standalone() {
		s.mode = plainMode
	}
}

// detectProbe takes the command after SENTINEL. A client that goes on with INFO replication tries out what kind of server it has, and needs no
// cluster. So a standalone node serves it like the forwarding port from then on, unless the client could want the replica in the slot map.
func (s *session) detectProbe(args [][]byte) {
	s.afterSentinel = false
	if len(args) != 2 || !resp.EqualFold(args[0], "info") || !resp.EqualFold(args[1], "replication") {
		return
	}
	s.probes = true
	if s.exec.Topology.Standalone() && s.srv.opt.ClusterReplica == nil {
		s.port = plainMode
	}
}

// batch is the commands that a session is serving. It implements redirect.Batch.
type batch struct {
	cmds     [][][]byte
	table    *dispatchTable
	slots    keySlots
	mapsSent uint64
	mixed    bool // OneSlot has found several slots, or cannot see the whole batch
}

// Len implements redirect.Batch.
func (b *batch) Len() int { return len(b.cmds) }

// OneSlot implements redirect.Batch.
func (b *batch) OneSlot() bool {
	var slots []object.Slot
	for i := 0; i < len(b.cmds) && !b.mixed; i++ {
		if e := b.table.find(b.cmds[i][0]); e != nil && e.cmd.ArityOK(len(b.cmds[i])) {
			slots = b.slots.append(slots, e, b.cmds[i])
			b.mixed = len(slots) > 1
		}
	}
	return !b.mixed
}

// OrderMatters reports whether two commands before the first MULTI have the same key, and one of them may write.
func (b *batch) OrderMatters() bool {
	if len(b.cmds) < 2 {
		return false
	}
	written := make(map[string]bool) // has all keys so far
	var refs []resp.KeyRef
	for _, args := range b.cmds {
		if resp.EqualFold(args[0], "multi") {
			break
		}
		e := b.table.find(args[0])
		if e == nil || !e.cmd.ArityOK(len(args)) {
			continue
		}
		writes := !e.cmd.Is(resp.ReadOnly)
		refs, _ = e.cmd.AppendKeyRefs(refs[:0], args) // none if the arguments are wrong
		for _, r := range refs {
			wrote, seen := written[string(args[r.Pos])]
			if seen && (wrote || writes) {
				return true
			}
			written[string(args[r.Pos])] = writes
		}
	}
	return false
}

// Attempt implements redirect.Batch.
func (b *batch) Attempt(slot object.Slot) redirect.Attempt {
	a := redirect.Attempt{MapsSent: b.mapsSent}
	for _, args := range b.cmds {
		e := b.table.find(args[0])
		if e == nil || !e.cmd.ArityOK(len(args)) || !slices.Contains(b.slots.append(nil, e, args), slot) {
			continue
		}
		for _, arg := range args {
			a.Checksum = crc32.Update(a.Checksum, crc32.IEEETable, arg)
		}
		break
	}
	return a
}

// keySlots finds the slots of commands that are not parsed yet or cannot be, by the key positions in the protocol's command table.
type keySlots struct {
	layout command.Layout
	db     uint8
}

func (s *session) keySlots() keySlots { return keySlots{s.srv.opt.Layout, s.nextDB()} }

// append appends the slots of a command's keys, except for a slot that equals the one before it.
func (k keySlots) append(slots []object.Slot, e *entry, args [][]byte) []object.Slot {
	refs, _ := e.cmd.AppendKeyRefs(nil, args) // none if the arguments are wrong
	for _, r := range refs {
		slot := k.layout.Slot(object.KeyRef{DB: k.db, Name: args[r.Pos]})
		if len(slots) == 0 || slots[len(slots)-1] != slot {
			slots = append(slots, slot)
		}
	}
	return slots
}

// argsSlot returns the slot of a command's first key, whether it has a key, and whether all keys are in one slot.
func (s *session) argsSlot(e *entry, args [][]byte) (slot object.Slot, keyed, one bool) {
	slots := s.keySlots().append(nil, e, args)
	if len(slots) == 0 {
		return 0, false, true
	}
	return slots[0], true, len(slots) == 1
}

// history records the present slot map, and returns it with the times of its changes.
func (s *Server) history() *redirect.History {
	return s.slotMaps.Observe(s.topology(), time.Duration(s.nanos()))
}

// history returns the slot map that the session's MOVED follows.
func (s *session) history() *redirect.History {
	return s.srv.slotMaps.Observe(s.exec.Topology, time.Duration(s.exec.Since)).For(s.exec.RedirectsLocally())
}

func (s *session) beginRouting(cmds [][][]byte) {
	s.batch = batch{cmds: cmds, table: s.srv.table, slots: s.keySlots(), mapsSent: s.srv.mapsSent.Load()}
	if s.mode == clusterMode {
		s.batch.mixed = s.conn.Partial()
		s.router.Begin(s.history(), time.Duration(s.exec.Since), s.conn.Partial())
	}
}

func (s *session) endRouting() {
	s.batch.cmds = nil
	if s.router.HasFences() {
		s.router.End(time.Duration(s.srv.nanos()))
	}
}

// redirect counts and returns the MOVED for a key of this slot; empty: this node serves it. If mayNudge is set, a client with an old
// map may get a MOVED although this node could serve the key.
func (s *session) redirect(slot object.Slot, mayNudge bool) resp.Error {
	if s.mode != clusterMode || len(s.tx.watched) > 0 && s.router.SplitsTransactions() {
		return ""
	}
	s.recordVisit()
	if s.exec.Silent {
		return s.redirectIfNoReplica(slot)
	}
	h, c := s.history(), redirect.Command{Slot: slot, Now: time.Duration(s.exec.Since), Batch: &s.batch}
	c.MayNudge = mayNudge && !s.choseReplica() && !s.tx.open && len(s.tx.watched) == 0
	c.AnyReplica = s.readOnly || len(s.tx.watched) > 0
	if s.router.KeepsOldMap() && !s.choseReplica() {
		s.recordRoute(h, slot)
	}
	verdict, target := s.router.Route(h, c)
	switch verdict {
	case redirect.Nudge:
		s.srv.totals.Nudges.Add(1)
	case redirect.Refuse:
		s.srv.totals.Moved.Add(1)
		return resp.ErrOldMap
	}
	return s.moved(h, slot, target)
}

// redirectSeveral returns the MOVED for commands that run together on several slots; empty: this node serves them.
func (s *session) redirectSeveral(cmds ...queued) resp.Error {
	if s.mode != clusterMode || s.exec.Silent || !s.router.HasFences() {
		return ""
	}
	var slots []object.Slot
	for _, q := range cmds {
		slots = s.keySlots().append(slots, q.e, q.args)
	}
	if len(slots) < 2 {
		return ""
	}
	h := s.history()
	slot, target := s.router.RouteSeveral(h, slots, time.Duration(s.exec.Since))
	return s.moved(h, slot, target)
}

// redirectIfNoReplica is redirect without nudges and fences. A subscription outlives a fence, and a command without a reply is never resent.
func (s *session) redirectIfNoReplica(slot object.Slot) resp.Error {
	if s.mode != clusterMode {
		return ""
	}
	h := s.history()
	return s.moved(h, slot, h.PrimaryIfNoReplica(slot))
}

// moved counts and returns a MOVED to a member; empty for the member -1.
func (s *session) moved(h *redirect.History, slot object.Slot, member int32) resp.Error {
	if member < 0 {
		return ""
	}
	s.srv.totals.Moved.Add(1)
	return h.Map.MovedTo(slot, member)
}

// redirect answers a step with MOVED, so that its command does not run. It does nothing if moved is empty.
func (t *step) redirect(moved resp.Error) {
	if moved != "" {
		t.e.stats.Rejected.Add(1)
		t.e, t.Reply = nil, moved.Value()
	}
}
