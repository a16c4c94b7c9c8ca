package executor

import (
	"runtime/debug"
	"slices"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/push"
	"github.com/rondokv/rondo/server/stats"
	"github.com/rondokv/rondo/server/tracking"
)

// Step is one operation of a client, and its reply. It is the request.Op that the node runs. Set Invocation, pass the step to an
// Executor, and read the results after Settle. Reset prepares it for the next operation.
type Step struct {
	call  cluster.Call
	op    command.Op // nil: the step has no call
	Reply resp.Value
	Invocation

	scatter   *Scatter   // of a command that runs slot by slot
	body      body       // the encoding of an operation that is more than its Invocation
	keyless   command.Op // a script that has ended without touching a key
	panicked  *evalPanic
	events    *push.Notifier
	watches   *watchTable      // may be nil
	noLoop    *tracking.Client // gets no invalidations for this step's writes
	soleKeys  [][]byte         // see command.Member.SoleKeys
	client    Client           // nil if the step is never abandoned
	batched   command.MemberState
	published object.HLC        // the stamp of the latest evaluation whose events were published
	effects   *effects          // from the reply of a home, until they are published
	open      *pubsub.OpenWrite // of a transaction over several slots, until it has published
	announced bool              // the messages of this node's evaluation are published
	level     uint8             // stats.LevelIndex
	write     bool
	// grouped marks the step of a Group.
	grouped bool
	// awaited marks a step of EXEC or WATCH. It needs its whole reply in memory.
	awaited bool
	// shared is set in the step of a sharedTransaction without scripts.
	shared *sharedTransaction
}

// evalPanic is a panic during the evaluation of an operation.
type evalPanic struct {
	cause any
	stack []byte
}

// Op returns the operation that the node has run. It is nil if the command was split, or needed no keys.
func (t *Step) Op() command.Op { return t.op }

// Err returns the error of the node. If there is one, Reply is invalid until Executor.Complete.
func (t *Step) Err() error { return t.call.Err }

// Level returns the stats.LevelIndex of the step's level; 0 if it has not run.
func (t *Step) Level() uint8 { return t.level }

// Linear reports whether the step has run at LINEAR.
func (t *Step) Linear() bool { return t.call.Linear() }

// Partitions returns how many partitions two-phase commit has touched; 0 on all other paths.
func (t *Step) Partitions() int {
	if t.call.Multi == nil {
		return 0
	}
	return t.call.Multi.Partitions
}

// Released reports whether the node refers to none of the step's arguments any more.
func (t *Step) Released() bool { return t.call.Released() }

// Any reports whether match is true of the step, or of any of its parts if it was split.
func (t *Step) Any(match func(*Step) bool) bool {
	if t.scatter == nil {
		return match(t)
	}
	return slices.ContainsFunc(t.scatter.Parts, func(p Part) bool { return p.step != nil && match(p.step) })
}

// Report returns which commands the step's script has run; nil if it has not run, or its outcome is unknown.
func (t *Step) Report() *command.Report {
	switch {
	case t.keyless != nil:
		return command.ReportOf(t.keyless)
	case t.op == nil || t.call.Err != nil:
		return nil
	}
	return command.ReportOf(t.op)
}

// Long describes a reply that is too long for Reply; nil for any other reply. REQUIRES: Executor.Complete was called.
func (t *Step) Long() *command.Long {
	if t.Reply.Kind != resp.KindNone || t.op == nil {
		return nil
	}
	long := longOf(t.op)
	if long == nil {
		t.Reply = ErrInternal.Value() // without a reply the client would wait for ever
	}
	return long
}

// Elements returns the elements of the step's Long reply. They are valid until Reset.
func (t *Step) Elements(l *command.Long) *cluster.Elements {
	return t.call.Elements(l.Key, l.Kind, l.Clear, l.At)
}

func longOf(op command.Op) *command.Long {
	if op == nil {
		return nil
	}
	return command.Inner(op).LongReply()
}

// Override discards the result of a settled step, and sets another reply.
func (t *Step) Override(reply resp.Value) {
	t.resetCalls()
	t.Reply = reply
}

