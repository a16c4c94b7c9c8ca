package dynamo

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/merkle"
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
	if p.healing == nil {
		p.healing = new(healing)
	}
	p.giveUpRound()
	p.lost = object.JoinSpans(append(slices.Clone(p.lost), spans...))
	p.guest, p.level, p.compares = nil, false, nil
	p.store.Reset()
	p.touchAll()
	p.beginTransfer(false)
	p.wake(now)
}

// CanRegain reports whether rows that this node loses can be had from others: all other owners can be reached, and there are some. Who is no owner
// needs none.
func (p *Partition) CanRegain() bool {
	for i, id := range p.ids {
		if i != p.self && !p.host.Alive(id) {
			return false
		}
	}
	return p.self < 0 || len(p.ids) > 1
}

// LoseHints says that hints of this node are gone: those that they may have been for lack rows until the next repair. It is no step.
func (p *Partition) LoseHints() {
	for _, h := range p.hinted {
		p.leaveApart(h.node)
	}
}

// misses reports whether this node has lost rows of the partition and not regained them.
func (p *Partition) misses() bool { return p.healing != nil && len(p.lost) > 0 }

// Lost returns the spans of the partition that this node has lost.
func (p *Partition) Lost() []object.Span {
	if p.healing == nil {
		return nil
	}
	return p.lost
}

// Regained returns the spans of which all rows are there again, and durable: the Host reads them from now on. They are returned once.
func (p *Partition) Regained() (spans []object.Span) {
	if p.healing != nil {
		if spans = p.regained; len(spans) > 0 {
			p.regained = nil
		}
	}
	return spans
}

// regain ends the search for lost rows, if there were any.
func (p *Partition) regain() {
	if !p.misses() {
		return
	}
	p.regained, p.lost = append(p.regained, p.lost...), nil
	p.touchAll()
}

// beginHeal lets this node look for the rows that it has lost. What else it has to copy brings them too. Who is no owner needs none.
func (p *Partition) beginHeal() {
	switch t := p.transfer; {
	case !p.misses():
	case p.self < 0:
		p.regain()
	case t != nil && t.role == TransferCopy:
		t.does = regaining{}
	default:
		p.transfer = &transfer{role: TransferHeal, does: regaining{}, after: p.lastID}
	}
}

// healFromNext begins to copy the lost rows from the next owner.
func (p *Partition) healFromNext(now Time, t *transfer) {
	switch {
	case t.after != 0 && !p.settledUpTo(t.after):
		p.pauseMove(now, t)
		return
	case t.after != 0: // acks of this node may still count for operations of others
		t.after, t.paused = 0, now+p.opts.Limits.RoundPause
		p.wake(t.paused)
		return
	}
	left := 0
	source, ok := p.choose(t, p.ring.Owners(p.number), func(id object.NodeID) bool { return !slices.Contains(t.sources, id) })
	for _, id := range p.ids {
		if id != p.opts.ID && !slices.Contains(t.sources, id) {
			left++
		}
	}
	switch {
	case left == 0:
		t.unsynced = true
	case !ok:
		p.pauseMove(now, t)
	default:
		t.begin(source)
		t.x.scan.done, t.x.walks = true, true // nothing needs to be compared
		for _, s := range p.lost {
			t.x.pieces = append(t.x.pieces, piece{from: s.Lo, to: s.Hi})
		}
	}
}

// regaining is copying by a node that has lost rows. It merges in Move only, where the Host shows what is left.
type regaining struct{ copying }

func (regaining) waits(x *exchange) bool { return len(x.pages) > 0 }

func (regaining) wants(d *merkle.Difference) bool { return copying{}.wants(d) }

func (regaining) took(_ *Partition, _ Time, t *transfer, a *ask, m *wire.Fetched) {
	t.x.pages = append(t.x.pages, fetched{a, m})
}

// fetched is a page that is still to be merged.
type fetched struct {
	a *ask
	m *wire.Fetched
}

// mergeNext merges the next page; false when there is none.
func (p *Partition) mergeNext(now Time, t *transfer) bool {
	if t.x == nil || len(t.x.pages) == 0 {
		return false
	}
	next := t.x.pages[0]
	t.x.pages = t.x.pages[1:]
	copying{}.took(p, now, t, next.a, next.m)
	return true
}

// missing answers a Fetch that begins with rows that this node has lost as well, and shortens one that meets them later.
func (p *Partition) missing(from object.NodeID, m *wire.Fetch) (*wire.Fetch, bool) {
	if !p.misses() {
		return m, false
	}
	asked := object.Span{Lo: m.From, Hi: m.To}
	for _, s := range p.lost {
		gap, some := s.Clip(asked)
		switch {
		case !some:
			continue
		case bytes.Equal(gap.Lo, m.From):
			reply := &wire.Fetched{Header: p.reply(&m.Header), Status: wire.StatusNotCopied}
			if bytes.Compare(gap.Hi, m.To) < 0 {
				reply.Next = gap.Hi
			}
			p.send(from, reply)
			return nil, true
		}
		short := *m
		short.To = gap.Lo
		return &short, false
	}
	return m, false
}

// allElse reports whether all other old owners were copied from: then more cannot be had.
func (p *Partition) allElse(t *transfer) bool {
	return !slices.ContainsFunc(p.ring.PreferenceList(p.number), func(id ring.NodeID) bool {
		return id != ring.NodeID(p.opts.ID) && !slices.Contains(t.sources, object.NodeID(id))
	})
}
