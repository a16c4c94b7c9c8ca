package stream

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Reader is what one operation reads of one stream. It lives as long as the operation, and its zero value reads the writer rows.
//
// A method returns false if the view lacks something. The Reader then reads that too, and the operation calls Mutation.ReadMore. Each such
// miss costs a round trip in a cluster, so an operation announces what it can with Expect and ExpectLength.
type Reader struct {
	runs  []*object.Run
	count bool
}

// Range is the entries from one id to another, both inclusive.
type Range struct {
	From, To ID
	Most     int  // 0 for all
	Back     bool // from To downwards
}

func (g Range) run() *object.Run {
	r := &object.Run{From: []byte{object.SubStreamEntry}, To: subAfter(g.To), Most: g.Most, Last: g.Back}
	if (ID{Seq: 1}).Before(g.From) {
		r.From = EntrySub(g.From)
	}
	return r
}

// Reads appends the elements that the operation has to see of its key.
func (r *Reader) Reads(dst []object.ElementRef, key int) []object.ElementRef {
	dst = append(dst, object.ElementRef{Key: key, Run: StateRows()})
	for _, run := range r.runs {
		dst = append(dst, object.ElementRef{Key: key, Run: run})
	}
	if r.count {
		dst = append(dst, object.ElementRef{Key: key, Count: true})
	}
	return dst
}

// Expect announces a call of Range or Stored. The operation calls it once, when it is parsed.
func (r *Reader) Expect(g Range) {
	if !g.To.Before(g.From) {
		r.runs = append(r.runs, g.run())
	}
}

// ExpectLength announces a call of Length, and that the first rows are read, at least 1. With exact the replicas compare the number of
// entries, as for XLEN. Without it the length is what the coordinator has counted.
func (r *Reader) ExpectLength(first int, exact bool) {
	r.Expect(Range{To: MaxID(), Most: max(first, 1)})
	r.count = r.count || exact
}

// ExpectCount makes replicas agree on all entries.
func (r *Reader) ExpectCount() { r.count = true }

// MayTrim reports whether the length is good enough for a trim. A coordinator that has missed an XDEL counts too many entries, and would
// trim too many. So replicas have to agree on all entries until the trims have passed the deleted entries.
func (r *Reader) MayTrim(s *Stream) bool {
	if r.count || s.in.Alone || !s.Floor.Before(s.Deleted) {
		return true
	}
	r.count = true
	return false
}

// Range returns the entries of a range that are not trimmed.
func (r *Reader) Range(s *Stream, g Range) ([]Entry, bool) {
	first, ok := s.Floor.Next()
	if !ok {
		return nil, true
	}
	g.From = Later(g.From, first)
	return r.Stored(s, g)
}

// Stored is Range with the trimmed entries whose rows are still stored.
func (r *Reader) Stored(s *Stream, g Range) ([]Entry, bool) {
	if g.To.Before(g.From) {
		return nil, true
	}
	run := g.run()
	loaded, whole := reach(s.k, run)
	var found []Entry
	for sub, value := range s.k.InRun(&loaded) {
		if found = append(found, EntryOf(sub, value)); len(found) == g.Most {
			return found, true
		}
	}
	if !whole {
		r.miss(run)
		return nil, false
	}
	return found, true
}

// reach returns the part of a run, from its beginning on, of which the view has every entry, and whether that is all of it.
func reach(k *object.KeyState, run *object.Run) (loaded object.Run, whole bool) {
	loaded = *run
	if k.SeesAll() {
		return loaded, true
	}
	if run.Last {
		loaded.From = run.To
	} else {
		loaded.To = run.From
	}
	for i := range k.Runs {
		switch in := &k.Runs[i]; {
		case in.OfAll():
		case run.Last && bytes.Compare(in.To, run.To) >= 0:
			loaded.From = object.MinKey(loaded.From, object.MaxKey(in.From, run.From))
		case !run.Last && bytes.Compare(in.From, run.From) <= 0:
			loaded.To = object.MaxKey(loaded.To, object.MinKey(in.To, run.To))
		}
	}
	return loaded, bytes.Equal(loaded.From, run.From) && bytes.Equal(loaded.To, run.To)
}

