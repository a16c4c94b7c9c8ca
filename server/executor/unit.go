package executor

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// unit holds the operations of a transaction that run as one atomic step.
type unit struct {
	step    Step
	ops     []command.Op
	body    multiBody
	results []*Result // one for each of ops
}

// Run compares the watched keys, runs all operations, and waits for their results. That is one atomic step, unless Route has chosen to run
// slot by slot. The options are those of RunScript.
//
// If ok is false, abort is the reply to the whole transaction: nil if a watched key has changed, and otherwise an error.
func (tx *Transaction) Run(options command.Options) (abort resp.Value, ok bool) {
	if tx.forced.Write.Level != 0 {
		before := tx.x.Levels
		tx.x.Levels.force(tx.forced)
		defer func() { tx.x.Levels = before }()
	}
	plans := tx.Plans
	tx.Track(len(plans))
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

// units returns the units of the transaction. There are several only with BySlot, in the order in which their slots first appear.
func (tx *Transaction) units(plans []Plan) (all []*unit) {
	index := make(map[object.Slot]*unit)
	unitOf := func(slot object.Slot) *unit {
		if !tx.bySlot {
			slot = 0
		}
		u := index[slot]
		if u == nil {
			u = new(unit)
			if !tx.bySlot {
				u.grow(len(plans))
			}
			index[slot], all = u, append(all, u)
		}
		return u
	}
	if len(tx.watched) > 0 {
		unitOf(0) // the keys are compared even if the transaction has no operation
	}
	carries := tx.carriesMessages()
	for i := range plans {
		p := &plans[i]
		if carries {
			unitOf(0).carryMessages(p)
		}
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

// grow makes room for so many operations.
func (u *unit) grow(ops int) {
	u.ops, u.body.commands, u.results = slices.Grow(u.ops, ops), slices.Grow(u.body.commands, ops), slices.Grow(u.results, ops)
}

func (u *unit) add(c Invocation, op command.Op, result *Result) {
	forwarded := c.forwarded()
	if p := ProgramOf(op); p != nil {
		forwarded = p.Passed()
	}
	u.ops, u.body.commands, u.results = append(u.ops, op), append(u.body.commands, forwarded), append(u.results, result)
	u.step.write = u.step.write || c.Command.Write
}

// carryMessages makes the messages of a command without keys a part of the unit's write.
func (u *unit) carryMessages(p *Plan) {
	switch {
	case p.Keyless != nil && len(command.MessagesOf(p.Keyless)) > 0: // the script runs again, as one of the operations
		p.Op, p.Keyless = p.Keyless, nil
	case p.message.Args != nil:
		p.Published = true
		u.ops = append(u.ops, command.NewPublication(p.message))
		u.body.commands = append(u.body.commands, p.message)
		u.results = append(u.results, &p.Result)
	}
}

// runOne runs the only unit.
func (tx *Transaction) runOne(u *unit, options command.Options) (abort resp.Value, ok bool) {
	tx.start(u, options)
	tx.x.Settle()
	return tx.distribute(u, true)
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
