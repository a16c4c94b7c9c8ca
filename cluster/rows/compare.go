package rows

import (
	"bytes"
	"errors"
	"iter"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Replicas must agree on what a run holds. So the coordinator finds in its own rows where the run ends, and asks the others for their digest of
// that range. A run through index rows needs more: a member that was found here may have been removed or moved there, and no range would tell.
// So these members are also asked for by name, as are the live elements of a run that has jumped over a gap.
// A position or a rank depends on all elements, so replicas compare the digest of all.

// Replicas are asked for at most maxNamed elements of a key by name, and for at most maxRuns ranges. For more, the digest of all is cheaper.
const maxNamed, maxRuns = 1000, 128

// FixRuns replaces the runs of rs with the ranges that they covered in keys, and adds what replicas must compare beside them. It replaces
// random picks too. It does not modify the array of rs.Elements.
func FixRuns(rs *object.ReadSet, keys []object.KeyState) {
	rs.Elements = slices.Clone(rs.Elements)
	fixPicks(rs, keys)
	ofAll := make([]bool, len(keys)) // by key: a run depends on all its elements
	for i := range rs.Elements {
		switch e := &rs.Elements[i]; {
		case e.Run == nil:
		case keys[e.Key].AllElements && ofIndexRows(e.Run):
			*e = object.ElementRef{Key: e.Key, Long: keys[e.Key].LiveOnly, InView: true}
		case e.Run.OfAll():
			ofAll[e.Key] = true
		}
	}
	for i := range keys {
		fixKey(rs, i, &keys[i], ofAll[i] || len(keys[i].Runs) > maxRuns)
	}
	next := make([]int, len(keys)) // by key: which of its Runs belongs to its next reference
	for i := range rs.Elements {
		e := &rs.Elements[i]
		if e.Run == nil || keys[e.Key].AllElements {
			continue
		}
		if at := next[e.Key]; !ofIndexRows(e.Run) || keys[e.Key].Scope != object.ScopeCount {
			e.Run = &keys[e.Key].Runs[at]
		}
		next[e.Key]++
	}
}

// fixKey decides what replicas compare beside the ranges of a key's runs: some elements by name, or the digest of all.
func fixKey(rs *object.ReadSet, key int, k *object.KeyState, all bool) {
	if k.AllElements || k.Scope == object.ScopeCount {
		return
	}
	n := len(rs.Elements)
	if !all {
		for e := range liveOnly(k) {
			if all = len(rs.Elements)-n == maxNamed; all {
				break
			}
			rs.Elements = append(rs.Elements, object.ElementRef{Key: key, Sub: e.Sub})
		}
	}
	if all {
		k.Scope = object.ScopeCount
		rs.Elements = append(rs.Elements[:n], object.ElementRef{Key: key, Count: true})
	}
}

// liveOnly yields the elements of a state that lie where replicas report only live elements: in a run of index rows, or in a bare part of a run.
func liveOnly(k *object.KeyState) iter.Seq[*object.ElementState] {
	return func(yield func(*object.ElementState) bool) {
		for i := range k.Runs {
			r := &k.Runs[i]
			indexed := byte(0)
			if ofIndexRows(r) {
				indexed = indexedKind(r.From[0])
			} else if r.Low == nil && r.High == nil {
				continue
			}
			for j := range k.Elements {
				e := &k.Elements[j]
				if (e.Sub[0] == indexed || r.Holds(e.Sub) && r.Bare(e.Sub) && k.Shows(&e.Row)) && !yield(e) {
					return
				}
			}
			if indexed != 0 && !slices.ContainsFunc(k.Runs[i:], func(r object.Run) bool { return !ofIndexRows(&r) }) {
				return // further runs of the index would yield the same elements
			}
		}
	}
}

func ofIndexRows(r *object.Run) bool { return len(r.From) > 0 && isIndexRow(r.From[0]) }

// Unconfirmed yields the live elements in the fixed runs of a key whose tombstones other replicas would not have reported.
func Unconfirmed(rs *object.ReadSet, key int, k *object.KeyState, yield func(*object.ElementState) bool) {
	if k.AllElements || k.Scope == object.ScopeCount {
		return
	}
	var named [][]byte
	for e := range liveOnly(k) {
		if named == nil {
			named = namedIn(rs, key)
		}
		if _, asked := slices.BinarySearchFunc(named, e.Sub, bytes.Compare); !asked && k.Shows(&e.Row) && !yield(e) {
			return
		}
	}
}

// namedIn returns the subs that a read set asks for by name, sorted.
func namedIn(rs *object.ReadSet, key int) [][]byte {
	named := make([][]byte, 0, len(rs.Elements))
	for _, e := range rs.Elements {
		if e.Key == key && len(e.Sub) > 0 {
			named = append(named, e.Sub)
		}
	}
	slices.SortFunc(named, bytes.Compare)
	return named
}

// ErrMany says that a key differs in many elements from that of a coordinator which does not want them all.
var ErrMany = errors.New("rows: many elements differ")

// LoadDifference reads what a coordinator needs to see of a key whose digest differs from its own. few says that the two differ only in the
// elements that are loaded or that ask names. If that is not known and onlyFew is set, the error may be ErrMany.
func (key Key) LoadDifference(s *Scratch, ask *wire.KeyRead, onlyFew bool) (few bool, err error) {
	if few, err = key.differRecently(s, ask); few || err != nil {
		return few, err
	}
	if onlyFew && key.TooLargeToExchange(ask) {
		return false, ErrMany
	}
	if Contradicts(key.state, ask) {
		return false, key.loadEvidence()
	}
	return false, key.disagree()
}

// ManyRows is the most rows that replicas exchange for the runs of an operation, or for a whole key, without trying a sync first.
func (s *shared) ManyRows() int { return 8 * s.opts.TellRecent }

// TooLargeToExchange reports whether too many of this node's elements would travel if a replica differs in unknown elements. REQUIRES: the
// state was loaded for ask.
func (key Key) TooLargeToExchange(ask *wire.KeyRead) bool {
	k := key.state
	return k.Track && (ask.Count || ask.Whole && len(k.Elements) > key.ManyRows()+len(ask.Elements))
}

// disagree reads what the asker needs to see of a key's elements when its digest is another, beside the elements that it named.
func (key Key) disagree() error {
	k := key.state
	switch {
	case !k.Row.HasElements || hasAllRows(k), lacksPack(&k.Row): // a head has no elements above its clear
		return nil
	case k.Scope == object.ScopeElements && !object.Paged(k): // without a page, the key row of a paged string looks like a deletion
		return nil
	case k.Scope != object.ScopeCount:
		return key.loadEvidence()
	}
	return key.LoadAll()
}

// LoadForMerge reads the stored versions of the elements that replicas have sent in reply to ask. Call it before in is merged.
func (key Key) LoadForMerge(s *Scratch, ask *wire.KeyRead, in *object.KeyState) error {
	k := key.state
	if !k.Row.HasElements {
		return nil
	}
	err := key.loadPack(in)
	switch {
	case err != nil:
	case in.Scope != object.ScopeElements:
		err = key.disagree()
	case ask.Rest != 0: // the replicas sent only their differences, and may lack what ask names
		err = key.loadNamed(s, ask)
	}
	if err != nil || hasAllRows(k) {
		return err
	}
	for i := range in.Elements {
		if err := key.loadElement(s, in.Elements[i].Sub); err != nil {
			return err
		}
	}
	return nil
}

// LoadChangesSince reads the elements that have changed here since this node asked a question, if the view may depend on them without having
// them. It reports whether this node still knows these changes. Call it before replies are merged.
func (key Key) LoadChangesSince(s *Scratch, ask *wire.KeyRead) (known bool, err error) {
	switch k := key.state; {
	case k.Scope != object.ScopeCount || hasAllRows(k):
		return true, nil
	case k.Track:
		return key.differRecently(s, ask)
	}
	return true, key.disagree() // the collection is small
}

// loadNamed reads the elements that a question names.
func (key Key) loadNamed(s *Scratch, ask *wire.KeyRead) error {
	for _, sub := range ask.Elements {
		if err := key.loadElement(s, sub); err != nil {
			return err
		}
	}
	return nil
}
