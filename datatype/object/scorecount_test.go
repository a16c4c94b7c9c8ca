package object

import (
	"testing"
)

// What is added to a score on several nodes adds up, also to a fraction. ZADD ends what it saw.
func TestCountedScores(t *testing.T) {
	m := Ranked([]byte("m"))
	set := func(f float64) func(*Mutation) {
		return func(mu *Mutation) { mu.SetElement(0, m, AppendScore(nil, f)) }
	}
	add := func(n int64) func(*Mutation) { return func(mu *Mutation) { mu.AddToElement(0, m, n) } }
	for name, c := range map[string]struct {
		before, a, b func(*Mutation)
		want         float64
	}{
		"both add":                {set(10), add(5), add(-7), 8},
		"to a fraction":           {set(0.5), add(1), add(2), 3.5},
		"to a negative score":     {set(-12345678), add(1), add(2), -12345675},
		"to nothing":              {func(*Mutation) {}, add(3), add(4), 7},
		"one adds, then ZADD":     {set(10), add(5), set(1), 1},
		"ZADD, then one adds":     {set(10), set(1), add(5), 6},
		"one adds, then one ZREM": {set(10), add(5), func(mu *Mutation) { mu.DropElement(0, m) }, 0},
	} {
		a := KeyState{Secret: &testSecret}
		apply(&a, 10, 1, c.before)
		b := sentState(t, &a)
		apply(&a, 20, 1, c.a)
		apply(&b, 30, 2, c.b)
		in := sentState(t, &b)
		if _, err := a.Merge(&in); err != nil {
			t.Fatal(err)
		}
		a.Look(HLCOf(40))
		if value, _ := a.Element(m); Score(value) != c.want {
			t.Errorf("%s: %g, want %g", name, Score(value), c.want)
		}
	}
}

// A clear among the parts of a score changes it without a write of the member, and the walk over the elements that follows says that the index has
// to be made anew.
func TestClearedPartOfAScore(t *testing.T) {
	m := Ranked([]byte("m"))
	k := KeyState{Secret: &testSecret, AllElements: true}
	apply(&k, 10, 1, func(mu *Mutation) { mu.SetElement(0, m, AppendScore(nil, 100)) })
	deleted := sentState(t, &k)
	apply(&deleted, 20, 2, func(mu *Mutation) { mu.Delete(0) })
	apply(&k, 30, 1, func(mu *Mutation) { mu.AddToElement(0, m, 5) })
	k.StartIndex()
	k.Settle()
	if _, err := k.Merge(&deleted); err != nil {
		t.Fatal(err)
	}
	k.Look(HLCOf(40))
	if value, _ := k.Element(m); Score(value) != 5 || !k.Uncounted() || k.Reindex() {
		t.Fatalf("score %g, uncounted %v, to be indexed %v", Score(value), k.Uncounted(), k.Reindex())
	}
	if k.Recount(func(func([]byte, *ElementRow) bool) {}); !k.Reindex() {
		t.Error("nobody is told that the index is wrong")
	}
}

func TestScoreCounts(t *testing.T) {
	for _, c := range []struct {
		score, by float64
		counts    bool
	}{
		{0, 1, true}, {-5, 5, true}, {0.5, 1, false}, {1, 0.5, false}, {1<<53 - 2, 1, true}, {1<<53 - 1, 1, false}, {1e300, 1, false}, {1, 1e300, false},
	} {
		if ScoreCounts(c.score, c.by) != c.counts {
			t.Errorf("%g and %g", c.score, c.by)
		}
	}
}

// A clone of a row does not change with the memory that the row was read from.
func TestClone(t *testing.T) {
	f := subs[0]
	var k KeyState
	apply(&k, 10, 1, func(m *Mutation) { m.SetElementUntil(0, f, []byte("value"), 100) })
	row := k.Elements[0].Row.AppendRow(nil)
	var e ElementRow
	if err := e.DecodeRow(row); err != nil {
		t.Fatal(err)
	}
	c := e.Clone()
	clear(row)
	if value, _ := c.Shown(f[0], Stamp{}, HLCOf(20)); string(value) != "value" {
		t.Errorf("%q", value)
	}
}
