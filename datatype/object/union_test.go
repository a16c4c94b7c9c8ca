package object

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func unionStamp(n int) Stamp { return Stamp{HLC: HLCOf(int64(n)), Node: 1, Inc: 2} }

// unionHistory draws writes, removals and clears of one union element, each as a state, and the bits that running them in order leaves.
func unionHistory(t *rapid.T, sub []byte) (states []*KeyState, want []byte) {
	for i := range rapid.IntRange(1, 8).Draw(t, "writes") {
		k, s := &KeyState{Secret: &Secret{K0: 1}}, unionStamp(i+1)
		switch bits := rapid.ByteRange(0, 19).Draw(t, "bits"); bits {
		case 16:
			k.Database, want = s, nil
		case 17:
			k.Apply(&Change{Clear: ClearAll}, s)
			want = nil
		case 18:
			k.Apply(&Change{DropElement: true, Sub: sub}, s)
			want = nil
		default:
			k.Apply(&Change{SetElement: true, Sub: sub, Bytes: []byte{bits}}, s)
			want = []byte{append(want, 0)[0] | bits}
		}
		states = append(states, k)
	}
	return states, want
}

// mergedAnyhow merges states in a random grouping, and passes each result through the codec.
func mergedAnyhow(t *rapid.T, states []*KeyState) *KeyState {
	if len(states) == 1 {
		return states[0]
	}
	cut := rapid.IntRange(1, len(states)-1).Draw(t, "cut")
	k := &KeyState{Secret: states[0].Secret}
	for _, part := range [][]*KeyState{states[:cut], states[cut:]} {
		if lost, err := k.Merge(mergedAnyhow(t, part)); err != nil || lost != nil {
			t.Fatalf("merge: %v, lost %v", err, lost)
		}
	}
	for i := range k.Elements {
		e := &k.Elements[i].Row
		if err := e.DecodeRow(e.AppendRow(nil)); err != nil {
			t.Fatal(err)
		}
	}
	return k
}

func TestUnionElementsMergeInAnyOrder(t *testing.T) {
	sub := []byte{SubBloomBlock, 1}
	rapid.Check(t, func(t *rapid.T) {
		states, want := unionHistory(t, sub)
		a := mergedAnyhow(t, states)
		b := mergedAnyhow(t, rapid.Permutation(slices.Concat(states, states)).Draw(t, "order"))
		for _, k := range []*KeyState{a, b} {
			k.Look(HLCOf(100))
			if k.Uncounted() {
				k.Recount(func(func([]byte, *ElementRow) bool) {})
			}
			if got, _ := k.Element(sub); !bytes.Equal(got, want) || k.Count(sub[0]) != len(want) {
				t.Fatalf("%d elements show %x, want %x", k.Count(sub[0]), got, want)
			}
		}
		if a.Digest(*a.Secret) != b.Digest(*a.Secret) || a.Sum() != b.Sum() {
			t.Fatalf("the digests of %+v and %+v differ", a.Elements, b.Elements)
		}
	})
}

func TestAnOlderUnionVersionChangesEveryHash(t *testing.T) {
	sub, k := []byte{SubBloomBlock, 1}, &KeyState{Secret: &Secret{K0: 1}}
	k.Apply(&Change{SetElement: true, Sub: sub, Bytes: []byte{1}}, unionStamp(3))
	k.Settle()
	e := &k.Elements[0]
	digest, sum, canonical := k.Digest(*k.Secret), k.Sum(), e.Row.AppendCanonical(nil)
	if _, err := k.MergeElement(sub, &ElementRow{Stamp: unionStamp(1), Value: []byte{2}}); err != nil {
		t.Fatal(err)
	}
	if !e.Dirty() || digest == k.Digest(*k.Secret) || sum == k.Sum() || bytes.Equal(canonical, e.Row.AppendCanonical(nil)) {
		t.Error("the new bits went unnoticed")
	}
	if got, _ := e.Row.Shown(sub[0], EraID(0).lastStamp(2), HLCOf(4)); !bytes.Equal(got, []byte{1}) {
		t.Errorf("an expiry between the versions leaves %x", got)
	}
	k.Apply(&Change{SetElement: true, Sub: sub, Bytes: []byte{7}}, unionStamp(4))
	if e.Row.Key != nil {
		t.Error("a write with all bits has left several versions")
	}
}

func TestAKeyRowHoldsASummaryOfEveryKind(t *testing.T) {
	k := &KeyState{Secret: &Secret{K0: 1}}
	for kind := byte(1); kind <= SubBloomBlock; kind++ {
		k.Apply(&Change{SetElement: true, Sub: []byte{kind, 1}, Bytes: make([]byte, ScoreLen)}, unionStamp(int(kind)))
		var got KeyRow
		row := k.Row.AppendRow(nil)
		if err := got.DecodeRow(row); err != nil || len(row) != k.Row.EncodedLen() || !slices.Equal(got.Summaries, k.Row.Summaries) {
			t.Fatalf("%d summaries come back as %+v, %v", kind, got.Summaries, err)
		}
	}
}
