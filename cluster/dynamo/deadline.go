package dynamo

import (
	"encoding/binary"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// A deadline moves for two reasons, and never for a small operation among idle nodes:
//
//   - The operation is large. It gets the Time of its Work when it asks replicas and when it sends rows. A node that waits for the operation,
//     or for a large reply, gets the same time by a NoticeDelay.
//   - An owner of the partition, or this node, is busy with a large step of any operation: see Options.BusyUntil.

// Values of wire.Notice.What. Lower values belong to package pubsub. Header.ID is 0, so a version that does not know them ignores them.
const (
	// NoticeBusy says that the sender runs a large step. Operations that depend on the sender wait for Header.Budget more. There is no body.
	NoticeBusy = 64
	// NoticeDelay says that the reply to a request will be late: ID of the request u64 | delay in ms u32.
	NoticeDelay = 65

	delayLen = 8 + 4
)

// The rates are far below what networks, disks and processors do, since they must also hold on a loaded machine.
const (
	carryRate = 4 << 20 // bytes a second
	rowTime   = Millisecond / 20

	// Less work than this fits into any deadline.
	largeBytes = carryRate / 8
	largeRows  = 4096

	// MaxBusyWait limits how long one operation waits for busy nodes. Its message may have been lost, and a node may never be idle.
	MaxBusyWait = 120_000 * Millisecond
)

// Work is what an operation, a step or a message reads, writes or carries.
type Work struct{ Rows, Bytes int }

// Time returns the additional time that the work may take; 0 for small work.
func (w Work) Time() Time {
	t := CarryTime(w.Bytes)
	if w.Rows >= largeRows {
		t += Time(w.Rows) * rowTime
	}
	return t
}

// CarryTime is how much longer than others an operation, or a message, may take that carries so many bytes.
func CarryTime(bytes int) Time {
	if bytes < largeBytes {
		return 0
	}
	return Time(bytes) * 1000 * Millisecond / carryRate
}

// WorkOf returns the work that a message carries.
func WorkOf(m wire.Message) Work {
	switch m := m.(type) {
	case *wire.Read:
		w := Work{Rows: len(m.Keys)}
		for i := range m.Keys {
			w.Rows += len(m.Keys[i].Elements)
		}
		return w
	case *wire.ReadReply:
		return workOfRows(m.Rows)
	case *wire.Write:
		return workOfRows(m.Rows)
	case *wire.WriteReply:
		return workOfRows(m.Rows)
	case *wire.Accept:
		return workOfEntries(m.Entries)
	case *wire.Promise:
		return workOfEntries(m.Entries)
	case *wire.Forward:
		return Work{Bytes: len(m.Body)}
	case *wire.ForwardReply:
		return Work{Bytes: len(m.Body)}
	}
	return Work{}
}

// workOfRows returns the work of carrying some rows.
func workOfRows(rows []wire.Row) Work {
	w := Work{Rows: len(rows)}
	for i := range rows {
		w.Bytes += len(rows[i].Sub) + len(rows[i].Bytes)
	}
	return w
}

// workOfEntries returns the work of carrying the rows of some entries.
func workOfEntries(entries []*wire.Entry) (w Work) {
	for _, e := range entries {
		rows := workOfRows(e.Rows)
		w.Rows, w.Bytes = w.Rows+rows.Rows, w.Bytes+rows.Bytes
	}
	return w
}

// workOfGather returns the work of comparing a view with replicas: they load the same rows, and look for the elements that are named.
func workOfGather(keys []object.KeyState, reads *object.ReadSet) Work {
	w := Work{Rows: len(keys)}
	for i := range keys {
		w.Rows += len(keys[i].Elements)
	}
	w.Rows = max(w.Rows, len(reads.Elements))
	return w
}

// ArgumentWork estimates the work of evaluating arguments of so many bytes: they may be many short elements.
func ArgumentWork(bytes int) Work { return Work{Rows: min(bytes/8, wire.MaxRows)} }

// resume reports to the driver that this step continues an operation, if the operation is large.
func (ot *opTable) resume(op *operation) {
	w := ArgumentWork(op.req.Bytes)
	w.Rows = max(w.Rows, len(op.reads.Keys)+len(op.reads.Elements))
	if w.Rows >= largeRows && ot.opts.Working != nil {
		ot.opts.Working(ot.place.number, w)
	}
}

// mayRunScript reports whether the next step may evaluate an open operation.
func (ot *opTable) mayRunScript() bool {
	for _, e := range ot.table.entries {
		if op := e.op; op != nil && op.req != nil && (op.reads.Open || op.phase == claiming || op.phase == forwarding) {
			return true
		}
	}
	return false
}

// extend moves the deadline of an operation back by t, here and at the node that forwarded it.
func (ot *opTable) extend(op *operation, t Time) {
	r := op.req
	if t == 0 || r != nil && r.FixedDeadline {
		return
	}
	op.deadline += t
	if r == nil {
		return
	}
	r.Deadline = op.deadline
	if r.from.node != 0 {
		ot.out.sendDelay(r.from.node, &r.from.header, t)
	}
}

// receiveDelay gives an operation the time by which a peer's reply will be late.
func (ot *opTable) receiveDelay(m *wire.Notice) {
	if m.What != NoticeDelay || len(m.Body) < delayLen || m.Asker != ot.opts.Inc {
		return
	}
	if op := ot.find(binary.BigEndian.Uint64(m.Body)); op != nil && !op.replicate.expired {
		op.delayed = true
		ot.extend(op, Time(binary.BigEndian.Uint32(m.Body[8:]))*Millisecond)
	}
}

// waitsForBusy is called when an operation is out of time. If a node that the operation depends on is busy, it moves the deadline and returns true.
func (ot *opTable) waitsForBusy(now Time, op *operation) bool {
	if op.req != nil && !op.req.mayWait() {
		return false
	}
	until := ot.busyUntil(ot.opts.ID)
	for _, id := range op.ids {
		until = max(until, ot.busyUntil(id))
	}
	until = min(until, op.deadline+MaxBusyWait-op.busyWait)
	if until <= now+group { // an operation may end a group early
		return false
	}
	more := max(until-op.deadline, 0)
	op.deadline, op.busyWait = op.deadline+more, op.busyWait+more
	if r := op.req; r != nil {
		r.Deadline, r.busyWait = op.deadline, op.busyWait
		for _, member := range r.members {
			member.Deadline = max(member.Deadline, op.deadline)
		}
	}
	return true
}

// mayWait reports whether a request waits for busy nodes. A batch does if its members do, since their nodes get the busy notices too.
func (r *call) mayWait() bool {
	for member := range r.each {
		if member.FixedDeadline {
			return false
		}
	}
	return true
}
