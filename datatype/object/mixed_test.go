package object

import "testing"

// On two sides of a split a key became a string and a hash. The later one shows. Once the string is dropped it does not return with the last
// field, on any replica.
func TestDroppedValueStaysAway(t *testing.T) {
	at := func(ms int64, node NodeID) Stamp { return Stamp{HLC: HLCOf(ms), Node: node, Inc: 1} }
	run := func(k *KeyState, s Stamp, fill func(m *Mutation)) {
		var m Mutation
		fill(&m)
		for i := range m.Changes {
			k.Look(s.HLC)
			k.Apply(&m.Changes[i], s)
		}
	}
	secret := &Secret{K0: 1, K1: 2}
	var str, hash KeyState
	str.Secret, hash.Secret = secret, secret
	run(&str, at(10, 1), func(m *Mutation) { m.Set(0, []byte("v"), 0) })
	run(&hash, at(20, 2), func(m *Mutation) { m.SetElement(0, Field([]byte("f")), []byte("v")) })
	before := str
	if _, err := hash.Merge(&str); err != nil {
		t.Fatal(err)
	}
	if got := hash.Type(); got != TypeHash || !hash.Mixed() {
		t.Fatalf("the key shows a %v", got)
	}
	run(&hash, at(30, 2), func(m *Mutation) { m.DropValue(0) })
	if hash.Mixed() || hash.Type() != TypeHash {
		t.Errorf("after the string was dropped: %v, mixed %v", hash.Type(), hash.Mixed())
	}
	run(&hash, at(40, 2), func(m *Mutation) { m.DropElement(0, Field([]byte("f"))) })
	if _, err := before.Merge(&hash); err != nil {
		t.Fatal(err)
	}
	for name, k := range map[string]*KeyState{"writer": &hash, "the string's side": &before} {
		if k.Look(HLCOf(50)); k.Exists() {
			t.Errorf("%s: a %v shows", name, k.Type())
		}
	}
}
