package draft

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// An order counts, finds and walks as a sorted slice does, through splits and removals of leaves.
func TestOrderAgainstSortedSlice(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	key := func() string { return fmt.Sprintf("%04d", rnd.IntN(2000)) }
	var o order
	twin := map[string]state{}
	for round := range 200 {
		for range 300 {
			k, s, on := key(), state(1+rnd.IntN(2)), round < 100 && rnd.IntN(4) > 0
			if o.mark([]byte(k), 0, s, on); on {
				twin[k] |= s
			} else if twin[k] &^= s; twin[k] == 0 {
				delete(twin, k)
			}
		}
		from, to := key(), key()
		from, to = min(from, to), max(from, to)
		var want counts
		var living []string
		passed := 0
		for _, k := range slices.Sorted(maps.Keys(twin)) {
			if k < from && twin[k]&live != 0 {
				passed++
			}
			if k < from || k >= to {
				continue
			}
			if want[twin[k]]++; twin[k]&live != 0 {
				living = append(living, k)
			}
		}
		if got := o.between([]byte(from), []byte(to)); *got != want {
			t.Fatalf("round %d: counts %v, want %v", round, got, want)
		}
		if i := rnd.IntN(len(living) + 1); i < len(living) && string(o.nth(passed+i, alive).key) != living[i] {
			t.Fatalf("round %d: entry %d is %s, want %s", round, passed+i, o.nth(passed+i, alive).key, living[i])
		}
		for _, back := range []bool{false, true} {
			var got []string
			for e := range o.walk([]byte(from), []byte(to), back, live) {
				got = append(got, string(e.key))
			}
			if !slices.Equal(got, living) {
				t.Fatalf("round %d, backward %v: %v, want %v", round, back, got, living)
			}
			slices.Reverse(living)
		}
	}
}
