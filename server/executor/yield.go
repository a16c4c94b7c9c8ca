package executor

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/operation/turn"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

// blockedClients is the part of a Node that knows which keys clients wait for. See cluster.Node for the contract of each method.
type blockedClients interface {
	AnyAwaited() bool
	AnyTurn() bool
	AwaitServed(pushes []cluster.Push)
	Awaited(name []byte) bool
	AwaitedUnnamed(slot object.Slot) bool
	Yield(keys []object.KeyRef, what turn.For, slot func(key object.KeyRef) object.Slot)
}

// awaited reports whether a client of any node may be waiting to take from a key.
func (s *Shared) awaited(key object.KeyRef) bool {
	return s.opt.Node.Awaited(key.Name) || s.opt.Node.AwaitedUnnamed(s.slotOf(key))
}

// yieldsToWaiters reports whether the executor's pops may have to call yield. A standalone node makes calls wait by itself.
func (x *Executor) yieldsToWaiters() bool {
	b := x.shared.opt.Node
	return !x.InTurn && b.AnyAwaited() && !x.Topology.Standalone()
}

// yield lets the blocked clients of a pop's keys go first, after the earlier commands have taken effect. It ignores other commands.
func (x *Executor) yield(c command.Invocation, op command.Op) {
	b, taken := x.shared.opt.Node, corecmd.TakenBy(&c, op)
	keys := slices.DeleteFunc(slices.Clone(taken.Keys), func(k object.KeyRef) bool { return !x.shared.awaited(k) })
	if len(keys) > 0 {
		x.Settle()
		b.Yield(keys, turn.For{Type: taken.Type, Grouped: !taken.Type.Popped(), Group: taken.Group, Local: x.Local(keys, true)}, x.shared.slotOf)
	}
}

// yield is Executor.yield for a request. A group has a pop only if it begins with one: see waitersComeBetween.
func (r *runnable) yield(x *Executor) {
	if g := r.group; g != nil {
		x.yield(g.body.commands[0], g.ops[0])
	} else {
		x.yield(r.t.forwarded(), r.op)
	}
}

// yield is Executor.yield for the commands of a transaction, before any of them runs. So the transaction may pop its own elements.
func (u *unit) yield(x *Executor) {
	for i, op := range u.ops {
		x.yield(u.body.commands[i], op)
	}
}

// waitersComeBetween reports whether blocked clients must be served between the writes of a group and the next write. In a cluster that
// costs round trips, so only a pop that follows another kind of write ends the group.
func (g *Group) waitersComeBetween(next *command.Invocation, op command.Op) bool {
	b, n := g.x.shared.opt.Node, len(g.ops)
	if n == 0 || !b.AnyAwaited() {
		return false
	}
	if g.x.Topology.Standalone() {
		return b.Awaited(next.Args[1])
	}
	popped := corecmd.TakenBy(&g.body.commands[n-1], g.ops[n-1]).Keys != nil
	return !popped && slices.ContainsFunc(corecmd.TakenBy(next, op).Keys, g.x.shared.awaited)
}

// ServeWaiters returns when the blocked clients that the settled steps have woken have their replies. Call it before the steps are answered.
func (x *Executor) ServeWaiters() {
	if x.pushes == nil {
		return
	}
	if !x.InTurn { // two blocked moves could wait for each other
		x.shared.opt.Node.AwaitServed(x.pushes)
	}
	x.pushes = nil
}

// notePushes records the awaited keys to which finished calls may have added elements.
func (x *Executor) notePushes(calls []*cluster.Call) {
	b := x.shared.opt.Node
	if x.InTurn || !b.AnyAwaited() || x.Topology.Standalone() && !b.AnyTurn() {
		return
	}
	for _, c := range calls {
		t, ok := c.Op.(*Step)
		if !ok || !c.Write || c.Err != nil {
			continue
		}
		for _, key := range t.pushedKeys() {
			if !b.Awaited(key.Name) {
				continue
			}
			p := cluster.Push{Key: key, Slot: x.shared.slotOf(key), Local: c.WriteLevel.Level.Local(), TwoPhase: t.Partitions() > 0}
			if !p.TwoPhase || slices.Contains(c.Multi.Written, p.Slot) {
				p.Key.Name = bytes.Clone(key.Name) // the step may be used again before ServeWaiters
				x.pushes = append(x.pushes, p)
			}
		}
	}
}

// pushedKeys returns the keys to which a finished write may have added elements.
func (t *Step) pushedKeys() []object.KeyRef {
	keys := t.op.Reads().Keys
	if m := t.call.Multi; m != nil && m.Keys != nil {
		keys = m.Keys
	}
	switch {
	case ProgramOf(t.op) != nil:
	case t.body != nil:
		if !slices.ContainsFunc(t.commands(), func(c command.Invocation) bool { return pushes(c.Name) }) {
			return nil
		}
	case t.Command == nil || !pushes(t.Command.Facts.Name):
		return nil
	case corecmd.TakenBy(new(t.forwarded()), t.op).Moves:
		return t.op.Reads().Keys[1:]
	}
	return keys
}

// pushes reports whether a command can give a key an element that a client waits for.
func pushes(name string) bool {
	switch name {
	case "lpush", "rpush", "lmove", "rpoplpush", "blmove", "brpoplpush", "xadd", "sort", "rename", "renamenx", "move", "copy", "restore",
		"zadd", "zincrby", "zunionstore", "zinterstore", "zdiffstore", "zrangestore", "geoadd", "geosearchstore":
		return true
	}
	return false
}
