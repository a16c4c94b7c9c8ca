package ordered

import (
	"bytes"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/coord"
	"github.com/rondokv/rondo/cluster/dynamo/eval"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/replog"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// appendChanges appends the entry of an operation that was evaluated on this node's rows alone. A complete leader sends only the changed
// rows, because the log has brought the followers the other rows.
func (o *Role) appendChanges(t *turn) error {
	op, r := t.op, t.op.Req
	var room [2]wire.Row
	sent := room[:0]
	for i, ref := range op.Reads.Keys {
		k := &r.Exec.View.Keys[i]
		if !rows.Changed(k) {
			continue
		}
		var encoded []byte
		if o.omitsString(op, &k.Row) {
			encoded = k.Row.AppendWithoutString(nil)
		} else if err := o.Store.Key(k, op.Slot, ref).LoadString(&r.Steps); err != nil {
			return err
		}
		if o.view.Complete {
			sent = local.AppendDirtyRows(sent, ref, k, encoded)
		} else {
			sent = local.AppendKeyRows(sent, ref, k, encoded)
		}
		sent = local.AppendDatabaseRow(sent, ref.DB, k.Database)
	}
	return o.appendRows(t, sent)
}

// omitsString reports whether a changed key row can do without its large string, which an earlier entry has brought to a majority.
func (o *Role) omitsString(op *inflight.Op, row *object.KeyRow) bool {
	unchanged := row.Value.Stamp.HLC < op.Replicate.Stamp.HLC
	omissible := unchanged && coord.MayOmitString(o.Opts, row)
	return omissible && o.view.Agreed && !o.awaitsMerges(op.Req)
}

// appendGathered appends the entry of an operation that has gathered. send says by key whether its rows are needed.
func (o *Role) appendGathered(t *turn, send []bool) error {
	op := t.op
	var sent []wire.Row
	for i, ref := range op.Reads.Keys {
		if send[i] {
			sent = local.AppendDatabaseRow(op.AppendSent(sent, i, ref, nil), ref.DB, op.Req.Exec.View.Keys[i].Database)
		}
	}
	return o.appendRows(t, sent)
}

// appendRows appends an entry with the rows and the receipts of an evaluated operation. Without a stamp, the entry is a write-back.
func (o *Role) appendRows(t *turn, sent []wire.Row) error {
	op, r := t.op, t.op.Req
	e := wire.Entry{Stamp: op.Replicate.Stamp, Slot: op.Slot, Rows: sent}
	for db := range op.Reads.Flush.All() {
		e.Rows = local.AppendDatabaseRow(e.Rows, db, e.Stamp)
	}
	e.Linear = r.Linear()
	if e.Stamp.Node != 0 {
		e.Last, e.Record = op.Last(), r.Exec.Record
		e.Frees = !r.Exec.AddsData()
		e.Sync = !t.eager && eval.NeedsSync(r, o.Opts)
		e.Answers = !t.eager && !o.awaitsMerges(r) && answerable(r)
		permits := func(member *request.Call) bool { return member == r || o.isFresh(member) }
		if err := o.ops.AddReceipts(r, &e, permits); err != nil {
			return err
		}
	}
	size := e.Size()
	if size > request.MaxSendBytes || len(e.Rows) > wire.MaxRows {
		return request.ErrTooLarge
	}
	t.noteKeys(op.Reads.Keys, r.Exec.View.Keys)
	o.ops.Extend(op, 2*timing.WorkOfRows(e.Rows).Time())
	return o.append(t, wire.LogEntry{Sync: e.Synced(), Eager: t.eager, Data: e.Append(object.Room(size))})
}

// answerable reports whether the clients' nodes may take their replies from the entry. The events and messages of a write must be sent
// before its client can send more.
func answerable(r *request.Call) bool {
	for member := range r.Each {
		needs := member.Op.Needs()
		publishes := needs.Notifies || needs.Effects != nil && needs.Effects.Concludes()
		if member.From.Node != 0 && (publishes || member.NeedsDriver()) {
			return false
		}
	}
	return true
}

// noteKeys keeps the local fields of the changed rows, which the merge of the entry must set again.
func (t *turn) noteKeys(refs []object.KeyRef, keys []object.KeyState) {
	t.noted, t.notes = nil, nil
	for i := range refs {
		note := wire.KeyNote{Owns: object.Owns(&keys[i]), Leftovers: rows.NewsOf(&keys[i]).Leftovers}
		if note.Owns == nil && note.Leftovers == object.TypeNone {
			continue
		}
		if t.notes == nil {
			t.notes = make([]wire.KeyNote, len(refs))
		}
		t.notes[i] = note
	}
	if t.notes == nil {
		return
	}
	t.noted = slices.Clone(refs)
	for i := range t.noted {
		t.noted[i].Name = bytes.Clone(refs[i].Name) // the client may reuse its memory after a timeout
	}
}

// appendMark appends an entry without rows. A replica that has merged it has merged all earlier entries.
func (o *Role) appendMark(t *turn) error { return o.append(t, wire.LogEntry{}) }

func (o *Role) append(t *turn, e wire.LogEntry) error {
	op := t.op
	if err := o.Remember(); err != nil {
		return err
	}
	e.Time = o.Host.Now()
	index, err := o.Port.Append(t.ballot, e)
	if err != nil {
		op.Replicate.Stamp = object.Stamp{} // no replica has the entry
	}
	switch {
	case errors.Is(err, replog.ErrFull):
		return request.ErrOverloaded
	case err != nil:
		t.leave()
		o.kick()
		return nil
	}
	t.stage = appended
	t.index, t.data = index, e.Data
	if t.eager { // it may be merged and yet miss the log, so it cannot be sent again
		op.Phase = inflight.Awaiting
		return nil
	}
	op.Phase, op.Forward.Repeatable = inflight.Proposing, true
	if o.awaitsMerges(op.Req) {
		o.Port.Watch(index)
	}
	return nil
}
