package transfer

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// copying takes over what a source has and this node has not. Merging a page is all there is to it: the source has nothing
// then, in that range, that this node lacks.
type copying struct{}

func (copying) wants(_, theirs bool) bool { return theirs }

func (copying) waits(*exchange) bool { return false }

func (copying) page(tr *Transfers, now timing.Time, t *transfer, next piece) {
	tr.askFetch(now, t.x, &ask{about: askPage, piece: next}, next.from, next.to)
}

func (copying) took(tr *Transfers, now timing.Time, t *transfer, a *ask, m *wire.Fetched) {
	tr.ownBatch(now, t)
	if err := tr.MergePage(m.Rows); err != nil {
		tr.RollBack()
		tr.Out.Event(local.Event{Kind: local.EventCorrupt, Peer: t.x.peer, Err: err})
		tr.giveUp(now, t)
		return
	}
	size := 0
	for i := range m.Rows {
		size += len(m.Rows[i].Ref.Name) + len(m.Rows[i].Sub) + len(m.Rows[i].Bytes)
	}
	tr.countMoved(t, len(m.Rows), size, true)
	if len(m.Next) > 0 {
		t.x.pieces = append([]piece{{from: m.Next, to: a.piece.to}}, t.x.pieces...)
	}
}

// countMoved counts rows that came in, or went.
func (tr *Transfers) countMoved(t *transfer, rows, size int, in bool) {
	m := tr.moved
	m.rows, m.bytes = m.rows+uint64(rows), m.bytes+uint64(size)
	t.rows, t.bytes = t.rows+uint64(rows), t.bytes+uint64(size)
	if in {
		m.in, m.inBytes = uint64(rows), uint64(size)
		tr.Stats.MovedIn += uint64(rows)
		tr.Stats.MovedBytesIn += uint64(size)
	}
}

// copyFromNext begins to copy from the next source, if it takes another one.
func (tr *Transfers) copyFromNext(now timing.Time, t *transfer) {
	if tr.enough(t) {
		t.done = true
		return
	}
	source, ok := tr.choose(t, tr.Place.Ring.PreferenceList(tr.Place.Number), func(id object.NodeID) bool { return !slices.Contains(t.sources, id) })
	if !ok {
		tr.pause(now, t)
		return
	}
	if tr.hasRegisterOf(now, t, source) {
		t.beginMove(tr, source)
	}
}

// enough reports whether a majority of the old owners has been copied from. Where the loss of data was accepted, it is those
// that are left.
func (tr *Transfers) enough(t *transfer) bool {
	had := func(id ring.NodeID) bool {
		return id == ring.NodeID(tr.Opts.ID) && !tr.Lost.Any() || slices.Contains(t.sources, object.NodeID(id))
	}
	if tr.Place.Ring.Enough(tr.Place.Number, had) {
		return true
	}
	if tr.Lost.Any() && tr.copiedFromAll(t, tr.Place.Ring.PreferenceList(tr.Place.Number)) {
		return true
	}
	if !tr.Place.Ring.Lossy() {
		return false
	}
	for _, id := range tr.Place.Ring.PreferenceList(tr.Place.Number) {
		// Survivors of a recovery take each other for dead until all have the new ring.
		if !had(id) && (tr.Alive(object.NodeID(id)) || tr.Place.Ring.Awaits(id)) {
			return false
		}
	}
	return true
}

// copiedDurably is for when all that was taken over from a source is durable.
func (tr *Transfers) copiedDurably(t *transfer) {
	if t != tr.active {
		return // the ring went on
	}
	t.settles = false
	if t.role == Repair || t.role == Audit {
		t.x, t.unsynced = nil, true
		return
	}
	t.sources = append(t.sources, t.x.peer)
	t.x, t.last = nil, 0
	if t.role == Heal {
		return
	}
	if t.done = tr.enough(t); t.done {
		tr.regain()
	}
}

// Synced ends a transfer that has waited for its rows to be durable. It reports whether that was a copy for a round.
func (tr *Transfers) Synced() bool {
	t := tr.active
	if t == nil || !t.unsynced {
		return false
	}
	tr.active = nil
	if t.role == Heal {
		tr.regain()
		return false
	}
	if t.role == Audit {
		t.done = true
		return false
	}
	tr.copied = new(t.copies)
	return true
}

