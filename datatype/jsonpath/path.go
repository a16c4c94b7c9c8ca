package jsonpath

import (
	"errors"

	"github.com/rondokv/rondo/datatype/jsonvalue"
)

// Path is a parsed path. It is immutable. The zero Path selects the root.
type Path struct {
	// Text is the path as it was given.
	Text string
	// Legacy says that the path does not start at $. A command then replies with one value, not with an array.
	Legacy bool

	steps    []selector
	usesRoot bool // a filter refers to $
}

// IsRoot reports whether the path has no steps.
func (p Path) IsRoot() bool { return len(p.steps) == 0 }

// Prefix returns the plain member names at the start of the path. The path reads nothing outside the value that they lead to.
func (p Path) Prefix() []string {
	names := make([]string, 0, len(p.steps))
	for _, s := range p.steps {
		name, ok := s.(member)
		if !ok || p.usesRoot {
			break
		}
		names = append(names, string(name))
	}
	return names
}

// next returns the step after the prefix; nil if there is none, or if the path can read beside that step's matches.
func (p Path) next() selector {
	for _, s := range p.steps {
		if _, named := s.(member); !named && !p.usesRoot {
			return s
		}
	}
	return nil
}

// NextNames returns the names of the step after the prefix, if that step is a list of names. The path reads only these members.
func (p Path) NextNames() (names []string) {
	list, _ := p.next().(union)
	for _, s := range list {
		name, ok := s.(member)
		if !ok {
			return nil
		}
		names = append(names, string(name))
	}
	return names
}

// NextItems returns the indexes of the step after the prefix, if that step consists of indexes and slices. The path then reads no item
// outside the outermost of them. A negative index counts from the end.
func (p Path) NextItems() (indexes []int) {
	list, ok := p.next().(union)
	if !ok {
		list = union{p.next()}
	}
	for _, s := range list {
		switch s := s.(type) {
		case index:
			indexes = append(indexes, int(s))
		case slice:
			indexes = append(indexes, s.start, s.end)
		default:
			return nil
		}
	}
	return indexes
}

// Len returns the number of steps. It equals the length of Prefix if the path has only member names.
func (p Path) Len() int { return len(p.steps) }

// Static reports whether each step is one name or one index.
func (p Path) Static() bool {
	for _, s := range p.steps {
		switch s.(type) {
		case member, index:
		default:
			return false
		}
	}
	return true
}

// CutName splits a path before its last step. It reports false unless that step is a member name.
func (p Path) CutName() (parent Path, name string, ok bool) {
	if p.IsRoot() {
		return p, "", false
	}
	last, ok := p.steps[len(p.steps)-1].(member)
	p.steps = p.steps[:len(p.steps)-1]
	return p, string(last), ok
}

// Match is a value that a path selects.
type Match struct {
	Value *jsonvalue.Value // points into the root
	Depth int              // 0 for the root
}

const (
	maxSteps   = 20_000_000
	maxMatches = 1_000_000
	// bytesPerStep is how many compared bytes count as one step.
	bytesPerStep = 64
)

// The errors of Select.
var (
	ErrWork    = errors.New("the path exceeds the limit of 20 million steps")
	ErrMatches = errors.New("the path exceeds the limit of 1 million matches")
)

// Evaluator runs paths under one limit of work. The zero value is ready. After an error, every Select fails.
type Evaluator struct {
	root     *jsonvalue.Value
	fromRoot map[*operand][]*jsonvalue.Value // the operands that start at $, which are the same for every filtered value
	steps    int
	matches  int
	err      error
	pattern  *pattern // the last one that came from a document
}

// Select returns the matches of a path in document order. A union can select a value several times.
func (e *Evaluator) Select(p Path, root *jsonvalue.Value) ([]Match, error) {
	e.root = root
	if p.IsRoot() && e.err == nil {
		return []Match{{Value: root}}, nil
	}
	if p.usesRoot {
		e.fromRoot = map[*operand][]*jsonvalue.Value{}
	}
	var found []Match
	walk{e, p.steps, func(m Match) {
		found = append(found, m)
		e.countMatch()
	}}.from(Match{Value: root})
	if e.err != nil {
		return nil, e.err
	}
	return found, nil
}

func (e *Evaluator) countMatch() {
	e.matches++
	if e.matches > maxMatches {
		e.err = ErrMatches
	}
}

// Visit counts a pass over the whole of v as work. Matches can nest and repeat, so the size of a document does not limit such passes.
func (e *Evaluator) Visit(v *jsonvalue.Value) error {
	e.spend(1 + len(v.Text)/bytesPerStep)
	for i := range v.Members {
		e.spend(len(v.Members[i].Name) / bytesPerStep)
	}
	for i := range v.Len() {
		if err := e.Visit(v.Child(i)); err != nil {
			return err
		}
	}
	return e.err
}

// spend counts work, and reports whether the evaluation may continue.
func (e *Evaluator) spend(steps int) bool {
	e.steps += steps
	if e.steps > maxSteps {
		e.err = ErrWork
	}
	return e.err == nil
}
