package command_test

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// otherSide is what the other side of a split wrote to k: an element, though k is a string here.
type otherSide struct {
	command.Defaults
	sub []byte
}

func (o *otherSide) Reads() object.ReadSet {
	return object.ReadSet{Keys: []object.KeyRef{{Name: []byte("k")}}, Elements: []object.ElementRef{{Sub: o.sub}}}
}

func (o *otherSide) Eval(_ *object.Input, _ *object.View, m *object.Mutation) resp.Value {
	m.SetElement(0, o.sub, []byte("1"))
	return resp.OK()
}

// A key that two sides of a split made a string and a collection shows the collection. Whatever writes an element drops the string, which
// does not return once the last element is gone.
func TestWritesDropTheOtherType(t *testing.T) {
	field, member := object.Field([]byte("a")), object.Member([]byte("a"))
	for _, c := range []struct {
		command string
		sub     []byte
	}{
		{"HSET k a 2", field}, {"HSETNX k b 2", field}, {"HINCRBY k a 1", field}, {"HINCRBYFLOAT k a 1", field}, {"HDEL k a", field},
		{"SADD k b", member}, {"SREM k a", member}, {"SPOP k", member}, {"SMOVE k other a", member}, {"SMOVE other k z", member},
	} {
		s := newStore(t)
		s.do("SET", "k", "text")
		s.do("SADD", "other", "z")
		s.run(&otherSide{sub: c.sub})
		if got := s.do(words(c.command)...); got.IsError() {
			t.Errorf("%s: %s", c.command, show(got))
		}
		if k := s.state(object.KeyRef{Name: []byte("k")}, s.now); k.Mixed() {
			t.Errorf("%s leaves two types", c.command)
		}
		s.do("HDEL", "k", "a", "b")
		s.do("SREM", "k", "a", "b", "z")
		if got := s.do("TYPE", "k"); got.Str != "none" {
			t.Errorf("%s, and the last element removed: a %s shows", c.command, got.Str)
		}
	}
}
