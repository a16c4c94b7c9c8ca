package draft

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Key is one key during an operation of several commands. The zero Key is ready for Open.
type Key struct {
	view        [1]object.KeyState // the key row with the pending writes, and the elements that Show has selected
	counted     []object.Summary   // as loaded
	clear       object.Stamp       // under which the states of the entries hold
	cleared     bool               // the key was deleted, replaced or has expired: no stored element lives
	all         bool               // every stored element was loaded; if the state is LiveOnly, every live one
	written     bool
	*collection // nil until an element or a range is loaded or written
}

// collection is the elements of a Key.
type collection struct {
	elements []object.ElementState // loaded or written, dead ones too, in the order of their arrival
	byName   order                 // has every element
	byScore  order                 // has the members of a sorted set once scored is set
	scored   bool
	byValue  order // has the live elements of a list once searched is set
	searched bool

	known   []object.Span     // ranges of both orders in which every stored element was loaded; sorted and disjoint
	exact   []object.Span     // the latest ranges in which the deleted elements were loaded too
	anchors []anchor          // sorted
	tallies map[[2]string]int // how many stored members are in a range of scores

	searches  map[searchName]*object.Match // as they were loaded
	bitCounts []object.Run                 // likewise

	picksUsed [len(kinds)]int // by type byte: how many of the loaded picks commands have taken

	loaded, loadedBytes int
	shown               []object.ElementState // buffer of the view
	runs                []object.Run          // buffer of the view
	bounds              []byte                // buffer of runs
}

// anchor is a place in an order whose rank among the stored elements is known.
type anchor struct {
	key  []byte
	rank int
}

// The first size of an order, and the limit of the buffers that a released Key keeps.
const firstElements, keptElements = 16, 128

// keptOfBatch is that limit for the buffer that all commands fill together.
const keptOfBatch = 512

// Open starts the draft from a loaded key, which it does not change. REQUIRES: Look was called with the operation's stamp.
func (d *Key) Open(from *object.KeyState) {
	d.view[0], d.counted, d.clear = *from, from.Row.Summaries, from.Clear
	d.Add(from)
}

// Release empties the draft for another Open. It keeps no rows alive.
func (d *Key) Release() {
	c := d.collection
	if *d = (Key{}); c == nil || cap(c.elements) > keptOfBatch || max(cap(c.shown), cap(c.bounds)/8) > keptElements {
		return
	}
	clear(c.elements)
	clear(c.shown[:cap(c.shown)])
	clear(c.runs[:cap(c.runs)])
	c.byName.reset()
	c.byScore.reset()
	*c = collection{elements: c.elements[:0], byName: c.byName, byScore: c.byScore, shown: c.shown[:0], runs: c.runs[:0], bounds: c.bounds[:0]}
	d.collection = c
}

// State returns the key with its pending writes. Its elements are those of the last Show.
func (d *Key) State() *object.KeyState { return &d.view[0] }

// Unchanged reports whether the draft shows the key as it was loaded.
func (d *Key) Unchanged() bool { return !d.written && !d.cleared }

// Loaded returns how many stored elements the draft holds, and the length of their names and values.
func (d *Key) Loaded() (n, bytes int) {
	if d.collection == nil {
		return 0, 0
	}
	return d.loaded, d.loadedBytes
}

// Recounted reports whether a load has counted the stored elements again, because fields have expired. The draft's counts are wrong then.
func (d *Key) Recounted(from *object.KeyState) bool {
	return !slices.Equal(d.counted, from.Row.Summaries)
}

// Add takes the string, elements and ranges of a load. An element that the draft has already keeps its version. Dirty elements are versions that
// other replicas have sent: they count as pending writes.
func (d *Key) Add(from *object.KeyState) {
	d.State().Row.Value.TakeBytes(&from.Row.Value)
	if d.State().Fill != nil {
		return
	}
	if d.all {
		d.addDeleted(from)
		return
	}
	d.State().LiveOnly = from.LiveOnly
	if !d.cleared {
		d.State().Bulk = from.Bulk
	}
	if d.all = from.AllElements; len(from.Elements)+len(from.Runs) == 0 {
		return
	}
	d.grow(len(from.Elements))
	for i := range from.Elements {
		d.addElement(&from.Elements[i])
	}
	for i := 0; i < len(from.Runs) && !d.cleared; i++ {
		d.addRun(&from.Runs[i])
		d.noteExact(&from.Runs[i])
	}
}

