package executor

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/recovery"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/routing/topology"
)

// Holders says how many replicas have a write at least.
//
// A write at a local level is on Near replicas of this datacenter. But the node may have raised its level to QUORUM, and then it is on All
// replicas of any datacenter instead. So only the lower of the two counts is certain. For any other level Near is math.MaxInt.
type Holders struct{ All, Near int }

func anywhere(n int) Holders { return Holders{All: n, Near: math.MaxInt} }

// Count returns the number that is certain.
func (h Holders) Count() int { return min(h.All, h.Near) }

// and returns what holds for each of two writes.
func (h Holders) and(other Holders) Holders {
	return Holders{All: min(h.All, other.All), Near: min(h.Near, other.Near)}
}

// holdersAt returns the holders of a write that was acknowledged at a level.
func holdersAt(t *topology.Topology, l quorum.Choice, slot object.Slot) Holders {
	if l.Sloppy || !l.Level.Local() {
		return anywhere(leastAcks(t, l, slot))
	}
	h := Holders{All: quorum.Majority(int(t.Place(slot).Replicas)), Near: 1}
	far := func(m topology.Member) bool { return m.DC != t.Members[t.SelfIndex].DC }
	switch near := t.Datacenter(); {
	case l.Level == quorum.LocalOne:
	case near != nil:
		h.Near = quorum.Majority(int(near.Place(slot).Replicas))
	case !slices.ContainsFunc(t.Members, far):
		h.Near = h.All
	}
	return h
}

// loggedWrite is one write of a connection, for WAIT.
type loggedWrite struct {
	keys []object.KeyRef // empty: they were too many or too long to keep
	name []byte          // memory for the names of the keys
	held Holders
}

// writeLog holds the last writes of a connection. It is used only in a cluster.
type writeLog struct {
	last []loggedWrite // a circular buffer of at most waitWrites
	next int           // index for the next write once the buffer is full
	// slots has the slots of last. They lie together, because each write searches them.
	slots [waitWrites]object.Slot
	// overflowed: there were more writes since the last WAIT than last can hold. floor holds for the others.
	overflowed bool
	floor      Holders
	// waited: WAIT has covered all writes in last, so the next write starts a new list.
	waited bool

	// The following fields cover the writes since the last WAITAOF.
	partitions writtenPartitions
	since      int64   // Options.Now before the first of these writes
	acked      int     // the fewest replicas that have acknowledged one of them
	earlier    Holders // of the writes that a WAIT has removed from last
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
		if held, stored := holdersAfter(c, holdersAt(x.Topology, c.WriteLevel, c.Slot)); stored {
			x.writes.begin(x.Since)
			x.writes.partitions.add(x.Topology, c.Slot)
			if held.Count() == 0 { // only fallbacks may have the write
				x.writes.partitions.addAnyMember()
			}
			reads := c.Op.Reads()
			x.writes.add(c.Slot, reads.Keys, held, c.Err == nil && reads.Blind && !reads.Local && len(reads.Elements) == 0)
		}
	}
}

// holdersAfter returns the holders of a finished write whose level guarantees least; stored is false if it wrote nothing.
func holdersAfter(c *cluster.Call, least Holders) (held Holders, stored bool) {
	if c.Err == nil {
		return least, true
	}
	timeout, timedOut := errors.AsType[*request.TimeoutError](c.Err)
	switch {
	case c.Linear() && recovery.Transient(c.Err):
		return Holders{}, false // its client has got UNAVAILABLE
	case timedOut && least.Count() > 0:
		return anywhere(timeout.Acks.Have), true
	}
	return least, timedOut
}

