package command

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Batch runs the operations of several clients on one view, one after the other. Each member ends up as if it had run alone: with its own
// reply, events, reports and messages.
//
// Drafts cannot undo a change. So a member that fails as a whole, or makes the batch large, dissolves the batch and then runs alone.
//
// The members are all of one slot, or all span slots.
type Batch struct {
	all     *Multi // of the members' plain commands; it is never evaluated, but its footprint is the batch's
	members []Member
	ticks   int
	strays  bool // a member may find more keys
	pool    Pool // may be nil
	clock   waitClock
}

// waitClock measures how long an evaluation has waited for other nodes.
type waitClock struct {
	nanos  func() int64
	waited int64
}

// Member is an operation in a batch.
type Member struct {
	Op    Op
	Reply *resp.Value
	State *MemberState
	// SoleKeys gets the names of the keys that this member has changed, and no other member has. It may be nil.
	SoleKeys *[][]byte
}

// MemberState is what batches have found out about an operation.
type MemberState struct {
	// Alone says that the operation has dissolved a batch, and joins no other.
	Alone bool
	// Unchanged says that the operation changed nothing when a batch last evaluated it. Its events do not count then.
	Unchanged bool
	// Spans says that the operation runs as a transaction over several slots. Its owner sets it.
	Spans bool
	// Order is that of the latest evaluation.
	Order object.WriteOrder
	// Final says that this evaluation is committed once it is stored. Otherwise it may be on too few replicas then.
	Final bool
}

// Begin records an evaluation. The owner calls it when the operation runs alone.
func (m *MemberState) Begin(in *object.Input) {
	m.Order = in.WriteOrder()
	m.Order.Spanning = m.Order.Spanning || m.Spans && m.Order.At != 0
	m.Final = in.Ordered || in.Alone
}

// The limits of a batch. Its deadline does not move, as that of a large operation would.
const (
	maxBatchRows  = 4096
	maxBatchBytes = 512 << 10
	// maxBatchNanos is after how much time an evaluation begins no further member.
	maxBatchNanos = 25e6
	// maxBatchWaitNanos is the same for its waits for other nodes, which do not count in maxBatchNanos. They block only the batch's keys.
	maxBatchWaitNanos = 250e6
)

// NewBatch returns the batch of the first members that can run in one; nil if they are fewer than two. nanos reads a monotonic clock. Only
// batches may share the pool.
func NewBatch(members []Member, pool Pool, nanos func() int64) *Batch {
	b := &Batch{pool: pool, clock: waitClock{nanos: nanos}}
	ops := make([]Op, 0, len(members))
	var found []object.KeyRef
	rows, open := 0, false
	for i, m := range members {
		reads := m.Op.Reads()
		rows += max(len(reads.Elements), 1)
		if m.State.Alone || m.State.Spans != members[0].State.Spans || !batches(m.Op, &reads) || rows > maxBatchRows/2 {
			break
		}
		b.members, b.ticks = members[:i+1], b.ticks+max(reads.Ticks, 1)
		b.strays = b.strays || reads.Open && !reads.Confined
		switch op := m.Op.(type) {
		case *Program:
			found = append(found, reads.Keys...)
		case *Multi:
			if ops = append(ops, op.Ops...); len(op.watched) > 0 {
				ops = append(ops, watchOf(op.watched))
			}
		default:
			ops = append(ops, op)
		}
		// Replicas load no elements for an open operation before it has run. So only this node loads a key that is too large.
		open = open || reads.Open || slices.ContainsFunc(reads.Elements, func(e object.ElementRef) bool { return e.Whole() })
	}
	if len(b.members) < 2 {
		return nil
	}
	b.all = NewMulti(ops, nil)
	b.all.open = b.all.open || open
	for _, k := range found {
		b.all.touch(k)
	}
	b.ticks++ // Steps wants a spare one
	return b
}

// batches reports whether an operation can run in a batch.
func batches(op Op, reads *object.ReadSet) bool {
	if reads.Flush != nil || reads.Frequency || reads.Ticks > maxBatchRows/4 {
		return false
	}
	switch inner := Inner(op).(type) {
	case *Program:
		return op == inner && inner.reach != ReachMore && inner.reach != ReachAny && inner.refused == "" && !slices.ContainsFunc(inner.parts, OverLimit)
	case *Multi:
		return op == inner && !inner.refused
	default:
		return !inner.Traits().ReadsStamps
	}
}

