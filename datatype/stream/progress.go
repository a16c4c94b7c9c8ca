package stream

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Progress is which entries a consumer group has delivered. It is one value: if two nodes change it at the same time, either result is
// safe, and can only cause a second delivery.
//
// Invariant: an entry above start that was not delivered is above its writer's mark, or in one of its writer's gaps.
type Progress struct {
	Last ID // Redis's last-delivered id. Only NewProgress and Next set it.

	start ID // the mark of a writer that has none
	marks []mark
	gaps  []gap // by writer, then by id
}

// mark is up to which id the entries of a writer are delivered or in gaps.
type mark struct {
	writer WriterID
	id     ID
}

// gap is a range (after, until] below the last-delivered id, in which a writer may have entries that were not delivered.
type gap struct {
	writer       WriterID
	after, until ID
	scanned      ID         // how far a scan has come; zero before it begins
	since        object.HLC // its entries were written by then; 0 once every replica has them, so that the next scan is the last
}

const (
	// maxGaps limits the gaps of a group, unless it has more writers.
	maxGaps = 64
	// scanRows is how many entries of a gap one operation looks at. Most of them may be of other writers.
	scanRows = 1024
)

// NewProgress returns the progress of a group that delivers the entries above an id: XGROUP CREATE and SETID.
func NewProgress(last ID) Progress { return Progress{Last: last, start: last} }

// Append appends the progress's bytes. A group whose bytes have changed must be stored, even if it has delivered nothing.
func (p *Progress) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(appendID(appendID(dst, p.Last), p.start), uint64(len(p.marks)))
	for _, m := range p.marks {
		dst = appendID(appendWriter(dst, m.writer), m.id)
	}
	dst = binary.AppendUvarint(dst, uint64(len(p.gaps)))
	for _, g := range p.gaps {
		dst = appendID(appendID(appendID(appendWriter(dst, g.writer), g.after), g.until), g.scanned)
		dst = binary.AppendUvarint(dst, uint64(g.since))
	}
	return dst
}

// DecodeProgress reads what Append has appended, and returns the bytes behind it; false if b is too short.
func DecodeProgress(b []byte) (p Progress, rest []byte, ok bool) {
	d := decoder{b: b}
	p.Last, p.start = d.id(), d.id()
	for range d.count() {
		p.marks = append(p.marks, mark{d.writer(), d.id()})
	}
	for range d.count() {
		p.gaps = append(p.gaps, gap{d.writer(), d.id(), d.id(), d.id(), object.HLC(d.uvarint())})
	}
	return p, d.b, !d.short
}

// Gaps returns the number of ranges below Last that may hold entries that were not delivered.
func (p *Progress) Gaps() int { return len(p.gaps) }

// Awaits reports whether the group has yet to deliver an entry, which may be a late entry.
func (p *Progress) Awaits(s *Stream, e *Entry) bool {
	return p.markOf(s, e.writer).Before(e.ID) || slices.ContainsFunc(p.gaps, func(g gap) bool {
		return g.writer == e.writer && g.after.Before(e.ID) && !g.until.Before(e.ID)
	})
}

// DeliveredThrough returns an id up to which the group awaits no entry of the known writers, not even an entry that has yet to arrive.
func (p *Progress) DeliveredThrough(s *Stream) ID {
	through := p.Last
	for i := range s.writers {
		if at := p.markOf(s, s.writers[i].id); at.Before(s.writers[i].last) {
			through = Earlier(through, at)
		}
	}
	for _, g := range p.gaps {
		if s.Floor.Before(g.until) {
			through = Earlier(through, g.after)
		}
	}
	return through
}

// caughtUp reports whether the writer rows alone show that there is nothing to deliver, not even a late entry.
func (p *Progress) caughtUp(s *Stream) bool {
	return s.EndsBy(p.Last) && len(p.gaps) == 0 &&
		!slices.ContainsFunc(s.writers, func(w writer) bool { return p.markOf(s, w.id).Before(Earlier(w.last, p.Last)) })
}

// Next returns up to most entries to deliver, 0 for all, and advances past them. Late entries come first: their ids are not above the
// Last of before the call. After false the view lacks something, as for the Reader's methods, and p must be decoded again.
func (p *Progress) Next(r *Reader, s *Stream, most int) ([]Entry, bool) {
	// This comes first, so that one miss asks for both the new entries and the gaps.
	var fresh []Entry
	ok := true
	if from, more := p.Last.Next(); more {
		fresh, ok = r.Range(s, Range{From: from, To: MaxID(), Most: most})
	}
	p.noteWriters(s, ok && len(fresh) == 0)
	late, scanned := p.late(r, s, most)
	if !ok || !scanned {
		return nil, false
	}
	if most > 0 {
		fresh = fresh[:min(len(fresh), most-len(late))]
	}
	p.pass(s, fresh)
	p.compact(s)
	return append(late, fresh...), true
}

// complete reports whether the view has every entry that a writer has added up to a clock reading.
func (s *Stream) complete(w WriterID, upTo object.HLC) bool {
	return s.in.Alone || w == s.self || upTo <= s.k.Forgotten
}

