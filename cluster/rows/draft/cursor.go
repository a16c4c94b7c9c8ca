package draft

import (
	"bytes"
	"math"
	"slices"
	"sort"

	"github.com/rondokv/rondo/datatype/object"
)

// Show adds the elements that a command reads to the draft's view. If the draft lacks some, it returns false and what to load. The caller
// loads single elements and counts before it calls Show. checked says that the replicas were asked about all elements of the key: only then
// may a draft that holds all of them answer for ranges that were not asked for.
func (d *Key) Show(e *object.ElementRef, checked bool) (load *object.Run, ok bool) {
	complete := d.cleared || d.all && checked
	switch r := e.Run; {
	case e.Count, e.Bulk && d.showEncoded():
		return nil, true
	case len(e.Sub) > 0:
		d.showNamed(e.Sub)
		return nil, true
	case r == nil:
		if d.expired() { // see View
			complete = d.all && checked
		}
		if complete {
			d.showLive()
		}
		return nil, complete
	case bytes.Compare(r.From, r.To) >= 0:
		return nil, true
	case (r.Skip > 0 || r.Match != nil) && d.uncounted() && !complete:
		return nil, false
	}
	d.grow(0)
	c := cursor{Key: d, run: e.Run, order: d.orderOf(e.Run), complete: complete}
	switch {
	case e.Run.Tally:
		load = c.tally()
	case e.Run.Match != nil:
		load = c.search()
	case e.Run.BitCounts != nil:
		load = c.countBits()
	case e.Run.Skip > 0:
		load = c.seekRank()
	default:
		load = c.scan()
	}
	return load, load == nil
}

// ShowStored adds a stored element to the view, but not to the draft. REQUIRES: the draft is Unchanged, and has one counted type.
func (d *Key) ShowStored(e *object.ElementState) {
	d.grow(0)
	d.shown = append(d.shown, *e)
}

// View returns the key with all that Show has added since Look, as a view of one key. It is valid until the next Look or Apply.
func (d *Key) View() []object.KeyState {
	k := d.State()
	if d.collection == nil {
		return d.view[:]
	}
	// The type that shows may depend on all elements. So does the last value of an expired hash.
	if d.uncounted() || k.Mixed() || d.all && d.expired() {
		d.shown, k.AllElements = d.shown[:0], d.all || d.cleared
		for l := range d.byName.leaves {
			for _, e := range d.byName.leaves[l].entries {
				d.show(e.at)
			}
		}
	}
	if len(d.shown) > 1 {
		object.SortElements(d.shown, object.BySub)
		n := 1
		for i := 1; i < len(d.shown); i++ {
			if !bytes.Equal(d.shown[i].Sub, d.shown[n-1].Sub) {
				d.shown[n] = d.shown[i]
				n++
			}
		}
		d.shown = d.shown[:n]
	}
	k.Elements, k.Runs = d.shown, d.runs
	return d.view[:]
}

// expired reports whether the key's expiry hides all its elements.
func (d *Key) expired() bool {
	k := d.State()
	return k.ExpiryPassed() && k.Row.HasElements && !k.Exists()
}

// show adds an element to the view, as if it were stored.
func (d *Key) show(at int32) {
	e := &d.elements[at]
	d.shown = append(d.shown, object.ElementState{Sub: e.Sub, Row: e.Row})
}

func (d *Key) showNamed(sub []byte) {
	if d.collection == nil {
		return
	}
	if l, i, found := d.byName.seek(sub); found {
		d.show(d.byName.leaves[l].entries[i].at)
	}
}

// showLive shows all living elements.
func (d *Key) showLive() {
	if d.State().AllElements = true; d.collection == nil {
		return
	}
	from, to := []byte{0}, []byte{math.MaxUint8}
	d.shown = slices.Grow(d.shown, d.byName.between(from, to).live())
	for e := range d.byName.walk(from, to, false, live) {
		d.show(e.at)
	}
}

// kinds has each type byte at its own index.
const kinds = "\x00\x01\x02\x03\x04\x05\x06\x07\x08\x09\x0a\x0b\x0c"

// spanOf returns the part of an order that the elements of one kind take.
func spanOf(kind byte) object.Span {
	b := []byte(kinds[kind : kind+2])
	return object.Span{Lo: b[:1:1], Hi: b[1:]}
}

// countOf returns how many elements live in the order of a run.
func (d *Key) countOf(r *object.Run) int {
	if r.ByScore() {
		return d.State().Count(object.SubZSetMember)
	}
	return d.State().Count(r.From[0])
}

