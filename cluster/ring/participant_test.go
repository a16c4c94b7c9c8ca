package ring

import (
	"errors"
	"slices"
	"testing"
)

func TestSetFallbacks(t *testing.T) {
	d := founded(t, nodes(1, 12, 0), 3, 256)
	for rule, want := range map[FallbackRule]error{AllFallbacks: ErrNothing, "some": ErrChange, "": ErrChange} {
		if _, err := d.Propose([]Change{{Kind: SetFallbacks, Fallbacks: rule}}, PlanOptions{}); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", rule, err, want)
		}
	}
	for _, rule := range []FallbackRule{NearestFallbacks, AllFallbacks} {
		b, err := propose(t, d, PlanOptions{}, Change{Kind: SetFallbacks, Fallbacks: rule}).Next.Encode()
		if err == nil {
			d, err = DecodeDocument(b)
		}
		if err != nil {
			t.Fatal(err)
		}
		r, want := ringOf(t, d), map[FallbackRule]int{NearestFallbacks: 6, AllFallbacks: 12}[rule]
		if got := len(r.Participants(5)); got != want || r.Since(5) != d.Epoch || d.Stage != Stable {
			t.Errorf("%s: %d participants since epoch %d of %d, %v", rule, got, r.Since(5), d.Epoch, d.Stage)
		}
		other := *d
		other.Nearest = !d.Nearest
		if other.Hash() == d.Hash() {
			t.Error("the hash does not cover the rule")
		}
	}
}

// A partition that does not move is fenced exactly when its participants change.
func TestParticipantsChangeWithSince(t *testing.T) {
	for _, size := range []int{4, 6, 7, 12, 40} {
		d := founded(t, nodes(1, size, 0), 3, 128)
		d.Nearest = true
		for _, changes := range [][]Change{joins(nodes(100, 1, 0)...), leaves(2, 2)} {
			next := propose(t, d, PlanOptions{}, changes...).Next
			moving := next.Moving
			for ; next != nil; next, _ = Next(d, done(d)) {
				before, after := ringOf(t, d), ringOf(t, next)
				for p := range Partition(after.Partitions()) {
					was, is := slices.Sorted(slices.Values(before.Participants(p))), slices.Sorted(slices.Values(after.Participants(p)))
					changed, fenced := !slices.Equal(was, is), after.Since(p) == next.Epoch
					if changed && !fenced || fenced && !changed && !slices.Contains(moving, p) {
						t.Fatalf("%d nodes, %v, partition %d: from %v to %v, fenced: %t", size, next.Stage, p, was, is, fenced)
					}
				}
				d = next
			}
		}
	}
}
