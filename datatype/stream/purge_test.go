package stream

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func TestNews(t *testing.T) {
	group := GroupSub([]byte("g"))
	pend := func(p Pending) func(*Stream, *object.Mutation) {
		return func(_ *Stream, m *object.Mutation) { m.SetElement(0, new(Group).PendingSub(p.ID), p.Value()) }
	}
	for _, x := range []struct {
		what   string
		change func(s *Stream, m *object.Mutation)
		want   News
	}{
		{"a new entry", func(s *Stream, m *object.Mutation) { s.Add(m, ID{Ms: 3}, nil) }, News{}},
		{"a deleted entry", func(s *Stream, m *object.Mutation) { s.Delete(m, ID{Ms: 1}) }, News{Quiet: true}},
		{"a changed group", func(_ *Stream, m *object.Mutation) { m.SetElement(0, group, nil) }, News{Quiet: true}},
		{"a destroyed group", func(_ *Stream, m *object.Mutation) { m.DropElement(0, group) }, News{}},
		{"a claimed entry", pend(Pending{Turn: Turn{Clock: 2}}), News{Quiet: true}},
		{"a released entry", pend(Pending{Turn: Turn{Clock: 2}, Released: true}), News{}},
		{"a deleted key", func(_ *Stream, m *object.Mutation) { m.Delete(0) }, News{}},
		{"a trim that leaves its row", func(s *Stream, m *object.Mutation) { s.Trim(m, ID{Ms: 1}) }, News{Quiet: true, Trimmed: true}},
		{"a trim that drops its row", func(s *Stream, m *object.Mutation) { s.Trim(m, ID{Ms: 1}); s.Drop(m, ID{Ms: 1}) }, News{Quiet: true}},
	} {
		v := &object.View{Keys: []object.KeyState{{AllElements: true, Secret: &object.Secret{K0: 1}}}}
		k := &v.Keys[0]
		run := func(at object.HLC, change func(s *Stream, m *object.Mutation)) {
			in, m := &object.Input{Stamp: object.Stamp{HLC: at, Node: 1, Inc: 1}, Alone: true}, new(object.Mutation)
			k.Look(at)
			change(Open(in, v, 0), m)
			for i := range m.Changes {
				k.Apply(&m.Changes[i], in.Stamp)
			}
			k.Look(at)
		}
		run(1, func(s *Stream, m *object.Mutation) {
			s.Add(m, ID{Ms: 1}, nil)
			s.Add(m, ID{Ms: 2}, nil)
			m.SetElement(0, group, nil)
		})
		for i, e := range k.Elements { // as if they were loaded
			k.Elements[i] = object.ElementState{Sub: e.Sub, Row: e.Row}
		}
		if run(2, x.change); NewsOf(k) != x.want {
			t.Errorf("%s: %+v, want %+v", x.what, NewsOf(k), x.want)
		}
	}
}
