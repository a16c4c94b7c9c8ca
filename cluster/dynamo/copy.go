package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// copying takes over what a source has and this node has not. Merging a page is all there is to it: the source has nothing
// then, in that range, that this node lacks.
type copying struct{}

func (copying) wants(_, theirs bool) bool { return theirs }

func (copying) waits(*exchange) bool { return false }

func (copying) page(tr *transfers, now Time, t *transfer, next piece) {
	tr.askFetch(now, t.x, &ask{about: askPage, piece: next}, next.from, next.to)
}

func (copying) took(tr *transfers, now Time, t *transfer, a *ask, m *wire.Fetched) {
	tr.ownBatch(now, t)
	if err := tr.mergePage(m.Rows); err != nil {
		tr.rollBack()
		tr.out.event(localEvent{Kind: EventCorrupt, Peer: t.x.peer, Err: err})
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
func (tr *transfers) countMoved(t *transfer, rows, size int, in bool) {
	m := &tr.moved
	m.rows, m.bytes = m.rows+uint64(rows), m.bytes+uint64(size)
	t.rows, t.bytes = t.rows+uint64(rows), t.bytes+uint64(size)
	if in {
		m.in, m.inBytes = uint64(rows), uint64(size)
		tr.stats.MovedIn += uint64(rows)
		tr.stats.MovedBytesIn += uint64(size)
	}
}

// copyFromNext begins to copy from the next source, if it takes another one.
func (tr *transfers) copyFromNext(now Time, t *transfer) {
	if tr.enough(t) {
		t.done = true
		return
	}
	source, ok := tr.choose(t, tr.place.ring.PreferenceList(tr.place.number), func(id object.NodeID) bool { return !slices.Contains(t.sources, id) })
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
func (tr *transfers) enough(t *transfer) bool {
	had := func(id ring.NodeID) bool {
		return id == ring.NodeID(tr.opts.ID) && !tr.lost.any() || slices.Contains(t.sources, object.NodeID(id))
	}
	if tr.place.ring.Enough(tr.place.number, had) {
		return true
	}
	if tr.lost.any() && tr.copiedFromAll(t, tr.place.ring.PreferenceList(tr.place.number)) {
		return true
	}
	if !tr.place.ring.Lossy() {
		return false
	}
	for _, id := range tr.place.ring.PreferenceList(tr.place.number) {
		// Survivors of a recovery take each other for dead until all have the new ring.
		if !had(id) && (tr.host.Alive(object.NodeID(id)) || tr.place.ring.Awaits(id)) {
			return false
		}
	}
	return true
}

// copiedDurably is for when all that was taken over from a source is durable.
func (tr *transfers) copiedDurably(t *transfer) {
	if t != tr.active {
		return // the ring went on
	}
	t.settles = false
	if t.role == TransferRepair || t.role == TransferAudit {
		t.x, t.unsynced = nil, true
		return
	}
	t.sources = append(t.sources, t.x.peer)
	t.x, t.last = nil, 0
	if t.role == TransferHeal {
		return
	}
	if t.done = tr.enough(t); t.done {
		tr.regain()
	}
}

// Synced is the step in which the driver says that all is durable that the node had stored when Transfer said Unsynced, under every policy.
func (p *Partition) Synced(now Time) {
	p.beginStep()
	if p.transfers.synced() {
		p.rounds.hurry(now)
	}
}

// synced ends a transfer that has waited for its rows to be durable. It reports whether that was a copy for a round.
func (tr *transfers) synced() bool {
	t := tr.active
	if t == nil || !t.unsynced {
		return false
	}
	tr.active = nil
	if t.role == TransferHeal {
		tr.regain()
		return false
	}
	if t.role == TransferAudit {
		t.done = true
		return false
	}
	tr.copied = t.copies
	return true
}

// copiedFrom reports whether this node has copied what another owner had when it was first asked for it under this number, and begins to copy
// if it has not. It waits for the audit of an unaudited partition, which frequent rounds would otherwise keep from ending.
func (tr *transfers) copiedFrom(now Time, asked copyOf) bool {
	if tr.copied == asked {
		return true
	}
	if c := tr.audit; c != nil && tr.active == &c.t && !c.routine {
		return false
	}
	if t := tr.active; t != nil && t.sweeps != 0 {
		return false // the copy may need the disk space that this purge frees
	}
	if t := tr.active; t == nil || t.role != TransferRepair || t.copies != asked {
		tr.active = &transfer{role: TransferRepair, does: copying{}, copies: asked}
		tr.agenda.wake(now)
	}
	return false
}

// copyOf names a copy that a round asks for: of another owner's rows, by the number of the question.
type copyOf struct {
	from   object.NodeID
	number uint64
	seal   object.HLC // see journal.Question
}

// cancelRepair stops the copy that a round has asked for, if there is one.
func (tr *transfers) cancelRepair() {
	if t := tr.active; t != nil && t.role == TransferRepair {
		tr.active = nil
	}
}
