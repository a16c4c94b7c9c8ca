package command

import (
	"iter"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// Long is the reply to an operation on a collection with too many elements to be in the view, as a description. Whoever ran the operation
// reads the elements from its store as it was then: those of the key and kind above Clear, which are Count. No partition is locked meanwhile.
type Long struct {
	Key   object.KeyRef
	Kind  byte // type byte of the elements
	Clear object.Stamp
	At    object.HLC // when they are so many: some may expire by themselves
	Count int
	Bytes int // of their subs and values

	// Sorted returns what the reply shows, one value after the other, where their order is not that of the names. nil: it is.
	Sorted func(all Elements) (iter.Seq[resp.Value], error)
	Show
}

// Show says how a reply shows all elements.
type Show struct {
	As            resp.Kind // a map, pairs, an array or a set
	Names, Values bool
}

// Elements are those of a Long that live. What fn is given is valid during its call only.
type Elements interface {
	// Each calls fn with all, sorted by name, until it returns false.
	Each(fn func(name []byte, e *object.ElementRow) bool) error
}
