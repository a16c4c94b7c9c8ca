package command

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// footprint is what a transaction or a script is known to read. It only grows, so an operation that runs again finds in its view all that
// it has lacked before, and on a ring the replicas are asked about all of it.
type footprint struct {
	union    Union
	touched  []touched // by key
	elements []object.ElementRef
	named    map[namedElement]struct{} // only once there are many elements
	sorted   int                       // how many elements there were when they were last sorted

	// Most operations have one key, which needs no allocation.
	oneKey     [1]object.KeyRef
	oneTouched [1]touched
}

// touched is what is read of a key.
type touched struct {
	runs           []*object.Run               // the latest; they are shared with footprint.elements
	samples        map[sampleID]*object.Sample // shared with footprint.elements too
	cost           int                         // of the single elements and runs, in rows of a scan
	names          int                         // how many single elements, except those that took a round trip of their own
	misses         int                         // how often the rows that replicas had compared were too few
	live           bool                        // all live elements
	whole, counted bool
	bulk           bool // all live elements, which may stay encoded
	asWhole        bool // a command looked at the key and named no element of it
}

// sampleID names the random picks of one type, or one page of a scan.
type sampleID struct {
	kind   byte
	pick   bool
	cursor uint64
}

func idOf(s *object.Sample) sampleID { return sampleID{s.Kind, s.Pick, s.Cursor} }

type namedElement struct {
	key int
	sub string
}

const (
	// fewElements is up to how many elements are searched without an index, and unsortedElements up to how many are left unsorted.
	fewElements, unsortedElements = 32, 128
	// latestRuns is how many runs of a key are remembered, to be made longer.
	latestRuns = 16
	// What a single element and a run cost to read, in rows of a scan.
	elementCost, runCost = 16, 64
)

// init is called once, when f is where it will stay.
func (f *footprint) init() { f.union.Keys, f.touched = f.oneKey[:0], f.oneTouched[:0] }

// touch adds a key, and returns its index.
func (f *footprint) touch(k object.KeyRef) int32 {
	i := f.union.Add(k)
	if int(i) == len(f.touched) {
		f.touched = append(f.touched, touched{})
	}
	return i
}

// readSet returns the keys and elements. Many elements are sorted, so that a load appends each to the view.
func (f *footprint) readSet() object.ReadSet {
	if len(f.elements) > max(f.sorted, unsortedElements) {
		others := 0 // runs keep their order, but a stable sort of all elements would be much slower
		for i := range f.elements {
			if len(f.elements[i].Sub) == 0 {
				f.elements[others], f.elements[i] = f.elements[i], f.elements[others]
				others++
			}
		}
		slices.SortFunc(f.elements[others:], func(a, b object.ElementRef) int { return cmp.Or(a.Key-b.Key, bytes.Compare(a.Sub, b.Sub)) })
		f.sorted = len(f.elements)
	}
	return object.ReadSet{Keys: f.union.Keys, Elements: f.elements}
}

// has reports whether a single element, a count or a whole key is read already. It never says so of a run or a sample, unless the key is read whole.
func (f *footprint) has(e *object.ElementRef) bool {
	switch t := &f.touched[e.Key]; {
	case t.whole, t.live && e.Long:
		return true
	case len(e.Sub) == 0:
		return e.Count && t.counted || e.Bulk && t.bulk
	case len(f.elements) <= fewElements:
		return slices.ContainsFunc(f.elements, func(o object.ElementRef) bool { return o.Key == e.Key && bytes.Equal(o.Sub, e.Sub) })
	case f.named == nil:
		f.named = make(map[namedElement]struct{})
		for _, o := range f.elements {
			f.named[namedElement{o.Key, string(o.Sub)}] = struct{}{}
		}
	}
	_, ok := f.named[namedElement{e.Key, string(e.Sub)}]
	return ok
}

