package executor

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/receipt"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

var _ request.Recoverable = (*Step)(nil)

// hasPop reports whether any command of the step is a pop. The commands of its scripts do not count.
func (t *Step) hasPop() bool {
	pops := func(c command.Invocation) bool { return corecmd.RecoveryOf(c) == corecmd.ByRenewal }
	switch b := withoutOptions(t.body).(type) {
	case nil:
		return t.Command != nil && pops(t.forwarded())
	case *touchedBody:
		shared, _ := b.inner.(pipelineBody)
		return slices.ContainsFunc(shared, pops)
	}
	return slices.ContainsFunc(t.commands(), pops)
}

// recovery returns how the step's write is completed if its primary dies.
func (t *Step) recovery() corecmd.Recovery {
	switch b := withoutOptions(t.body).(type) {
	case nil:
		return corecmd.RecoveryOf(t.forwarded())
	case *multiBody:
		if len(b.watched) == 0 {
			return corecmd.RecoveryOf(b.commands...)
		}
	}
	return corecmd.NoRecovery
}

// WantsReceipt implements request.Recoverable. A repeat looks at a quorum and waits for one, which proves nothing at other levels.
func (t *Step) WantsReceipt() bool {
	if _, repeats := t.body.(*repeatBody); repeats {
		return true
	}
	switch t.recovery() {
	case corecmd.ByRepeat:
		return t.call.WriteLevel == quorum.Choice{Level: quorum.Quorum}
	case corecmd.ByRenewal:
		return corecmd.NewRenewal(t.op, 0) != nil
	default:
		return false
	}
}

// Abandoned implements request.Recoverable.
func (t *Step) Abandoned() bool { return t.client != nil && t.client.PeerClosed() }

// Pops implements request.Recoverable.
func (t *Step) Pops() bool { return t.recovery() == corecmd.ByRenewal }

// Renewal implements request.Recoverable.
func (t *Step) Renewal(after object.HLC) request.ForwardedOp {
	op := corecmd.NewRenewal(t.op, after)
	return &Step{op: op, body: op, events: t.events}
}

// Repeat implements request.Recoverable.
func (t *Step) Repeat(after object.HLC, first *receipt.Receipt) request.Repeat {
	b := &repeatBody{first: command.FirstRun{After: after, Reply: resp.Nil()}, write: t}
	if first != nil {
		e, reply, _ := cutCopies(first.Reply) // after an error, the reply is empty and gives ErrBadReply
		e.publish(t.events)                   // the repeat has no events of its own then
		b.first = command.FirstRun{After: after, Primary: first.Primary, First: first.First, Last: first.Last, Reply: decodeReply(t.op, reply)}
	}
	r := repeatStep{&Step{body: b, events: t.events, noLoop: t.noLoop}, b}
	r.prepare()
	return r
}

// repeatBody is the second run of a write, to be sent to another node.
type repeatBody struct {
	first command.FirstRun
	write *Step
}

func (b *repeatBody) AppendBody(dst []byte) []byte {
	return command.AppendRepeatBody(dst, &b.first, b.write)
}

// repeatStep is the step of a command.Repeat.
type repeatStep struct {
	*Step
	repeat *repeatBody
}

var _ request.Repeat = repeatStep{}

func (r repeatStep) prepare() { r.op = command.NewRepeat(r.repeat.write.op, r.repeat.first) }

// Cover implements request.Repeat.
func (r repeatStep) Cover(limit object.HLC) {
	r.repeat.first.Limit = limit
	r.prepare()
}

// Confirm implements request.Repeat.
func (r repeatStep) Confirm() { r.Reply = r.repeat.first.Reply }

// Excuse implements request.Repeat.
func (r repeatStep) Excuse() bool {
	excuse, _ := command.Undecided(r.Reply)
	helps := excuse != 0 && excuse != r.repeat.first.Excuse
	r.repeat.first.Excuse = excuse
	r.prepare()
	return helps
}

// AppendReply hands the reply and the effects to the step of the first run.
func (r repeatStep) AppendReply(dst []byte) []byte {
	return r.Step.AppendReply(r.effects.appendCopies(dst))
}

// Decided implements request.Repeat.
func (r repeatStep) Decided() bool {
	_, undecided := command.Undecided(r.Reply)
	return !undecided
}
