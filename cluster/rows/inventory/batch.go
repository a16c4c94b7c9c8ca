package inventory

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/datatype/object"
)

// Change is a batch of a partition before it is stored.
type Change struct {
	Writes []object.Write
	Counts []rows.Count // in the order of Writes
	Clears object.DBSet
	Covers bool // the tombstones of Clears are known to be later than all rows
	// Lost are the rows that are being fetched. Their changes are not counted, so they need a Recount at the end.
	Lost []object.Span
	// Load has rows that reached the store outside a Change. Its Entries are stored already, or are among Writes.
	Load    *Load
	Recount Range
	// Emptied says that the driver deletes all data rows and entries, before Writes and in the same batch.
	Emptied bool
	Sized   bool // see Partition.Unsized
	Save    bool // see Partition.Unsave
	Passed  bool // the change ends a Pass that has settled all its keys
	// Checked has the counters that a walk over all key rows has found since BeginCheck; nil if no such walk has ended.
	Checked *Prefixes
}

// Batch has the side rows of a Change. It can be used again.
type Batch struct {
	Writes  []object.Write // follow those of the Change
	Updates []Update       // oldest first
	Due     int64          // the earliest expiry that was added to the index, or Never
	// Added and Deleted count the expiries that enter and leave the index one by one. An expiry that moves is neither.
	Added, Deleted int64

	p     *Partition
	state state
	saves bool // the batch stores the state and all totals
	buf   []byte
	owner []byte // the last key that was listed for leftovers

	deferred [][]byte // the key rows that get a deferred row
	found    int64    // the deferred rows that a scan has found
	counters Prefixes // of the written rows

	bundles *object.Unbundler // nil until the change has a bundle
}

func (b *Batch) begin(p *Partition) {
	*b = Batch{Writes: b.Writes[:0], Updates: b.Updates[:0], Due: Never, p: p, state: p.state, buf: b.buf[:0], deferred: b.deferred[:0]}
}

// Prepare fills b with the side rows of a change.
func (p *Partition) Prepare(b *Batch, c *Change) {
	b.begin(p)
	if c.Emptied {
		b.empty()
	}
	counts, data := c.Counts, false
	for i := range c.Writes {
		w := &c.Writes[i]
		if object.IsBundle(*w) {
			b.indexBundle(w.Row)
		}
		if w.Key[0] != object.SpaceData {
			continue
		}
		data = true
		key := w.Key
		owner, deferred := object.CutDeferredKey(key)
		if deferred && w.Row != nil {
			key = owner
		}
		var count *rows.Count
		if len(counts) > 0 && bytes.Equal(counts[0].Key, key) {
			count, counts = &counts[0], counts[1:]
		}
		switch {
		case w.End != nil:
			b.removeRange(w)
		case deferred:
			b.indexDeferred(owner, w.Row, count)
		default:
			b.index(w, count)
		}
	}
	if c.Passed {
		b.state.deferred = p.backlog.added
	}
	for i := range c.Counts {
		b.count(&c.Counts[i], c.Lost)
	}
	if c.Load != nil {
		b.load(c.Load)
	}
	if !c.Clears.Empty() {
		b.clear(c)
	}
	if c.Recount != (Range{}) {
		b.recount(c.Recount, c.Writes, func(Place) bool { return true })
	}
	if c.Checked != nil {
		b.state.counters = *c.Checked | p.sinceCheck | b.counters
	}
	if c.Sized {
		b.state.flags &^= unsized
	}
	if data || c.Save || len(b.Updates) > 0 || b.saves || b.state != p.state {
		b.end()
	}
}

func (b *Batch) totals(at Place) Totals {
	for i := len(b.Updates) - 1; i >= 0; i-- {
		if b.Updates[i].Place == at {
			return b.Updates[i].Totals
		}
	}
	return b.p.o.Host.Totals(at)
}

func (b *Batch) add(at Place, t Totals) {
	b.p.use(at.Slot)
	b.Updates = append(b.Updates, Update{at, b.totals(at).plus(t)})
}

func (b *Batch) set(at Place, t Totals) {
	if b.totals(at) != t {
		b.p.use(at.Slot)
		b.Updates = append(b.Updates, Update{at, t})
	}
}

func (b *Batch) zero(r Range) {
	for at := range b.p.usedPlaces(r) {
		b.set(at, Totals{})
	}
}