// Len returns how many of the first members are still in the batch. An evaluation that takes long, or writes much, leaves the later members out. 0 means that
// the batch is dissolved: every evaluation then asks to read more.
func (b *Batch) Len() int { return len(b.members) }

// Reads is that of Op: all that the members are known to touch.
func (b *Batch) Reads() object.ReadSet {
	r := b.all.readSet()
	r.Ticks, r.Open, r.Confined = b.ticks, b.all.open, !b.strays
	r.Heads, r.KeepsStrings = b.all.heads && !r.Open, b.all.keeps && !r.Open
	return r
}

// Likely returns the keys that the members will probably touch.
func (b *Batch) Likely() []object.KeyRef {
	var all Union
	for _, m := range b.members {
		for _, k := range LikelyOf(m.Op) {
			all.Add(k)
		}
	}
	return all.Keys
}

// Eval is that of Op, but leaves the replies in the members. It does not panic.
func (b *Batch) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	s := fromPool[Steps](b.pool)
	s.reads, s.ticks, s.in, s.v, s.m = &b.all.footprint, &b.ticks, in, v, m
	if b.runAll(s) {
		s.commit()
	} else {
		b.all.open = true
		m.Reset()
		m.ReadMore()
	}
	s.release(b.pool)
}

// runAll runs the members, and reports whether the evaluation counts.
func (b *Batch) runAll(s *Steps) bool {
	if len(b.members) == 0 {
		return false
	}
	if s.follow(); large(s, 0) {
		b.dissolve(b.members)
		return false
	}
	s.remote, s.waits, b.clock.waited = b.members[0].State.Spans, &b.clock, 0
	began, written, counts := b.clock.nanos(), 0, true
	writers := newSoleWriters(b.members)
	for i, member := range b.members {
		first := len(s.m.Changes)
		s.beginMember(member.State)
		ended, failed := runMember(s, member, draw(s.in.Rand, i))
		for j := first; j < len(s.m.Changes); j++ {
			if c := &s.m.Changes[j]; len(c.Sub) > 0 {
				written += len(c.Sub) + len(c.Bytes)
			}
		}
		if failed || large(s, written) {
			b.dissolve(b.members[i : i+1])
			return false
		}
		if !ended {
			return false
		}
		member.State.Unchanged = len(s.m.Changes) == first
		s.applyLifetimes(first)
		writers.note(member, s.reads.union.Keys, s.m.Changes[first:])
		if s.p != nil && s.p.left() && !member.State.Unchanged {
			counts = false // the next evaluation skips this member; this one goes on, to find all members that leave
		}
		// A batch that ends here keeps its work. One that goes over a limit is dissolved.
		filled := len(s.m.Changes) > maxBatchRows/3 || written > maxBatchBytes/2
		if waited := b.clock.waited; filled || b.clock.nanos()-began-waited > maxBatchNanos || waited > maxBatchWaitNanos {
			b.members = b.members[:i+1]
			break
		}
	}
	writers.report(s.reads.union.Keys)
	return counts
}

// beginMember is MemberState.Begin for the next member, which has a stamp of its own.
func (s *Steps) beginMember(m *MemberState) {
	m.Begin(s.in)
	if m.Order.At != 0 {
		m.Order.At = s.in.Stamp.Tick(s.tick).HLC
	}
}

func (b *Batch) dissolve(alone []Member) {
	for _, m := range alone {
		m.State.Alone = true
	}
	b.members = nil
}

// large reports whether an evaluation has more than a batch may. written is the bytes of the elements that it has changed.
func large(s *Steps, written int) bool {
	rows, bytes := len(s.m.Changes), written
	for _, k := range s.keys {
		if object.Encoded(k.State()) != nil {
			return true
		}
		n, size := k.Loaded()
		rows, bytes = rows+n, bytes+size+rowBytes(&k.State().Row)
	}
	return rows > maxBatchRows || bytes > maxBatchBytes
}

// runMember runs one member. If it has neither ended nor failed, the view had too little.
func runMember(s *Steps, member Member, random uint64) (ended, failed bool) {
	defer func() {
		switch cause := s.guesses.excuse(recover()).(type) {
		case nil:
		case more:
			if ended = !cause.again && s.p != nil && s.p.reach == ReachTry; ended {
				s.p.Leave()
			}
		case resp.Error:
			if failed = true; s.p != nil {
				s.p.refused = cause // a script that was killed, or is over a limit, does not run again
			}
		default:
			failed = true // it panics again when it runs alone, and is reported there
		}
	}()
	s.forMember()
	switch op := member.Op.(type) {
	case *Program:
		op.begin(s.in.Now(), random)
		if s.p = op; !op.left() {
			*member.Reply = op.main(s)
			op.end(s)
		}
	case *Multi:
		*member.Reply = op.runIn(s, random)
	default:
		*member.Reply = s.plain(op, random)
	}
	return true, false
}

