package executor

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/consistency"
)

// loggedWrite is one write of a connection, for WAIT.
type loggedWrite struct {
	keys []object.KeyRef // empty: they were too many or too long to keep
	name []byte          // memory for the names of the keys
	acks int             // number of replicas that are known to hold the write
}

// writeLog holds the last writes of a connection. It is used only in a cluster.
type writeLog struct {
	last []loggedWrite // a circular buffer of at most waitWrites
	next int           // index for the next write once the buffer is full
	// slots has the slots of last. They lie together, because each write searches them.
	slots [waitWrites]object.Slot
	// overflowed: there were more writes since the last WAIT than last can hold. Each of the others is on at least floor
	// replicas.
	overflowed bool
	floor      int
	// waited: WAIT has covered all writes in last, so the next write starts a new list.
	waited bool
	since  int64 // Options.Now before the first of the writes

	partitions writtenPartitions
}

// Limits of a writeLog.
const (
	waitWrites = 16
	waitKeys   = 16
	waitNames  = 1 << 10
)

// logWrites records the writes among calls on one slot. REQUIRES: they are finished.
func (x *Executor) logWrites(calls []*cluster.Call) {
	if x.Topology.Standalone() {
		return
	}
	for _, c := range calls {
		if !c.Write || c.Multi != nil {
			continue
		}
		if acks, stored := acksAfter(c, leastAcks(x.Topology, c.WriteLevel, c.Slot)); stored {
			x.writes.begin(x.Since)
			x.writes.partitions.add(x.Topology, c.Slot)
			if acks == 0 { // only fallbacks may have the write
				x.writes.partitions.addAnyMember()
			}
			x.writes.add(c.Slot, c.Op.Reads().Keys, acks)
		}
	}
}

// acksAfter returns how many replicas hold a finished write whose level guarantees least of them; stored is false if it wrote nothing.
func acksAfter(c *cluster.Call, least int) (acks int, stored bool) {
	if c.Err == nil {
		return least, true
	}
	timeout, timedOut := errors.AsType[*cluster.TimeoutError](c.Err)
	switch {
	case c.Linear() && cluster.Transient(c.Err):
		return 0, false // its client has got UNAVAILABLE
	case timedOut && least > 0:
		return timeout.Acks.Have, true
	}
	return least, timedOut
}

// logTwoPhase records a finished call on several slots as one write for each slot that it changed. If no slot is known to have changed, all
// its slots count.
func (x *Executor) logTwoPhase(c *cluster.Call) {
	changed := c.Multi.Written
	if _, stored := acksAfter(c, 0); !c.Write || !stored {
		return
	}
	bySlot := make(map[object.Slot][]object.KeyRef, len(changed))
	for _, slot := range changed {
		bySlot[slot] = nil
	}
	touched := c.Multi.Keys
	if touched == nil {
		touched = c.Op.Reads().Keys
	}
	wrote := false
	for _, key := range touched {
		slot := x.shared.slotOf(key)
		if keys, ok := bySlot[slot]; ok || len(changed) == 0 {
			bySlot[slot], wrote = append(keys, key), true
		}
	}
	if !wrote {
		return
	}
	x.writes.begin(x.Since)
	for slot, keys := range bySlot {
		x.writes.partitions.add(x.Topology, slot) // any of them may store the decision
		if len(keys) == 0 {
			continue // another client of the same batch has changed the slot
		}
		least := max(leastAcks(x.Topology, c.WriteLevel, slot), leastAcks(x.Topology, cluster.Level{Level: cluster.LevelQuorum}, slot))
		if c.Err != nil {
			least = 0 // the acks of a timeout are those of one partition
		}
		x.writes.add(slot, keys, least)
	}
	switch m := c.Multi; { // a slot without changes may store the decision
	case m.Keys != nil: // a home has run the transaction, and its slot is not known here
		x.writes.partitions.addAnyMember()
	case m.Validation != nil:
		x.writes.partitions.add(x.Topology, m.Validation.HomeSlot)
	}
}