func (p *Progress) markOf(s *Stream, w WriterID) ID {
	at := Later(p.start, s.Floor)
	for _, m := range p.marks {
		if m.writer == w {
			return Later(at, m.id)
		}
	}
	return at
}

// advance moves a writer's mark to an id. The writer's entries from the old mark up to missing become a gap. They were written by
// the reading since.
func (p *Progress) advance(s *Stream, w WriterID, missing, to ID, since object.HLC) {
	if after := p.markOf(s, w); after.Before(missing) {
		p.gaps = append(p.gaps, gap{writer: w, after: after, until: missing, since: since})
	}
	if i := slices.IndexFunc(p.marks, func(m mark) bool { return m.writer == w }); i >= 0 {
		p.marks[i].id = to
		return
	}
	p.marks = append(p.marks, mark{w, to})
}

// noteWriters makes gaps for the writers whose last entries are late, since no later entry will point to these. idle says that there are
// no new entries: a writer's last entry above Last is then deleted, or has not arrived.
func (p *Progress) noteWriters(s *Stream, idle bool) {
	for i := range s.writers {
		w := &s.writers[i]
		until := Earlier(w.last, p.Last)
		if p.markOf(s, w.id).Before(until) && (until == w.last || idle && s.complete(w.id, w.written)) {
			p.advance(s, w.id, until, until, w.written)
		}
	}
}

// pass advances over new entries.
func (p *Progress) pass(s *Stream, fresh []Entry) {
	before, plain := p.Last, s.in.Alone && len(p.marks) == 0
	for i := range fresh {
		e := &fresh[i]
		if p.Last = e.ID; plain { // no entry can be late
			p.start = e.ID
			continue
		}
		missing, written := e.prev, s.written(e)
		if s.complete(e.writer, written) { // then the entries that this read has not found are deleted
			missing = Earlier(missing, before)
		}
		p.advance(s, e.writer, missing, e.ID, written)
	}
}

// written returns the clock reading of an entry in the view.
func (s *Stream) written(e *Entry) object.HLC {
	i, _ := s.k.FindElement(EntrySub(e.ID))
	return s.k.Elements[i].Row.Stamp.HLC
}

// late delivers from the gaps that are due.
func (p *Progress) late(r *Reader, s *Stream, most int) (found []Entry, ok bool) {
	gaps := p.gaps
	p.gaps, ok = nil, true
	scans := 0
	for _, g := range gaps {
		if g.after = Later(g.after, s.Floor); !g.after.Before(g.until) {
			continue
		}
		if g.since != 0 && (s.in.Alone || g.since <= s.k.Forgotten) {
			g.since, g.scanned = 0, ID{}
		}
		due := !g.scanned.IsZero() || s.complete(g.writer, g.since)
		if !due {
			last, loaded := r.Stored(s, Range{From: g.until, To: g.until})
			due, ok = len(last) > 0 && last[0].writer == g.writer, ok && loaded
		}
		if !due || most > 0 && len(found) == most || scans == maxScans {
			p.gaps = append(p.gaps, g)
			continue
		}
		scans++
		from, _ := Later(g.after, g.scanned).Next()
		rows, loaded := r.Stored(s, Range{From: from, To: g.until, Most: scanRows})
		ok = ok && loaded
		found = p.scan(s, g, rows, found, most)
	}
	return found, ok
}

// maxScans is how many gaps one operation scans.
const maxScans = 8

// scan appends to found the entries of a gap among its next rows, and keeps what is left of the gap.
func (p *Progress) scan(s *Stream, g gap, rows, found []Entry, most int) []Entry {
	// What a complete view lacks is deleted. That does not hold for the rows that an earlier operation has scanned.
	complete, earlier := s.complete(g.writer, g.since), g.scanned
	keep := func(until ID) {
		if complete {
			until = Earlier(until, earlier)
		}
		if g.since != 0 && g.after.Before(until) {
			p.gaps = append(p.gaps, gap{writer: g.writer, after: g.after, until: until, since: g.since})
		}
	}
	ended := len(rows) < scanRows
	for _, e := range rows {
		if most > 0 && len(found) == most {
			ended = false
			break
		}
		if g.scanned = e.ID; e.writer == g.writer {
			keep(e.prev)
			found, g.after = append(found, e), e.ID
		}
	}
	switch {
	case g.after == g.until:
	case !ended && g.scanned != g.until:
		p.gaps = append(p.gaps, g)
	default:
		keep(g.until)
	}
	return found
}

// compact removes the marks under the floor, and joins gaps beyond the limit. Entries between two joined gaps are delivered again.
func (p *Progress) compact(s *Stream) {
	p.marks = slices.DeleteFunc(p.marks, func(m mark) bool { return !s.Floor.Before(m.id) })
	slices.SortFunc(p.gaps, func(a, b gap) int { return cmp.Or(cmp.Compare(a.writer, b.writer), a.after.Compare(b.after)) })
	for i := len(p.gaps) - 1; i > 0 && len(p.gaps) > maxGaps; i-- {
		if a, b := &p.gaps[i-1], p.gaps[i]; a.writer == b.writer {
			a.until, a.since = b.until, max(a.since, b.since)
			p.gaps = slices.Delete(p.gaps, i, i+1)
		}
	}
}
