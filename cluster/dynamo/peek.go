package dynamo

import (
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// peek is a new owner's question for the register of an old owner. It precedes the copy of that owner's rows: an entry that is dropped in
// between is in these rows, or is sent to the new owners.
type peek struct {
	source object.NodeID
	id     uint64 // 0 once it is answered
	// receipts says that the register is copied, and that the question is now for the receipts of the entries that were dropped before.
	receipts bool
}

// hasRegisterOf reports whether this node has copied the register of a source, and asks for it if not.
func (tr *transfers) hasRegisterOf(now Time, t *transfer, source object.NodeID) bool {
	if t.peek == (peek{source: source}) {
		return true
	}
	if t.peek.source != source {
		t.peek = peek{source: source, id: tr.out.nextID()}
	} else {
		t.last = source // it is silent
	}
	tr.askPeek(t)
	tr.pause(now, t)
	return false
}

func (tr *transfers) askPeek(t *transfer) {
	if h := tr.out.header(t.peek.id, 0); t.peek.receipts {
		tr.out.send(t.peek.source, &wire.Recall{Header: h})
	} else {
		tr.out.send(t.peek.source, &wire.Prepare{Header: h})
	}
}

// receiveRegister takes the answer to a peek. It reports whether the message was one.
func (tr *transfers) receiveRegister(now Time, from object.NodeID, m *wire.Promise) bool {
	t := tr.active
	if t == nil || m.Asker != tr.opts.Inc || t.peek != (peek{source: from, id: m.ID}) {
		return false
	}
	if tr.out.outdated(from, &m.Header, m.Status); m.Status != wire.StatusOK {
		return true
	}
	if m.Promised != (wire.Ballot{}) {
		tr.ownBatch(now, t)
		tr.voter.copy(m)
	}
	if tr.repeatable() {
		t.peek.receipts = true
		tr.askPeek(t)
	} else {
		tr.endPeek(t, m.HLC)
	}
	return true
}

// receiveReceipts takes an old owner's receipts, if they answer a peek.
func (tr *transfers) receiveReceipts(from object.NodeID, m *wire.Recalled) {
	t := tr.active
	if t == nil || t.peek != (peek{source: from, id: m.ID, receipts: true}) {
		return
	}
	imported := tr.opts.Receipts.Import(m.Body)
	if imported {
		tr.endPeek(t, m.Horizon)
	} else {
		tr.endPeek(t, m.HLC)
	}
}

// endPeek lets the copy of the rows begin. This node may lack the source's receipts up to horizon.
func (tr *transfers) endPeek(t *transfer, horizon object.HLC) {
	tr.receipts.horizon = max(tr.receipts.horizon, horizon)
	t.peek, t.paused = peek{source: t.peek.source}, 0
	if t.last == t.peek.source {
		t.last = 0
	}
}
