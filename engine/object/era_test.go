package object

import "testing"

func stampIn(era Era, ms int64) Stamp { return Stamp{HLC: era.At(ms), Node: 1, Inc: 1} }

func applyIn(k *KeyState, era Era, ms int64, c Change) {
	k.Look(era.At(ms))
	k.Apply(&c, stampIn(era, ms))
}

func setField(name string, until int64) Change {
	return Change{SetElement: true, Sub: Field([]byte(name)), Bytes: []byte("1"), SetExpiry: until != 0, ExpireAt: until}
}

func TestExpiryCoversLaterEras(t *testing.T) {
	expire := Change{SetExpiry: true, ExpireAt: 5000}
	for name, changes := range map[string][3]Change{
		"counter": {{Add: true, Int: 1}, expire, {Add: true, Int: 1}},
		"hash":    {setField("a", 0), expire, setField("b", 0)},
		"field":   {setField("a", 0), setField("a", 5000), {Sub: Field([]byte("a")), Add: true, Int: 1}},
	} {
		var k KeyState
		applyIn(&k, 0, 4000, changes[0])
		applyIn(&k, 0, 4001, changes[1])
		applyIn(&k, 1, 1000, changes[2])
		applyIn(&k, LastEra, 500, changes[2])
		for ms, want := range map[int64]bool{5000: true, 5001: false} {
			if k.Look(LastEra.At(ms)); k.Exists() != want {
				t.Errorf("%s at %d: exists = %v", name, ms, !want)
			}
		}
	}
}

func TestNewEraKeepsWritesAfterAnExpiry(t *testing.T) {
	var k KeyState
	applyIn(&k, 0, 1000, Change{Add: true, Int: 1, SetExpiry: true, ExpireAt: 2000})
	applyIn(&k, 0, 2500, Change{Add: true, Int: 10})
	applyIn(&k, 1, 3000, Change{Add: true, Int: 100})
	if got, _ := k.Text(); got.Int != 110 || k.ExpireAt() != 0 {
		t.Errorf("the counter is %d until %d, want 110 without an expiry", got.Int, k.ExpireAt())
	}
}

func TestOutlivedExpiryStaysPassed(t *testing.T) {
	add, addToField := Change{Add: true, Int: 1}, Change{Sub: Field([]byte("a")), Add: true, Int: 1}
	expire := Change{SetExpiry: true, ExpireAt: 5000}
	for name, changes := range map[string][3]Change{
		"counter": {add, expire, add},
		"hash":    {setField("a", 0), expire, setField("b", 0)},
		"field":   {setField("a", 0), setField("a", 5000), addToField},
	} {
		k := KeyState{Secret: &Secret{}}
		applyIn(&k, 0, 1000, changes[0])
		applyIn(&k, 0, 1001, changes[1])
		applyIn(&k, 0, 9000, changes[2])
		applyIn(&k, 1, 2000, changes[2])
		applyIn(&k, 1, 2001, changes[2])
		if k.Look(Era(1).At(6000)); !k.Exists() || k.Stale() {
			t.Errorf("%s: the old expiry has ended the new contents", name)
		}
	}
}

func TestWindowsAscendAcrossEras(t *testing.T) {
	const now = 1_700_000_000_000
	for _, bits := range []uint8{4, 15, 17} {
		for era := range LastEra {
			if windowOf(stampIn(era, now), bits) >= windowOf(stampIn(era+1, now-1e6), bits) {
				t.Errorf("windows of %d bits go back after era %d", bits, era)
			}
		}
	}
	if got := windowOf(stampIn(0, now), 17); got != now>>17 {
		t.Errorf("the stored number of a window has changed to %d", got)
	}
}

func TestCarriedExpiryWinsOnlyOverItself(t *testing.T) {
	var original KeyState
	applyIn(&original, 0, 1000, Change{Add: true, Int: 1, SetExpiry: true, ExpireAt: 5000})
	carried, persisted := original, original
	applyIn(&persisted, 0, 1001, Change{SetExpiry: true})
	applyIn(&carried, 2, 2000, Change{Add: true, Int: 1})

	var sent KeyRow
	row := carried.Row.AppendRow(nil)
	if err := sent.DecodeRow(row); err != nil || len(row) != carried.Row.EncodedLen() {
		t.Fatalf("%d bytes, want %d: %v", len(row), carried.Row.EncodedLen(), err)
	}
	for into, want := range map[*KeyRow]Expiry{&original.Row: carried.Row.Expiry, &persisted.Row: persisted.Row.Expiry} {
		if _, err := into.Merge(&sent); err != nil || into.Expiry != want {
			t.Errorf("merged to %+v, want %+v: %v", into.Expiry, want, err)
		}
	}
}

func TestFieldsAreCountedAgainWhenTheTimeGoesBack(t *testing.T) {
	k := KeyState{Secret: &Secret{}}
	applyIn(&k, 0, 1000, setField("a", 5000))
	applyIn(&k, 0, 1001, setField("b", 0))
	for _, step := range []struct {
		now  HLC
		want int
	}{{Era(0).At(9000), 1}, {Era(1).At(2000), 2}, {Era(1).At(6000), 1}, {Era(2).At(500), 2}} {
		if k.Look(step.now); k.Uncounted() || k.Stale() {
			k.Recount(func(func([]byte, *ElementRow) bool) {})
		}
		if got := k.Count(SubHashField); got != step.want || k.Uncounted() {
			t.Errorf("at %d: %d fields, want %d; uncounted: %v", step.now.UnixMilli(), got, step.want, k.Uncounted())
		}
	}
}

// A participant of a transaction counts the fields in its era, and the coordinator evaluates in the next.
func TestCountMatchesTheFieldsOfALaterEra(t *testing.T) {
	k := KeyState{Secret: &Secret{}, AllElements: true}
	applyIn(&k, 0, 1000, setField("a", 5000))
	applyIn(&k, 0, 1001, setField("b", 0))
	k.Look(Era(0).At(9000))
	k.Recount(func(func([]byte, *ElementRow) bool) {})
	if k.Look(Era(1).At(2000)); k.Count(SubHashField) != 2 {
		t.Errorf("%d fields are counted, but 2 show", k.Count(SubHashField))
	}
}

func TestRecountKeepsAnOutlivedExpiryPassed(t *testing.T) {
	k := KeyState{Secret: &Secret{}}
	applyIn(&k, 0, 1000, setField("old", 0))
	applyIn(&k, 0, 1001, Change{SetExpiry: true, ExpireAt: 2000})
	applyIn(&k, 0, 3000, setField("new", 0))
	k.Look(Era(1).At(1500))
	k.Recount(func(func([]byte, *ElementRow) bool) {})
	if k.Look(Era(1).At(1500)); k.Count(SubHashField) != 1 || k.ExpireAt() != 0 || k.Uncounted() {
		t.Errorf("%d fields until %d, want only the new field, without an expiry", k.Count(SubHashField), k.ExpireAt())
	}
}
