package object

import "testing"

func TestMergeCopiesSummariesOnce(t *testing.T) {
	const elements = 100
	stored := KeyRow{HasElements: true, Summaries: []Summary{{Kind: SubSetMember}}}
	var in, k KeyState
	for i := range elements {
		in.InsertElement(i, Member([]byte{byte(i)})).Row.Stamp = Stamp{HLC: HLC(i + 1), Node: 1, Inc: 1}
	}
	allocations := testing.AllocsPerRun(1, func() {
		k = KeyState{Row: stored, Secret: new(Secret)}
		if _, err := k.Merge(&in); err != nil {
			t.Fatal(err)
		}
	})
	if merged, before := k.Count(SubSetMember), stored.Summaries[0].Count; merged != elements || before != 0 {
		t.Errorf("the merged row counts %d elements, and a copy from before the merge %d", merged, before)
	}
	if allocations > 10 {
		t.Errorf("%d elements took %v allocations", elements, allocations)
	}
}
