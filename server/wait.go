package server

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/topology"
)

// written is one write of a connection, for WAIT.
type written struct {
	keys []object.KeyRef // empty: they were too many or too long to keep
	name []byte          // memory for the names of the keys
	slot object.Slot
	acks int // number of replicas that are known to hold the write
}

// writes holds the last writes of a connection. It is used on rings of several nodes only.
type writes struct {
	last []written // a circular buffer of at most waitWrites
	next int       // index for the next write once the buffer is full
	// forgotten: there were more writes since the last WAIT than last can hold. Each of the others is on at least floor
	// replicas.
	forgotten bool
	floor     int
	// waited: WAIT has covered all writes in last, so the next write starts a new list.
	waited bool
	since  int64 // Server.nanos before the first of the writes
}

// Bounds of what is kept for WAIT, as long as the connection exists.
const (
	waitWrites = 16
	waitKeys   = 16
	waitNames  = 1 << 10
)

// noteWrites records the calls that wrote. REQUIRES: they are finished.
func (s *session) noteWrites(calls []*cluster.Call) {
	if s.ring.Standalone() {
		return
	}
	for _, c := range calls {
		if !c.Write {
			continue
		}
		if acks, stored := acksAfter(c, leastAcks(s.ring, c.WriteLevel, c.Slot)); stored {
			s.writes.begin(s.pipe.since)
			s.writes.note(c.Slot, c.Op.Reads().Keys, acks)
		}
	}
}

// acksAfter returns how many replicas hold a finished write whose level guarantees least of them; stored is false if it wrote nothing.
func acksAfter(c *cluster.Call, least int) (acks int, stored bool) {
	var timeout *cluster.TimeoutError
	switch {
	case c.Linear() && cluster.Transient(c.Err):
		return 0, false // its client has got UNAVAILABLE
	case errors.As(c.Err, &timeout) && least > 0:
		return timeout.Acks.Have, true
	}
	return least, c.Err == nil || timeout != nil
}

// noteSpan records a finished spanning transaction as one write for each slot that it changed. If no slot is known to have changed, all
// its slots count.
func noteSpan(s *session, t *step, changed []object.Slot) {
	c := &t.call
	if _, stored := acksAfter(c, 0); !c.Write || !stored {
		return
	}
	bySlot := make(map[object.Slot][]object.KeyRef, len(changed))
	for _, slot := range changed {
		bySlot[slot] = nil
	}
	for _, key := range t.op.Reads().Keys {
		slot := s.srv.opt.Layout.Slot(key)
		if keys, ok := bySlot[slot]; ok || len(changed) == 0 {
			bySlot[slot] = append(keys, key)
		}
	}
	s.writes.begin(s.pipe.since)
	for slot, keys := range bySlot {
		if len(keys) == 0 {
			continue // another client of the same batch has changed the slot
		}
		least := max(leastAcks(s.ring, c.WriteLevel, slot), leastAcks(s.ring, cluster.Level{Level: cluster.LevelQuorum}, slot))
		if c.Err != nil {
			least = 0 // the acks of a timeout are those of one partition
		}
		s.writes.note(slot, keys, least)
	}
}

// begin is called before note, with Server.nanos before the write.
func (w *writes) begin(now int64) {
	if len(w.last) == 0 || w.waited {
		w.since = now
	}
}

// note records a write. It replaces an earlier write of the same keys, since replicas that hold the later write also hold the
// earlier one.
func (w *writes) note(slot object.Slot, keys []object.KeyRef, acks int) {
	if w.waited {
		w.last, w.next, w.waited = w.last[:0], 0, false
	}
	at := slices.IndexFunc(w.last, func(old written) bool { return old.slot == slot && old.of(keys) })
	switch {
	case at >= 0:
	case len(w.last) < waitWrites:
		at = len(w.last)
		w.last = append(w.last, written{})
	default:
		at = w.next
		w.next = (w.next + 1) % waitWrites
		if old := &w.last[at]; !w.forgotten || old.acks < w.floor {
			w.floor = old.acks
		}
		w.forgotten = true
	}
	w.last[at].set(slot, keys, acks)
}