// forMember forgets all of the previous member but its changes.
func (s *Steps) forMember() {
	s.p, s.part, s.calls, s.admitted, s.messages, s.tracked, s.memory = nil, nil, 0, false, nil, nil, memory{}
	s.scripts = 0
	for _, k := range s.keys {
		k.values = values{buffer: k.buffer}
	}
}

// plain runs a command that belongs to no program.
func (s *Steps) plain(op Op, random uint64) resp.Value {
	reads := op.Reads()
	s.setPlace(&reads)
	return s.step(op, &reads, random)
}

// runIn is Eval within a batch.
func (t *Multi) runIn(s *Steps, random uint64) resp.Value {
	t.evaluated = true
	t.messages = nil
	if len(t.watched) > 0 && s.plain(watchOf(t.watched), 0).Int == 1 {
		return resp.NilArray()
	}
	replies := make([]resp.Value, len(t.Ops))
	for i, op := range t.Ops {
		replies[i] = s.plain(op, draw(random, i))
	}
	t.noteMessages()
	return resp.Array(replies...)
}

// Compound reports whether an operation is or contains a MULTI, a script or a command on several keys. The commands of a pipeline stay
// separate commands, even if they run as one Multi.
func Compound(op Op) bool {
	switch inner := Inner(op).(type) {
	case *Program:
		return true
	case *Multi:
		return inner.exec || slices.ContainsFunc(inner.Ops, Compound)
	default:
		return inner.Traits().Compound || len(op.Reads().Keys) > 1
	}
}

// IsCompound reports whether any member is Compound.
func (b *Batch) IsCompound() bool {
	return slices.ContainsFunc(b.members, func(m Member) bool { return Compound(m.Op) })
}

// A node does some work after an operation that ran alone, and cannot tell the members of a batch apart. So the batch does that work.

// applyLifetimes gives an expiry to each cache key that a member has left without one. first is the member's first change.
func (s *Steps) applyLifetimes(first int) {
	if s.in.Lifetime == nil {
		return
	}
	for i, end := first, len(s.m.Changes); i < end; i++ {
		key := s.m.Changes[i].Key
		if i > first && key == s.m.Changes[i-1].Key {
			continue
		}
		ttl := s.in.Lifetime(s.reads.union.Keys[key].Name)
		if ttl == 0 {
			continue
		}
		last := s.in.Stamp.Tick(s.tick - 1).HLC
		s.keys[key].Look(last)
		if k := s.keys[key].State(); k.Exists() && k.ExpireAt() == 0 {
			s.own.Reset()
			s.own.Changes = append(s.own.Changes, object.Change{SetExpiry: true, ExpireAt: last.UnixMilli() + ttl})
			s.place = append(s.place[:0], int32(key))
			s.apply(s.tick - 1)
		}
	}
}

// soleWriters maps the name of each changed key to the Member.SoleKeys of the member that has changed it, or to nil if several members have.
// A nil map notes nothing.
type soleWriters map[string]*[][]byte

// newSoleWriters returns nil if no member wants to know its keys.
func newSoleWriters(members []Member) (w soleWriters) {
	for _, m := range members {
		if m.SoleKeys == nil {
			continue
		}
		*m.SoleKeys = nil
		if w == nil {
			w = make(soleWriters)
		}
	}
	return w
}

// note adds the changes of a member.
func (w soleWriters) note(m Member, keys []object.KeyRef, changes []object.Change) {
	for i := 0; w != nil && i < len(changes); i++ {
		name := keys[changes[i].Key].Name
		switch writer, changed := w[string(name)]; {
		case !changed:
			w[string(name)] = m.SoleKeys
		case writer != nil && writer != m.SoleKeys:
			w[string(name)] = nil
		}
	}
}

// report fills Member.SoleKeys.
func (w soleWriters) report(keys []object.KeyRef) {
	for i := 0; w != nil && i < len(keys); i++ {
		if writer := w[string(keys[i].Name)]; writer != nil {
			*writer = append(*writer, keys[i].Name)
		}
	}
}
