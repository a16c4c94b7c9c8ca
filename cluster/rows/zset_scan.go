package rows

import (
	"bytes"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// load reads a run of members in the order of their ranks, and notes in k.Runs which range that is, or how many live in it.
func (zsetIndex) load(key Key, r *object.Run) error {
	k := key.state
	k.Look(key.host.Now())
	none := !k.Row.HasElements || len(k.Row.Summaries) > 0 && !k.Uncounted() && k.Count(object.SubZSetMember) == 0
	switch {
	case none: // the members that the run leaves out can only be ones that are added to the view
		k.Runs = append(k.Runs, object.Run{From: r.From, To: r.To, Skip: r.Skip, Live: r.Skip, Tally: r.Tally, Last: r.Last})
		return nil
	case !k.Row.Indexed:
		return key.LoadAll() // they are few, or an earlier version has stored them
	}
	if k.Uncounted() {
		if err := key.Recount(); err != nil {
			return err
		}
	}
	if k.Reindex() {
		return key.LoadAll() // until the next write has mended the index
	}
	s := newIndexScan(key)
	if r.Tally {
		n, err := s.tally(r)
		k.Runs = append(k.Runs, object.Run{From: r.From, To: r.To, Tally: true, Live: n})
		return err
	}
	have := k.Elements
	if k.Elements == nil {
		k.Elements = elementcache.TakeRoom()
	}
	covered, err := s.members(r, key.host.Contended(key.ref), func(e object.ElementState) {
		if !holdsElement(have, e.Sub) {
			k.Elements = append(k.Elements, e)
		}
	})
	sortAdded(k, len(have))
	k.Runs = append(k.Runs, covered)
	return err
}

// indexScan reads the index of one key.
type indexScan struct {
	key   Key
	row   []byte // the engine key of the key row
	clear object.Stamp
	count int // how many members live
	known *ranks
}

func newIndexScan(key Key) *indexScan {
	k := key.state
	s := &indexScan{key: key, row: key.rowKey(nil), clear: k.Clear, count: k.Count(object.SubZSetMember)}
	if s.known = key.ranksOf(s.row, object.SubZSetScore); s.known == nil {
		s.known = key.newRanks(s.row, object.SubZSetScore)
	}
	return s
}

// each calls fn with the living members from lo on, before hi, until it returns false; backward where back is set. fill says that it is likely
// read again.
func (s *indexScan) each(lo, hi []byte, back, fill bool, fn func(sub []byte, e *object.ElementRow) bool) error {
	in := elementcache.Range{Owner: s.row, From: lo, To: hi, Back: back, Fill: fill}
	_, err := s.key.scanLive(in, func(sub []byte, e *object.ElementRow) bool {
		return !s.clear.Before(e.Stamp) || fn(sub, e)
	})
	return err
}

func (s *indexScan) walk(lo, hi []byte, fn func(sub []byte) bool) error {
	return s.each(lo, hi, false, false, func(sub []byte, _ *object.ElementRow) bool { return fn(sub) })
}

// tally returns how many members live in a run.
func (s *indexScan) tally(r *object.Run) (int, error) {
	if err := s.known.count(s.count, s.walk); err != nil {
		return 0, err
	}
	to, err := s.known.before(r.To, s.walk)
	if err != nil || bytes.Equal(r.From, []byte{object.SubZSetScore}) {
		return to, err
	}
	from, err := s.known.before(r.From, s.walk)
	return max(to-from, 0), err
}

// members calls take with the living members of a run, and returns which range they are in. It takes up to spare more than it has to, since
// others that are under way may remove as many before the operation runs.
func (s *indexScan) members(r *object.Run, spare int, take func(object.ElementState)) (object.Run, error) {
	covered := object.Run{From: r.From, To: r.To, Skip: r.Skip, Last: r.Last}
	lo, hi, back, most, skip := r.From, r.To, r.Last, r.Most, 0
	switch {
	case r.Skip > 0:
		// By ranks: from the end they are the ones before those that are left out.
		covered.Live = min(r.Skip, s.key.margin())
		first, n := r.Skip-covered.Live, s.count-r.Skip+covered.Live
		if r.Most > 0 && r.Most+covered.Live+s.key.margin() < n {
			n, covered.Most = r.Most+covered.Live+s.key.margin(), r.Most
		}
		if covered.To = covered.From; n <= 0 { // the members that are taken will be between these
			return covered, nil
		}
		if r.Last {
			first = s.count - first - n
		}
		if err := s.known.count(s.count, s.walk); err != nil {
			return covered, err
		}
		var err error
		if lo, skip, err = s.known.seek(first, s.walk); err != nil {
			return covered, err
		}
		hi, back, most = s.known.high, false, n
	default:
		if most > 0 {
			most += spare
		}
		lo, hi = object.MaxKey(lo, s.known.low), object.MinKey(hi, s.known.high)
	}
	n := 0
	err := s.each(lo, hi, back, r.Skip == 0 && most > 0, func(sub []byte, e *object.ElementRow) bool {
		if skip > 0 {
			skip--
			return true
		}
		if n++; n == 1 {
			s.first(r, sub)
		}
		if r.Skip > 0 {
			if n == 1 {
				covered.From, covered.To = bytes.Clone(sub), nil
			}
			covered.To = append(append(covered.To[:0], sub...), 0)
		}
		take(object.Indexed(sub, e))
		if n != most {
			return s.key.budget.admit(s.key.state, sub, e)
		}
		if r.Skip == 0 && back {
			covered.From = bytes.Clone(sub)
		} else if r.Skip == 0 {
			covered.To = append(bytes.Clone(sub), 0)
		}
		return false
	})
	return covered, err
}

// first notes where the first living member is, or the last, when a run from that end on has found it: what was removed there has left traces in
// the store, which the next run need not go through.
func (s *indexScan) first(r *object.Run, sub []byte) {
	switch {
	case r.Skip > 0:
	case !r.Last && bytes.Compare(r.From, s.known.low) <= 0:
		s.known.low = bytes.Clone(sub)
	case r.Last && bytes.Compare(r.To, s.known.high) >= 0:
		s.known.high = append(bytes.Clone(sub), 0)
	}
}
