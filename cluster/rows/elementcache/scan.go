package elementcache

import (
	"bytes"
	"slices"
)

// Store is where rows come from that the cache does not have.
type Store interface {
	// Scan calls fn with the rows of [lo, hi) in ascending order of keys until fn returns false. key and row are valid during the call.
	Scan(lo, hi []byte, fn func(key, row []byte) bool) error
	// ScanBack is Scan in descending order.
	ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error
}

// Range is a range of one key's elements, and how it is read.
type Range struct {
	Owner    []byte // the engine key of the key row
	From, To []byte // subs: from the one on, before the other
	Back     bool   // from the end on
	Keep     bool   // the caller keeps what it is given. It never changes
	Fill     bool   // so does the cache. Not while the store lacks writes that Put was told of
	Edge     bool   // the scan begins where the living elements end: the next may be written beyond
	Dense    bool   // there are no tombstones among the rows, so it pays to read far ahead
}

// Scan calls fn with the rows of a range until it returns false. sub and row are valid during the call, with Keep for good.
func (c *Cache) Scan(s Store, in Range, fn func(sub, row []byte) bool) error {
	switch {
	case bytes.Compare(in.From, in.To) >= 0:
		return nil
	case c == nil:
		return in.walk(s, fn)
	}
	at := c.shardOf(in.Owner)
	latest := at.find(in.Owner)
	r := latest.pick(func(r *run) bool { return r.begins(&in) })
	if r == nil && !in.Back { // the reader of a stream goes on where it has stopped
		r = latest.pick(func(r *run) bool { return bytes.Equal(r.to, in.From) && !r.full() })
	}
	known := r != nil
	if known {
		if r.each(&in, fn) {
			return nil
		}
		if in.Back {
			in.To = r.from
		} else {
			in.From = r.to
		}
	}
	if !in.Fill {
		return in.walk(s, fn)
	}
	if !known {
		r = newRun(&in)
		if err := r.widen(s, &in); err != nil {
			return err
		}
	}
	switch {
	case known && in.Dense:
		r.ahead = min(max(2*r.ahead, aheadRows), denseAheadRows)
	case known || in.Edge:
		r.ahead = aheadRows
	}
	err := r.extend(s, in, r.ahead, fn)
	if len(r.rows) > 0 || known && len(latest.older) > 0 { // an empty run may have grown into another
		at.settle(in.Owner, latest, r, !known)
	}
	return err
}

// walk calls fn with the rows that the store has of the range.
func (in *Range) walk(s Store, fn func(sub, row []byte) bool) error {
	keep := in.Keep // so that in need not be allocated
	return in.each(s, func(sub, row []byte) bool {
		if keep {
			e := copied(sub, row)
			sub, row = e.sub, e.row
		}
		return fn(sub, row)
	})
}

// each is walk with bytes that are valid during the call.
func (in *Range) each(s Store, fn func(sub, row []byte) bool) error {
	scan := s.Scan
	if in.Back {
		scan = s.ScanBack
	}
	n := len(in.Owner)
	lo, hi := append(slices.Clip(in.Owner), in.From...), append(slices.Clip(in.Owner), in.To...)
	return scan(lo, hi, func(key, row []byte) bool { return fn(key[n:], row) })
}

func (in *Range) holds(sub []byte) bool {
	return bytes.Compare(in.From, sub) <= 0 && bytes.Compare(sub, in.To) < 0
}

// toEnd makes a range go on to the end of the elements of its last type.
func (in *Range) toEnd() {
	switch {
	case in.Back && len(in.From) > 1:
		in.From = in.From[:1]
	case !in.Back && len(in.To) > 1:
		in.To = []byte{in.To[0] + 1}
	}
}

// newRun returns an empty run where the scan of a range begins.
func newRun(in *Range) *run {
	at := bytes.Clone(in.From)
	if in.Back {
		at = bytes.Clone(in.To)
	}
	return &run{from: at, to: at}
}

