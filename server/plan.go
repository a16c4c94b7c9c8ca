package server

import (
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
	parts *scattered
	done  command.Op // a script that touches no key: it has run, but its messages wait for its turn
}

// errJoined ends a transaction over several slots that is not possible any more, because the node is not alone now.
const errJoined resp.Error = "EXECABORT Transaction discarded because another node has joined the ring: " +
	"keys of several slots are not changed as one there. Nothing was done"

// prepare makes the operations of the queue, and finds their slots.
func (x *execution) prepare() resp.Error {
	x.plans = make([]plan, len(x.queue))
	db := x.s.db
	slots := slotSet{cluster: x.s.mode == clusterMode, free: x.alone || x.joined}
	if len(x.watched) > 0 {
		slots.fix(x.slot)
	}
	for i, q := range x.queue {
		if bad := x.s.login.Rights().Check(q.e.cmd); bad != "" { // rights may have changed since the command was queued
			x.s.srv.totals.deniedRun.Add(1)
			x.replies[i].reply = bad.Value()
			continue
		}
		if q.e.parse[x.s.mode] == nil {
			if q.e.cmd.Name == "select" {
				if to, bad := parseDB(q.args[1]); bad == "" {
					db = to
				}
			}
			continue
		}
		if bad := x.planOperation(i, db, &slots); bad != "" {
			return bad
		}
	}
	switch {
	case slots.several && x.joined:
		return errJoined
	case slots.several && !x.alone:
		x.s.srv.totals.splitMulti.Add(1)
	}
	if slots.any {
		return x.s.redirect(slots.first, false)
	}
	return ""
}

func (x *execution) planOperation(i int, db uint8, slots *slotSet) resp.Error {
	q, p := x.queue[i], &x.plans[i]
	op, reply := q.e.parse[x.s.mode](q.args, db)
	if op == nil {
		x.replies[i].reply = reply
		if slot, keyed, _ := x.s.argsSlot(q.e, q.args); keyed && x.s.mode == clusterMode {
			return slots.add(slot)
		}
		return ""
	}
	if script, ok := command.Inner(op).(*command.Program); ok {
		x.s.scriptOptions(command.Admitted).Apply(script) // a probe writes nothing
		if reply, ended := x.s.probe(script, x.alone); ended {
			x.replies[i].reply, p.done = reply, script
			return ""
		}
	}
	if bad := disputed(x.s.ring, op); bad != "" {
		return bad
	}
	slot, one := x.s.slotOf(op)
	switch {
	case one || x.alone:
		p.op, p.slot, p.db = op, slot, db
		return slots.add(slot)
	case x.joined:
		slots.several = true
		return ""
	case x.s.mode == clusterMode || q.e.split == command.SplitNone:
		return resp.ErrCrossSlot
	}
	w := x.s.split(q.e, q.args, db)
	if bad, ok := w.parse(q.e, x.s.mode, db); !ok {
		x.replies[i].reply = bad
		return ""
	}
	p.parts, p.db = w, db
	for j := range w.parts {
		if bad := slots.add(w.parts[j].slot); bad != "" {
			return bad
		}
	}
	return ""
}

// track notes the keys that a segment reads. It cannot be done in prepare, since earlier segments may have changed CLIENT TRACKING.
func (x *execution) track(from, to int) {
	for i := from; i < to; i++ {
		if p := &x.plans[i]; p.parts != nil {
			p.parts.track(x.s.tracking, x.queue[i].e)
		} else {
			p.op = x.s.tracking.track(x.queue[i].e, p.op)
		}
	}
}

// slotSet holds the slots of a transaction. On the cluster port and under WATCH only one slot is allowed, unless the set is free.
type slotSet struct {
	cluster, fixed bool
	free           bool
	any, several   bool
	first          object.Slot
}

func (t *slotSet) fix(slot object.Slot) { t.fixed, t.any, t.first = true, true, slot }

func (t *slotSet) add(slot object.Slot) resp.Error {
	switch {
	case !t.any:
		t.any, t.first = true, slot
	case slot == t.first:
	case !t.free && (t.cluster || t.fixed):
		return resp.ErrCrossSlot
	default:
		t.several = true
	}
	return ""
}

// report returns which commands the plan's script ran; nil if it has none. REQUIRES: the transaction is done.
func (p *plan) report() *command.Report {
	if p.done != nil {
		return command.ReportOf(p.done)
	}
	return command.ReportOf(p.op)
}
