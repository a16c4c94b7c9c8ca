package object

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func siblingValues(k *KeyState) string {
	var values []string
	for _, v := range k.LiveSiblings() {
		values = append(values, string(v.Bytes))
	}
	slices.Sort(values)
	return strings.Join(values, " ")
}

func mergeAt(t *testing.T, ms int64, into, from *KeyState) {
	t.Helper()
	if _, err := into.Merge(from); err != nil {
		t.Fatal(err)
	}
	into.Look(HLCOf(ms))
}

// twoSiblings returns a key with the values 1 and 2 that expires at 500. The newest value is 2.
func twoSiblings(rule bool) *KeyState {
	k := &KeyState{KeepsSiblings: rule, Secret: &Secret{K0: 1, K1: 2}}
	apply(k, 10, 1, func(m *Mutation) { m.PutSibling(0, nil, true, []byte("1")) })
	apply(k, 20, 2, func(m *Mutation) { m.PutSibling(0, nil, true, []byte("2")); m.Expire(0, 500) })
	return k
}

func TestPlainWritesKeepUnseenSiblings(t *testing.T) {
	v := []byte("7")
	for name, c := range map[string]struct {
		write  func(*Mutation)
		want   string
		expiry int64
	}{
		"SET":              {func(m *Mutation) { m.Set(0, v, 0) }, "7 unseen", 0},
		"SET PXAT":         {func(m *Mutation) { m.Set(0, v, 900) }, "7 unseen", 900},
		"SET KEEPTTL":      {func(m *Mutation) { m.SetKeepTTL(0, v) }, "7 unseen", 500},
		"APPEND":           {func(m *Mutation) { m.Write(0, v) }, "7 unseen", 500},
		"DEL":              {func(m *Mutation) { m.Delete(0) }, "unseen", 0},
		"SET in the past":  {func(m *Mutation) { m.Set(0, v, 25) }, "unseen", 0},
		"EXPIRE, too late": {func(m *Mutation) { m.Expire(0, 25) }, "unseen", 0},
	} {
		t.Run(name, func(t *testing.T) {
			k, other := twoSiblings(true), KeyState{KeepsSiblings: true}
			apply(&other, 15, 3, func(m *Mutation) { m.Set(0, []byte("unseen"), 0) })
			apply(k, 30, 1, c.write)
			mergeAt(t, 40, k, &other)
			if got := siblingValues(k); got != c.want || k.ExpireAt() != c.expiry {
				t.Errorf("%q expires at %d, want %q at %d", got, k.ExpireAt(), c.want, c.expiry)
			}
		})
	}
}

func TestWritesWithoutTheRuleEndSiblings(t *testing.T) {
	for name, c := range map[string]struct {
		write func(*Mutation)
		want  string
	}{
		"SET":               {func(m *Mutation) { m.Set(0, []byte("x"), 0) }, "x"},
		"APPEND":            {func(m *Mutation) { m.Write(0, []byte("2x")) }, "2x"},
		"INCRBY":            {func(m *Mutation) { m.Add(0, 5) }, "7"},
		"DEL":               {func(m *Mutation) { m.Delete(0) }, ""},
		"HSET, mixed types": {func(m *Mutation) { m.DropValue(0) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			k, stale := twoSiblings(false), twoSiblings(false)
			if text, _ := k.Text(); !text.IsInt || text.Int != 2 {
				t.Fatalf("the newest sibling shows as %+v", text)
			}
			apply(k, 30, 1, c.write)
			mergeAt(t, 40, stale, k)
			if got := siblingValues(stale); got != c.want {
				t.Errorf("the values are %q, want %q", got, c.want)
			}
		})
	}
}

func TestSiblingsReplaceAHash(t *testing.T) {
	var sides [2]KeyState
	for i := range sides {
		k := &sides[i]
		k.KeepsSiblings, k.Secret = true, &Secret{K0: 1, K1: 2}
		apply(k, 10, 1, func(m *Mutation) { m.SetElement(0, Field([]byte("f")), []byte("v")) })
		apply(k, int64(20+i), NodeID(i+1), func(m *Mutation) { m.Set(0, fmt.Append(nil, "side", i), 0) })
	}
	k := &sides[0]
	if mergeAt(t, 30, k, &sides[1]); siblingValues(k) != "side0 side1" || k.Mixed() {
		t.Fatalf("the values are %q, mixed %v", siblingValues(k), k.Mixed())
	}
	apply(k, 40, 1, func(m *Mutation) { m.Delete(0) })
	apply(k, 50, 1, func(m *Mutation) { m.SetElement(0, Field([]byte("g")), []byte("v")) })
	if _, old := k.Element(Field([]byte("f"))); old || k.Type() != TypeHash {
		t.Fatalf("the key shows a %v; the old field shows: %v", k.Type(), old)
	}
	if apply(k, 60, 1, func(m *Mutation) { m.Delete(0) }); k.Exists() {
		t.Errorf("a %v shows after DEL", k.Type())
	}
}

// Eviction is a DEL, and the sweep ends an expiry that has passed. A context from before then covers no later value.
func TestRemovedSiblingsArePurged(t *testing.T) {
	for name, c := range map[string]struct {
		ms     int64
		remove func(*Mutation)
	}{
		"DEL":   {30, func(m *Mutation) { m.Delete(0) }},
		"sweep": {600, func(m *Mutation) { m.Expire(0, 0) }},
	} {
		t.Run(name, func(t *testing.T) {
			k := twoSiblings(true)
			old := k.Context()
			if s := apply(k, c.ms, 2, c.remove); !k.Row.Collect(Stamp{}, s.HLC) {
				t.Fatalf("the row stays: %+v", k.Row)
			}
			k = &KeyState{KeepsSiblings: true}
			apply(k, 700, 2, func(m *Mutation) { m.Set(0, []byte("new"), 0) })
			apply(k, 710, 2, func(m *Mutation) { m.PutSibling(0, old, true, []byte("late")) })
			if got := siblingValues(k); got != "late new" {
				t.Errorf("the values are %q", got)
			}
		})
	}
}

func TestPlainValueCountsTowardsTheSiblingLimit(t *testing.T) {
	var k KeyState
	apply(&k, 1, 1, func(m *Mutation) { m.Set(0, []byte("plain"), 0) })
	for i := range int64(MaxSiblings - 1) {
		apply(&k, 2+i, 1, func(m *Mutation) { m.PutSibling(0, nil, true, []byte("x")) })
	}
	if !k.TooManySiblings(nil, true) {
		t.Errorf("a value may be added to %d", len(k.LiveSiblings()))
	}
}

// A sibling from the other side of a split can be older than all that the key has.
func TestLateSiblingChangesTheVersion(t *testing.T) {
	for _, rules := range [][2]bool{{true, true}, {true, false}, {false, true}} {
		k, other := KeyState{KeepsSiblings: rules[0]}, KeyState{KeepsSiblings: rules[1]}
		apply(&k, 20, 1, func(m *Mutation) { m.Set(0, []byte("new"), 0) })
		apply(&other, 10, 2, func(m *Mutation) { m.Set(0, []byte("late"), 0) })
		watched, values := k.Version(), siblingValues(&k)
		mergeAt(t, 40, &k, &other)
		if now := siblingValues(&k); (now == values) != (k.Version() == watched) {
			t.Errorf("rules %v: %q became %q, and the version %v became %v", rules, values, now, watched, k.Version())
		}
	}
}
