package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// An owner that has lost rows copies them from all other owners: whatever a majority had acked, this node among them, is at one of the others at least.
// Until then the Host refuses to read these rows, so nothing is answered, acked or compared by what is missing. The other rows go on serving.
//
//	Lose ──> what had begun ends ──> fetch the spans from each other owner, merge ──> all is on the disk ──> Regained

// Lose is the step that says that rows in some spans of the partition are gone, and that the Host refuses to read there. It may be called again
// with further spans, and is called after a start.
//
// While Transfer says Left, Move needs to see what is left, and what was merged since: for that call only the Host reads these rows.
func (p *Partition) Lose(now Time, spans []object.Span) {
	p.beginStep()
	p.audit.dropJournal() // its entries would claim that this node has the lost versions
	p.en.lost.spans = object.JoinSpans(append(slices.Clone(p.en.lost.spans), spans...))
	p.rounds.setInSync(false)
	p.en.store.Reset()
	p.transfers.plan(false)
	p.en.agenda.wake(now)
}

// CanRegain reports whether rows that this node loses can be had from others: all other owners can be reached, and there are some. Who is no owner
// needs none.
func (p *Partition) CanRegain() bool {
	for i, id := range p.en.place.ids {
		if i != p.en.place.self && !p.en.host.Alive(id) {
			return false
		}
	}
	return p.en.place.self < 0 || len(p.en.place.ids) > 1
}

// LoseHints says that hints of this node are gone: those that they may have been for lack rows until the next repair. It is no step.
func (p *Partition) LoseHints() {
	for _, id := range p.hints.nodes() {
		p.en.outOfSync.add(id)
	}
}

// lostRows records which rows of the partition this node has lost.
type lostRows struct {
	spans    []object.Span // not regained yet
	regained []object.Span // regained, and not yet reported to the driver
}

// any reports whether some rows are still missing.
func (l *lostRows) any() bool { return len(l.spans) > 0 }

// Lost returns the spans of the partition that this node has lost.
func (p *Partition) Lost() []object.Span { return p.en.lost.spans }

// Regained returns the spans of which all rows are there again, and durable: the Host reads them from now on. They are returned once.
func (p *Partition) Regained() (spans []object.Span) {
	spans, p.en.lost.regained = p.en.lost.regained, nil
	return spans
}

// regain ends the search for lost rows, if there were any.
func (tr *transfers) regain() {
	if !tr.lost.any() {
		return
	}
	tr.lost.regained, tr.lost.spans = append(tr.lost.regained, tr.lost.spans...), nil
}

// beginHeal lets this node look for the rows that it has lost. What else it has to copy brings them too. Who is no owner needs none.
func (tr *transfers) beginHeal() {
	switch t := tr.active; {
	case !tr.lost.any():
	case tr.place.self < 0:
		tr.regain()
	case t != nil && t.role == TransferCopy:
		t.does = regaining{}
	default:
		tr.active = &transfer{role: TransferHeal, does: regaining{}, after: tr.out.lastID}
	}
}

// healFromNext begins to copy the lost rows from the next owner.
func (tr *transfers) healFromNext(now Time, t *transfer) {
	switch {
	case t.after != 0 && !tr.ops.endedUpTo(t.after):
		tr.pause(now, t)
		return
	case t.after != 0: // acks of this node may still count for operations of others
		t.after, t.paused = 0, now+tr.opts.Limits.RoundPause
		tr.agenda.wake(t.paused)
		return
	}
	source, ok := tr.choose(t, tr.place.ring.Owners(tr.place.number), func(id object.NodeID) bool { return !slices.Contains(t.sources, id) })
	switch {
	case tr.copiedFromAll(t, tr.place.ring.Owners(tr.place.number)):
		t.unsynced = true
	case !ok:
		tr.pause(now, t)
	default:
		t.x = &exchange{peer: source} // nothing needs to be compared
		for _, s := range tr.lost.spans {
			t.x.pieces = append(t.x.pieces, piece{from: s.Lo, to: s.Hi})
		}
	}
}

// regaining is copying by a node that has lost rows. It merges in Move only, where the Host shows what is left.
type regaining struct{ copying }

func (regaining) waits(x *exchange) bool { return len(x.pages) > 0 }

func (regaining) took(_ *transfers, _ Time, t *transfer, a *ask, m *wire.Fetched) {
	t.x.pages = append(t.x.pages, fetched{a, m})
}

// fetched is a page that is still to be merged.
type fetched struct {
	a *ask
	m *wire.Fetched
}

// mergeNext merges the next page; false when there is none.
func (tr *transfers) mergeNext(now Time, t *transfer) bool {
	if t.x == nil || len(t.x.pages) == 0 {
		return false
	}
	next := t.x.pages[0]
	t.x.pages = t.x.pages[1:]
	copying{}.took(tr, now, t, next.a, next.m)
	return true
}

// copiedFromAll reports whether all of some owners, except this node, were copied from: then more cannot be had.
func (tr *transfers) copiedFromAll(t *transfer, owners []ring.NodeID) bool {
	return !slices.ContainsFunc(owners, func(id ring.NodeID) bool {
		return id != ring.NodeID(tr.opts.ID) && !slices.Contains(t.sources, object.NodeID(id))
	})
}
