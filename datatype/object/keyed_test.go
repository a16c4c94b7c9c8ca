package object

import (
	"bytes"
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

// inElement returns what a change of a key is for one of its elements.
func inElement(c Change, sub []byte) Change {
	switch {
	case c.Clear == ClearAll:
		return Change{DropElement: true, Sub: sub}
	case c.SetValue:
		v := Text{IsInt: c.Kind == ValueBase, Int: c.Int, Bytes: c.Bytes}.Slice()
		return Change{SetElement: true, Sub: sub, Bytes: v, SetExpiry: c.ExpireAt != 0, ExpireAt: c.ExpireAt, KeepTTL: !c.SetExpiry}
	}
	c.Sub = sub
	return c
}

// An element does what a key does, on replicas that write on their own, exchange their rows in any order, and forget.
func TestElementIsAKey(t *testing.T) {
	counted, expired := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		keys := newWorld(t)
		elements := &world{t: t, now: keys.now}
		for _, r := range keys.rs {
			c := *r
			c.known = map[int]bool{}
			elements.rs = append(elements.rs, &c)
		}
		pick := func(name string) int { return rapid.IntRange(0, len(keys.rs)-1).Draw(t, name) }
		sub := subs[0]
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			keys.now += rapid.Int64Range(0, 6).Draw(t, "wait")
			elements.now = keys.now
			at, from := pick("at"), pick("from")
			a, b := keys.rs[at], elements.rs[at]
			switch what := rapid.IntRange(0, 12).Draw(t, "what"); {
			case what >= 9:
				if at != from {
					keys.exchange(a, keys.rs[from])
					elements.exchange(b, elements.rs[from])
				}
				continue
			case what == 8:
				keys.forget(a)
				elements.forget(b)
				continue
			default:
				var mu Mutation
				ttl := keys.now + a.skew + rapid.Int64Range(1, 12).Draw(t, "ttl")
				text := []byte(rapid.SampledFrom([]string{"7", "x", "-1"}).Draw(t, "text"))
				a.last = max(a.last, b.last, a.k.Latest().HLC, b.k.Latest().HLC)
				b.last = a.last
				a.k.Look(max(a.last+1, HLCOf(keys.now+a.skew)))
				switch what {
				case 0:
					mu.Set(0, text, 0)
				case 1:
					mu.Set(0, text, ttl)
				case 2:
					if a.k.ExpireAt() == 0 {
						continue // an element without TTL is written plain
					}
					mu.SetKeepTTL(0, text)
				case 3:
					mu.Delete(0)
				case 4:
					mu.Expire(0, ttl)
				case 5:
					mu.Expire(0, 0)
				default:
					mu.Add(0, rapid.Int64Range(-3, 3).Draw(t, "by"))
				}
				keys.do(a, &mu)
				own := Mutation{Changes: []Change{inElement(mu.Changes[0], sub)}}
				elements.do(b, &own)
			}
			for i := range keys.rs {
				a, b := &keys.rs[i].k, &elements.rs[i].k
				now := max(a.Latest().HLC, b.Latest().HLC, HLCOf(keys.now)) + 1
				a.Look(now)
				b.Look(now)
				text, ok := a.Text()
				value, found := b.Element(sub)
				if ok != found || string(text.Slice()) != string(value) || ok && a.ExpireAt() != b.ElementExpiry(sub) {
					t.Fatalf("replica %d: the key shows %v %q until %d, the element %v %q until %d\n%s", i+1, ok, text.Slice(), a.ExpireAt(),
						found, value, b.ElementExpiry(sub), keys)
				}
				if ok && len(a.Row.Totals) > 0 {
					counted++
				}
				if !ok && a.passed {
					expired++
				}
			}
		}
	})
	if counted < enough(100) || expired < enough(100) {
		t.Errorf("%d replicas counted and %d had expired: too few tell anything", counted, expired)
	}
}

// recounted is k with summaries made by a walk.
func recounted(k *KeyState) KeyState {
	walk := KeyState{Row: k.Row, Database: k.Database, Elements: k.Elements, Secret: &testSecret}
	walk.Look(k.now)
	walk.Recount(func(func([]byte, *ElementRow) bool) {})
	return walk
}

// recountedAt is recounted under the clear that is in force already.
func recountedAt(k *KeyState) KeyState {
	walk := KeyState{Row: k.Row, Database: k.Database, Elements: k.Elements, Secret: &testSecret, Clear: k.Clear, now: k.now}
	walk.Recount(func(func([]byte, *ElementRow) bool) {})
	return walk
}