// addDeleted is Add for a draft that has all live elements.
func (d *Key) addDeleted(from *object.KeyState) {
	if !d.State().LiveOnly {
		return
	}
	d.State().LiveOnly = from.LiveOnly
	for i := range from.Elements {
		if e := &from.Elements[i]; !from.Shows(&e.Row) {
			d.grow(1)
			d.addElement(e)
		}
	}
}

// Has reports whether an element was loaded or written.
func (d *Key) Has(sub []byte) bool {
	if d.collection == nil {
		return false
	}
	_, _, found := d.byName.seek(sub)
	return found
}

func (d *Key) grow(n int) {
	if d.collection == nil {
		d.collection = new(collection)
	}
	if cap(d.elements)-len(d.elements) < n { // elements are large, and append would copy them more often
		d.elements = slices.Grow(d.elements, max(n, len(d.elements)))
	}
}

func (d *Key) addElement(e *object.ElementState) {
	l, i, known := d.byName.seek(e.Sub)
	if known {
		return
	}
	added := entry{key: e.Sub, at: int32(len(d.elements))}
	if d.State().Shows(&e.Row) {
		added.state = live
	}
	if !d.cleared && (e.Dirty() && e.Lived() || !e.Dirty() && added.state == live) {
		added.state |= stored
	}
	d.elements = append(d.elements, *e)
	d.loaded, d.loadedBytes = d.loaded+1, d.loadedBytes+len(e.Sub)+len(e.Row.Value)
	d.byName.insert(l, i, added)
	if d.scored && e.Sub[0] == object.SubZSetMember {
		d.index(&added)
	}
	if added.state&live != 0 {
		d.markValue(added.at, true)
	}
}

// index puts a member into the order by score: at its stored score and at its present score.
func (d *Key) index(member *entry) {
	e := &d.elements[member.at]
	var key []byte
	if member.state&live != 0 {
		key = d.scoreKey(e)
		d.byScore.mark(key, member.at, live, true)
	}
	if member.state&stored != 0 {
		if score, _ := e.StoredScore(); e.Dirty() {
			key = object.IndexSub(score, e.Sub)
		}
		d.byScore.mark(key, member.at, stored, true)
	}
}

func (d *Key) scoreKey(e *object.ElementState) []byte {
	score, _, _ := d.State().Shown(e)
	return object.IndexSub(score, e.Sub)
}

// orderOf returns the order that a run walks.
func (d *Key) orderOf(r *object.Run) *order {
	if !r.ByScore() {
		return &d.byName
	}
	if !d.scored {
		d.scored = true
		members := spanOf(object.SubZSetMember)
		for member := range d.byName.walk(members.Lo, members.Hi, false, live|stored) {
			d.index(member)
		}
	}
	return &d.byScore
}

// Look moves the draft to the time of the next command, and empties its view.
func (d *Key) Look(now object.HLC) {
	k := d.State()
	k.Look(now)
	d.followClear()
	k.Elements, k.Runs, k.AllElements = nil, nil, false
	if d.collection != nil {
		d.shown, d.runs, d.bounds = d.shown[:0], d.runs[:0], d.bounds[:0]
	}
}

// followClear takes the elements that a new clear covers out of the orders.
func (d *Key) followClear() {
	k := d.State()
	if k.Clear == d.clear {
		return
	}
	if d.clear, d.cleared, k.Bulk = k.Clear, true, nil; d.collection == nil {
		return
	}
	d.byScore, d.scored = order{}, false
	d.byValue, d.searched = order{}, false
	for l := range d.byName.leaves {
		f := &d.byName.leaves[l]
		for i := 0; i < len(f.entries) && int(f.counts[0]) < len(f.entries); i++ {
			f.set(i, stored, false)
			f.set(i, live, k.Shows(&d.elements[f.entries[i].at].Row))
		}
	}
}

