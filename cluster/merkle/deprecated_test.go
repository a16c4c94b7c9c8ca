package merkle

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// The deprecated trees still work for the programs that use them, through the bytes of their messages.
func TestWalkFindsExactlyWhatDiffers(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		check := func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		}
		shape, err := NewShape(16, 1<<rapid.IntRange(5, 12).Draw(t, "leaf bits"))
		check(err)
		mine, theirs := shape.New(), shape.New()
		var want, found []Leaf
		for _, n := range rapid.SliceOfDistinct(rapid.IntRange(0, shape.Leaves()-1), rapid.ID).Draw(t, "leaves") {
			sum := Sum{Hash: uint64(n) + 1, Rows: 1}
			theirs.Set(Leaf(n), sum)
			if rapid.Bool().Draw(t, "differs") {
				sum.Hash++
				want = append(want, Leaf(n))
			}
			mine.Set(Leaf(n), sum)
		}
		w := Begin(shape, 1)
		for q, more := w.Next(mine); more; q, more = w.Next(mine) {
			received, err := DecodeQuestion(AppendQuestion(nil, &q))
			check(err)
			reply, err := theirs.Answer(&received)
			check(err)
			reply, err = DecodeReply(AppendReply(nil, &reply))
			check(err)
			check(w.Step(mine, &reply))
			for _, d := range w.Take() {
				found = append(found, d.Leaf)
			}
		}
		if slices.Sort(want); !slices.Equal(found, want) {
			t.Fatalf("found %v, want %v", found, want)
		}
	})
}