// A summary that knows an answer gives that of a walk, with elements that count and expire among the others.
func TestSummaryOfKeyedElements(t *testing.T) {
	known, expiring := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		for _, r := range w.rs {
			r.k.Secret = &testSecret
		}
		check := func(r *replica) {
			r.k.Look(max(r.last, r.k.Latest().HLC, HLCOf(w.now+r.skew)))
			if !r.k.Row.HasElements {
				return
			}
			if r.k.Uncounted() || r.k.Stale() && rapid.Bool().Draw(t, "count") {
				r.k.Row.Summaries = recounted(&r.k).Row.Summaries
				return
			}
			known++
			walk := recounted(&r.k)
			if r.k.Stale() { // it is of the time when the first of them expired
				then := copyState(&r.k)
				then.now = r.k.Row.Summaries[0].at(r.k.now)
				walk = recountedAt(&then)
			}
			for i := range r.k.Row.Summaries {
				s := r.k.Row.Summaries[i].shown(r.k.Clear)
				if s.Expires != 0 {
					expiring++
				}
				if found := walk.Row.Summaries[0]; s.Count != found.Count || s.Digest != found.Digest {
					t.Fatalf("%d elements, digest %x; a walk finds %d, %x\n%s", s.Count, s.Digest, found.Count, found.Digest, w)
				}
			}
			row := r.k.Row.AppendRow(nil)
			var again KeyRow
			if err := again.DecodeRow(row); err != nil || len(row) != r.k.Row.EncodedLen() || fmt.Sprint(again.Summaries) != fmt.Sprint(r.k.Row.Summaries) {
				t.Fatalf("stored as %x: %v", row, err)
			}
		}
		w.run(30, false, func(r *replica) {
			check(r)
			mu := w.anyChanges(r, false)
			w.do(r, &mu)
			for _, r := range w.rs {
				check(r)
			}
		})
	})
	if known < enough(1000) || expiring < enough(100) {
		t.Errorf("%d answers, %d with an expiry to come: too few tell anything", known, expiring)
	}
}

// What says no more than a plain element is stored as one.
func TestPlainAgain(t *testing.T) {
	f := subs[0]
	for name, c := range map[string]struct {
		do    func(*Mutation)
		plain bool
	}{
		"HSET over an expiry":   {func(m *Mutation) { m.SetElement(0, f, []byte("v")) }, true},
		"HDEL":                  {func(m *Mutation) { m.DropElement(0, f) }, true},
		"KEEPTTL":               {func(m *Mutation) { m.SetElementKeepTTL(0, f, []byte("v")) }, false},
		"HPERSIST":              {func(m *Mutation) { m.ExpireElement(0, f, 0) }, false},
		"HEXPIRE in the past":   {func(m *Mutation) { m.ExpireElement(0, f, 5) }, true},
		"HSETEX with no expiry": {func(m *Mutation) { m.SetElementUntil(0, f, []byte("1"), 0) }, true},
	} {
		var k KeyState
		apply(&k, 10, 1, func(m *Mutation) { m.SetElementUntil(0, f, []byte("5"), 100) })
		apply(&k, 20, 1, c.do)
		if row := &k.Elements[0].Row; (row.Key == nil) != c.plain {
			t.Errorf("%s: %+v", name, row)
		}
	}
	var k KeyState
	apply(&k, 10, 1, func(m *Mutation) { m.AddToElement(0, f, 5) })
	apply(&k, 20, 2, func(m *Mutation) { m.SetElement(0, f, []byte("7")) })
	if row := &k.Elements[0].Row; row.Key == nil {
		t.Fatal("a write over another node's increments forgets what it saw of them")
	}
	if row := k.Elements[0].Row.collect(Stamp{}, HLCOf(30)); row.Key != nil || string(row.Value) != "7" {
		t.Errorf("on a node that is alone: %+v", row)
	}
}

// HINCRBY 5 on B is seen by C, where the key is deleted. B, unaware, goes on: its total counts in whole, on every replica alike.
func TestIncrementUnawareOfADeletion(t *testing.T) {
	var b KeyState
	f := subs[0]
	apply(&b, 10, 2, func(m *Mutation) { m.AddToElement(0, f, 5) })
	c := sentState(t, &b)
	apply(&c, 20, 3, func(m *Mutation) { m.Delete(0) })
	apply(&b, 30, 2, func(m *Mutation) { m.AddToElement(0, f, 1) })
	x, y := sentState(t, &b), sentState(t, &c)
	if _, err := b.Merge(&y); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Merge(&x); err != nil {
		t.Fatal(err)
	}
	for name, k := range map[string]*KeyState{"B": &b, "C": &c} {
		k.Look(HLCOf(40))
		if v, _ := k.Element(f); string(v) != "6" {
			t.Errorf("%s shows %q", name, v)
		}
	}
}

