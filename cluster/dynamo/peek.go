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
}

// hasRegisterOf reports whether this node has copied the register of a source, and asks for it if not.
func (tr *transfers) hasRegisterOf(now Time, t *transfer, source object.NodeID) bool {
	if tr.opts.Registers == nil || !tr.opts.Registers() || t.peek == (peek{source: source}) {
		return true
	}
	if t.peek.source != source {
		t.peek = peek{source: source, id: tr.out.nextID()}
	} else {
		t.last = source // it is silent
	}
	tr.out.send(source, &wire.Prepare{Header: tr.out.header(t.peek.id, 0)})
	tr.pause(now, t)
	return false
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
		tr.out.undo.move = &moved{t: t, now: now}
		tr.voter.store(tr.voter.need().Copy(m))
		tr.voter.wake()
	}
	t.peek.id, t.paused = 0, 0
	if t.last == from {
		t.last = 0
	}
	return true
}
