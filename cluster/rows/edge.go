package rows

import (
	"bytes"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// A queue leaves a tombstone for each popped element: in a cluster until it is purged, on a standalone node until the store has compacted it.
// So the partition remembers where the first and the last live element of a key are. After a start the first pop walks over the tombstones once.

// edges are bounds of what lives under one key, among the elements of one type.
type edges struct {
	clear object.Stamp // under which nothing lives outside of them. An earlier one may show more: a late PERSIST
	first []byte       // nothing lives before it; nil: not known
	last  []byte       // nothing lives from it on; nil: not known
}

// maxEdges bounds for how many keys a partition remembers them. Beyond, it begins anew.
const maxEdges = 1024

func appendEdgeKey(dst []byte, ref object.KeyRef, kind byte) []byte {
	return append(append(dst, kind, ref.DB), ref.Name...)
}

// edgesOf returns what is remembered of a key; the zero value for nothing.
func (key Key) edgesOf(kind byte) edges {
	k := key.state
	if key.caches == nil || len(key.caches.edges) == 0 {
		return edges{}
	}
	var room [128]byte
	e := key.cache().edges[string(appendEdgeKey(room[:0], key.ref, kind))]
	if e == nil || k.Clear.Before(e.clear) {
		return edges{}
	}
	return *e
}

// betweenEdges returns a range that has all live elements of a kind.
func (key Key) betweenEdges(kind byte) elementcache.Range {
	known := key.edgesOf(kind)
	in := elementcache.Range{Owner: key.rowKey(nil), From: object.MaxKey([]byte{kind}, known.first), To: []byte{kind + 1}}
	if known.last != nil {
		in.To = object.MinKey(in.To, known.last)
	}
	return in
}

// setEdge remembers that nothing lives before at, or from it on where last is set. What was known of the other end stays.
func (key Key) setEdge(kind byte, at []byte, last bool) {
	k := key.state
	was := key.edgesOf(kind)
	if last && bytes.Equal(was.last, at) || !last && bytes.Equal(was.first, at) {
		return
	}
	if last {
		was.last = bytes.Clone(at)
	} else {
		was.first = bytes.Clone(at)
	}
	was.clear = k.Clear
	if key.cache().edges == nil || len(key.cache().edges) >= maxEdges {
		key.cache().edges = make(map[string]*edges)
	}
	key.cache().edges[string(appendEdgeKey(nil, key.ref, kind))] = new(was)
}

// widenEdges is for an element that is stored.
func (key Key) widenEdges(sub []byte) {
	if key.caches == nil || len(key.caches.edges) == 0 {
		return
	}
	var room [128]byte
	e := key.cache().edges[string(appendEdgeKey(room[:0], key.ref, sub[0]))]
	if e == nil {
		return
	}
	if e.first != nil && bytes.Compare(sub, e.first) < 0 {
		e.first = bytes.Clone(sub)
	}
	if e.last != nil && bytes.Compare(sub, e.last) >= 0 {
		e.last = append(bytes.Clone(sub), 0)
	}
}

// withinEdges returns the range that a run covers, and what of it has to be read here: where nothing lives only as far as this node does not
// know that itself.
func (key Key) withinEdges(r *object.Run) (covered, read object.Run) {
	k := key.state
	covered, read = object.Run{From: r.From, To: r.To, Low: r.Low, High: r.High, Compared: true}, *r
	if len(r.From) == 0 || k.Row.Packed != nil {
		return covered, read
	}
	known := key.edgesOf(r.From[0])
	within := func(at []byte) bool {
		return at != nil && bytes.Compare(r.From, at) <= 0 && bytes.Compare(at, r.To) <= 0
	}
	if r.Most > 0 { // it begins here, and is not what another node has found
		if !r.Last && within(known.first) {
			covered.Low = known.first
		}
		if r.Last && within(known.last) {
			covered.High = known.last
		}
	}
	if covered.Low != nil && known.first != nil {
		read.From = object.MaxKey(r.From, object.MinKey(known.first, covered.Low))
	}
	if covered.High != nil && known.last != nil {
		read.To = object.MinKey(r.To, object.MaxKey(known.last, covered.High))
	}
	read.Low, read.High = covered.Low, covered.High
	return covered, read
}

// rememberEdges takes over what a run has shown of the ends of the key's elements of a type, which is where its bounds are that type alone.
// near and far are the living elements of it that were read first and last, nil for none.
func (key Key) rememberEdges(in *object.Run, near, far []byte, backward bool) {
	if len(in.From) == 0 {
		return
	}
	first, last := near, far
	if backward {
		first, last = far, near
	}
	if len(in.From) == 1 {
		if first == nil {
			first = in.To
		}
		key.setEdge(in.From[0], first, false)
	}
	if len(in.To) == 1 {
		if last == nil {
			last = in.From
		} else {
			last = append(bytes.Clone(last), 0)
		}
		key.setEdge(in.To[0]-1, last, true)
	}
}
