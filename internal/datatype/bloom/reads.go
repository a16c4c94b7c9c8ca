package bloom

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// reads is the read set of an operation on a filter. It only grows.
type reads struct {
	// refs are the named rows, sorted by sub, and then the run of the layers. The driver may hold the slice, so it is never changed in place.
	refs []object.ElementRef
	// lacking are the rows that this evaluation needs and refs lacks.
	lacking []object.ElementRef
	subs    []byte // the memory of the latest subs
}

// need notes that the evaluation reads or writes a row. It does not keep sub.
func (r *reads) need(sub []byte) {
	named := r.refs[:len(r.refs)-1]
	if _, ok := slices.BinarySearchFunc(named, 0, func(e object.ElementRef, _ int) int { return bytes.Compare(e.Sub, sub) }); ok {
		return
	}
	from := len(r.subs)
	r.subs = append(r.subs, sub...)
	r.lacking = append(r.lacking, object.ElementRef{Sub: slices.Clip(r.subs[from:])})
}

// extend moves the lacking rows into the read set, and returns them.
func (r *reads) extend() []object.ElementRef {
	more := r.lacking
	r.refs, r.lacking = slices.Concat(more, r.refs), nil
	slices.SortFunc(r.refs[:len(r.refs)-1], func(a, b object.ElementRef) int { return bytes.Compare(a.Sub, b.Sub) })
	return more
}