// widen lets an empty run begin with the end of the elements of its type, where nothing is stored between that and its edge. So what is pushed
// there before it is popped again comes into the run.
func (r *run) widen(s Store, in *Range) error {
	beyond, at := Range{Owner: in.Owner, From: in.To, To: in.To}, in.From
	if in.Back {
		at = in.To
	}
	if !in.Edge || len(at) < 2 {
		return nil // a type byte alone is the end
	}
	if in.Back {
		beyond.To = []byte{at[0] + 1}
	} else {
		beyond.From, beyond.To, beyond.Back = at[:1], at, true
	}
	bare := true
	err := beyond.each(s, func(_, _ []byte) bool {
		bare = false
		return false
	})
	switch {
	case err != nil || !bare:
	case in.Back:
		r.to = beyond.To
	default:
		r.from = bytes.Clone(beyond.From)
	}
	return err
}

// begins reports whether the run has that end of a range at which its scan begins.
func (r *run) begins(in *Range) bool {
	if in.Back {
		return bytes.Compare(r.from, in.To) < 0 && bytes.Compare(in.To, r.to) <= 0
	}
	return r.holds(in.From)
}

// each calls fn with the rows of the run that are in a range. It reports whether the scan has ended with them. REQUIRES: the scan begins in the run, or
// at its end.
func (r *run) each(in *Range, fn func(sub, row []byte) bool) (ended bool) {
	from, _ := r.find(in.From)
	to, _ := r.find(in.To)
	switch far := len(r.rows) - to; {
	case !in.Fill:
	case in.Back && far > farRows && far > to:
		r.cutFrom(to, bytes.Clone(in.To))
	case !in.Back && from > farRows && from > len(r.rows)/2:
		r.cutBefore(from, bytes.Clone(in.From))
		from, to = 0, to-from
	}
	for i := range to - from {
		at := from + i
		if in.Back {
			at = to - 1 - i
		}
		if !fn(r.rows[at].sub, r.rows[at].row) {
			return true
		}
	}
	if in.Back {
		return bytes.Compare(r.from, in.From) <= 0
	}
	return bytes.Compare(in.To, r.to) <= 0
}

// farRows is how many rows a run keeps at least of those before the place where a scan begins: the next may begin there.
const farRows = 64

// aheadRows is how many rows more than the scan wanted a run takes when it is extended: a queue is read on from there. With 512 a busy queue on a ring
// fell behind, since most of what its nodes read were tombstones.
const aheadRows = 64

// denseAheadRows is up to where that doubles with each extension of a run without tombstones.
const denseAheadRows = 512

// fewRows is how many rows a new run has room for.
const fewRows = 12

// extend calls fn with the rows that the store has of a range, and takes them over until the run is full, and some more behind them, also behind
// the range: on each replica a queue is read to the element that one of them has popped. REQUIRES: the scan of the range begins where the run ends.
func (r *run) extend(s Store, in Range, ahead int, fn func(sub, row []byte) bool) error {
	read := make([]stored, 0, max(ahead, fewRows))
	wants, whole := true, true // fn wants more; read has all rows of the range
	var next []byte            // the sub of the first row that read lacks
	wide := in
	if ahead > 0 {
		wide.toEnd()
	}
	err := wide.each(s, func(sub, row []byte) bool {
		wants = wants && in.holds(sub)
		if whole && (r.full() || !wants && ahead <= 0) {
			whole, next = false, bytes.Clone(sub)
		}
		if !whole && !wants {
			return false
		}
		e := stored{sub, row}
		if whole || in.Keep {
			e = copied(sub, row)
		}
		if whole {
			read = append(read, e)
			r.bytes += e.size()
		}
		if wants {
			wants = fn(e.sub, e.row)
		} else {
			ahead--
		}
		return wants || whole
	})
	switch {
	case whole && err == nil && in.Back:
		r.from = bytes.Clone(wide.From)
	case whole && err == nil:
		r.to = bytes.Clone(wide.To)
	case len(read) == 0:
	case in.Back:
		r.from = read[len(read)-1].sub
	case next != nil:
		r.to = next
	default:
		r.to = after(read[len(read)-1].sub)
	}
	r.add(read, in.Back)
	return err
}

// add adds the rows of a scan at the end of the run, or with back at its beginning.
func (r *run) add(read []stored, back bool) {
	if back {
		slices.Reverse(read)
	}
	if back || len(r.rows) == 0 {
		r.rows = append(read, r.rows...)
	} else {
		r.rows = append(r.rows, read...)
	}
}
