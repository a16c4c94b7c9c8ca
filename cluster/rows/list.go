package rows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// listIndex finds the elements of a list by their indexes or values. For an index it walks from the nearer end, or uses ranks in the middle
// of a long list. It has no rows.
type listIndex struct{}

func (listIndex) serves(r *object.Run) bool {
	return (r.Skip > 0 || r.Match != nil) && len(r.From) > 0 && r.From[0] == object.SubListElement
}

func (listIndex) kinds() (elements, own byte) { return object.SubListElement, 0 }

func (listIndex) rebuild(Key) error { return nil }

func (listIndex) update(key Key) { updatePlaces(key, object.SubListElement) }

func (listIndex) load(key Key, r *object.Run) error {
	p, err := openPlaces(key, object.SubListElement)
	if p == nil {
		return err
	}
	if r.Match != nil {
		return listSearch{p}.load(r)
	}
	return p.load(r, func(rank int) ([]byte, int, error) {
		if min(rank, p.all-1-rank) <= walkedBlocks*key.opts.RankBlock {
			from, err := p.walkTo(rank)
			return from, 0, err
		}
		if err := p.known.count(p.all, p.walk); err != nil {
			return nil, 0, err
		}
		return p.known.seek(rank, p.walk)
	})
}

// walkedBlocks is how many blocks from an end of a list a walk replaces the ranks, whose first use costs a walk over the whole list.
const walkedBlocks = 4

// places reads the elements of one kind by their ranks in the order of their subs.
type places struct {
	key   Key
	kind  byte
	row   []byte // the engine key of the key row
	all   int    // how many elements live
	known *ranks
}

// openPlaces returns nil for a key that is so small that it has loaded all elements instead.
func openPlaces(key Key, kind byte) (*places, error) {
	k := key.state
	k.Look(key.host.Now())
	if !k.Row.HasElements || k.Row.Packed != nil {
		return nil, key.LoadAll()
	}
	if k.Uncounted() {
		if err := key.Recount(); err != nil {
			return nil, err
		}
	}
	p := &places{key: key, kind: kind, row: key.rowKey(nil), all: k.Count(kind)}
	if p.known = key.ranksOf(p.row, kind); p.known == nil {
		p.known = key.newRanks(p.row, kind)
	}
	return p, nil
}

// each calls fn with the living elements from lo on, before hi, until it returns false.
func (p *places) each(lo, hi []byte, back bool, fn func(sub []byte, e *object.ElementRow) bool) error {
	_, err := p.key.scanLive(elementcache.Range{Owner: p.row, From: lo, To: hi, Back: back}, func(sub []byte, e *object.ElementRow) bool {
		return !p.key.state.Shows(e) || fn(sub, e)
	})
	return err
}

func (p *places) walk(lo, hi []byte, fn func(sub []byte) bool) error {
	return p.each(lo, hi, false, func(sub []byte, _ *object.ElementRow) bool { return fn(sub) })
}

// walkTo returns the sub of the element of a rank. It walks from the nearer end.
func (p *places) walkTo(rank int) (found []byte, err error) {
	behind := p.all - 1 - rank
	skip := min(rank, behind)
	_, read := p.key.withinEdges(&object.Run{From: []byte{p.kind}, To: []byte{p.kind + 1}, Most: skip + 1, Last: behind < rank})
	found = read.To
	_, err = p.key.eachOfRun(&read, true, func(sub []byte, e *object.ElementRow) bool {
		if p.key.state.Shows(e) {
			if skip--; skip < 0 {
				found = sub
			}
		}
		return skip >= 0
	})
	return found, err
}

// load reads the elements from one place on, counted from an end, and notes in k.Runs which range that is. seek returns a sub from which the
// element of a rank is skip living elements away.
func (p *places) load(r *object.Run, seek func(rank int) (from []byte, skip int, err error)) error {
	key, k, all := p.key, p.key.state, p.all
	covered, margin := *r, key.margin()
	covered.Live = min(r.Skip, margin)
	first := r.Skip - covered.Live
	n := max(all-first, 0)
	if r.Most > 0 {
		n = min(n, covered.Live+r.Most+margin)
	}
	if covered.To = covered.From; n == 0 {
		k.Runs = append(k.Runs, covered)
		return nil
	}
	if r.Last {
		first = all - first - n
	}
	from, skip, err := seek(first)
	if err != nil {
		return err
	}
	have := k.Elements
	err = p.each(from, []byte{p.kind + 1}, false, func(sub []byte, e *object.ElementRow) bool {
		if skip > 0 {
			skip--
			return true
		}
		if bytes.Equal(covered.From, covered.To) {
			covered.From = bytes.Clone(sub)
		}
		covered.To = successor(sub)
		n--
		return p.take(have, sub, e) && n > 0
	})
	sortAdded(k, len(have))
	k.Runs = append(k.Runs, covered)
	return err
}

// take copies an element into the view, unless it is among some sorted elements. It reports whether the load may go on.
func (p *places) take(have []object.ElementState, sub []byte, e *object.ElementRow) bool {
	if !holdsElement(have, sub) {
		row := e.Clone()
		addStored(p.key.state, bytes.Clone(sub), &row)
	}
	return p.key.budget.admit(p.key.state, sub, e)
}

// updatePlaces keeps what is remembered of the places of a kind in step with the elements.
func updatePlaces(key Key, kind byte) {
	if known := key.knownRanks(kind); known != nil {
		known.follow(key.state, known.add, known.remove)
	}
}

// knownRanks is ranksOf for a write. It costs little in a partition that remembers nothing of that kind.
func (key Key) knownRanks(kind byte) *ranks {
	if key.caches == nil || !slices.ContainsFunc(key.caches.ranks, func(r *ranks) bool { return r.kind == kind }) {
		return nil
	}
	var room [128]byte
	return key.ranksOf(key.appendRowKey(room[:0]), kind)
}

// follow takes over the changed elements of a key. add notes an element that has begun to live, and remove an element that has ceased to.
func (r *ranks) follow(k *object.KeyState, add, remove func(sub []byte)) {
	for i := range k.Elements {
		e := &k.Elements[i]
		if !e.Dirty() || e.Sub[0] != r.kind {
			continue
		}
		switch lives := k.Shows(&e.Row); {
		case lives && !e.Lived():
			add(e.Sub)
		case !lives && e.Lived():
			remove(e.Sub)
		}
	}
	r.digest, _ = k.RankedDigest(r.kind)
}