// Apply makes a change. REQUIRES: Look was called with the stamp. A changed element was shown, unless it is new or the key was cleared.
func (d *Key) Apply(c *object.Change, stamp object.Stamp) {
	k := d.State()
	d.written = true
	if c.Bulk != nil {
		d.collection = nil // as in a view, no dead element may stay beside a fill
	}
	if len(c.Sub) == 0 {
		d.applyTo(nil, c, stamp)
		d.followClear()
		return
	}
	if k.Fill != nil {
		_ = d.Unfold(&object.ElementRef{Sub: c.Sub}, nil) // only a budget refuses
	}
	d.grow(1)
	l, i, known := d.byName.seek(c.Sub)
	if !known {
		d.elements = append(d.elements, object.ElementState{Sub: c.Sub})
		d.byName.insert(l, i, entry{key: c.Sub, at: int32(len(d.elements) - 1)})
		if i >= len(d.byName.leaves[l].entries) { // the leaf was split
			l, i, _ = d.byName.seek(c.Sub)
		}
	}
	f := &d.byName.leaves[l]
	at, scored := f.entries[i].at, d.scored && c.Sub[0] == object.SubZSetMember
	e := &d.elements[at]
	if scored && f.entries[i].state&live != 0 {
		d.byScore.mark(d.scoreKey(e), at, live, false)
	}
	d.markValue(at, false)
	d.applyTo(d.elements[at:at+1], c, stamp)
	lives := k.Shows(&e.Row)
	d.markValue(at, lives)
	if f.set(i, live, lives); scored && lives {
		d.byScore.mark(d.scoreKey(e), at, live, true)
	}
	d.followClear()
}

// applyTo makes a change of the key row, or of one element in place.
func (d *Key) applyTo(element []object.ElementState, c *object.Change, stamp object.Stamp) {
	k := d.State()
	if k.Elements, k.AllElements = element, false; !d.uncounted() {
		k.Apply(c, stamp)
		return
	}
	k.Elements = d.appendAll(nil)
	if k.Apply(c, stamp); element != nil {
		i, _ := k.FindElement(c.Sub)
		element[0] = k.Elements[i]
	}
}

// uncounted reports whether only the elements tell what the key shows. The hints of a fallback node have no summaries.
func (d *Key) uncounted() bool {
	row := &d.State().Row
	return row.HasElements && len(row.Summaries) == 0
}

// appendAll appends all elements, sorted by name.
func (d *Key) appendAll(dst []object.ElementState) []object.ElementState {
	if d.collection == nil {
		return dst
	}
	dst = slices.Grow(dst, len(d.elements))
	for l := range d.byName.leaves {
		for _, e := range d.byName.leaves[l].entries {
			dst = append(dst, d.elements[e.at])
		}
	}
	return dst
}

// Commit applies the pending writes to the key from which the draft was opened.
func (d *Key) Commit(to *object.KeyState) {
	if !d.written {
		return
	}
	k := d.State()
	k.Elements, k.AllElements, k.Runs, k.Scope = d.appendAll(to.Elements[:0]), to.AllElements && k.Fill == nil, to.Runs, to.Scope
	*to = *k
}

// keptExact is how many exact ranges a draft remembers.
const keptExact = 16

// noteExact remembers a loaded range if the load has included its deleted elements.
func (d *Key) noteExact(r *object.Run) {
	if r.HasDeleted() {
		d.exact = append(d.exact[max(len(d.exact)-keptExact+1, 0):], object.Span{Lo: r.From, Hi: r.To})
	}
}

// Knows reports whether the draft has the present version of an element, or knows that there is none, without a load by name.
func (d *Key) Knows(sub []byte) bool {
	if d.cleared || d.collection == nil {
		return d.cleared
	}
	if l, i, found := d.byName.seek(sub); found && (!d.all || d.elements[d.byName.leaves[l].entries[i].at].Dirty()) {
		return true
	}
	return slices.ContainsFunc(d.exact, func(s object.Span) bool { return s.Has(sub) })
}

// WroteSince reports whether the draft has a pending write of an element that is stamped at from or later.
func (d *Key) WroteSince(sub []byte, from object.HLC) bool {
	if !d.written || d.collection == nil {
		return false
	}
	l, i, found := d.byName.seek(sub)
	if !found {
		return false
	}
	e := &d.elements[d.byName.leaves[l].entries[i].at]
	return e.Dirty() && e.Row.Stamp.HLC >= from
}