// add adds what has reports as lacking, and returns what to load for it. It keeps e.Run and e.Sample.
func (f *footprint) add(e object.ElementRef) object.ElementRef {
	t := &f.touched[e.Key]
	switch e.InView = true; { // the operation needs the reply itself, not a description
	case e.IsString():
	case e.Count:
		t.counted = true
	case e.Bulk:
		t.bulk, t.counted = true, true
	case e.Long:
		t.live, t.counted = true, true
	case len(e.Sub) > 0:
		if t.cost, t.names = t.cost+elementCost, t.names+1; f.named != nil {
			f.named[namedElement{e.Key, string(e.Sub)}] = struct{}{}
		}
	case e.Sample != nil:
		if shorter := t.samples[idOf(e.Sample)]; shorter != nil {
			more := max(e.Sample.Most-shorter.Most, 0)
			t.cost, shorter.Most = t.cost+more*elementCost, shorter.Most+more
			return object.ElementRef{Key: e.Key, Sample: shorter}
		}
		if t.samples == nil {
			t.samples = make(map[sampleID]*object.Sample)
		}
		t.cost, t.samples[idOf(e.Sample)] = t.cost+e.Sample.Most*elementCost, e.Sample
	case e.Run == nil:
		t.whole = true
	default:
		if shorter := t.runLike(e.Run); shorter != nil { // its elements were taken, maybe by other clients
			shorter.Most = min(max(e.Run.Most, 2*shorter.Most), math.MaxInt32)
			return object.ElementRef{Key: e.Key, Run: shorter}
		}
		t.cost, t.runs = t.cost+runCost, append(t.runs[max(len(t.runs)-latestRuns, 0):], e.Run)
	}
	if f.elements == nil {
		f.elements = make([]object.ElementRef, 0, 4)
	}
	f.elements = append(f.elements, e)
	return e
}

// runLike returns a run that differs from r only in how many elements it takes; nil if there is none.
func (t *touched) runLike(r *object.Run) *object.Run {
	for _, o := range t.runs {
		if o.Match == nil && r.Match == nil && o.Most > 0 && r.Most > 0 && o.Last == r.Last && o.Skip == r.Skip && bytes.Equal(o.From, r.From) && bytes.Equal(o.To, r.To) {
			return o
		}
	}
	return nil
}

// look notes the keys of a command of which it names no element. place has the index of each of its keys.
func (f *footprint) look(reads *object.ReadSet, place []int32) {
	if reads.Blind && !reads.Local {
		return
	}
	named := append(make([]bool, 0, 8), make([]bool, len(place))...)
	for i := range reads.Elements {
		named[reads.Elements[i].Key] = true
	}
	for i, key := range place {
		if !named[i] {
			f.touched[key].asWhole = true
		}
	}
}

// lacksCount reports whether the number of elements has to be read too. Replicas that are asked about some elements of a key agree on
// these alone. That is not enough for a key that another command looks at as a whole, as EXISTS does.
func (t *touched) lacksCount() bool { return t.asWhole && t.cost > 0 && !t.counted && !t.whole }

// Union is a list of keys without equals, in the order of their first mention.
type Union struct {
	Keys []object.KeyRef
	seen map[unionKey]int32 // only once there are many
}

type unionKey struct {
	db   uint8
	name string
}

// Add returns the index of k in keys, which it joins unless it is there.
func (u *Union) Add(k object.KeyRef) int32 {
	if i, ok := u.find(k); ok {
		return i
	}
	i := int32(len(u.Keys))
	u.Keys = append(u.Keys, k)
	switch {
	case u.seen != nil:
		u.seen[unionKey{k.DB, string(k.Name)}] = i
	case len(u.Keys) > fewKeys:
		u.seen = make(map[unionKey]int32)
		for j := range u.Keys {
			u.seen[unionKey{u.Keys[j].DB, string(u.Keys[j].Name)}] = int32(j)
		}
	}
	return i
}

func (u *Union) find(k object.KeyRef) (int32, bool) {
	if u.seen != nil {
		i, ok := u.seen[unionKey{k.DB, string(k.Name)}]
		return i, ok
	}
	for i := range u.Keys {
		if u.Keys[i].DB == k.DB && bytes.Equal(u.Keys[i].Name, k.Name) {
			return int32(i), true
		}
	}
	return 0, false
}
