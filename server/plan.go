package server

import (
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// plan is how a queued command will run: as an operation, or as one split into parts. It is empty for commands that a handler
// runs.
type plan struct {
	op    command.Op
	slot  object.Slot
	db    uint8
	wide  bool // the keys of op are in several slots
	parts *scattered
	done  command.Op // a script that touches no key: it has run, but its messages wait for its turn
}

// prepare makes the operations of the queue, and decides whether they run slot by slot.
func (x *execution) prepare() resp.Error {
	x.plans = make([]plan, len(x.queue))
	db := x.s.db
	x.rights = x.s.login.Rights()
	for i := range x.watched {
		x.slots.add(x.s.srv.opt.Layout.Slot(x.watched[i].Key))
	}
	for i, q := range x.queue {
		if !x.s.login.Unrestricted() && x.denies(i) {
			continue
		}
		x.plans[i].db = db
		if q.e.parse[x.s.mode] == nil {
			if q.e.cmd.Name == "select" {
				if to, bad := parseDB(q.args[1]); bad == "" {
					db = to
				}
			}
			continue
		}
		if bad := x.planOperation(i, db); bad != "" {
			return bad
		}
	}
	if !x.slots.several || x.alone {
		return ""
	}
	if x.divisible() && !x.scripted() && maySplit(x.s, x.keys(), x.writes()) {
		x.split()
	}
	return ""
}

// lastOperation returns the index of the last command on keys; 0 if there is none.
func (x *execution) lastOperation() (last int) {
	for i := range x.plans {
		if x.plans[i].onKeys() {
			last = i
		}
	}
	return last
}

// publishesInPlace reports whether each PUBLISH divides the transaction. A standalone node does that to keep Redis's order of these messages,
// keyspace events and the messages of scripts. Otherwise messages wait until all operations have succeeded.
func (x *execution) publishesInPlace() bool {
	return x.alone && !x.linear && (x.s.srv.events.Classes() != 0 || x.scripted())
}

// denies checks the rights to a queued command again, since they may have changed. If it returns true, the command has its error reply.
func (x *execution) denies(i int) bool {
	bad := x.s.checkQueued(x.queue[i])
	if bad != "" {
		x.plans[i], x.replies[i] = plan{}, result{reply: bad.Value(), denied: true}
	}
	return bad != ""
}

// followRights checks the commands from an index on again if the transaction itself has changed the rights, by AUTH or ACL SETUSER.
func (x *execution) followRights(from int) {
	if x.s.refreshLogin(); x.rights == x.s.login.Rights() {
		return
	}
	x.rights = x.s.login.Rights()
	for i := from; i < len(x.queue); i++ {
		if x.replies[i].denied || x.denies(i) || x.plans[i].done == nil {
			continue
		}
		db := x.plans[i].db // of a script that has run early, with the former rights
		x.plans[i], x.replies[i] = plan{}, result{}
		if bad := x.planOperation(i, db); bad != "" {
			x.replies[i].reply = bad.Value()
		}
	}
}

func (x *execution) planOperation(i int, db uint8) resp.Error {
	q, p := x.queue[i], &x.plans[i]
	op, reply := q.e.parse[x.s.mode](q.args, db)
	if op == nil {
		x.replies[i].reply = reply
		if slot, keyed, _ := x.s.argsSlot(q.e, q.args); keyed && x.s.mode == clusterMode {
			x.slots.add(slot)
		}
		return ""
	}
	if script, ok := command.Inner(op).(*command.Program); ok {
		x.s.scriptOptions(command.Admitted).Apply(script) // a probe writes nothing
		if reply, ended := x.s.probe(script, x.alone); ended {
			x.replies[i].reply, p.done, p.db = reply, script, db
			return ""
		}
		for _, k := range script.Declared() { // or EXEC could send the client away from the node that has queued the script
			x.slots.add(x.s.srv.opt.Layout.Slot(k))
		}
	}
	if bad := disputed(x.s.ring, op); bad != "" {
		return bad
	}
	slot, one := x.s.slotOf(op)
	p.op, p.slot, p.db, p.wide = op, slot, db, !one
	x.slots.add(slot)
	x.slots.several = x.slots.several || p.wide
	return ""
}

// divisible reports whether a transaction over several slots can run slot by slot. A client that uses WATCH, the cluster port or a
// standalone node relies on all or nothing.
func (x *execution) divisible() bool {
	for i := range x.plans {
		if x.plans[i].wide && x.queue[i].e.split == command.SplitNone {
			return false
		}
	}
	return len(x.watched) == 0 && x.s.mode == plainMode && !x.joined
}

// scripted reports whether the transaction has a script. It may touch any slot, so it must keep its place among all other commands.
func (x *execution) scripted() bool {
	return slices.ContainsFunc(x.plans, func(p plan) bool {
		_, ok := command.Inner(p.op).(*command.Program)
		return ok
	})
}

// keys returns the keys that the transaction is known to touch or watch.
func (x *execution) keys() (keys []object.KeyRef) {
	for i := range x.plans {
		eachOp(x.plans[i].op, x.plans[i].parts, func(op command.Op) {
			if op != nil {
				keys = append(keys, op.Reads().Keys...)
			}
		})
	}
	for i := range x.watched {
		keys = append(keys, x.watched[i].Key)
	}
	return keys
}

// writes reports whether an operation of the transaction is a write.
func (x *execution) writes() bool {
	for i := range x.plans {
		if x.plans[i].onKeys() && x.queue[i].e.write {
			return true
		}
	}
	return false
}

// split makes the transaction run slot by slot. REQUIRES: it is divisible.
func (x *execution) split() {
	x.bySlot = true
	x.s.srv.totals.SplitMulti.Add(1)
	for i, q := range x.queue {
		p := &x.plans[i]
		if !p.wide {
			continue
		}
		w := x.s.split(q.e, q.args, p.db)
		p.op = nil
		if bad, ok := w.parse(q.e, x.s.mode, p.db); ok {
			p.parts = w
		} else {
			x.replies[i].reply = bad
		}
	}
}

// track notes the keys that a segment reads. It cannot be done in prepare, since earlier segments may have changed CLIENT TRACKING.
func (x *execution) track(from, to int) {
	for i := from; i < to; i++ {
		if p := &x.plans[i]; p.parts != nil {
			p.parts.track(x.s.tracking, x.queue[i].e)
		} else {
			p.op = x.s.tracking.Track(x.queue[i].e.cmd, p.op)
		}
	}
}

// slotSet says whether a transaction has no slot, one, or several.
type slotSet struct {
	any, several bool
	first        object.Slot
}

func (t *slotSet) add(slot object.Slot) {
	if !t.any {
		t.any, t.first = true, slot
	}
	t.several = t.several || slot != t.first
}

// onKeys reports whether the plan has an operation, whole or in parts.
func (p *plan) onKeys() bool { return p.op != nil || p.parts != nil }

// report returns which commands the plan's script ran; nil if it has none. REQUIRES: the transaction is done.
func (p *plan) report() *command.Report {
	if p.done != nil {
		return command.ReportOf(p.done)
	}
	return command.ReportOf(p.op)
}
