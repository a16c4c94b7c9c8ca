package server

import (
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

var _ cluster.ClientOp = (*step)(nil)

// recovery returns how the step's write is completed if its primary dies.
func (t *step) recovery() command.Recovery {
	switch body := withoutOptions(t.body).(type) {
	case nil:
		return command.RecoveryOf(command.Invocation{Name: t.e.cmd.Name, Args: t.args})
	case *multiBody:
		if len(body.watched) == 0 {
			return command.RecoveryOf(body.commands...)
		}
	}
	return command.NoRecovery
}

// atomic reports whether the step's write runs as a transaction on a ring: MULTI, a script, or a command on several keys. The pipelined
// writes of one key that run as one operation do not.
//
// In a one-slot database every write does, so that it runs exactly once. Such a database is for applications that expect a single Redis, and
// stop at an error reply.
func (t *step) atomic(l command.Layout) bool {
	if object.DBSet(l).Has(t.db) {
		return true
	}
	if t.body != nil {
		return !t.coalesced
	}
	return len(t.op.Reads().Keys) > 1
}

// WantsReceipt implements cluster.ClientOp. A repeat looks at a quorum and waits for one, which proves nothing at other levels.
func (t *step) WantsReceipt() bool {
	switch t.recovery() {
	case command.ByRepeat:
		return t.call.WriteLevel == cluster.Level{Level: cluster.LevelQuorum}
	case command.ByRenewal:
		return command.NewRenewal(t.op, 0) != nil
	default:
		return false
	}
}

// Abandoned implements cluster.ClientOp.
func (t *step) Abandoned() bool { return t.client != nil && t.client.PeerClosed() }

// Pops implements cluster.ClientOp.
func (t *step) Pops() bool { return t.recovery() == command.ByRenewal }

// Renewal implements cluster.ClientOp.
func (t *step) Renewal(after object.HLC) cluster.ForwardedOp {
	op := command.NewRenewal(t.op, after)
	return &step{op: op, body: op, events: t.events}
}

// Repeat implements cluster.ClientOp.
func (t *step) Repeat(after object.HLC, first *cluster.Receipt) cluster.Repeat {
	body := &repeatBody{first: command.FirstRun{After: after, Reply: resp.Nil()}, write: t}
	if first != nil {
		body.first = command.FirstRun{After: after, Primary: first.Primary, First: first.First, Last: first.Last, Reply: takenReply(t.op, first.Reply)}
	}
	return repeatStep{&step{op: command.NewRepeat(t.op, body.first), body: body, events: t.events, writer: t.writer}}
}

// repeatBody is the second run of a write, to be sent to another node.
type repeatBody struct {
	first command.FirstRun
	write *step
}

// AppendBody implements bodyAppender.
func (b *repeatBody) AppendBody(dst []byte) []byte {
	return command.AppendRepeatBody(dst, &b.first, b.write)
}

// repeatStep is the step of a command.Repeat.
type repeatStep struct{ *step }

// Decided implements cluster.Repeat.
func (r repeatStep) Decided() bool {
	return !r.reply.IsError() || r.reply.Str != string(command.ErrUndecided)
}
