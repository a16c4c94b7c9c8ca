package executor

import (
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/consistency"
)

// Command describes a command on keys.
type Command struct {
	Facts *resp.Command
	Parse command.Parser
	Write bool
	Split command.Split
	// Divide splits a command that has command.SplitOwn. Parse has accepted the arguments.
	Divide func(layout command.Layout, c Invocation) *Scatter
}

// Invocation is a command with its arguments and its database.
type Invocation struct {
	Command *Command
	Args    [][]byte
	DB      uint8
}

// Parse returns the operation. If the arguments are wrong or need no keys, it returns nil and the reply.
func (c *Invocation) Parse() (command.Op, resp.Value) { return c.Command.Parse(c.Args, c.DB) }

// forwarded returns the form in which another node gets the invocation.
func (c *Invocation) forwarded() command.Invocation {
	return command.Invocation{Name: c.Command.Facts.Name, DB: c.DB, Args: c.Args}
}

// Run runs the operation of a step's command, in the order of the pipeline. RunScript is for a command.Program.
func (x *Executor) Run(t *Step, op command.Op, at Location) {
	t.write, at.Several = t.Command.Write, at.Several || x.Confirm != nil
	x.sequencer().add(&runnable{t: t, op: op, at: at, decision: x.decide(t, op, at, t.Command.Split != command.SplitNone)})
}

// Probe starts a read of one key that is a part of another command. Probes overlap at every level. REQUIRES: only probes are pending.
func (x *Executor) Probe(t *Step, op command.Op) {
	x.start(t, op, x.Locate(op.Reads().Keys))
}

// Measure runs a read only to learn the size of its reply. long is Step.Long. REQUIRES: Release was called, and the read is no script.
func (x *Executor) Measure(read Invocation) (bytes int, long *command.Long, known bool) {
	op, _ := read.Parse()
	if op == nil {
		return 0, nil, true
	}
	t := &Step{Invocation: read}
	defer x.Release()
	defer t.Reset()
	x.Run(t, op, x.Locate(op.Reads().Keys))
	x.Settle()
	switch {
	case t.Any(func(part *Step) bool { return part.Err() != nil }):
		return 0, nil, false
	case t.scatter != nil:
		t.Reply = x.gather(t.scatter)
	}
	return ReplySize(&t.Reply), t.Long(), true
}

// Splits reports whether a divisible operation on these keys runs slot by slot. It is for callers that make the parts themselves.
func (x *Executor) Splits(keys []object.KeyRef, write bool) bool {
	at := x.Locate(keys)
	level := levelOf(x.Levels.forKeys(x.Topology, keys, at.Slot), write)
	return x.choose(&route.Operation{Write: write, Level: level, SeveralSlots: at.Several, Divisible: true}, at.Slot).Path == route.BySlot
}

// Linear reports whether an operation on these keys is at LINEAR.
func (x *Executor) Linear(keys []object.KeyRef, write bool) bool {
	return x.Levels.forKeys(x.Topology, keys, 0).Linear(write)
}

// Local reports whether a read or a write of some keys would run at LOCAL_ONE or LOCAL_QUORUM.
func (x *Executor) Local(keys []object.KeyRef, write bool) bool {
	levels := x.Levels.forKeys(x.Topology, keys, 0)
	if write {
		return levels.Write.Level.Local()
	}
	return levels.Read.Level.Local()
}

// Disputed returns an error if the members disagree about the layout of a key's database.
func (x *Executor) Disputed(keys []object.KeyRef) resp.Error {
	if x.Topology.Disputed == 0 {
		return ""
	}
	for _, key := range keys {
		if x.Topology.Disputed.Has(key.DB) {
			return resp.Disputed(key.DB)
		}
	}
	return ""
}

// Complete sets the final reply of a settled step, and sends the notifications that depend on its result. Call it once.
func (x *Executor) Complete(t *Step) {
	if events := x.shared.opt.Events; !t.write && t.call.Err == nil && events.Classes()&command.EventMiss != 0 {
		eachOp(t.op, t.scatter, events.NotifyOp)
	}
	switch {
	case t.scatter != nil:
		t.Reply = x.gather(t.scatter)
	case t.call.Err != nil:
		t.Reply = x.Fail(t, t.call.Err).Reply
	}
	if x.Tracking != nil && t.call.Err == nil {
		eachOp(t.op, t.scatter, func(op command.Op) { x.Tracking.Done(op, t.Partitions() > 0) })
	}
}

// countLatency counts a step that is no command of its own.
func (x *Executor) countLatency(t *Step) {
	x.shared.opt.Levels[t.kind()][t.level].Latency.Add(1, x.shared.opt.Now()-x.Since)
}

// StartRead starts a read in one slot that the server itself needs, for example for SCAN. A level that is set in levels replaces the
// connection's level. The caller limits the number of such reads, and then calls Settle.
//
// REQUIRES: only such reads are pending. encoder appends the body of op, and is nil only if the step has a Command.
func (x *Executor) StartRead(t *Step, op command.Op, encoder body, levels consistency.Levels) {
	if len(x.calls) == 0 {
		x.presentFor = 0 // the command may have run for long
	}
	t.body = encoder
	slot := x.Locate(op.Reads().Keys).Slot
	x.fill(t, op, slot, levels.Or(x.Levels.forOp(x.Topology, op, slot).For(false)))
	x.submit(t)
}
