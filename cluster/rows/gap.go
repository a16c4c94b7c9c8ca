package rows

import (
	"bytes"
	"hash/crc32"
	"slices"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// A deleted element slows down scans until it is purged. In a cluster it leaves a tombstone row. A removed row leaves a tombstone inside the
// store, which a scan does not even see. So a Store remembers gaps: ranges with many deleted elements and no live one. Scans jump over them.
//
//	rows    a  x x x x x x x x x  b  c  x  d       x is deleted
//	gap       [──────────────────)
//
// A scan finds gaps. It counts the tombstone rows between two live elements. For removed rows it counts marks, which are a sample of the subs
// that were removed. A write of a live element splits the gap that it falls into.

// gaps are the gaps and the marks among the rows of one kind under one key, both sorted.
//
// Invariant: no stored element in a gap is live under clear, or under a later one.
type gaps struct {
	hash  uint64 // of name
	name  string
	db    uint8
	kind  byte
	clear object.Stamp
	list  []gap
	marks [][]byte
	bytes int // of list and marks
}

// gap is the range [from, to). The deleted elements that are known in it lie in [first, last].
type gap struct{ from, to, first, last []byte }

const (
	// DefaultMinGap is the usual Options.MinGap.
	DefaultMinGap = 32

	maxGapKeys  = 32       // in a partition
	maxGapBytes = 64 << 10 // of the gaps and marks of a key
	maxMarks    = 256      // of a key
	sliceBytes  = 24

	// A scan passes on the first tombstones of an unknown gap, up to this multiple of Options.MinGap. A queue can have more than fit into memory.
	shownOfGap = 32
)

func (g *gap) size() int { return 4*sliceBytes + len(g.from) + len(g.to) + len(g.first) + len(g.last) }

// gapsOf returns the gaps among the rows of a kind; nil if nothing is known.
func (key Key) gapsOf(kind byte) *gaps {
	if key.caches == nil {
		return nil
	}
	hash := key.state.KeyHash(&key.opts.Secret, key.ref.Name)
	for _, g := range key.caches.gaps {
		if g.hash == hash && g.kind == kind && g.db == key.ref.DB && g.name == string(key.ref.Name) {
			return g
		}
	}
	return nil
}

// needGaps is gapsOf that starts a new entry if there is none. It evicts the entry that knows least, and of equal ones the oldest.
func (key Key) needGaps(kind byte) *gaps {
	if g := key.gapsOf(kind); g != nil {
		return g
	}
	c := key.cache()
	if len(c.gaps) == maxGapKeys {
		least := slices.MinFunc(c.gaps, func(a, b *gaps) int { return a.worth() - b.worth() })
		c.gaps = slices.DeleteFunc(c.gaps, func(g *gaps) bool { return g == least })
	}
	g := &gaps{hash: key.state.KeyHash(&key.opts.Secret, key.ref.Name), name: string(key.ref.Name), db: key.ref.DB, kind: kind}
	c.gaps = append(c.gaps, g)
	return g
}

func (g *gaps) worth() int { return min(2*len(g.list)+len(g.marks), 2) }

// noteRemoved is for an element row or an index row that is removed from the store.
func (key Key) noteRemoved(sub []byte) {
	if crc32.ChecksumIEEE(sub)%uint32(max(key.opts.MinGap/2, 1)) != 0 {
		return
	}
	g := key.needGaps(sub[0])
	i, known := slices.BinarySearchFunc(g.marks, sub, bytes.Compare)
	if known {
		return
	}
	g.marks = slices.Insert(g.marks, i, bytes.Clone(sub))
	g.bytes += sliceBytes + len(sub)
	for len(g.marks) > maxMarks || g.bytes > maxGapBytes && len(g.marks) > 0 {
		keep := true
		g.marks = slices.DeleteFunc(g.marks, func(mark []byte) bool { // every other one
			if keep = !keep; !keep {
				g.bytes -= sliceBytes + len(mark)
			}
			return !keep
		})
	}
}

// noteStored is for an element row or an index row that is stored.
func (key Key) noteStored(sub []byte, e *object.ElementRow) {
	g := key.gapsOf(sub[0])
	if g == nil {
		return
	}
	i := g.after(sub)
	if i == len(g.list) || bytes.Compare(sub, g.list[i].from) < 0 || deleted(sub, e, g.clear) {
		return
	}
	// A part without known deleted elements is not worth a jump.
	was, at := g.list[i], successor(sub)
	sub = at[:len(sub)]
	parts := make([]gap, 0, 2)
	if bytes.Compare(was.first, sub) < 0 {
		parts = append(parts, gap{was.from, sub, was.first, object.MinKey(was.last, sub)})
	}
	if bytes.Compare(sub, was.last) < 0 {
		parts = append(parts, gap{at, was.to, object.MaxKey(was.first, at), was.last})
	}
	g.replace(i, i+1, parts...)
}

// deleted reports whether a row is dead under a clear whatever the time is. A field that has only expired is not.
func deleted(sub []byte, e *object.ElementRow, clear object.Stamp) bool {
	if e.Key != nil && isIndexRow(sub[0]) {
		return !clear.Before(e.Stamp)
	}
	_, shown := e.Shown(sub[0], clear, 0)
	return !shown
}

// successor returns the least sub after another.
func successor(sub []byte) []byte { return append(append(make([]byte, 0, len(sub)+1), sub...), 0) }

// after returns the index of the first gap that ends after a sub.
func (g *gaps) after(sub []byte) int {
	i, at := slices.BinarySearchFunc(g.list, sub, func(g gap, sub []byte) int { return bytes.Compare(g.to, sub) })
	if at {
		i++
	}
	return i
}

// overlapping returns the indexes of the gaps that overlap [from, to).
func (g *gaps) overlapping(from, to []byte) (i, j int) {
	i = g.after(from)
	j, _ = slices.BinarySearchFunc(g.list, to, func(g gap, sub []byte) int { return bytes.Compare(g.from, sub) })
	return i, max(i, j)
}

// marked returns the indexes of the marks in [from, to).
func (g *gaps) marked(from, to []byte) (i, j int) {
	i, _ = slices.BinarySearchFunc(g.marks, from, bytes.Compare)
	j, _ = slices.BinarySearchFunc(g.marks, to, bytes.Compare)
	return i, max(i, j)
}

// add takes a gap that a scan has found, in place of the gaps and marks that it overlaps or touches.
func (g *gaps) add(found gap) {
	i, j := g.overlapping(found.from, successor(found.to))
	if i > 0 && bytes.Equal(g.list[i-1].to, found.from) {
		i--
	}
	for _, old := range g.list[i:j] {
		found = gap{object.MinKey(found.from, old.from), object.MaxKey(found.to, old.to), object.MinKey(found.first, old.first), object.MaxKey(found.last, old.last)}
	}
	m, n := g.marked(found.from, found.to)
	for _, mark := range g.marks[m:n] {
		found.first, found.last = object.MinKey(found.first, mark), object.MaxKey(found.last, mark)
		g.bytes -= sliceBytes + len(mark)
	}
	g.marks = slices.Delete(g.marks, m, n)
	g.replace(i, j, found)
}

func (g *gaps) replace(i, j int, with ...gap) {
	for k := i; k < j; k++ {
		g.bytes -= g.list[k].size()
	}
	for k := range with {
		g.bytes += with[k].size()
	}
	g.list = slices.Replace(g.list, i, j, with...)
	for g.bytes > maxGapBytes && len(g.list) > 0 { // the gaps that are farthest away go
		far := len(g.list) - 1
		if i > far/2 {
			far, i = 0, i-1
		}
		g.bytes -= g.list[far].size()
		g.list = slices.Delete(g.list, far, far+1)
	}
}

// scanLive is scan for a range of one kind that may leave out deleted elements. It reports whether it has jumped over a gap, or over a part of one.
func (key Key) scanLive(in elementcache.Range, fn func(sub []byte, e *object.ElementRow) bool) (jumped bool, err error) {
	if bytes.Compare(in.From, in.To) >= 0 {
		return false, nil
	}
	s, kind := &gapScan{key: key, back: in.Back, fn: fn}, in.From[0]
	var jumps []gap
	if g := key.gapsOf(kind); g != nil {
		if key.state.Clear.Before(g.clear) { // a late PERSIST has moved the clear back
			g.clear = key.state.Clear
			g.replace(0, len(g.list))
		}
		i, j := g.overlapping(in.From, in.To)
		m, n := g.marked(in.From, in.To)
		jumps, s.marks = g.list[i:j], g.marks[m:n]
	}
	end := in.To
	if s.bound = append(s.room[:0], in.From...); in.Back {
		s.bound, end = append(s.room[:0], in.To...), in.From
	}
	in.Fill = in.Fill && !key.host.Pending()
	for row := s.row; ; in.Edge = false {
		part := in
		var next *gap
		switch last := len(jumps) - 1; {
		case last < 0:
		case in.Back:
			next, jumps = &jumps[last], jumps[:last]
			part.From, in.To = next.to, next.from
		default:
			next, jumps = &jumps[0], jumps[1:]
			part.To, in.From = next.from, next.to
		}
		if err := readError(key.opts.Elements.Scan(key.host, part, row), s.bad); err != nil {
			return jumped, err
		}
		if next == nil || s.stopped {
			break
		}
		in.Fill = in.Fill && bytes.Compare(part.From, part.To) >= 0 // the cache has one range of a key
		jumped, s.jumps, s.jump = true, s.jumps+1, next
	}
	if !s.stopped {
		s.endStretch(end)
	}
	s.remember(kind)
	return jumped || s.leftOut, nil
}

// gapScan finds gaps during a scan. A stretch is the range from the last live element to the scan's position.
type gapScan struct {
	key     Key
	back    bool
	fn      func(sub []byte, e *object.ElementRow) bool
	e       object.ElementRow
	bad     error
	stopped bool     // by fn
	leftOut bool     // fn has not seen some tombstones
	marks   [][]byte // that the scan has not passed
	found   []gap

	bound     []byte // where the stretch begins
	dead      int    // how many tombstone rows it has
	near, far []byte // the first and the last one that is noted
	jumps     int    // how many known gaps it has
	jump      *gap   // the last of them
	room      [64]byte
}

func (s *gapScan) row(sub, row []byte) bool {
	if s.bad = s.e.DecodeRow(row); s.bad != nil {
		return false
	}
	if deleted(sub, &s.e, s.key.state.Clear) {
		// The first few are not noted, so that a scan without gaps allocates nothing.
		switch s.dead++; {
		case s.dead == s.key.opts.MinGap:
			s.near = bytes.Clone(sub)
			fallthrough
		case s.dead > s.key.opts.MinGap:
			s.far = append(s.far[:0], sub...)
		}
		if s.dead > shownOfGap*s.key.opts.MinGap {
			s.leftOut = true
			return true
		}
	} else {
		if s.dead+s.jumps+len(s.marks) > 0 {
			s.endAt(sub)
		}
		if s.bound = append(s.bound[:0], sub...); !s.back {
			s.bound = append(s.bound, 0)
		}
	}
	s.stopped = !s.fn(sub, &s.e)
	return !s.stopped
}

// endAt ends the stretch at a live element.
func (s *gapScan) endAt(sub []byte) {
	n := len(s.found)
	if s.endStretch(sub); s.back && len(s.found) > n {
		s.found[n].from = successor(sub)
	}
}

// endStretch adds the stretch up to end to the gaps that were found, if it has many deleted elements that no single gap covers.
func (s *gapScan) endStretch(end []byte) {
	var mark []byte
	marks := 0
	for ; len(s.marks) > 0; marks++ {
		if last := len(s.marks) - 1; s.back && bytes.Compare(s.marks[last], end) > 0 {
			mark, s.marks = s.marks[last], s.marks[:last]
		} else if !s.back && bytes.Compare(s.marks[0], end) < 0 {
			mark, s.marks = s.marks[0], s.marks[1:]
		} else {
			break
		}
	}
	var g gap
	switch {
	case s.dead >= s.key.opts.MinGap:
		g.first, g.last, s.far = object.MinKey(s.near, s.far), object.MaxKey(s.near, s.far), nil
	case marks > 1 || marks > 0 && s.jumps > 0:
		g.first, g.last = mark, mark
	case s.jumps > 1:
		g.first, g.last = s.jump.first, s.jump.last
	}
	if s.dead, s.jumps = 0, 0; g.first != nil {
		g.from, g.to = bytes.Clone(object.MinKey(s.bound, end)), bytes.Clone(object.MaxKey(s.bound, end))
		s.found = append(s.found, g)
	}
}

// remember stores the gaps that were found, unless the scan has missed writes of the current step.
func (s *gapScan) remember(kind byte) {
	if len(s.found) == 0 || s.key.host.Pending() {
		return
	}
	g := s.key.needGaps(kind)
	g.clear = s.key.state.Clear
	for _, found := range s.found {
		if bytes.Compare(found.from, found.to) < 0 {
			g.add(found)
		}
	}
}
