package command

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Searches reports whether the evaluation of an operation may well ask for rows beyond its read set. A node with a storage tier evaluates
// such an operation once more, to fetch these rows with no partition locked.
func Searches(op Op) bool {
	reads := op.Reads()
	inner := Inner(op)
	if t, ok := inner.(*Multi); ok {
		return t.open || t.strings && !reads.Strings || slices.ContainsFunc(t.Ops, Searches)
	}
	if traits := inner.Traits(); traits.Searches || traits.NeverSearches {
		return traits.Searches
	}
	return reads.Open || slices.ContainsFunc(reads.Elements, func(e object.ElementRef) bool { return e.Run != nil })
}

// MarkCopy says that the program is evaluated only to find the rows for another instance of it. Its Eval then panics at Steps.LeaveBatch,
// so a long script does not take its time twice.
func (p *Program) MarkCopy() { p.copied = true }

// IsCopy reports whether MarkCopy was called on the running program.
func (s *Steps) IsCopy() bool { return s.p.copied }
