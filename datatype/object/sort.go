package object

import (
	"bytes"
	"slices"
)

// SortElements sorts elements. They are large, so their places are sorted first, and each element is moved once.
func SortElements(es []ElementState, order func(a, b *ElementState) int) {
	sorted := true
	for i := 1; i < len(es) && sorted; i++ {
		sorted = order(&es[i-1], &es[i]) <= 0
	}
	if sorted { // as they come from a scan
		return
	}
	from := make([]int32, len(es)) // for each place which element belongs there
	for i := range from {
		from[i] = int32(i)
	}
	slices.SortFunc(from, func(a, b int32) int { return order(&es[a], &es[b]) })
	for i := range from {
		if from[i] == int32(i) {
			continue
		}
		first, at := es[i], i
		for from[at] != int32(i) {
			next := int(from[at])
			es[at], from[at] = es[next], int32(at)
			at = next
		}
		es[at], from[at] = first, int32(at)
	}
}

// BySub is the order of a view.
func BySub(a, b *ElementState) int { return bytes.Compare(a.Sub, b.Sub) }
