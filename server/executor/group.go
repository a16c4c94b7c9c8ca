package executor

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
)

// Group coalesces pipelined writes of one key into one operation. The key is loaded and stored once, and a cluster needs one round of
// messages instead of one for each write.
//
// Get a group from NewGroup, and Add the writes. Then either Attach a step for each write and call RunGroup, or call DiscardGroup.
type Group struct {
	x       *Executor
	step    Step
	ops     []command.Op
	body    multiBody
	members []*Step
	bytes   int
}

const (
	// maxGroupWrites and maxGroupBytes limit a group, since other clients of the partition wait for it.
	maxGroupWrites = 128
	maxGroupBytes  = 64 << 10
	// keptGroups limits the groups that an idle executor keeps.
	keptGroups = 2
)

// NewGroup returns an empty group.
func (x *Executor) NewGroup() *Group {
	n := len(x.groups.spare)
	if n == 0 {
		return &Group{x: x}
	}
	g := x.groups.spare[n-1]
	x.groups.spare = x.groups.spare[:n-1]
	return g
}

// Add adds a write of the group's key. It returns false if the group is full, or the write must run by itself.
func (g *Group) Add(c Invocation) bool {
	size := g.bytes + command.SizeOf(c.Args)
	if len(g.ops) == maxGroupWrites || size > maxGroupBytes {
		return false
	}
	op, _ := c.Parse()
	if op == nil || !command.Joins(op) {
		return false
	}
	next := c.forwarded()
	if g.waitersComeBetween(&next, op) {
		return false
	}
	g.ops, g.body.commands, g.bytes = append(g.ops, op), append(g.body.commands, next), size
	return true
}

// Attach names the step that gets the reply to the next write.
func (g *Group) Attach(t *Step) {
	t.op, t.write = g.ops[len(g.members)], true
	g.members = append(g.members, t)
}

// RunGroup starts a group. Its steps have their results after Settle.
func (x *Executor) RunGroup(g *Group, slot object.Slot) {
	t := &g.step
	t.DB, t.body, t.write, t.grouped = g.members[0].DB, &g.body, true, true
	op, at := command.NewMulti(g.ops, nil).Using(&x.shared.buffers), Location{Slot: slot}
	x.sequencer().add(&runnable{t: t, op: op, at: at, decision: x.decide(t, op, at, false), group: g})
}

// DiscardGroup gives back a group that will not run.
func (x *Executor) DiscardGroup(g *Group) { x.groups.recycle(g) }

// distribute gives each member its reply, or the error of the whole group.
func (g *Group) distribute() {
	whole := &g.step
	for i, t := range g.members {
		t.level = whole.level
		switch {
		case whole.call.Err != nil:
			t.call.Err = whole.call.Err
		case whole.Reply.IsError():
			t.Reply = whole.Reply // the evaluation has panicked
		case len(whole.Reply.Elems) != len(g.members):
			t.Reply = ErrBadReply.Value()
		default:
			t.Reply = whole.Reply.Elems[i]
		}
	}
}

// groupList holds the groups of an executor.
type groupList struct {
	started     []*Group
	distributed int // how many of started have given out their replies
	spare       []*Group
}

// add takes a group that has started, or has its reply. It ignores nil.
func (l *groupList) add(g *Group) {
	if g != nil {
		l.started = append(l.started, g)
	}
}

func (l *groupList) distribute() {
	for _, g := range l.started[l.distributed:] {
		g.distribute()
	}
	l.distributed = len(l.started)
}

func (l *groupList) release() {
	for _, g := range l.started {
		l.recycle(g)
	}
	clear(l.started)
	l.started, l.distributed = l.started[:0], 0
}

func (l *groupList) recycle(g *Group) {
	g.step.Reset()
	clear(g.members)
	clear(g.ops)
	clear(g.body.commands)
	g.members, g.ops, g.body.commands, g.bytes = g.members[:0], g.ops[:0], g.body.commands[:0], 0
	if len(l.spare) < keptGroups {
		l.spare = append(l.spare, g)
	}
}
