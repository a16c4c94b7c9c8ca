package executor

import (
	"cmp"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/operation/recovery"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/route/order"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// sharedTransaction runs consecutive writes of a pipeline as one operation, or the unsteady parts of a snapshot.
type sharedTransaction struct {
	x        *Executor
	requests []runnable
	step     Step
	// validation is set for a mixedStage, whose requests include the reads of written keys.
	validation *span.Validation
	// unlimited marks the parts of one command, which cannot run one after the other instead.
	unlimited bool
}

// maxSharedKeys is how many keys a command may have to share a transaction.
const maxSharedKeys = 32

// maxSharedBytes is how much a shared transaction may read and write in two-phase commit. Its coordinator holds all of that in memory,
// so larger commands run one after the other.
const maxSharedBytes = 2 << 20

// shareable reports whether a command may share a transaction.
func (r *runnable) shareable(x *Executor, reach order.Reach) bool {
	reads := r.op.Reads()
	switch p := r.program; {
	case len(reads.Keys) > maxSharedKeys || reads.Flush != nil || command.OverLimit(r.op):
		return false
	case p != nil:
		return p.Name() != "" && !p.NeedsAll()
	}
	// Two-phase commit would carry a whole collection to its coordinator.
	return reach == order.Spanning || !slices.ContainsFunc(reads.Elements, func(e object.ElementRef) bool { return e.Whole() })
}

// run waits for the transaction, and returns how many of the first requests have their results. The other requests have stored nothing.
func (tx *sharedTransaction) run() (done int) {
	tx.start()
	tx.x.Settle()
	switch t := &tx.step; {
	case t.call.Err == nil && t.Reply.Kind == resp.KindArray:
		done = tx.distribute(t.Reply.Elems)
	case t.write && tx.mayHaveStored():
		for ; done < len(tx.requests); done++ {
			tx.answer(&tx.requests[done], t.Reply)
		}
	}
	return done
}

func (tx *sharedTransaction) start() {
	x, t := tx.x, &tx.step
	x.sequencer().nextCommand()
	ops, commands := make([]command.Op, 0, len(tx.requests)), make([]command.Invocation, 0, len(tx.requests))
	var options command.Options
	for i := range tx.requests {
		switch r := &tx.requests[i]; {
		case r.group != nil:
			ops, commands = append(ops, r.group.ops...), append(commands, r.group.body.commands...)
		case r.program != nil:
			r.op = r.program.CloneScript() // a transaction changes the reach and the keys of its scripts
			ops, commands, options = append(ops, r.op), append(commands, r.program.Passed()), r.options
		default:
			ops, commands = append(ops, r.op), append(commands, r.t.forwarded())
		}
	}
	t.DB, t.write, t.awaited = tx.requests[0].t.DB, tx.requests[0].t.write, true
	op := command.NewPipeline(ops)
	if p := ProgramOf(op); p != nil {
		options.Spans = true
		x.applyOptions(p, options)
		t.body = withOptions(&touchedBody{pipelineBody(commands), p}, options)
		x.startProgram(t, p)
		return
	}
	// Even plain overwrites need the register here. On the quorum path, a read could repair a later key before an earlier key has a majority.
	t.body, t.shared = &multiBody{commands: commands}, tx
	x.start(t, op, x.Locate(op.Reads().Keys))
}

// restrict sets the conditions of the transaction's two-phase commit.
func (tx *sharedTransaction) restrict(m *cluster.MultiSlot) {
	m.Validation = tx.validation
	if !tx.unlimited {
		m.Limits.Bytes = min(cmp.Or(m.Limits.Bytes, maxSharedBytes), maxSharedBytes)
	}
}

// mayHaveStored reports whether a transaction that has no replies may have taken effect.
func (tx *sharedTransaction) mayHaveStored() bool {
	t := &tx.step
	if t.call.Err == nil {
		return !t.Reply.IsError() || t.Reply.Str == string(ErrBadReply)
	}
	if recovery.Transient(t.call.Err) || errors.Is(t.call.Err, span.ErrInvalid) {
		return false
	}
	return tx.x.shared.ResultOf(t.call.Err).Outcome == Unknown
}

// distribute gives the first requests their replies, and returns how many have got theirs.
func (tx *sharedTransaction) distribute(replies []resp.Value) int {
	for i := range tx.requests {
		switch r := &tx.requests[i]; {
		case len(replies) == 0:
			return i
		case r.group != nil: // a pipeline ends early only after a script, so never within a group
			n := min(len(r.group.ops), len(replies))
			tx.answer(r, resp.Array(replies[:n]...))
			replies = replies[n:]
		default:
			tx.answer(r, replies[0])
			replies = replies[1:]
		}
	}
	return len(tx.requests)
}

func (tx *sharedTransaction) answer(r *runnable, reply resp.Value) {
	t, whole := r.t, &tx.step
	t.op, t.level, t.call.Err, t.call.Multi = r.op, whole.level, whole.call.Err, whole.call.Multi
	r.answer(tx.x, reply)
}

// pipelineBody is the body of a shared transaction that has scripts.
type pipelineBody []command.Invocation

func (b pipelineBody) AppendBody(dst []byte) []byte { return command.AppendPipelineBody(dst, b) }
