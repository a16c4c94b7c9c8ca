package rows

import "github.com/rondokv/rondo/datatype/object"

// The memory of an element beside its sub and its value, in bytes.
const (
	loadedCost    = 200 // its object.ElementState, and the rest of its row
	evaluatedCost = 250 // its part of a reply or a mutation, and of the slices that grow meanwhile
	describedCost = 12  // an object.PageBits, which stands for a page with its sub and its value
)

// loadBudget is the budget of an operation, as its loads ask it. The zero loadBudget allows everything.
type loadBudget struct {
	*object.Budget
	runRows *int // how many more rows runs may load; nil: any number
}

// Err returns why the load has stopped: object.ErrMemory or ErrMany.
func (b loadBudget) Err() error {
	if b.runRows != nil && *b.runRows < 0 {
		return ErrMany
	}
	return b.Budget.Err()
}

// admitAll asks the budget for all elements of a key, before any is read. An evaluation is expected to copy their bytes once.
func (b loadBudget) admitAll(k *object.KeyState, now object.HLC) error {
	if b.Budget == nil {
		return nil
	}
	elements, bytes := countedSize(k, now)
	b.Expect(elements*evaluatedCost + bytes)
	b.Take(elements*loadedCost + bytes)
	return b.Err()
}

// admitBulk is admitAll for elements that stay encoded.
func (b loadBudget) admitBulk(elements, bytes int) error {
	bytes += elements * object.BulkOverhead
	b.Expect(bytes)
	b.Take(bytes)
	return b.Err()
}

// countedSize returns how many elements of a key are alive, and the length of their subs and values.
func countedSize(k *object.KeyState, now object.HLC) (elements, bytes int) {
	k.Look(now)
	for i := range k.Row.Summaries {
		s, _ := k.Counted(k.Row.Summaries[i].Kind)
		elements, bytes = elements+int(s.Count), bytes+int(max(s.Bytes, 0))
	}
	return elements, bytes
}

// admit asks the budget for an element of a run, which admitAll has not announced. It reports whether the load may go on.
func (b loadBudget) admit(k *object.KeyState, sub []byte, e *object.ElementRow) bool {
	if b.runRows != nil && k.Clear.Before(e.Stamp) && !e.Forgotten(k.Clear, k.Forgotten) { // the asker may have purged the other rows
		if *b.runRows--; *b.runRows < 0 {
			return false
		}
	}
	b.Expect(evaluatedCost + len(sub) + e.EncodedLen())
	return b.take(sub, e)
}

// take asks the budget for an element as it is loaded. admitAll does not suffice: it knows nothing of deleted elements, or of the
// operations that load at the same time.
func (b loadBudget) take(sub []byte, e *object.ElementRow) bool {
	return b.Take(loadedCost + len(sub) + e.EncodedLen())
}