// CopiedFrom reports whether this node has copied what another owner had when it was first asked for it under this number, and begins to copy
// if it has not. It waits for the audit of an unaudited partition, which frequent rounds would otherwise keep from ending.
func (tr *Transfers) CopiedFrom(now timing.Time, asked CopyOf) bool {
	if tr.copied != nil && *tr.copied == asked {
		return true
	}
	if c := tr.audit; c != nil && tr.active == &c.t && !c.routine {
		return false
	}
	if t := tr.active; t != nil && t.sweeps != 0 {
		return false // the copy may need the disk space that this purge frees
	}
	if t := tr.active; t == nil || t.role != Repair || t.copies != asked {
		tr.active = &transfer{role: Repair, does: copying{}, copies: asked}
		tr.Agenda.Wake(now)
	}
	return false
}

// CopyOf names a copy that a round asks for: of another owner's rows, by the number of the question.
type CopyOf struct {
	From   object.NodeID
	Number uint64
	Seal   object.HLC // see journal.Question
}

// CancelRepair stops the copy that a round has asked for, if there is one.
func (tr *Transfers) CancelRepair() {
	if t := tr.active; t != nil && t.role == Repair {
		tr.active = nil
	}
}

// peek is a new owner's question for the register of an old owner. It precedes the copy of that owner's rows: an entry that is dropped in
// between is in these rows, or is sent to the new owners.
type peek struct {
	source object.NodeID
	id     uint64 // 0 once it is answered
	// receipts says that the register is copied, and that the question is now for the receipts of the entries that were dropped before.
	receipts bool
}

// hasRegisterOf reports whether this node has copied the register of a source, and asks for it if not.
func (tr *Transfers) hasRegisterOf(now timing.Time, t *transfer, source object.NodeID) bool {
	if t.peek == (peek{source: source}) {
		return true
	}
	if t.peek.source != source {
		t.peek = peek{source: source, id: tr.Out.NextID()}
	} else {
		t.last = source // it is silent
	}
	tr.askPeek(t)
	tr.pause(now, t)
	return false
}

func (tr *Transfers) askPeek(t *transfer) {
	if h := tr.Out.Header(t.peek.id, 0); t.peek.receipts {
		tr.Out.Send(t.peek.source, &wire.Recall{Header: h})
	} else {
		tr.Out.Send(t.peek.source, &wire.Prepare{Header: h})
	}
}

// ReceiveRegister takes the answer to a peek. It reports whether the message was one.
func (tr *Transfers) ReceiveRegister(now timing.Time, from object.NodeID, m *wire.Promise) bool {
	t := tr.active
	if t == nil || m.Asker != tr.Opts.Inc || t.peek != (peek{source: from, id: m.ID}) {
		return false
	}
	if tr.Out.Outdated(from, &m.Header, m.Status); m.Status != wire.StatusOK {
		return true
	}
	if m.Promised != (wire.Ballot{}) {
		tr.ownBatch(now, t)
		tr.voter.Copy(m)
	}
	t.peek.receipts = true
	tr.askPeek(t)
	return true
}

// ReceiveReceipts takes an old owner's receipts, if they answer a peek.
func (tr *Transfers) ReceiveReceipts(from object.NodeID, m *wire.Recalled) {
	t := tr.active
	if t == nil || t.peek != (peek{source: from, id: m.ID, receipts: true}) {
		return
	}
	imported := tr.Opts.Receipts.Import(m.Body)
	if imported {
		tr.endPeek(t, m.Horizon)
	} else {
		tr.endPeek(t, m.HLC)
	}
}

// endPeek lets the copy of the rows begin. This node may lack the source's receipts up to horizon.
func (tr *Transfers) endPeek(t *transfer, horizon object.HLC) {
	tr.Receipts.Horizon = max(tr.Receipts.Horizon, horizon)
	t.peek, t.paused = peek{source: t.peek.source}, 0
	if t.last == t.peek.source {
		t.last = 0
	}
}
