package command_test

import (
	"slices"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// A primary that has missed removals counts too many elements, and would trim elements that must stay.
func TestTrimsCompareTheLength(t *testing.T) {
	p := newPartition(t, 1000)
	for _, line := range []string{"RPUSH list a b", "XADD whole 1 f v", "XADD thinned 1 f v", "XADD thinned 2 f v", "XDEL thinned 2"} {
		p.do(line)
	}
	for line, want := range map[string]bool{
		"LTRIM list 0 0":              true,
		"LTRIM list -1 -1":            true,
		"XTRIM whole MAXLEN 1":        true,
		"XADD thinned MAXLEN 2 * f v": true,
		"XADD whole MAXLEN 2 * f v":   false,
	} {
		op := p.parser.queue(words(line))[0]
		p.attempt(op, showing{})
		if got := slices.ContainsFunc(op.Reads().Elements, func(e object.ElementRef) bool { return e.Count }); got != want {
			t.Errorf("%s compares the length: %t, want %t", line, got, want)
		}
	}
}
