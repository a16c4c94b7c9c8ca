package object

import "testing"

// countingMembers returns a sorted set whose scores were incremented, which makes each member a key row. Its digest overflows the digester's room.
func countingMembers() *KeyState {
	at := Stamp{HLC: 5, Node: 2, Inc: 3}
	k := &KeyState{Scope: ScopeElements, Row: KeyRow{HasElements: true, Totals: []Total{{at, 1, 7, at}}}}
	for i := range 10 {
		at = at.Tick(1)
		row := elementOf(KeyRow{Totals: []Total{{at, 1, int64(i), at}}, Own: at})
		k.Elements = append(k.Elements, ElementState{Sub: []byte{SubZSetMember, byte(i)}, Row: row})
	}
	return k
}

// Nodes of different releases compare digests, and summaries store the hashes of elements.
func TestDigestsStayTheSame(t *testing.T) {
	k, secret := countingMembers(), Secret{K0: 1, K1: 2}
	e := &k.Elements[3]
	got := [2]uint64{k.Digest(secret), secret.hashElement(e.Sub, &e.Row, Stamp{})}
	if want := [2]uint64{0xebdad49857d9e3bc, 0x1c08d06e82e3a7db}; got != want {
		t.Errorf("got %#x, want %#x", got, want)
	}
}

func TestCountingMembersAreReadInPlace(t *testing.T) {
	k, secret := countingMembers(), Secret{K0: 1, K1: 2}
	e := &k.Elements[3]
	for name, c := range map[string]struct {
		run    func()
		allocs float64
	}{
		"digest": {run: func() { k.Digest(secret) }},
		"hash":   {run: func() { secret.hashElement(e.Sub, &e.Row, Stamp{}) }},
		"score":  {run: func() { e.Row.Shown(SubZSetMember, Stamp{}, 0) }, allocs: 1},
	} {
		if n := testing.AllocsPerRun(10, c.run); n > c.allocs {
			t.Errorf("%s: %v allocations", name, n)
		}
	}
}
