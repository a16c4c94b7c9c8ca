package jsonrows

import (
	"bytes"
	"errors"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/jsonvalue"
)

// Mode says what a command needs of a selected value.
type Mode uint8

// The modes.
const (
	// Shallow needs the value, but not the members of an object.
	Shallow Mode = 1 << iota
	// Deep needs the value with its whole subtree.
	Deep
	// Replace is Deep, and Store overwrites the whole value, even where it is unchanged. The old root is not read.
	Replace

	ranged // the row is read with its subtree, instead of by name
)

// maxRanges is how many subtrees are read separately. For more, the whole document is read.
const maxRanges = 64

// ErrIncomplete ends an evaluation whose reply does not count: Mutation.ReadMore was called, or Mutation.Fits has refused.
var ErrIncomplete = errors.New("JSON document was not loaded")

// Selection is the part of a document that one command reads and writes. It grows when an evaluation needs more rows.
// The zero Selection is ready for Select.
type Selection struct {
	paths []path              // sorted and distinct, unless refs is nil
	refs  []object.ElementRef // sorted and disjoint; nil after paths has grown
	rows  tree                // of the last Load; nil for a missing key
}

// path is a selected row. Its mode is a set, which is empty for a row that is only read.
type path struct {
	sub  []byte
	mode Mode
}

// Select adds the value at a path of member names. Without names it adds the root.
func (s *Selection) Select(names []string, mode Mode) {
	switch {
	case len(names) > maxNames:
		names, mode = names[:maxNames], Deep
	case len(names) == 0 && mode == Deep:
		mode |= ranged
	case len(names) > 0 && mode == Replace:
		mode |= Deep
	}
	s.paths = slices.Grow(s.paths, len(names)+1)
	sub := append(make([]byte, 0, 1+len(names)*(1+maxPlainName)), object.SubJSONMember)
	for _, name := range names {
		s.add(path{sub: slices.Clip(sub)})
		sub = appendSegment(sub, name)
	}
	s.add(path{slices.Clip(sub), mode})
}

func (s *Selection) add(paths ...path) { s.paths, s.refs = append(s.paths, paths...), nil }

// Reads returns the elements that the next evaluation needs, which the caller must not change. key is the document's index in the read set,
// and is the same in every call. REQUIRES: Select was called.
func (s *Selection) Reads(key int) []object.ElementRef {
	s.plan()
	if len(s.refs) > 0 && s.refs[0].Key != key {
		for i := range s.refs {
			s.refs[i].Key = key
		}
	}
	return s.refs
}

// plan makes refs. It uses a new array, because the driver may still hold the previous read set.
func (s *Selection) plan() {
	if s.refs != nil {
		return
	}
	s.sortPaths()
	if len(s.paths) == 1 && s.paths[0].mode == Replace {
		s.refs = []object.ElementRef{}
		return
	}
	s.refs = make([]object.ElementRef, 0, len(s.paths))
	var last *object.Run
	ranges := 0
	for i, p := range s.paths {
		switch {
		case last != nil && last.Holds(p.sub):
		case p.mode&ranged == 0:
			s.refs = append(s.refs, object.ElementRef{Sub: p.sub})
		case i == 0 || ranges == maxRanges:
			s.refs = append(s.refs[:0], object.ElementRef{})
			return
		default:
			last, ranges = subtree(p.sub), ranges+1
			s.refs = append(s.refs, object.ElementRef{Run: last})
		}
	}
}

func (s *Selection) sortPaths() {
	slices.SortFunc(s.paths, func(a, b path) int { return bytes.Compare(a.sub, b.sub) })
	distinct := s.paths[:1]
	for _, p := range s.paths[1:] {
		if last := &distinct[len(distinct)-1]; bytes.Equal(last.sub, p.sub) {
			last.mode |= p.mode
		} else {
			distinct = append(distinct, p)
		}
	}
	s.paths = distinct
}