// miss adds a run that the view lacks. If a run towards the same end was too short, other clients are taking entries: this one is longer.
func (r *Reader) miss(run *object.Run) {
	wanted := run.Most
	for _, old := range r.runs {
		sameEnd := run.Last && bytes.Equal(old.From, run.From) || !run.Last && bytes.Equal(old.To, run.To)
		if sameEnd && old.Last == run.Last && !old.OfAll() && wanted > 0 && old.Most < 1<<30 {
			run.Most = max(run.Most, 2*old.Most)
		}
	}
	r.runs = append(r.runs, run)
}

// MayAdd reports whether the view is ready for an entry with a generated id. After XSETID has lowered the last id, a tombstone may have that
// id, and the view must hold every row that an operation replaces.
func (r *Reader) MayAdd(s *Stream, id ID) bool {
	if s.highest.Before(id) {
		return true
	}
	run := Range{From: s.Last, To: s.highest}.run()
	run.Compared = true
	if slices.ContainsFunc(r.runs, func(old *object.Run) bool {
		return old.Compared && old.Holds(EntrySub(id))
	}) {
		return true
	}
	r.runs = append(r.runs, run)
	return false
}

// Length returns how many entries the stream has, without those that the operation adds.
func (r *Reader) Length(s *Stream) (int, bool) {
	trimmed, ok := r.Rank(s, s.Floor)
	return s.k.Count(object.SubStreamEntry) - trimmed, ok
}

// Rank returns how many stored entries have an id up to through, inclusive. Trimmed entries count while their rows are stored.
func (r *Reader) Rank(s *Stream, through ID) (int, bool) {
	if through.IsZero() {
		return 0, true
	}
	run := Range{To: through}.run()
	if _, whole := reach(s.k, run); whole {
		n := 0
		for range s.k.InRun(run) {
			n++
		}
		return n, true
	}
	return r.tally(s, run)
}

// At returns the id of the stored entry that has rank entries before it. REQUIRES: more than rank entries are stored.
func (r *Reader) At(s *Stream, rank int) (ID, bool) {
	all := Range{To: MaxID()}.run()
	loaded, _ := reach(s.k, all)
	n := 0
	for sub := range s.k.InRun(&loaded) {
		if n++; n > rank {
			return IDOf(sub[1:]), true
		}
	}
	// While trimmed rows are stored, the entries of a capped stream begin at its floor.
	trimmed, ok := r.Rank(s, s.Floor)
	if !ok {
		return ID{}, false
	}
	near := Range{To: MaxID(), Most: rank - trimmed + 1}
	if near.Most <= 0 || near.Most > nearRows {
		return r.place(s, rank)
	}
	found, ok := r.Range(s, near)
	if len(found) < near.Most {
		if ok { // the count has entries that the other replicas have deleted
			return r.place(s, rank)
		}
		return ID{}, false
	}
	return found[len(found)-1].ID, true
}

// nearRows is up to how far from the floor At reads all entries. A trim drops the rows of so many, and needs them anyway.
const nearRows = 1024

// tally returns how many entries the store has counted in a run, corrected by what other replicas have sent.
func (r *Reader) tally(s *Stream, run *object.Run) (int, bool) {
	run.Tally = true
	i := slices.IndexFunc(s.k.Runs, func(in object.Run) bool { return in.Tally && bytes.Equal(in.To, run.To) })
	if i < 0 {
		r.runs = append(r.runs, run)
		return 0, false
	}
	n := s.k.Runs[i].Live
	for i := range s.k.Elements {
		switch e := &s.k.Elements[i]; {
		case !e.Dirty() || !run.Holds(e.Sub) || e.Lived() == s.k.Shows(&e.Row):
		case e.Lived():
			n--
		default:
			n++
		}
	}
	return n, true
}

// placeSlack is how many more entries are read on each side of a rank. Other clients may shift the rank before the operation runs again.
const placeSlack = 64

func (r *Reader) place(s *Stream, rank int) (ID, bool) {
	slack := placeSlack
	for _, old := range r.runs {
		if old.Skip == 0 {
			continue
		}
		slack = max(slack, old.Most)
		found, ok := s.k.Placed(old)
		if !ok {
			continue
		}
		at := old.Skip
		for sub := range found {
			if at == rank {
				return IDOf(sub[1:]), true
			}
			at++
		}
	}
	run := Range{To: MaxID(), Most: min(rank, slack) + slack}.run()
	run.Skip = max(rank-slack, 0)
	r.runs = append(r.runs, run)
	return ID{}, false
}
