package executor

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// unit holds the operations of a segment that run as one atomic step.
type unit struct {
	step    Step
	ops     []command.Op
	body    multiBody
	results []*Result // one for each of ops
}

// Run runs the operations of Plans[from:to], and waits for their results. They are atomic together, or slot by slot if BySlot says so.
// The first call also compares the watched keys. The options are those of RunScript.
//
// If ok is false, abort is the reply to the whole transaction: nil if a watched key has changed, and otherwise an error.
func (tx *Transaction) Run(from, to int, options command.Options) (abort resp.Value, ok bool) {
	plans := tx.Plans[from:to]
	tx.track(plans) // not in Plan, since an earlier segment may have changed CLIENT TRACKING
	units := tx.units(plans)
	if tx.x.yieldsToWaiters() {
		for _, u := range units {
			u.yield(tx.x)
		}
	}
	if len(units) == 1 {
		abort, ok = tx.runOne(units[0], options)
	} else {
		abort, ok = tx.runBySlot(units, options)
	}
	if !ok {
		return abort, false
	}
	tx.begun = true
	tx.invalidateWrites(plans)
	for i := range plans {
		p := &plans[i]
		if p.scatter != nil {
			p.Reply = p.scatter.reply()
		}
		eachOp(p.Op, p.scatter, func(op command.Op) { tx.x.Tracking.Done(op, p.Partitions > 0) })
	}
	return abort, true
}

// units returns the units of a segment. There are several only with BySlot, in the order in which their slots first appear.
func (tx *Transaction) units(plans []Plan) (all []*unit) {
	index := make(map[object.Slot]*unit)
	unitOf := func(slot object.Slot) *unit {
		if !tx.bySlot {
			slot = 0
		}
		u := index[slot]
		if u == nil {
			u = new(unit)
			index[slot], all = u, append(all, u)
		}
		return u
	}
	if len(tx.watched) > 0 {
		unitOf(0) // the keys are compared even if the segment has no operation
	}
	for i := range plans {
		p := &plans[i]
		if p.Op != nil {
			unitOf(p.at.Slot).add(p.Invocation, p.Op, &p.Result)
		}
		for j := 0; p.scatter != nil && j < len(p.scatter.Parts); j++ {
			part := &p.scatter.Parts[j]
			unitOf(part.Slot).add(Invocation{p.Command, part.Args, p.DB}, part.op, &part.Result)
		}
	}
	return all
}

func (u *unit) add(c Invocation, op command.Op, result *Result) {
	forwarded := c.forwarded()
	if p := ProgramOf(op); p != nil {
		forwarded = p.Passed()
	}
	u.ops, u.body.commands, u.results = append(u.ops, op), append(u.body.commands, forwarded), append(u.results, result)
	u.step.write = u.step.write || c.Command.Write
}

// runOne runs the only unit of a segment.
func (tx *Transaction) runOne(u *unit, options command.Options) (abort resp.Value, ok bool) {
	whole, first := len(tx.watched) > 0 || len(u.ops) == len(tx.Plans) || tx.linear, !tx.begun
	tx.start(u, options)
	tx.x.Settle()
	// The error of a transaction over several slots may say that nothing was written. Then nothing may be published either.
	whole = whole || first && (tx.at.Several && !tx.bySlot || u.step.Partitions() > 0)
	return tx.distribute(u, whole)
}

// start starts a unit. It takes the watched keys along, unless they are compared already.
func (tx *Transaction) start(u *unit, options command.Options) {
	x, t := tx.x, &u.step
	admission := command.AdmitWhole
	if tx.begun {
		admission = command.Admitted
	}
	op := command.NewTransaction(u.ops, tx.watched)
	u.body.watched, t.awaited = tx.watched, true
	tx.watched, tx.begun = nil, tx.begun || t.write
	if p := ProgramOf(op); p != nil {
		options.Admission, options.Spans = admission, true
		x.applyOptions(p, options)
		t.body = withOptions(&touchedBody{&u.body, p}, options)
		x.startProgram(t, p)
		return
	}
	options = command.Options{Admission: admission} // only scripts need the others
	options.Apply(op)
	t.body = withOptions(&u.body, options)
	x.start(t, op, x.Locate(op.Reads().Keys))
}

// distribute gives the commands of a settled unit their results. If whole is set, an error of the node aborts the whole transaction.
func (tx *Transaction) distribute(u *unit, whole bool) (abort resp.Value, ok bool) {
	t := &u.step
	tx.x.countLatency(t)
	switch {
	case t.call.Err != nil && whole:
		return tx.x.Fail(t, t.call.Err).Reply, false
	case t.call.Err != nil:
		result := tx.x.Fail(t, t.call.Err)
		for _, r := range u.results {
			*r = result
		}
		tx.failed = true
	case t.Reply.IsError():
		return t.Reply, false // maxmemory has refused the transaction, or the evaluation has panicked
	case t.Reply.IsNil():
		return resp.NilArray(), false
	case len(t.Reply.Elems) != len(u.results):
		return ErrBadReply.Value(), false
	default:
		for i, r := range u.results {
			r.Reply, r.Partitions = t.Reply.Elems[i], t.Partitions()
		}
	}
	return abort, true
}