func (s *Selection) modeOf(sub []byte) Mode {
	if i, ok := slices.BinarySearchFunc(s.paths, sub, func(p path, sub []byte) int { return bytes.Compare(p.sub, sub) }); ok {
		return s.paths[i].mode
	}
	return 0
}

// covers reports whether a row is read, and also its subtree if p is ranged.
func (s *Selection) covers(p path) bool {
	i, ok := slices.BinarySearchFunc(s.refs, p.sub, func(e object.ElementRef, sub []byte) int {
		switch {
		case len(e.Sub) > 0:
			return bytes.Compare(e.Sub, sub)
		case e.Run == nil || e.Run.Holds(sub):
			return 0
		}
		return bytes.Compare(e.Run.From, sub)
	})
	return ok && (p.mode&ranged == 0 || len(s.refs[i].Sub) == 0)
}

// readMore ends an evaluation, so that the next one has more rows.
func (s *Selection) readMore(m *object.Mutation, paths []path) error {
	s.add(paths...)
	m.ReadMore()
	return ErrIncomplete
}

// Load returns the document with at least the selected values and the objects above them, or nil for a missing key. The caller may edit
// the result. The error is ErrIncomplete or ErrMalformed. REQUIRES: k is missing or a document, and has the elements of Reads.
func (s *Selection) Load(k *object.KeyState, m *object.Mutation) (root *jsonvalue.Value, err error) {
	s.plan()
	if s.rows = nil; !k.Exists() {
		return nil, nil
	}
	if s.rows, err = newTree(s.selected(k)); err != nil {
		return nil, err
	}
	if missing := s.missingSubtrees(); missing != nil {
		return nil, s.readMore(m, missing)
	}
	if !m.Fits(s.rows.parsedSize()) {
		return nil, ErrIncomplete
	}
	root = new(jsonvalue.Value)
	return root, s.rows.parse(root, 0)
}

// selected returns the live rows of refs. A view can have more rows, which the replicas have not compared.
func (s *Selection) selected(k *object.KeyState) []Row {
	rows := make([]Row, 0, len(s.refs))
	for _, e := range s.refs {
		switch {
		case e.Whole():
			return Rows(k)
		case e.Run != nil:
			rows = appendRun(rows, k, e.Run)
		default:
			if value, ok := k.Element(e.Sub); ok {
				rows = append(rows, Row{e.Sub, value})
			}
		}
	}
	return rows
}

// missingSubtrees returns the Deep paths that have turned out to be objects, and were read only by name.
func (s *Selection) missingSubtrees() (missing []path) {
	for _, p := range s.paths {
		if p.mode&Deep == 0 {
			continue
		}
		i, found := s.rows.find(p.sub)
		if p.mode = ranged; found && s.rows[i].visible && s.rows[i].isObject() && !s.covers(p) {
			missing = append(missing, p)
		}
	}
	return missing
}

// Rows returns the live rows of a document in the order of their subs. REQUIRES: all elements are in the view.
func Rows(k *object.KeyState) []Row {
	all := object.Run{From: rootSub(), To: []byte{object.SubJSONMember + 1}}
	return appendRun(make([]Row, 0, len(k.Elements)), k, &all)
}

func appendRun(rows []Row, k *object.KeyState, r *object.Run) []Row {
	for sub, value := range k.InRun(r) {
		rows = append(rows, Row{sub, value})
	}
	return rows
}

// LoadedAll reports whether the last Load has seen every row of the document. REQUIRES: k has all elements, or their count.
func (s *Selection) LoadedAll(k *object.KeyState) bool {
	return len(s.selected(k)) == k.Count(object.SubJSONMember)
}

// DeleteLoaded deletes the rows of the last Load, including the root's row. Unlike a clear of the key, it leaves a member that the other
// side of a split has added.
func (s *Selection) DeleteLoaded(m *object.Mutation, key int) {
	if !reserve(m, len(s.rows)) {
		return
	}
	for i := range s.rows {
		m.DropElement(key, bytes.Clone(s.rows[i].Sub))
	}
}