func (t *Step) resetCalls() {
	if t.scatter != nil {
		for i := range t.scatter.Parts {
			if part := t.scatter.Parts[i].step; part != nil {
				part.call.Reset()
			}
		}
	}
	if t.op != nil {
		t.call.Reset()
	}
	t.op, t.scatter = nil, nil
}

// Abort gives ErrInternal to a step whose command has panicked. The step need not be settled.
func (t *Step) Abort() { t.Reply, t.scatter = ErrInternal.Value(), nil }

// Reset empties a settled step, and keeps its scratch memory.
func (t *Step) Reset() {
	t.resetCalls()
	t.Reply = resp.Value{}
	t.Invocation = Invocation{}
	t.body, t.keyless, t.noLoop, t.soleKeys = nil, nil, nil, nil
	t.batched, t.level, t.write, t.grouped, t.awaited = command.MemberState{}, 0, false, false, false
}

// compound returns route.Operation.Compound. The writes of a Group are separate commands to their client.
func (t *Step) compound(keys []object.KeyRef) bool {
	if t.body != nil {
		return !t.grouped
	}
	return len(keys) > 1
}

func (t *Step) kind() int {
	if t.write {
		return stats.Write
	}
	return stats.Read
}

// The node calls the methods below.

var _ request.Op = (*Step)(nil)

// Needs implements request.Op.
func (t *Step) Needs() request.Needs {
	needs := request.Needs{Bytes: t.call.Bytes, Forward: t, Stored: t, Recovery: t, Guess: t, Compound: t, Events: t, Rehearsal: t}
	needs.Order = &t.batched.Order
	if needs.Bytes == 0 { // the call is not filled yet
		needs.Bytes = t.argumentBytes()
	}
	if t.batched.Spans && ProgramOf(t.op) != nil {
		needs.Discovery = ProgramOf(t.op)
	}
	return needs
}

// Reads implements request.Op.
func (t *Step) Reads() object.ReadSet { return t.op.Reads() }

// Eval implements request.Op. After a panic it changes nothing, and replies with ErrInternal.
func (t *Step) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	defer func() {
		if cause := recover(); cause != nil {
			m.Reset()
			t.panicked = &evalPanic{cause: cause, stack: debug.Stack()}
			t.Reply = ErrInternal.Value()
		}
	}()
	t.batched.Unchanged = false
	t.batched.Begin(in)
	t.Reply = t.op.Eval(in, v, m)
	if len(m.Changes) > 0 && in.Alone && t.watches != nil && t.watches.size.Load() > 0 && !m.WantsMore() {
		t.watches.note(t.op.Reads().Keys, m.Changes)
	}
}

// Searches implements request.Rehearser.
func (t *Step) Searches() bool { return command.Searches(t.op) }

// Rehearse implements request.Rehearser.
func (t *Step) Rehearse(in *object.Input, v *object.View, m *object.Mutation) {
	rehearse(t.op, in, v, m)
}

func rehearse(op command.Op, in *object.Input, v *object.View, m *object.Mutation) {
	defer func() {
		if recover() != nil { // Eval reports a panic that real data causes too
			m.Reset()
		}
	}()
	op.Eval(in, v, m)
}

// Outcome implements request.Op. A script is never detached, since it may publish the values that it has read.
func (t *Step) Outcome() request.Outcome {
	if ProgramOf(t.op) != nil {
		return request.Outcome{Left: command.Left(t.op)}
	}
	kind := t.Reply.Kind
	return request.Outcome{Detached: kind == resp.KindInt || kind == resp.KindBulks || kind == resp.KindSimple || kind == resp.KindNil}
}

// IsCompound implements request.Compounder.
func (t *Step) IsCompound() bool { return command.Compound(t.op) }

// Likely returns the keys that two-phase commit fetches in its first round trip.
func (t *Step) Likely() []object.KeyRef { return command.LikelyOf(t.op) }

// AddEvents implements request.Needs.Events.
func (t *Step) AddEvents(to *outbox.Events) { command.AddEvents(to, t.op) }

// Author implements request.Storer. The author is the *tracking.Client that has chosen NOLOOP, or nil.
func (t *Step) Author() (author any, sole [][]byte) { return t.noLoop, t.soleKeys }