// addRun notes a range that was loaded. REQUIRES: its elements were added.
func (d *Key) addRun(r *object.Run) {
	if r.Tally {
		if d.tallies == nil {
			d.tallies = make(map[[2]string]int)
		}
		d.tallies[[2]string{string(r.From), string(r.To)}] = r.Live
		return
	}
	if r.BitCounts != nil {
		d.bitCounts = append(d.bitCounts, *r)
		return
	}
	if r.Match != nil {
		d.addSearch(r)
	}
	if bytes.Compare(r.From, r.To) >= 0 {
		return
	}
	span := object.Span{Lo: r.From, Hi: r.To}
	if r.Skip > 0 && !r.Last {
		// A range that has the first or the last stored element also has the pending ones beyond it.
		o, whole, rank := d.orderOf(r), spanOf(r.From[0]), r.Skip-r.Live
		if rank == 0 {
			span.Lo = whole.Lo
		}
		if rank+o.between(r.From, r.To).stored() == d.countOf(r)-o.between(whole.Lo, whole.Hi).gained() {
			span.Hi = whole.Hi
		}
		i := sort.Search(len(d.anchors), func(i int) bool { return bytes.Compare(d.anchors[i].key, span.Lo) >= 0 })
		d.anchors = slices.Insert(d.anchors, i, anchor{span.Lo, rank})
	}
	i := sort.Search(len(d.known), func(i int) bool { return bytes.Compare(d.known[i].Hi, span.Lo) >= 0 })
	j := sort.Search(len(d.known), func(i int) bool { return bytes.Compare(d.known[i].Lo, span.Hi) > 0 })
	if i < j {
		span = object.Span{Lo: object.MinKey(span.Lo, d.known[i].Lo), Hi: object.MaxKey(span.Hi, d.known[j-1].Hi)}
	}
	d.known = slices.Replace(d.known, i, j, span)
}

// cursor reads one run. Its methods add the result to the view, or return the run to load first.
type cursor struct {
	*Key
	run      *object.Run
	order    *order
	complete bool // the draft has every element that lives
}

// knownAt returns the known range that continues from a key, or backward from it.
func (c *cursor) knownAt(key []byte, back bool) (object.Span, bool) {
	if c.complete {
		return spanOf(c.run.From[0]), true
	}
	i := sort.Search(len(c.known), func(i int) bool { return bytes.Compare(c.known[i].Hi, key) >= 0 })
	if i == len(c.known) {
		return object.Span{}, false
	}
	if span := c.known[i]; back {
		return span, bytes.Compare(span.Lo, key) < 0
	}
	return c.known[i], c.known[i].Has(key)
}

// longRun is from how many elements on a run is loaded only within its bounds.
const longRun = 1000

// scan reads from one bound of the run toward the other.
func (c *cursor) scan() *object.Run {
	r, start := c.run, c.run.From
	if r.Last {
		start = r.To
	}
	known, ok := c.knownAt(start, r.Last)
	if !ok {
		return new(*r)
	}
	in := object.Run{From: object.MaxKey(r.From, known.Lo), To: object.MinKey(r.To, known.Hi)}
	if c.take(&in, r.Most, r.Last) || bytes.Equal(in.From, r.From) && bytes.Equal(in.To, r.To) {
		c.runs = append(c.runs, in)
		return nil
	}
	switch long := r.Most == 0 || r.Most >= longRun; {
	case long && r.Last:
		return &object.Run{From: r.From, To: known.Lo, Last: true, Most: r.Most}
	case long:
		return &object.Run{From: known.Hi, To: r.To, Most: r.Most}
	}
	// The known range is loaded again, twice as far. So n pops take log n loads, and replicas compare one range.
	whole := spanOf(r.From[0])
	known, _ = known.Clip(whole)
	more := &object.Run{From: known.Lo, To: whole.Hi, Last: r.Last, Most: 2*c.order.between(known.Lo, known.Hi).stored() + r.Most}
	if r.Last {
		more.From, more.To = whole.Lo, known.Hi
	}
	return more
}

// take shows the live elements of a range, or the first most of them. It reports whether there are so many, and then ends the range behind
// the last.
func (c *cursor) take(in *object.Run, most int, back bool) (enough bool) {
	first := len(c.shown)
	for e := range c.order.walk(in.From, in.To, back, live) {
		if c.show(e.at); len(c.shown)-first != most {
			continue
		}
		if enough = true; back {
			in.From = e.key
		} else {
			from := len(c.bounds)
			c.bounds = append(append(c.bounds, e.key...), 0)
			in.To = slices.Clip(c.bounds[from:])
		}
		break
	}
	if back {
		slices.Reverse(c.shown[first:])
	}
	return enough
}

