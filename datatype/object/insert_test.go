package object

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/rondokv/rondo/test/testseed"
)

func randomChanges(r *rand.Rand, n int) []Change {
	var m Mutation
	for range n {
		sub := fmt.Appendf([]byte{SubHashField}, "%d", r.IntN(300))
		if r.IntN(4) == 0 {
			m.DropElement(0, sub)
		} else {
			m.SetElement(0, sub, []byte("v"))
		}
	}
	return m.Changes
}

// changedBy returns a key after two operations. With prepare, their elements are inserted in one pass.
func changedBy(seed uint64, node NodeID, prepare bool) *KeyState {
	r := rand.New(rand.NewPCG(seed, uint64(node)))
	v := View{Keys: []KeyState{{Secret: &Secret{K0: 1, K1: 2}}}}
	for op := range 2 {
		changes := randomChanges(r, r.IntN(200))
		if prepare {
			PrepareChanges(changes, func(key int) *KeyState { return &v.Keys[key] })
		}
		had := len(v.Keys[0].Elements)
		for i := range changes {
			v.Keys[0].Apply(&changes[i], Stamp{HLC: HLC(1000*(op+1) + i), Node: node, Inc: 1})
		}
		if prepare && len(changes) >= manyInserts && len(v.Keys[0].Elements) != had {
			panic("Apply inserted an element")
		}
	}
	return &v.Keys[0]
}

// Inserting elements in one pass gives the same key as inserting them one by one.
func TestInsertInOnePass(t *testing.T) {
	for seed := range testseed.Range(50) {
		got, want := changedBy(seed, 1, true), changedBy(seed, 1, false)
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: PrepareChanges changes the result", seed)
		}
		other := changedBy(seed, 2, false)
		if _, err := got.Merge(other); err != nil {
			t.Fatal(err)
		}
		for i := range other.Elements {
			if _, err := want.MergeElement(other.Elements[i].Sub, &other.Elements[i].Row); err != nil {
				t.Fatal(err)
			}
		}
		if !reflect.DeepEqual(got.Elements, want.Elements) || !reflect.DeepEqual(got.Row.Summaries, want.Row.Summaries) {
			t.Fatalf("seed %d: Merge differs from MergeElement", seed)
		}
	}
}