func (w *written) of(keys []object.KeyRef) bool {
	return len(keys) > 0 && slices.EqualFunc(keys, w.keys, func(a, b object.KeyRef) bool { return a.DB == b.DB && bytes.Equal(a.Name, b.Name) })
}

func (w *written) set(slot object.Slot, keys []object.KeyRef, acks int) {
	w.slot, w.acks, w.keys, w.name = slot, acks, w.keys[:0], w.name[:0]
	size := 0
	for i := range keys {
		size += len(keys[i].Name)
	}
	if len(keys) > waitKeys || size > waitNames {
		return
	}
	w.name = slices.Grow(w.name, size)
	for i := range keys {
		from := len(w.name)
		w.name = append(w.name, keys[i].Name...)
		w.keys = append(w.keys, object.KeyRef{DB: keys[i].DB, Name: w.name[from:]})
	}
}

// leastAcks returns how many replicas hold a write that was acknowledged at this level, at least.
func leastAcks(t *topology.Topology, l cluster.Level, slot object.Slot) int {
	n := int(t.Place(slot).Replicas)
	switch {
	case l.Sloppy || l.Level == cluster.LevelAny:
		return 0 // hints may have counted
	case l.Level == cluster.LevelQuorum || l.Level == cluster.LevelEachQuorum || l.Level == cluster.LevelLinear:
		return n/2 + 1
	case l.Level == cluster.LevelAll:
		return n
	case l.Level <= cluster.MaxReplicas:
		return int(l.Level)
	}
	return 1
}

// waitCommand is WAIT numreplicas timeout. It returns how many replicas, primaries included, hold what the connection has written
// since its last WAIT; if it has written nothing since then, the writes before count. The number is never too high. On a node
// that is alone it is 0.
//
// The levels of the writes guarantee a certain number of replicas. If the client wants more, the keys are read at a level that
// must include a replica with the write. Such a read is answered only once that many replicas hold at least what it shows.
func waitCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	want, ok := resp.ParseInt(args[1])
	if !ok {
		return resp.ErrNotInteger.Value()
	}
	ms, bad := parseTimeout(args[2])
	if bad != "" {
		return bad.Value()
	}
	if s.ring.Standalone() || len(s.writes.last) == 0 {
		return resp.Int(0)
	}
	return resp.Int(int64(heldBy(s, want, ms)))
}

// heldBy returns how many replicas hold the last writes of a connection. REQUIRES: there are some.
func heldBy(s *session, want, ms int64) int {
	w := &s.writes
	s.confirm(want, ms)
	acks := math.MaxInt
	for i := range w.last {
		acks = min(acks, w.last[i].acks)
	}
	if w.forgotten {
		acks = min(acks, w.floor)
	}
	w.forgotten, w.waited = false, true
	return acks
}

// confirm finds out whether that many replicas hold the last writes. A timeout of 0 means that of any operation.
func (s *session) confirm(want, ms int64) {
	var deadline cluster.Time
	if ms > 0 {
		deadline = s.srv.node.Time() + cluster.Time(min(ms, math.MaxInt32))*cluster.Time(time.Millisecond)
	}
	var steps []*step
	var calls []*cluster.Call
	var of []*written
	for i := range s.writes.last {
		w := &s.writes.last[i]
		homes := int(s.ring.Place(w.slot).Replicas)
		level := max(int(min(want, int64(homes))), homes-w.acks+1)
		if want <= int64(w.acks) || w.acks >= homes || level > homes || len(w.keys) == 0 {
			continue
		}
		op := command.NewWatch(w.keys)
		t := &step{body: op, op: op}
		t.call.Op, t.call.Slot, t.call.Deadline, t.call.FixedDeadline = t, w.slot, deadline, true
		t.call.ReadLevel.Level = cluster.LevelName(level)
		t.call.WriteLevel = t.call.ReadLevel
		s.srv.node.Start(&t.call)
		steps, calls, of = append(steps, t), append(calls, &t.call), append(of, w)
	}
	s.srv.node.Finish(calls)
	for i, t := range steps {
		s.checkPanic(t)
		if t.call.Err == nil && !t.reply.IsError() {
			of[i].acks = int(t.call.ReadLevel.Level)
		}
	}
}
