package stream

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func TestIDsDifferWhenTheTimeRepeats(t *testing.T) {
	seen := map[ID]bool{}
	for era := range object.Era(3) {
		in := &object.Input{First: true, Stamp: object.Stamp{HLC: era.At(1000), Node: 1, Inc: 1 + object.Incarnation(era)}}
		s := Stream{in: in, self: writerOf(in, &object.KeyState{})} // the node has lost its earlier entries
		id, ok := s.NextID()
		if !ok || id.Ms != 1000 || seen[id] {
			t.Errorf("era %d: id %v after %v", era, id, seen)
		}
		seen[id] = true
	}
}

// Programs expect "5-*" to give 5-0, so only "*" changes at a new first node.
func TestIDsOfANewFirstNode(t *testing.T) {
	in := &object.Input{First: true, NewFirst: true, Stamp: object.Stamp{HLC: object.HLCOf(1000), Node: 1, Inc: 1}}
	s := Stream{in: in, self: writerOf(in, &object.KeyState{})}
	if id, _ := s.NextID(); id.Seq < sequences {
		t.Errorf("* gives %v, which the former first node can generate too", id)
	}
	if id, _ := s.NextIDAt(5); id != (ID{5, 0}) {
		t.Errorf("5-* gives %v", id)
	}
}
