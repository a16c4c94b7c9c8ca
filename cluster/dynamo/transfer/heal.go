package transfer

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// An owner that has lost rows copies them from all other owners: whatever a majority had acked, this node among them, is at one of the others at least.
// Until then the Host refuses to read these rows, so nothing is answered, acked or compared by what is missing. The other rows go on serving.
//
//	Lose ──> what had begun ends ──> fetch the spans from each other owner, merge ──> all is on the disk ──> Regained

// regain ends the search for lost rows, if there were any.
func (tr *Transfers) regain() {
	if !tr.Lost.Any() {
		return
	}
	tr.Lost.Regained, tr.Lost.Spans = append(tr.Lost.Regained, tr.Lost.Spans...), nil
}

// beginHeal lets this node look for the rows that it has lost. What else it has to copy brings them too. Who is no owner needs none.
func (tr *Transfers) beginHeal() {
	switch t := tr.active; {
	case !tr.Lost.Any():
	case tr.Place.Self < 0:
		tr.regain()
	case t != nil && t.role == Copy:
		t.does = regaining{}
	default:
		tr.active = &transfer{role: Heal, does: regaining{}, after: tr.Out.LastID}
	}
}

// healFromNext begins to copy the lost rows from the next owner.
func (tr *Transfers) healFromNext(now timing.Time, t *transfer) {
	switch {
	case t.after != 0 && !tr.ops.EndedUpTo(t.after):
		tr.pause(now, t)
		return
	case t.after != 0: // acks of this node may still count for operations of others
		t.after, t.paused = 0, now+tr.Opts.Limits.RoundPause
		tr.Agenda.Wake(t.paused)
		return
	}
	source, ok := tr.choose(t, tr.Place.Ring.Owners(tr.Place.Number), func(id object.NodeID) bool { return !slices.Contains(t.sources, id) })
	switch {
	case tr.copiedFromAll(t, tr.Place.Ring.Owners(tr.Place.Number)):
		t.unsynced = true
	case !ok:
		tr.pause(now, t)
	default:
		t.x = &exchange{peer: source} // nothing needs to be compared
		for _, s := range tr.Lost.Spans {
			t.x.pieces = append(t.x.pieces, piece{from: s.Lo, to: s.Hi})
		}
	}
}

// regaining is copying by a node that has lost rows. It merges in Move only, where the Host shows what is left.
type regaining struct{ copying }

func (regaining) waits(x *exchange) bool { return len(x.pages) > 0 }

func (regaining) took(_ *Transfers, _ timing.Time, t *transfer, a *ask, m *wire.Fetched) {
	t.x.pages = append(t.x.pages, fetched{a, m})
}

// fetched is a page that is still to be merged.
type fetched struct {
	a *ask
	m *wire.Fetched
}

// mergeNext merges the next page; false when there is none.
func (tr *Transfers) mergeNext(now timing.Time, t *transfer) bool {
	if t.x == nil || len(t.x.pages) == 0 {
		return false
	}
	next := t.x.pages[0]
	t.x.pages = t.x.pages[1:]
	copying{}.took(tr, now, t, next.a, next.m)
	return true
}

// copiedFromAll reports whether all of some owners, except this node, were copied from: then more cannot be had.
func (tr *Transfers) copiedFromAll(t *transfer, owners []ring.NodeID) bool {
	return !slices.ContainsFunc(owners, func(id ring.NodeID) bool {
		return id != ring.NodeID(tr.Opts.ID) && !slices.Contains(t.sources, object.NodeID(id))
	})
}
