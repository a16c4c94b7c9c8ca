package turn

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func TestStreamWaiters(t *testing.T) {
	var q Queues
	woken, places := "", map[string]*Place{}
	add := func(name, key string, f For) {
		f.Type = object.TypeStream
		places[name] = &Place{Since: object.HLC(len(places)), Queues: []string{f.Queue([]byte(key))}, Wake: func() bool {
			woken += name
			return true
		}}
		q.Add(places[name])
	}
	add("a", "s", For{})
	add("b", "s", For{})
	add("c", "s", For{Grouped: true})
	add("d", "s", For{Grouped: true})
	add("e", "s", For{Grouped: true, Group: "g"})
	add("f", "sg", For{Grouped: true})
	for _, step := range []struct {
		what string
		do   func()
		want string
	}{
		{"a write", func() { q.Written([]byte("s")) }, "abce"},
		{"a refresh of the second reader", func() { q.Refresh(places["b"]) }, "b"},
		{"a refresh of the second consumer", func() { q.Refresh(places["d"]) }, ""},
		{"a reader leaves", func() { q.Leave(places["a"], true) }, ""},
		{"a consumer leaves", func() { q.Leave(places["c"], true) }, "d"},
	} {
		woken = ""
		if step.do(); woken != step.want {
			t.Errorf("%s wakes %q, want %q", step.what, woken, step.want)
		}
	}
	for _, p := range places {
		q.Leave(p, false)
	}
	if q.Len() != 0 || len(q.readers) != 0 {
		t.Errorf("%d queues and %d streams are left", q.Len(), len(q.readers))
	}
}
