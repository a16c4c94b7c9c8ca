package draft

import "github.com/rondokv/rondo/datatype/object"

// unfoldedCost is the memory of an element that has left its fill, in bytes: in the draft, in a command's view, and after Commit.
const unfoldedCost = 600

// Unfold turns the pieces of a pending fill that a command reads into pending writes of single elements. Call it before Show and
// ShowSample. It returns object.ErrMemory if the budget, which may be nil, refuses.
func (d *Key) Unfold(ref *object.ElementRef, budget *object.Budget) error {
	k := d.State()
	if k.Fill == nil {
		return nil
	}
	needed, rest := k.Fill.Split(ref)
	if needed == nil {
		return nil
	}
	n := needed.Size().Elements
	if !budget.Take(n * unfoldedCost) {
		return budget.Err()
	}
	d.grow(n)
	for piece := range needed.Pieces() {
		for i := range piece {
			d.addElement(&piece[i])
		}
	}
	k.Fill = rest
	return nil
}

// showEncoded serves object.ElementRef.Bulk if the draft has encoded elements. It shows the other elements, which replace them.
func (d *Key) showEncoded() bool {
	if object.Encoded(d.State()) == nil {
		return false
	}
	if d.collection != nil {
		d.shown = d.appendAll(d.shown)
	}
	return true
}
