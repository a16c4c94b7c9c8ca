package elementcache

import (
	"bytes"
	"slices"
)

// run is all that is stored of a key's elements from one sub on, before another.
type run struct {
	from, to []byte
	rows     []stored
	bytes    int
	ahead    int // how many rows it has read ahead last

	// Of the latest run of a key, which the shard has:
	older   []*run // the key's other runs, the most recently used first
	counted int    // bytes of all, as the shard has counted them
	used    bool   // since the shard has looked for room
}

// stored is a row. Its bytes never change.
type stored struct{ sub, row []byte }

func (e *stored) size() int { return len(e.sub) + len(e.row) + rowBytes }

// holds reports whether a sub is in the range.
func (r *run) holds(sub []byte) bool {
	return bytes.Compare(r.from, sub) <= 0 && bytes.Compare(sub, r.to) < 0
}

// pick returns the first run of a key for which is returns true; nil for none. r is the key's latest run, or nil. The run that it returns is
// evicted last, so reads at ever new places do not evict the rows that every command reads.
func (r *run) pick(is func(*run) bool) *run {
	if r == nil || is(r) {
		return r
	}
	for i, o := range r.older {
		if is(o) {
			copy(r.older[1:], r.older[:i])
			r.older[0] = o
			return o
		}
	}
	return nil
}

// follow makes r the latest run of its key, which keeps up to most runs. Runs that overlap r are evicted, so a sub is in one run at most.
func (r *run) follow(latest *run, most int) {
	if most == 1 || latest == nil {
		r.older = nil
		return
	}
	older := latest.older
	if latest.older = nil; latest != r {
		older = slices.Insert(older, 0, latest)
	}
	older = slices.DeleteFunc(older, func(o *run) bool {
		return o == r || bytes.Compare(o.from, r.to) < 0 && bytes.Compare(r.from, o.to) < 0
	})
	r.older = slices.Delete(older, min(len(older), most-1), len(older))
}

// total returns the bytes of all runs of the key.
func (r *run) total() int {
	n := r.bytes
	for _, o := range r.older {
		n += o.bytes
	}
	return n
}

func (r *run) find(sub []byte) (int, bool) {
	return slices.BinarySearchFunc(r.rows, sub, func(e stored, sub []byte) int { return bytes.Compare(e.sub, sub) })
}

// full reports whether the run takes no more rows.
func (r *run) full() bool { return len(r.rows) >= maxRows || r.bytes >= maxBytes }

// copied returns a row whose bytes are its own.
func copied(sub, row []byte) stored {
	b := append(append(make([]byte, 0, len(sub)+len(row)), sub...), row...)
	return stored{b[:len(sub):len(sub)], b[len(sub):]}
}

// put changes a row of the range.
func (r *run) put(sub, row []byte) {
	i, known := r.find(sub)
	if known {
		r.bytes -= r.rows[i].size()
	}
	switch {
	case row == nil && known && i == 0: // a queue is taken from its beginning
		r.rows[0] = stored{}
		r.rows = r.rows[1:]
	case row == nil && known:
		r.rows = slices.Delete(r.rows, i, i+1)
	case row == nil:
	case known:
		r.rows[i] = copied(sub, row)
		r.bytes += r.rows[i].size()
	default:
		r.rows = slices.Insert(r.rows, i, copied(sub, row))
		r.bytes += r.rows[i].size()
		for r.full() && len(r.rows) > 0 { // what is farther from this one goes
			if i > len(r.rows)/2 {
				r.cutBefore(1, after(r.rows[0].sub))
				i--
			} else {
				r.cutFrom(len(r.rows)-1, r.rows[len(r.rows)-1].sub)
			}
		}
	}
}

// cutBefore lets the first n rows go. The range begins at from then.
func (r *run) cutBefore(n int, from []byte) {
	for i := range r.rows[:n] {
		r.bytes -= r.rows[i].size()
	}
	clear(r.rows[:n])
	r.rows, r.from = r.rows[n:], from
}

// cutFrom lets the rows from the n-th on go. The range ends before to then.
func (r *run) cutFrom(n int, to []byte) {
	for i := range r.rows[n:] {
		r.bytes -= r.rows[n+i].size()
	}
	clear(r.rows[n:])
	r.rows, r.to = r.rows[:n], to
}

// after returns the least sub that sorts after another.
func after(sub []byte) []byte { return append(bytes.Clone(sub), 0) }
