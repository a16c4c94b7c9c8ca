package object

// Arena is memory for the summaries and the first elements of the keys in a view, so that an operation on one element allocates none. What
// it gives out is valid until Reset. The nil Arena allocates.
type Arena struct {
	summaries slab[Summary]
	elements  slab[ElementState]
}

// firstElements is how many elements of a key are in the Arena.
const firstElements = 2

// Reset takes back all that was given out.
func (a *Arena) Reset() {
	if a != nil && len(a.summaries)+len(a.elements) > 0 {
		clear(a.summaries)
		clear(a.elements)
		a.summaries, a.elements = a.summaries[:0], a.elements[:0]
	}
}

// newSummaries returns n zero summaries.
func (a *Arena) newSummaries(n int) []Summary {
	if a == nil {
		return make([]Summary, n)
	}
	return a.summaries.take(n)
}

// newElements returns an empty slice for the first elements of a key.
func (a *Arena) newElements() []ElementState {
	if a == nil {
		return nil
	}
	return a.elements.take(firstElements)[:0]
}

// slab is an array whose first items are in use.
type slab[T any] []T

// maxSlab limits the items of a slab. A full slab is left to its users, and a new slab replaces it.
const maxSlab = 64

// take returns n zero items.
func (s *slab[T]) take(n int) []T {
	if cap(*s)-len(*s) < n {
		*s = make([]T, 0, max(n, min(2*cap(*s), maxSlab)))
	}
	from, to := len(*s), len(*s)+n
	*s = (*s)[:to]
	return (*s)[from:to:to]
}
