package jsonrows

import (
	"errors"

	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
)

// Mode says what a command needs of a selected value.
type Mode uint8

// The modes. Count, Names and Text are for commands that select one value and only read it.
const (
	// Shallow needs a scalar, the length of an array, or only the kind of an object. Items can be appended to the array.
	Shallow Mode = 1 << iota
	// Deep needs the value with its whole subtree.
	Deep
	// Search is Deep for a value that the command may leave alone. Store writes only its changes.
	Search
	// Replace is Shallow, and Store overwrites the whole value, even where it is unchanged. The old root is not read.
	Replace
	// Count is Shallow with the number of an object's members.
	Count
	// Names is Shallow with the names of an object's members.
	Names
	// Text needs the value as jsonvalue.Raw.
	Text

	whole = Deep | Search | Text
)

// ErrIncomplete ends an evaluation whose reply does not count: Mutation.ReadMore was called, or Mutation.Fits has refused.
var ErrIncomplete = errors.New("JSON document was not loaded")

// Selection is the part of a document that one command reads and writes. It grows when an evaluation needs more rows.
// The zero Selection is ready for Select.
type Selection struct {
	root  want
	reads readSet
	doc   document // of the last Load
}

// want is a selected value, or an object above a selected value.
type want struct {
	name    []byte
	mode    Mode  // a set
	indexes []int // of the outermost items that are needed of an array
	members []*want
	byName  map[string]*want // all members but the first
}

// member returns nil for a member that is not selected.
func (w *want) member(name string) *want {
	if len(w.members) > 0 && string(w.members[0].name) == name {
		return w.members[0]
	}
	return w.byName[name]
}

// at returns the value at a path, and adds it if necessary.
func (w *want) at(names []string) *want {
	if len(names) == 0 {
		return w
	}
	m := w.member(names[0])
	if m == nil {
		m = &want{name: []byte(names[0])}
		if len(w.members) == 1 {
			w.byName = map[string]*want{}
		}
		if w.byName != nil {
			w.byName[names[0]] = m
		}
		w.members = append(w.members, m)
	}
	return m.at(names[1:])
}

// window returns the range of the needed items among n. Without indexes, it is the empty range at the end.
func (w *want) window(n int) (from, to int) {
	from = n
	for _, i := range w.indexes {
		if i < 0 {
			i += n
		}
		i = max(0, min(i, n-1))
		from, to = min(from, i), max(to, i+1)
	}
	return from, min(max(from, to), n)
}

// Select adds the value at a path of member names. Without names it adds the root.
func (s *Selection) Select(names []string, mode Mode) {
	if len(names) > maxNames {
		names, mode = names[:maxNames], Deep
	}
	s.root.at(names).mode |= mode
}

// SelectItems is Select with Shallow, and adds the items of an array between some indexes, inclusive. A negative index counts from the end.
// An index outside the array means the nearest item.
func (s *Selection) SelectItems(names []string, indexes ...int) {
	s.Select(names, Shallow)
	if len(names) <= maxNames {
		w := s.root.at(names)
		w.indexes = append(w.indexes, indexes...)
	}
}

// Reads returns the elements that the next evaluation needs, which the caller must not change. key is the document's index in the read set,
// and is the same in every call. REQUIRES: all values are selected.
func (s *Selection) Reads(key int) []object.ElementRef {
	s.plan()
	if refs := s.reads.refs; len(refs) > 0 && refs[0].Key != key {
		for i := range refs {
			refs[i].Key = key
		}
	}
	return s.reads.refs
}

func (s *Selection) onlyReplacesRoot() bool { return s.root.mode == Replace && s.root.members == nil }

// plan makes the first read set. A lookup by name is cheaper than a scan, so a subtree below the root is read only once it is known to exist.
func (s *Selection) plan() {
	switch {
	case s.reads.refs != nil:
		return
	case s.root.mode&whole != 0:
		s.reads.needSubtree(rootSub())
	case !s.onlyReplacesRoot():
		s.planRows(rootPlace(), &s.root)
	}
	s.reads.grow(0)
}

func (s *Selection) planRows(p place, w *want) {
	s.reads.needStored(p.sub)
	for _, m := range w.members {
		child := p.child(m.name)
		s.reads.needStored(detach(child.sub))
		s.planRows(child, m)
	}
}

// outcome returns the error of an evaluation so far. If rows were lacking, it asks for another evaluation.
func (s *Selection) outcome(k *object.KeyState, m *object.Mutation) error {
	if !s.reads.lacking {
		return s.doc.err
	}
	s.reads.grow(k.Count(object.SubJSONMember))
	m.ReadMore()
	return ErrIncomplete
}

// Load returns the document with at least the selected values and the objects above them, or nil for a missing key. The caller may edit
// the selected values. The error is ErrIncomplete or ErrMalformed. REQUIRES: k is missing or a document, and has the elements of Reads.
func (s *Selection) Load(k *object.KeyState, m *object.Mutation) (*jsonvalue.Value, error) {
	s.plan()
	s.doc = document{reads: &s.reads}
	switch {
	case !k.Exists():
		return nil, nil
	case s.onlyReplacesRoot():
		return new(jsonvalue.Value), nil
	}
	s.doc.rows, s.doc.detached = splitDetached(Rows(k))
	root := loader{&s.doc, k, m}.value(rootPlace(), s.doc.root(), &s.root)
	if err := s.outcome(k, m); err != nil {
		return nil, err
	}
	return &root, nil
}
