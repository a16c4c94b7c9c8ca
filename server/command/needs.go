package command

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// manyElements is from how many single elements on a key is read whole, if it has not many times as many.
const manyElements = 256

// readsMost reports whether a program that reads one element more of a key should rather read all.
func (s *Steps) readsMost(e *object.ElementRef) bool {
	n := s.p.touched[e.Key].subs
	return n >= manyElements && n&(n-1) == 0 && len(e.Sub) > 0 && e.Key < len(s.drafts) && s.drafts[e.Key].Count(e.Sub[0]) <= 16*n
}

// need notes an element that has to be seen.
func (p *Program) need(e object.ElementRef) {
	t := &p.touched[e.Key]
	switch {
	case t.whole:
		return
	case e.Whole():
		t.whole = true
	case e.Count:
		if t.counted {
			return
		}
		t.counted = true
	case e.Run != nil:
		if p.hasRun(&e) {
			return
		}
	default:
		if !p.addSub(&e) {
			return
		}
	}
	if p.elements == nil {
		p.elements = make([]object.ElementRef, 0, 4)
	}
	p.elements = append(p.elements, e)
}

// fewElements is up to how many elements of a program are searched without an index.
const fewElements = 8

// addSub counts a single element, and reports whether it is new.
func (p *Program) addSub(e *object.ElementRef) bool {
	t := &p.touched[e.Key]
	first := p.elements[:min(len(p.elements), fewElements)]
	if slices.ContainsFunc(first, func(o object.ElementRef) bool { return o.Key == e.Key && bytes.Equal(o.Sub, e.Sub) }) {
		return false
	}
	if len(first) == fewElements { // the index has those behind the first
		if _, seen := t.index[string(e.Sub)]; seen {
			return false
		}
		if t.index == nil {
			t.index = make(map[string]struct{})
		}
		t.index[string(e.Sub)] = struct{}{}
	}
	t.subs++
	return true
}

func (p *Program) hasRun(e *object.ElementRef) bool {
	for i := range p.elements {
		if r := p.elements[i].Run; r != nil && p.elements[i].Key == e.Key && r.Last == e.Run.Last && r.Skip == e.Run.Skip && r.Tally == e.Run.Tally &&
			string(r.From) == string(e.Run.From) && string(r.To) == string(e.Run.To) && (r.Most == 0 || e.Run.Most != 0 && r.Most >= e.Run.Most) {
			return true
		}
	}
	return false
}
