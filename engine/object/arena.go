package object

// Arena is memory for the summaries and the first elements of the keys in a view, so that an operation on one element allocates none. What
// it gives out is valid until Reset. The nil Arena allocates.
type Arena struct {
	summaries []Summary
	elements  []ElementState // its length says whether a key has it
}

// Bounds of an Arena. Each change of an element takes a new summary, and a removal two.
const (
	arenaSummaries = 64
	arenaElements  = 2
)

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
	if cap(a.summaries)-len(a.summaries) < n {
		a.summaries = make([]Summary, 0, max(2*n, min(2*cap(a.summaries), arenaSummaries)))
	}
	from, to := len(a.summaries), len(a.summaries)+n
	a.summaries = a.summaries[:to]
	return a.summaries[from:to:to]
}

// newElements returns an empty slice, with room for the first who asks.
func (a *Arena) newElements() []ElementState {
	if a == nil || len(a.elements) > 0 {
		return nil
	}
	if a.elements == nil {
		a.elements = make([]ElementState, arenaElements)
	}
	a.elements = a.elements[:arenaElements]
	return a.elements[:0]
}