// logTwoPhase records a finished call on several slots as one write for each slot that it changed. If no slot is known to have changed, all
// its slots count.
func (x *Executor) logTwoPhase(c *cluster.Call) {
	changed := c.Multi.Written
	if _, stored := holdersAfter(c, Holders{}); !c.Write || !stored {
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
	for i, key := range touched {
		slot := x.shared.slotOf(key)
		if keys, ok := bySlot[slot]; len(keys) > 0 {
			bySlot[slot] = append(keys, key)
		} else if ok || len(changed) == 0 {
			bySlot[slot], wrote = touched[i:i+1:i+1], true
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
		least := max(leastAcks(x.Topology, c.WriteLevel, slot), leastAcks(x.Topology, quorum.Choice{Level: quorum.Quorum}, slot))
		if c.Err != nil {
			least = 0 // the acks of a timeout are those of one partition
		}
		x.writes.add(slot, keys, anywhere(least), false)
	}
	switch m := c.Multi; { // a slot without changes may store the decision
	case m.Keys != nil: // a home has run the transaction, and its slot is not known here
		x.writes.partitions.addAnyMember()
	case m.Validation != nil:
		x.writes.partitions.add(x.Topology, m.Validation.HomeSlot)
	}
}

// begin is called before a write is added to the list and to the partitions, with Options.Now before the write.
func (w *writeLog) begin(now int64) {
	switch {
	case !w.partitions.open:
		w.since, w.acked, w.earlier = now, math.MaxInt, anywhere(math.MaxInt)
	case w.waited:
		w.earlier = w.earlier.and(w.holders())
	}
	if w.waited {
		w.last, w.next, w.overflowed, w.waited = w.last[:0], 0, false, false
	}
}

// add records a write, together with an earlier write of the same keys. replaces says that the earlier write is no longer needed.
func (w *writeLog) add(slot object.Slot, keys []object.KeyRef, held Holders, replaces bool) {
	w.acked = min(w.acked, held.Count())
	at := w.index(slot, keys)
	switch {
	case at >= 0 && replaces:
	case at >= 0:
		held = held.and(w.last[at].held)
	case len(w.last) < waitWrites:
		at = len(w.last)
		w.last = append(w.last, loggedWrite{})
	default:
		at = w.next
		w.next = (w.next + 1) % waitWrites
		if !w.overflowed {
			w.floor, w.overflowed = anywhere(math.MaxInt), true
		}
		w.floor = w.floor.and(w.last[at].held)
	}
	w.slots[at] = slot
	w.last[at].set(keys, held)
}

// holders returns what holds for each write of the list.
func (w *writeLog) holders() Holders {
	h := anywhere(math.MaxInt)
	if w.overflowed {
		h = w.floor
	}
	for i := range w.last {
		h = h.and(w.last[i].held)
	}
	return h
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

func (w *loggedWrite) set(keys []object.KeyRef, held Holders) {
	w.held, w.keys, w.name = held, w.keys[:0], w.name[:0]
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

// FirstWrite returns Options.Now before the first write that UnsyncedHolders covers. ok is false if the connection has not written in a cluster.
func (x *Executor) FirstWrite() (at int64, ok bool) { return x.writes.since, len(x.writes.last) > 0 }

// Acknowledged returns the fewest replicas that have acknowledged one of the writes since FirstWrite.
func (x *Executor) Acknowledged() int { return x.writes.acked }

// CountReplicas returns how many replicas have the connection's writes since the last call, or its earlier writes if there were none since.
// It may undercount, but never overcounts. It waits for want replicas for at most timeoutMs; 0 means the timeout of any operation.
func (x *Executor) CountReplicas(want, timeoutMs int64) int {
	w := &x.writes
	if len(w.last) == 0 {
		return x.Topology.FewestAlive() // as in Redis, because cluster clients send WAIT to all primaries and take the lowest reply
	}
	x.confirm(want, timeoutMs, false)
	w.waited = true
	return w.holders().Count()
}

// UnsyncedHolders is CountReplicas for the writes since the last TakeWritten. Each of the holders has sent a message since FirstWrite.
func (x *Executor) UnsyncedHolders(want, timeoutMs int64) Holders {
	x.CountReplicas(want, timeoutMs)
	return x.writes.holders().and(x.writes.earlier)
}

// Recount is UnsyncedHolders for holders that send a message during the call, and so are still up. It is zero if they cannot be found out.
func (x *Executor) Recount(want, timeoutMs int64) Holders {
	if w := &x.writes; w.overflowed || w.earlier.Count() != math.MaxInt {
		return Holders{}
	}
	return anywhere(x.confirm(want, timeoutMs, true))
}

// confirm reads the keys of each write that has too few holders, or of all writes, at a level that must include a replica with the write.
// Such a read succeeds only once that many replicas have the value that it returns. confirm returns the fewest replicas of any write's read.
func (x *Executor) confirm(want, timeoutMs int64, all bool) (fewest int) {
	var deadline timing.Time
	if timeoutMs > 0 {
		deadline = x.shared.opt.Node.Time() + timing.Time(min(timeoutMs, math.MaxInt32))*timing.Time(time.Millisecond)
	}
	var reads [waitWrites]*Step
	for i := range x.writes.last {
		w, place := &x.writes.last[i], x.Topology.Place(x.writes.slots[i])
		have, goal := w.held.Count(), int(min(want, int64(place.Alive)))
		need := max(goal, int(place.Replicas)-have+1)
		if goal <= have && !all || need > int(place.Alive) || len(w.keys) == 0 {
			continue
		}
		reads[i] = new(Step)
		reads[i].call.Deadline, reads[i].call.FixedDeadline = deadline, true
		level := quorum.Choice{Level: quorum.Level(need)}
		watch := command.NewWatch(w.keys)
		x.StartRead(reads[i], watch, watch, consistency.Levels{Read: level, Write: level})
	}
	x.Settle()
	fewest = math.MaxInt
	for i, t := range reads[:len(x.writes.last)] {
		n := 0
		if t != nil && t.call.Err == nil && !t.Reply.IsError() {
			n = int(t.call.ReadLevel.Level)
		}
		if w := &x.writes.last[i]; n > w.held.Count() {
			w.held = anywhere(n)
		}
		fewest = min(fewest, n)
	}
	return fewest
}

// writtenPartitions are the partitions that a connection has written since its last WAITAOF.
type writtenPartitions struct {
	bits  []uint64 // by partition
	width int      // slots of a partition
	epoch uint64   // before the first of the writes; 0: any member may have them
	open  bool     // false: the next write starts a new set
}

func (w *writtenPartitions) add(t *topology.Topology, slot object.Slot) {
	if !w.open {
		w.bits = append(w.bits[:0], make([]uint64, (t.Partitions()+63)/64)...)
		w.width, w.epoch, w.open = object.SlotCount/t.Partitions(), t.Epoch, true
	}
	p := int(slot) / w.width
	w.bits[p/64] |= 1 << (p % 64)
}

// addAnyMember records that the last added write may depend on a node that is no replica of its partition.
func (w *writtenPartitions) addAnyMember() { w.epoch = 0 }

// LogFlush records a flush at the connection's level, which may have written every partition.
func (x *Executor) LogFlush(succeeded bool) {
	if x.Topology.Standalone() {
		return
	}
	x.writes.begin(x.Since)
	w, held := &x.writes.partitions, anywhere(0)
	if succeeded {
		held.All = math.MaxInt
	}
	for slot := 0; slot < object.SlotCount; slot += w.width {
		w.add(x.Topology, object.Slot(slot))
		held = held.and(holdersAt(x.Topology, x.Levels.Current().Write, object.Slot(slot)))
	}
	x.writes.add(0, nil, held, false)
}

// TakeWritten returns one slot of each partition that the connection has written since the last call, and the epoch before these writes.
// The epoch is 0 if a write may depend on any member. Without such writes it repeats its last result.
func (x *Executor) TakeWritten() (slots []object.Slot, epoch uint64) {
	w := &x.writes.partitions
	for p := range 64 * len(w.bits) {
		if w.bits[p/64]&(1<<(p%64)) != 0 {
			slots = append(slots, object.Slot(p*w.width))
		}
	}
	w.open = false
	return slots, w.epoch
}
