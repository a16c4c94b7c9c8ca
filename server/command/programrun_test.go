package command_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// loadPart adds to a view of one sorted set what a node with an index by score adds for an element or a run.
func (s *store) loadPart(k *object.KeyState, ref object.KeyRef, e *object.ElementRef) {
	full := s.load(&object.ReadSet{Keys: []object.KeyRef{ref}, Elements: []object.ElementRef{{}}}, 0, s.now)
	var found []object.ElementState
	switch {
	case e.Count:
	case len(e.Sub) > 0:
		if i, ok := full.FindElement(e.Sub); ok {
			found = full.Elements[i : i+1]
		}
	case e.Run == nil:
		k.AllElements, found = true, full.Elements
	case e.Run.Tally:
		n, _ := full.Tally(e.Run)
		k.Runs = append(k.Runs, object.Run{From: e.Run.From, To: e.Run.To, Tally: true, Live: n})
	default:
		covered := object.Run{From: e.Run.From, To: e.Run.To}
		members, _ := full.Ranked(e.Run)
		for _, m := range members {
			found = append(found, *m)
		}
		if len(found) == e.Run.Most {
			last := &found[len(found)-1]
			covered.To = append(object.IndexSub(last.Row.Value, last.Sub), 0)
		}
		k.Runs = append(k.Runs, covered)
	}
	for _, f := range found {
		if at, known := k.FindElement(f.Sub); !known {
			k.Elements = slices.Insert(k.Elements, at, f)
		}
	}
}

// A script over a long sorted set gets each reply from a view that has parts of it, however these lie to one another.
func TestProgramOverParts(t *testing.T) {
	ranges := []string{"ZRANGEBYSCORE z 0 10", "ZCOUNT z 5 60", "ZRANGEBYSCORE z 0 50", "ZRANK z m30", "ZRANGE z 0 3", "ZCOUNT z 0 10", "ZREM z m07", "ZCOUNT z 0 50"}
	for first := range ranges {
		s := newStore(t)
		for i := range 100 {
			s.do("ZADD", "z", fmt.Sprint(i), fmt.Sprintf("m%02d", i))
		}
		var lines [][]string
		for i := range ranges {
			lines = append(lines, words(ranges[(first+i)%len(ranges)]))
		}
		view, loads := &object.View{Keys: []object.KeyState{s.state(ref("z"), s.now)}}, 0
		in := &object.Input{Stamp: object.Stamp{HLC: s.now + 1, Node: testNode, Inc: 1}}
		in.Load = func(more *object.ReadSet) error {
			if loads++; loads > 100 {
				panic(resp.Error("it never has enough"))
			}
			for i := range more.Elements {
				s.loadPart(&view.Keys[0], ref("z"), &more.Elements[i])
			}
			return nil
		}
		p := s.program(lines)
		got := p.Eval(in, view, new(object.Mutation))
		if view.Keys[0].AllElements {
			t.Errorf("from %q on: it has read all members", lines[0])
		}
		for i, line := range lines {
			if want := s.do(line...); i >= len(got.Elems) || !bytes.Equal(got.Elems[i].AppendTo(nil, 2), want.AppendTo(nil, 2)) {
				t.Errorf("from %q on, %q: %s, want %s", lines[0], line, show(got), show(want))
				break
			}
		}
	}
}

// A load may count the fields of a hash again, because some have expired. The program takes over that number, with its own changes.
func TestProgramAfterRecount(t *testing.T) {
	s := newStore(t)
	s.do("HSET", "h", "a", "1", "b", "2", "c", "3")
	s.do("HPEXPIRE", "h", "10", "FIELDS", "2", "a", "b")
	view := &object.View{Keys: []object.KeyState{s.state(ref("h"), s.now)}}
	s.forwardTime(100)
	in := &object.Input{Stamp: object.Stamp{HLC: s.now + 1, Node: testNode, Inc: 1}}
	in.Load = func(more *object.ReadSet) error {
		if more.Elements[0].Count {
			view.Keys[0].Row.Summaries = s.state(ref("h"), s.now).Row.Summaries
		}
		return nil
	}
	got := s.program([][]string{words("HSET h d 4"), words("HLEN h")}).Eval(in, view, new(object.Mutation))
	if show(got) != "*2 :1 :2" {
		t.Errorf("HSET and HLEN: %s", show(got))
	}
}