// tally counts the live members in the run.
func (c *cursor) tally() *object.Run {
	r := c.run
	in := c.order.between(r.From, r.To)
	n := in.live()
	if known, ok := c.knownAt(r.From, false); !ok || bytes.Compare(known.Hi, r.To) < 0 {
		if n, ok = c.tallies[[2]string{string(r.From), string(r.To)}]; !ok {
			return new(*r)
		}
		n += in.gained()
	}
	c.runs = append(c.runs, object.Run{From: r.From, To: r.To, Tally: true, Live: n})
	return nil
}

// countBits shows the loaded descriptions of the run's pages, and the pages that replace some of them.
func (c *cursor) countBits() *object.Run {
	r := c.run
	if known, ok := c.knownAt(r.From, false); ok && bytes.Compare(known.Hi, r.To) >= 0 {
		return c.scan()
	}
	loaded := object.FindBitCounts(c.bitCounts, r)
	if loaded == nil {
		return new(*r)
	}
	c.take(&object.Run{From: r.From, To: r.To}, 0, false)
	c.runs = append(c.runs, object.Run{From: r.From, To: r.To, BitCounts: loaded.BitCounts})
	return nil
}

// rankSlack is how many more elements are loaded on each side of a range of ranks. They serve the neighbouring ranks, and make up for
// writes of other clients before the replicas have answered.
const rankSlack = 32

// seekRank reads the elements from a rank on, counted from either end.
func (c *cursor) seekRank() *object.Run {
	r, whole := c.run, spanOf(c.run.From[0])
	size := c.order.between(whole.Lo, whole.Hi).live()
	if !c.complete {
		size = c.countOf(r)
	}
	in, first, n := object.Run{From: r.From, To: r.From, Skip: r.Skip, Most: r.Most, Last: r.Last}, r.Skip, size-r.Skip
	if r.Most > 0 && r.Most <= n {
		n = r.Most
	} else if r.ByScore() {
		in.Most = 0 // up to the far end
	}
	if r.Last {
		first = size - r.Skip - n
	}
	if n > 0 {
		from, before := c.anchorBefore(first, whole.Lo)
		known, ok := c.knownAt(from, false)
		if !ok || before+c.order.between(from, object.MinKey(known.Hi, whole.Hi)).live() < first+n {
			return c.storedRanks(from, first, n)
		}
		passed := c.order.before(from)
		in.From, in.To = c.order.nth(passed.live()+first-before, alive).key, whole.Hi
		c.take(&in, n, false)
	}
	c.runs = append(c.runs, in)
	return nil
}

// storedRanks returns the run to load for n elements from a rank on. from is the anchor before them. The pending writes before from have
// moved their ranks by a known number. Only the writes up to the next anchor behind them widen the run.
func (c *cursor) storedRanks(from []byte, first, n int) *object.Run {
	whole := spanOf(c.run.From[0])
	to := whole.Hi
	if i := c.anchorsUpTo(first+n, whole.Lo); i < len(c.anchors) {
		to = c.anchors[i].key
	}
	first -= c.order.between(whole.Lo, from).gained()
	near := c.order.between(from, to)
	lo, hi := max(first-int(near[live])-rankSlack, 0), first+n+int(near[stored])+rankSlack
	return &object.Run{From: whole.Lo, To: whole.Hi, Skip: lo, Most: hi - lo}
}

// anchorBefore returns the last place of known rank that is not behind a rank, and how many elements live before it. start is the beginning
// of the order.
func (c *cursor) anchorBefore(rank int, start []byte) (key []byte, before int) {
	if c.complete {
		return start, 0
	}
	if i := c.anchorsUpTo(rank, start); i > 0 {
		return c.anchors[i-1].key, c.rankOf(c.anchors[i-1], start)
	}
	return start, 0
}

// anchorsUpTo returns how many anchors are not behind a rank.
func (c *cursor) anchorsUpTo(rank int, start []byte) int {
	return sort.Search(len(c.anchors), func(i int) bool { return c.rankOf(c.anchors[i], start) > rank })
}

// rankOf returns how many elements live before an anchor.
func (c *cursor) rankOf(a anchor, start []byte) int {
	return a.rank + c.order.between(start, a.key).gained()
}

// WalkAlong is up to how many fields of a hash a write counts again, if some may have expired.
const WalkAlong = 1 << 10