// C removes what B's total from before a deletion shows. C stores of that what every other replica keeps, or they would never come level.
func TestRemovalIsStoredAsElsewhere(t *testing.T) {
	f := subs[0]
	var b KeyState
	apply(&b, 10, 2, func(m *Mutation) { m.AddToElement(0, f, 5) })
	c := sentState(t, &b)
	apply(&c, 20, 3, func(m *Mutation) { m.Delete(0) })
	apply(&b, 30, 2, func(m *Mutation) { m.AddToElement(0, f, 1) })
	x := sentState(t, &b)
	if _, err := c.Merge(&x); err != nil {
		t.Fatal(err)
	}
	apply(&c, 40, 3, func(m *Mutation) { m.DropElement(0, f) })
	here := c.Elements[0].Row
	there := here.Under(c.Row.Tombstone)
	if a, b := here.AppendCanonical(nil), there.AppendCanonical(nil); !bytes.Equal(a, b) {
		t.Errorf("stored %+v, elsewhere %+v", here.Key, there)
	}
}

// The order in which a deletion and the parts of an element arrive does not matter, though it decides which of them are dead on arrival.
func TestElementPartsInAnyOrder(t *testing.T) {
	f := subs[0]
	var b KeyState
	apply(&b, 10, 2, func(m *Mutation) { m.AddToElement(0, f, 5) })
	reset, other, deleted := sentState(t, &b), KeyState{}, KeyState{}
	apply(&reset, 20, 3, func(m *Mutation) { m.SetElement(0, f, []byte("7")) })
	apply(&other, 25, 4, func(m *Mutation) { m.AddToElement(0, f, 2) })
	apply(&deleted, 22, 5, func(m *Mutation) { m.Delete(0) })
	apply(&b, 30, 2, func(m *Mutation) { m.AddToElement(0, f, 1) })
	parts := []KeyState{b, reset, other, deleted}
	for i := range 24 {
		order, left := i, []int{0, 1, 2, 3}
		k := KeyState{Secret: &testSecret}
		said := ""
		for n := len(left); n > 0; n-- {
			at := order % n
			order /= n
			in := sentState(t, &parts[left[at]])
			said += fmt.Sprint(left[at])
			left = append(left[:at:at], left[at+1:]...)
			if _, err := k.Merge(&in); err != nil {
				t.Fatal(err)
			}
			k.Look(HLCOf(40))
			if walk := recounted(&k); !k.Uncounted() && len(k.Row.Summaries) > 0 && k.Row.Summaries[0].shown(k.Clear).Digest != walk.Row.Summaries[0].Digest {
				t.Errorf("after %s the summary is not what a walk finds", said)
			}
		}
		if v, _ := k.Element(f); string(v) != "8" {
			t.Errorf("in the order %s it shows %q", said, v)
		}
	}
}

// A clear among the parts of one element makes the summary unknown, whichever part is the oldest.
func TestSummaryKnowsTheOldestPart(t *testing.T) {
	f := subs[0]
	add := func(m *Mutation) { m.AddToElement(0, f, 5) }
	expire := func(m *Mutation) { m.ExpireElement(0, f, 1000) }
	for name, c := range map[string]struct{ old, later func(*Mutation) }{
		"total": {add, add}, "value": {func(m *Mutation) { m.SetElement(0, f, []byte("7")) }, expire}, "expiry": {expire, add},
	} {
		k := KeyState{Secret: &testSecret}
		var both, later, deleted KeyState
		apply(&both, 10, 1, c.old)
		apply(&later, 30, 2, c.later)
		if _, err := both.Merge(&later); err != nil {
			t.Fatal(err)
		}
		apply(&deleted, 20, 3, func(m *Mutation) { m.Delete(0) })
		for _, in := range []KeyState{both, deleted} {
			in = sentState(t, &in)
			if _, err := k.Merge(&in); err != nil {
				t.Fatal(err)
			}
		}
		if k.Look(HLCOf(40)); !k.Uncounted() {
			t.Errorf("%s: the summary does not notice", name)
		}
	}
}

// enough scales the least number of cases that a property test must reach. With -short, rapid runs a fifth of the checks with half of the steps.
func enough(cases int) int {
	if testing.Short() {
		return cases / 10
	}
	return cases
}