func (b *Batch) count(c *rows.Count, lost []object.Span) {
	b.p.o.Latest = max(b.p.o.Latest, c.Latest)
	at := Place{c.Slot, c.DB}
	if c.Before == c.After || b.state.lacks(at, c.Key) || slices.ContainsFunc(lost, func(s object.Span) bool { return s.Has(c.Key) }) {
		return
	}
	b.add(at, totalsOf(c.Key, c.After).minus(totalsOf(c.Key, c.Before)))
}

func (b *Batch) load(l *Load) {
	b.note(l)
	for _, u := range l.Totals {
		b.add(u.Place, u.Totals)
	}
	if !b.state.dbs.Empty() { // the scan may have met the rows, or may still meet them
		b.zero(b.state.widen(b.p.All()))
	}
}

// note takes over what a Load knows beside its totals and entries.
func (b *Batch) note(l *Load) {
	b.state.flags |= l.flags
	b.state.deferred += l.deferred
	b.found += l.deferred
	b.addCounters(l.counters)
	b.p.o.Latest = max(b.p.o.Latest, l.latest)
	if l.flags&(keysExpire|fieldsExpire) != 0 {
		b.Due = min(b.Due, l.due)
	}
}

func (b *Batch) addCounters(f Prefixes) {
	b.counters |= f
	b.state.counters |= f
}

// clear counts the keys that a flush leaves. Usually its tombstone is later than all rows, and nothing is read.
func (b *Batch) clear(c *Change) {
	o := &b.p.o
	var covered object.DBSet
	for db := range c.Clears.All() {
		if c.Covers || o.Host.Tombstone(Place{o.First, db}).HLC > o.Latest {
			covered = covered.With(db)
		}
	}
	b.zero(Range{First: o.First, End: o.End, DBs: covered})
	b.state.dbs = b.state.dbs.Minus(covered)
	if left := c.Clears.Minus(covered); !left.Empty() {
		b.recount(Range{First: o.First, End: o.End, DBs: left}, c.Writes, func(at Place) bool { return o.Host.Totals(at) != Totals{} })
	}
}

// removeRange handles the removal of the whole partition, or of elements. Keys in any other range must not be counted yet.
func (b *Batch) removeRange(w *object.Write) {
	o := &b.p.o
	if n := object.KeyRowLen(w.Key); n > 0 && bytes.HasPrefix(w.End, w.Key[:n]) {
		b.removeElements(w.Key[:n])
	} else if all := b.p.span(); bytes.Compare(w.Key, all.Lo) <= 0 && bytes.Compare(all.Hi, w.End) <= 0 {
		index := object.SideSpan(object.SpaceExpiry, o.First, o.End)
		b.Writes = append(b.Writes, object.Write{Key: index.Lo, End: index.Hi})
		b.empty()
	}
}

func (b *Batch) empty() {
	b.zero(b.p.All())
	b.state, b.saves = state{}, true
}

// end adds the rows of the totals and of the state.
func (b *Batch) end() {
	p := b.p
	if p.damaged {
		span := object.SideSpan(object.SpaceCounts, p.o.First, p.o.End)
		b.Writes = append(b.Writes, object.Write{Key: span.Lo, End: span.Hi})
	}
	if p.unsaved {
		b.saveAll()
	}
	for i, u := range b.Updates {
		if i+1 == len(b.Updates) || b.Updates[i+1].Place != u.Place {
			b.putTotals(u)
		}
	}
	if b.saves || b.state != p.state {
		b.Writes = append(b.Writes, object.Write{Key: object.AppendSideKey(nil, object.SpaceCounts, p.o.First), Row: b.state.row()})
	}
}

func (b *Batch) saveAll() {
	b.saves = true
	for at := range b.p.usedPlaces(b.p.All()) {
		if t := b.p.o.Host.Totals(at); t != (Totals{}) {
			b.putTotals(Update{at, t})
		}
	}
}

func (b *Batch) putTotals(u Update) {
	w := object.Write{Key: b.take(append(object.AppendSideKey(b.buf, object.SpaceCounts, u.Slot), u.DB))}
	if u.Totals != (Totals{}) {
		w.Row = b.take(u.appendRow(b.buf))
	}
	b.Writes = append(b.Writes, w)
}

// take returns the bytes that were appended to buf.
func (b *Batch) take(grown []byte) []byte {
	added := grown[len(b.buf):len(grown):len(grown)]
	b.buf = grown
	return added
}
