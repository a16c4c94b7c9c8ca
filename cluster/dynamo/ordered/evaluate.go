package ordered

import (
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/coord"
	"github.com/rondokv/rondo/cluster/dynamo/eval"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// errLogLost makes another replica run the operation.
var errLogLost = fmt.Errorf("%w: this replica of the log is damaged", object.ErrCorrupt)

// run begins an operation that has its keys. It may leave the turn queued. The error says that nothing was stored.
func (o *Role) run(now timing.Time, t *turn) error {
	op, r := t.op, t.op.Req
	switch v, err := o.search(t); {
	case err != nil, v == running:
		return err
	case v == ran && !o.awaitsMerges(r):
		o.answer(t, 0)
		return nil
	case v == ran, r.Op.Needs().Barrier:
		return o.appendMark(t)
	}
	op.Reads.Blind = op.Reads.Blind && !slices.ContainsFunc(op.Reads.Keys, o.KeepsSiblings)
	if t.eager || op.Reads.Blind || !o.gathers(r) {
		return o.runHere(now, t)
	}
	return o.gather(now, t)
}

// runHere evaluates an operation on this node's rows alone.
func (o *Role) runHere(now timing.Time, t *turn) error {
	op, r := t.op, t.op.Req
	stamp, err := o.evaluateHere(op)
	switch ended := r.Members != nil && o.co.Shrink(now, op); {
	case ended:
		return nil
	case r.Taken.Path == route.Unchosen: // a paged string has raised the level of an eager write
		t.leave()
		return nil
	case o.findsTakenKeys(t):
		return nil
	case err != nil:
		return err
	case stamp.Node != 0:
		op.Replicate.Stamp, op.Replicate.Ticks = stamp, max(op.Reads.Ticks, 1)
		return o.appendChanges(t)
	case t.eager:
		o.answer(t, o.Out.Applied)
		return nil
	case r.Write && o.awaitsMerges(r): // the rows that it has found must meet its level
		return o.appendMark(t)
	}
	o.ops.Succeed(op, 0)
	return nil
}

// evaluateHere loads the rows that an operation needs as it runs, and updates its read set.
func (o *Role) evaluateHere(op *inflight.Op) (object.Stamp, error) {
	r := op.Req
	var tries object.ProgressGuard
	for {
		o.ops.Resume(op)
		r.Steps.ReadOnly, r.Steps.Overwritten = !r.Write, o.Overwritten(&op.Reads)
		if op.Reads.Open {
			r.Exec.In.Load = o.loader(r)
		}
		var stamp object.Stamp
		err := eval.Load(r, o.Env, &op.Reads, local.FromData)
		r.Steps.Overwritten = 0
		if err == nil {
			stamp, err = eval.Run(r, o.Env, &op.Reads)
		}
		r.Steps.ReadOnly, r.Exec.In.Load = false, nil
		again := errors.Is(err, request.ErrReadMore)
		if again || op.Reads.Open || r.Members != nil {
			op.Reads = r.Reads()
		}
		if !again || dissolves(r) {
			return stamp, err
		}
		if tries.Stuck(&op.Reads) {
			return object.Stamp{}, object.ErrStuck
		}
	}
}

// dissolves reports whether the evaluation of a batch has kept no member.
func dissolves(r *request.Call) bool {
	outcome := r.Op.Outcome()
	return outcome.Batch && outcome.Members == 0
}

// loader is eval.Loader, and disowns the rows that it adds: eval.Run does that only for the first view.
func (o *Role) loader(r *request.Call) func(*object.ReadSet) error {
	load := eval.Loader(r, o.Env)
	if o.Disowned == 0 || !r.Write {
		return load
	}
	return func(more *object.ReadSet) error {
		known := len(r.Exec.View.Keys)
		err := load(more)
		keys := r.Exec.View.Keys
		for i := known; i < len(keys); i++ {
			object.Disown(&keys[i], o.Disowned)
		}
		for i, e := range more.Elements {
			if e.Key < known && (i == 0 || e.Key != more.Elements[i-1].Key) {
				object.Disown(&keys[e.Key], o.Disowned)
			}
		}
		return err
	}
}

// gather reads the replicas for an operation. Package coord calls Execute or Confirmed when they have answered.
func (o *Role) gather(now timing.Time, t *turn) error {
	op, r := t.op, t.op.Req
	if op.Reads.Open {
		eval.Explore(r, o.Env, &op.Reads)
		if ended := r.Members != nil && o.co.Shrink(now, op); ended {
			return nil
		}
	}
	if o.findsTakenKeys(t) {
		return nil
	}
	if err := o.co.RequireGather(op, o.gatherLevel(r)); err != nil {
		return err
	}
	if err := eval.Load(r, o.Env, &op.Reads, local.FromData); err != nil {
		return err
	}
	t.stage = gathering
	return o.co.Gather(now, op)
}

// Execute implements inflight.Role. The entry also has the gathered rows that too few replicas hold.
func (t *turn) Execute(now timing.Time, op *inflight.Op) error {
	o, r := t.role, op.Req
	if ended := o.co.EndIfStale(now, op, 0); ended {
		return nil
	}
	if v, err := o.search(t); v != noneRan || err != nil { // a try with other keys has overtaken it
		t.leave()
		return nil
	}
	if err := o.co.Merge(op); err != nil {
		return err
	}
	stamp, err := eval.Run(r, o.Env, &op.Reads)
	if ended := r.Members != nil && o.co.Shrink(now, op); ended {
		return nil
	}
	if err != nil {
		return err
	}
	send, err := o.co.Evaluated(op, stamp)
	if err != nil {
		return err
	}
	hasRows := stamp.Node != 0 || coord.HasRows(op, send)
	needsEntry := hasRows || r.Write && o.awaitsMerges(r)
	if !needsEntry {
		return o.co.Show(now, op, send)
	}
	if err := o.co.PrepareWrite(op, o.counted(levelOf(r)), send); err != nil {
		return err
	}
	o.ops.Storing = nil
	return o.appendGathered(t, send)
}

// Guard implements inflight.Role.
func (t *turn) Guard(*inflight.Op) (wire.Guard, wire.Ballot) { return wire.GuardBallot, t.ballot }

// Locked implements inflight.Role. The replica has promised a higher ballot, and a confirmation tells the log which.
func (t *turn) Locked(timing.Time, *inflight.Op) {
	if t.stage == gathering {
		t.role.Port.Confirm()
		t.leave()
	}
}

// ReadMore implements inflight.Role. It stores the gathered rows, because a script finds its keys in this node's own rows.
func (t *turn) ReadMore(_ timing.Time, op *inflight.Op) {
	r := op.Req
	paged := slices.ContainsFunc(r.Exec.View.Keys, func(k object.KeyState) bool { return object.Paged(&k) })
	if op.Gather.Rows != nil && !r.Exec.Mutation.Applied && !paged {
		t.role.co.KeepGathered(op)
	}
	t.leave()
}

// AdmitGather decides whether this replica's rows count for the gather of a leader.
func (o *Role) AdmitGather(leader wire.Ballot) wire.Status {
	v := o.Port.View()
	switch {
	case v.Lost:
		return wire.StatusUnable
	case o.Port.Outranks(leader):
		return wire.StatusLocked
	case v.Unsettled: // the leader may show this node's eager rows, and other replicas must not trust their own rows afterwards
		o.Completeness.MarkStray()
	}
	return wire.StatusOK
}
