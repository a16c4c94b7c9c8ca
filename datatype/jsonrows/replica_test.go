package jsonrows

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
)

// replica holds the rows of one key, and runs commands on views that have only the requested rows.
type replica struct {
	t     testing.TB
	clock *object.HLC // shared by the replicas of a test
	key   object.KeyState
	last  cost
	bytes int // that the last command has read in its last round, and written

	partBytes  int
	detachFrom int
	alone      bool
}

// cost is the rows that a command has read in its last round, and written.
type cost struct{ rounds, read, written int }

func newReplica(t testing.TB) *replica {
	return &replica{t: t, clock: new(object.HLCOf(1 << 40)), key: object.KeyState{Secret: new(object.Secret)}}
}

// fork returns another replica with the same rows.
func (r *replica) fork() *replica {
	other := newReplica(r.t)
	other.clock, other.partBytes, other.detachFrom = r.clock, r.partBytes, r.detachFrom
	other.merge(r)
	return other
}

func (r *replica) merge(from *replica) {
	in := from.key
	in.Row.StripLocal()
	if _, err := r.key.Merge(&in); err != nil {
		r.t.Fatal(err)
	}
	r.key.Look(*r.clock)
	r.key.Recount(func(func([]byte, *object.ElementRow) bool) {})
}

func isNamed(refs []object.ElementRef, sub []byte) bool {
	return slices.ContainsFunc(refs, func(e object.ElementRef) bool { return e.Whole() || bytes.Equal(e.Sub, sub) })
}

// isRead reports whether a view has the stored version of a row, even if that is a tombstone.
func isRead(view *object.KeyState, refs []object.ElementRef, sub []byte) bool {
	_, found := view.FindElement(sub)
	return found || isNamed(refs, sub)
}

// view returns the least that a node may load: runs have no tombstones.
func (r *replica) view(refs []object.ElementRef) object.KeyState {
	view := r.key
	view.Elements, view.AllElements, r.bytes = nil, false, 0
	for _, e := range refs {
		if e.Run == nil {
			continue
		}
		run := *e.Run
		for sub := range r.key.InRun(e.Run) {
			if run.Most--; run.Most == 0 {
				run.To = followedBy(sub, 0)
			}
		}
		view.Runs = append(view.Runs, run)
	}
	for _, e := range r.key.Elements {
		if isNamed(refs, e.Sub) || view.Shows(&e.Row) && slices.ContainsFunc(view.Runs, func(r object.Run) bool { return r.Holds(e.Sub) }) {
			view.Elements, r.bytes = append(view.Elements, e), r.bytes+len(e.Sub)+len(e.Row.Value)
		}
	}
	return view
}

// run evaluates a command until it has all its rows. edit returns the document to store, or nil.
func (r *replica) run(s *Selection, edit func(root *jsonvalue.Value) *jsonvalue.Value) error {
	for r.last.rounds = 1; r.last.rounds <= 12; r.last.rounds++ {
		refs := s.Reads(0)
		view := r.view(refs)
		var m object.Mutation
		root, err := s.Load(&view, &m)
		if err == nil {
			root = edit(root)
		}
		if err == nil && root != nil {
			layout := Layout{PartBytes: r.partBytes, ID: uint64(*r.clock), DetachFrom: r.detachFrom}
			err = s.Store(&m, Target{State: &view, Now: *r.clock + 1, Layout: layout, Alone: r.alone}, root)
		}
		for _, c := range m.Changes {
			r.bytes += len(c.Sub) + len(c.Bytes)
			if err != nil || m.Changes[0].Clear == object.ClearNone && !isRead(&view, refs, c.Sub) {
				r.t.Fatalf("row %q is written unread, or despite the error %v", c.Sub, err)
			}
		}
		if !m.WantsMore() {
			r.last.read, r.last.written = len(view.Elements), len(m.Changes)
			r.apply(&m)
			return err
		}
	}
	return errors.New("too many rounds")
}

func (r *replica) apply(m *object.Mutation) {
	*r.clock++
	for i := range m.Changes {
		r.key.Apply(&m.Changes[i], object.Stamp{HLC: *r.clock, Node: 1, Inc: 1})
	}
}

// restamp writes all rows again under one stamp, as RENAME does.
func (r *replica) restamp() {
	var m object.Mutation
	m.ClearOld(0, 0)
	for _, row := range Rows(&r.key) {
		m.SetElement(0, row.Sub, row.Value)
	}
	r.apply(&m)
}

// write sets or, without a value, deletes a path.
type write struct {
	names []string
	value *jsonvalue.Value
}

// applyTo returns the changed document, and whether the write has found its place.
func (w write) applyTo(root *jsonvalue.Value) (*jsonvalue.Value, bool) {
	if len(w.names) == 0 {
		return new(w.value.Clone()), true
	}
	parent, name := valueAt(root, w.names[:len(w.names)-1]), w.names[len(w.names)-1]
	if parent == nil || parent.Kind != jsonvalue.Object {
		return root, false
	}
	if w.value != nil {
		index := jsonvalue.IndexOf(parent)
		*index.Ensure(name) = w.value.Clone()
		return root, true
	}
	i := parent.Find(name)
	if i >= 0 {
		parent.Members = slices.Delete(parent.Members, i, i+1)
	}
	return root, i >= 0
}

func valueAt(v *jsonvalue.Value, names []string) *jsonvalue.Value {
	for _, name := range names {
		if v == nil || v.Find(name) < 0 {
			return nil
		}
		v = v.Child(v.Find(name))
	}
	return v
}

// write runs writes as one command.
func (r *replica) write(s *Selection, writes ...write) error {
	return r.run(s, func(root *jsonvalue.Value) (changed *jsonvalue.Value) {
		for _, w := range writes {
			var done bool
			if root, done = w.applyTo(root); done {
				changed = root
			}
		}
		return changed
	})
}

func selecting(names []string, mode Mode) *Selection {
	s := new(Selection)
	s.Select(names, mode)
	return s
}

// do runs "$.a.b=1", which sets a path, or "$.a.b", which deletes it.
func (r *replica) do(line string) {
	r.t.Helper()
	if line == "$" {
		r.apply(&object.Mutation{Changes: []object.Change{{Clear: object.ClearAll}}})
		return
	}
	path, text, sets := strings.Cut(line, "=")
	w := write{names: strings.Split(path, ".")[1:]}
	if sets {
		v, err := jsonvalue.Parse([]byte(text))
		r.must(err)
		w.value = &v
	}
	r.must(r.write(selecting(w.names, Replace), w))
}

func (r *replica) get(names []string, mode Mode) (v *jsonvalue.Value) {
	r.must(r.run(selecting(names, mode), func(root *jsonvalue.Value) *jsonvalue.Value {
		v = valueAt(root, names)
		return nil
	}))
	return v
}

// expect compares the text of the document, which is empty for a missing key.
func (r *replica) expect(want string) {
	r.t.Helper()
	text, err := AppendText(nil, Rows(&r.key))
	r.must(err)
	if loaded := textOf(r.get(nil, Deep)); loaded != want || r.key.Exists() && string(text) != want {
		r.t.Fatalf("want %s\ntext %s\nload %s", want, text, loaded)
	}
}

func textOf(v *jsonvalue.Value) string {
	if v == nil {
		return ""
	}
	return v.String()
}

func (r *replica) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}
