package object

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/test/testseed"
)

func TestSortElements(t *testing.T) {
	for seed := range testseed.Range(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		es := make([]ElementState, r.IntN(60))
		var want []string
		for i := range es {
			es[i] = ElementState{Sub: []byte{byte(r.IntN(256)), byte(i)}}
			es[i].Row.Value = es[i].Sub
			want = append(want, string(es[i].Sub))
		}
		slices.Sort(want)
		for round := range 2 { // then they are sorted already
			SortElements(es, BySub)
			for i := range es {
				if string(es[i].Sub) != want[i] || string(es[i].Row.Value) != want[i] {
					t.Fatalf("seed %d, round %d: %x with %x at place %d, want %x", seed, round, es[i].Sub, es[i].Row.Value, i, want[i])
				}
			}
		}
	}
}
