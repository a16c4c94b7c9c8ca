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
		applyIn(&k, FirstNarrowEra-1, 500, changes[2])
		for ms, want := range map[int64]bool{5000: true, 5001: false} {
			if k.Look(Era(FirstNarrowEra - 1).At(ms)); k.Exists() != want {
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

// allEras returns the eras of a cluster that always takes the next one.
func allEras() (eras []EraID) {
	for era, ok := EraID(0), true; ok; era, ok = era.Next(true) {
		eras = append(eras, era)
	}
	return eras
}

func TestEveryEraHoldsEveryTime(t *testing.T) {
	eras, last := allEras(), HLC(0)
	for i, era := range eras {
		if era.Left() != len(eras)-1-i {
			t.Fatalf("era %#x has %d successors, not %d", era, len(eras)-1-i, era.Left())
		}
		for _, ms := range []int64{FirstEraTime, 1_800_000_000_001, LastEraTime} {
			h := era.At(ms)
			end := h.EndOfMilli()
			if h <= last || end.EraID() != era || end.UnixMilli() != ms || end-h != h.PerMilli()-1 || ms < LastEraTime && h.Add(1) != end+1 {
				t.Fatalf("era %#x at %d: %v to %v, after %v", era, ms, Stamp{HLC: h}, Stamp{HLC: end}, Stamp{HLC: last})
			}
			last = end
		}
		if wide := era.Wide().At(FirstEraTime); era.Narrow() && (wide <= last || wide.Sub(last) <= 0 || wide.EraID() != era.Wide()) {
			t.Fatalf("era %#x is not below its wide era", era)
		}
	}
	if len(eras) <= 3653 {
		t.Errorf("%d eras do not last for ten years of daily corrections", len(eras))
	}
}

func TestReadingsOfFormat13KeepTheirMeaning(t *testing.T) {
	for era := range LastEra + 1 {
		stored := HLC(era)<<58 | FirstEraTime<<16 | 7
		if stored.EraID() != era.ID() || stored.UnixMilli() != FirstEraTime || era.At(FirstEraTime)+7 != stored {
			t.Errorf("era %d reads as %v", era, Stamp{HLC: stored})
		}
	}
}

func TestWindowsAscendAcrossEras(t *testing.T) {
	const now = 1_700_000_000_000
	for _, bits := range []uint8{4, 15, 17} {
		for _, era := range allEras() {
			later := []EraID{era.Wide()}
			if next, ok := era.Next(true); ok {
				later = append(later, next)
			}
			for _, next := range later {
				if next > era && (bits > 16 || next.Narrow()) && windowOf(Stamp{HLC: era.At(now)}, bits) >= windowOf(Stamp{HLC: next.At(now - 1e6)}, bits) {
					t.Fatalf("windows of %d bits go back from era %#x to %#x", bits, era, next)
				}
			}
		}
	}
	for _, era := range []Era{0, 40} {
		if got := windowOf(stampIn(era, now), 17); got != uint32(era)<<25|now>>17 {
			t.Errorf("the stored number of a window of era %d has changed to %d", era, got)
		}
	}
}

// A new member's time is 1970 until its first poll.
func TestNoWindowHasEndedAtFirst(t *testing.T) {
	if got := WindowEnd(HLCOf(1000), 17); got != 0 {
		t.Errorf("a window has ended at %v", Stamp{HLC: got})
	}
}

// Replicas may carry an expiry through different eras. The copy that covers the latest era must win.
func TestExpiryIsCarriedThroughNarrowEras(t *testing.T) {
	const now = 1_700_000_000_000
	add := func(k *KeyState, era EraID) {
		k.Look(era.At(now))
		k.Apply(&Change{Add: true, Int: 1}, Stamp{HLC: era.At(now), Node: 1, Inc: 1})
	}
	var stepwise KeyState
	applyIn(&stepwise, FirstNarrowEra-3, now, Change{Add: true, Int: 1, SetExpiry: true, ExpireAt: now + 5000})
	original := stepwise.Row.AppendRow(nil)
	for _, era := range allEras()[FirstNarrowEra-2:] {
		before := stepwise.Row.Expiry
		var direct, sent KeyState
		if err := direct.Row.DecodeRow(original); err != nil {
			t.Fatal(err)
		}
		add(&direct, era)
		add(&stepwise, era)
		row := stepwise.Row.AppendRow(nil)
		if err := sent.Row.DecodeRow(row); err != nil || len(row) != stepwise.Row.EncodedLen() {
			t.Fatalf("%d bytes, want %d: %v", len(row), stepwise.Row.EncodedLen(), err)
		}
		if got := sent.Row.Expiry; got != direct.Row.Expiry || !before.Stamp.Before(got.Stamp) {
			t.Fatalf("era %#x: %+v after %+v, and %+v in one step", era, got, before, direct.Row.Expiry)
		}
		for ms, want := range map[int64]bool{now + 5000: true, now + 5001: false} {
			if sent.Look(era.At(ms)); sent.Exists() != want {
				t.Fatalf("era %#x at %d: exists = %v", era, ms, !want)
			}
		}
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

func TestLateWriteOutlivesAnExpiry(t *testing.T) {
	none := func(func([]byte, *ElementRow) bool) {}
	k := KeyState{Secret: &Secret{}}
	applyIn(&k, 0, 1000, setField("a", 0))
	applyIn(&k, 0, 1001, Change{SetExpiry: true, ExpireAt: 5000})
	k.Look(Era(1).At(2000))
	if _, err := k.MergeElement(Field([]byte("b")), &ElementRow{Stamp: stampIn(0, 9000), Value: []byte("1")}); err != nil {
		t.Fatal(err)
	}
	for _, ms := range []int64{2000, 6000} {
		if k.Look(Era(1).At(ms)); k.Uncounted() {
			k.Recount(none)
		}
		if k.Count(SubHashField) != 1 || k.ExpireAt() != 0 {
			t.Errorf("at %d: %d fields until %d, want only the later field", ms, k.Count(SubHashField), k.ExpireAt())
		}
	}
}
