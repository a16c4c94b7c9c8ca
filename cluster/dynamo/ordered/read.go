package ordered

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/replog"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
)

// ReadsHere reports whether this replica should try to answer a request from its own rows.
func (o *Role) ReadsHere(r *request.Call) bool {
	needsLeader := r.Write || r.ReadLocks || r.From.Register
	if needsLeader || exceedsMajority(o.Env, r.ReadLevel.Level) || r.Op.Needs().Barrier {
		return false
	}
	return !o.Completeness.HasStrays() && (o.view.Complete || o.Port.View().Complete)
}

// Read begins such a read.
func (o *Role) Read(now timing.Time, r *request.Call, reads *object.ReadSet) {
	op := o.ops.Create(r)
	op.Reads, op.Phase = *reads, inflight.Confirming
	if err := o.ops.RequireNow(op, o.counted(r.ReadLevel), false); err != nil {
		o.dispatcher.Drop(now, op, err)
		return
	}
	o.add(op, reading).round = o.Port.Confirm()
}

// confirmed lets the operations go on whose confirmation has ended.
func (o *Role) confirmed(now timing.Time, n *replog.News) {
	for _, t := range o.turns {
		if t.round == 0 || t.round > n.Round || t.stage == leaving {
			continue
		}
		t.round, t.heard = 0, true
		switch {
		case t.stage == reading:
			o.readOwnRows(now, t, n)
		case !n.Current:
			t.leave()
		case t.stage != confirming:
		case t.op.Gather.Read == nil && !o.view.Agreed: // an answer has told of stray rows
			t.leave()
		default:
			o.ops.Succeed(t.op, 0)
		}
	}
}

// readOwnRows answers a read whose confirmation has ended, or sends it to the leader.
func (o *Role) readOwnRows(now timing.Time, t *turn, n *replog.News) {
	op, v := t.op, &o.view
	trusted := n.Current && !n.Doubted && v.Complete
	if !trusted || v.Unsettled || o.meetsStuck(&op.Reads) {
		t.toLeader()
		return
	}
	_, err := o.evaluateHere(op)
	switch {
	case err != nil:
		t.stage = leaving
		o.dispatcher.Drop(now, op, err)
	case seesExpiry(op.Req.Exec.View.Keys, o.Host.Now()):
		t.toLeader()
	default:
		o.ops.Answer(op.Req, nil, 0)
		o.ops.Detach(op)
	}
}

func (t *turn) toLeader() {
	t.op.Req.ReadLocks = true
	t.leave()
}

// seesExpiry reports whether a read has found a key or a field expired. The leader's clock may be behind, so it could still renew that key.
func seesExpiry(keys []object.KeyState, now object.HLC) bool {
	passed := func(e object.ElementState) bool {
		return e.Row.Key != nil && e.Row.Key.Expiry.At != 0 && e.Row.Key.Expiry.At < now.UnixMilli()
	}
	for i := range keys {
		if keys[i].HidesExpired() || slices.ContainsFunc(keys[i].Elements, passed) {
			return true
		}
	}
	return false
}

// Confirmed implements inflight.Lock. It begins the confirmation of an operation that has changed nothing, unless its gather has been one:
// a majority has had the same rows, no higher promise, and the time of the evaluation.
func (t *turn) Confirmed(op *inflight.Op) bool {
	o, g := t.role, &op.Gather
	same := g.Read != nil && g.Rows == nil
	if t.stage == confirming || same && !o.view.Unsettled {
		return true
	}
	if o.Remember() != nil {
		t.leave()
		return false
	}
	t.stage, t.round = confirming, o.Port.Confirm()
	if len(o.turns) > 1 { // its keys are free
		o.kick()
	}
	return false
}
