package object

import (
	"math"
	"slices"
	"testing"
)

// A key gains a sum for each window with a deletion, for as long as a member is down.
func TestDeadPastTheWrapOfItsCount(t *testing.T) {
	for _, windows := range []int{1, math.MaxUint16, math.MaxUint16 + 1, 3 * math.MaxUint16} {
		dead := make(Dead, windows)
		for i := range dead {
			dead[i] = DeadSum{Kind: SubListElement, Window: uint32(i), Digest: 1}
		}
		encoded := dead.append(nil)
		r := reader{b: encoded}
		if got := r.dead(); !slices.Equal(got, dead) || len(r.b) > 0 || len(encoded) != dead.encodedLen() {
			t.Errorf("%d windows in %d bytes come back as %d", windows, len(encoded), len(got))
		}
	}
}