// begin is called before add, with Options.Now before the write.
func (w *writeLog) begin(now int64) {
	if len(w.last) == 0 || w.waited {
		w.since = now
	}
}

// add records a write. It replaces an earlier write of the same keys, since replicas that hold the later write also hold the
// earlier one.
func (w *writeLog) add(slot object.Slot, keys []object.KeyRef, acks int) {
	if w.waited {
		w.last, w.next, w.waited = w.last[:0], 0, false
	}
	at := w.index(slot, keys)
	switch {
	case at >= 0:
	case len(w.last) < waitWrites:
		at = len(w.last)
		w.last = append(w.last, loggedWrite{})
	default:
		at = w.next
		w.next = (w.next + 1) % waitWrites
		if old := &w.last[at]; !w.overflowed || old.acks < w.floor {
			w.floor = old.acks
		}
		w.overflowed = true
	}
	w.slots[at] = slot
	w.last[at].set(keys, acks)
}

// index returns the place of a write of the same keys; -1 if there is none.
func (w *writeLog) index(slot object.Slot, keys []object.KeyRef) int {
	for i, s := range w.slots[:len(w.last)] {
		if s == slot && w.last[i].of(keys) {
			return i
		}
	}
	return -1
}

func (w *loggedWrite) of(keys []object.KeyRef) bool {
	return len(keys) > 0 && slices.EqualFunc(keys, w.keys, func(a, b object.KeyRef) bool { return a.DB == b.DB && bytes.Equal(a.Name, b.Name) })
}

func (w *loggedWrite) set(keys []object.KeyRef, acks int) {
	w.acks, w.keys, w.name = acks, w.keys[:0], w.name[:0]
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

// FirstWrite returns Options.Now before the first write that CountReplicas covers. ok is false if the connection has not written in a cluster.
func (x *Executor) FirstWrite() (at int64, ok bool) { return x.writes.since, len(x.writes.last) > 0 }

// ForgetWrites empties the log of writes, for RESET.
func (x *Executor) ForgetWrites() { x.writes = writeLog{} }

// CountReplicas returns how many replicas have the connection's writes since the last call, or its earlier writes if there were none since.
// It may undercount, but never overcounts. It waits for want replicas for at most timeoutMs; 0 means the timeout of any operation.
func (x *Executor) CountReplicas(want, timeoutMs int64) int {
	w := &x.writes
	if len(w.last) == 0 {
		return 0
	}
	x.confirm(want, timeoutMs)
	acks := math.MaxInt
	for i := range w.last {
		acks = min(acks, w.last[i].acks)
	}
	if w.overflowed {
		acks = min(acks, w.floor)
	}
	w.overflowed, w.waited = false, true
	return acks
}

// confirm reads the keys of each write that has too few acks, at a level that must include a replica with the write. Such a read succeeds
// only once that many replicas have the value that it returns.
func (x *Executor) confirm(want, timeoutMs int64) {
	var deadline cluster.Time
	if timeoutMs > 0 {
		deadline = x.shared.opt.Node.Time() + cluster.Time(min(timeoutMs, math.MaxInt32))*cluster.Time(time.Millisecond)
	}
	var reads [waitWrites]*Step
	for i := range x.writes.last {
		w := &x.writes.last[i]
		replicas := int(x.Topology.Place(x.writes.slots[i]).Replicas)
		need := max(int(min(want, int64(replicas))), replicas-w.acks+1)
		if want <= int64(w.acks) || w.acks >= replicas || need > replicas || len(w.keys) == 0 {
			continue
		}
		reads[i] = new(Step)
		reads[i].call.Deadline, reads[i].call.FixedDeadline = deadline, true
		level := cluster.Level{Level: cluster.LevelName(need)}
		x.StartRead(reads[i], command.NewWatch(w.keys), consistency.Levels{Read: level, Write: level})
	}
	x.Settle()
	for i, t := range reads {
		if t != nil && t.call.Err == nil && !t.Reply.IsError() {
			x.writes.last[i].acks = int(t.call.ReadLevel.Level)
		}
	}
}
