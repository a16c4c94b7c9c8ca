package object

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// overwritten returns the state of a key after a SET. If unread is set, the SET goes through a deferred row.
func overwritten(t *rapid.T, former *KeyState, s Stamp, unread bool) KeyState {
	k := copyState(former)
	if unread {
		k = KeyState{Database: former.Database, AllElements: true, Unread: true}
	}
	var mu Mutation
	mu.Set(0, []byte("100"), 0)
	k.Look(s.HLC)
	for i := range mu.Changes {
		k.Apply(&mu.Changes[i], s)
	}
	if !unread {
		return k
	}
	d := Deferral{Row: k.Row.AppendRow(nil), Former: former.Row.AppendRow(nil)}
	if !IsOverwrite(d.Row) {
		t.Fatalf("the row of a SET cannot be deferred: %+v", k.Row)
	}
	row, err := d.Resolve(nil)
	if err != nil {
		t.Fatal(err)
	}
	resolved := KeyState{Database: former.Database, AllElements: true}
	if err := resolved.Row.DecodeRow(row); err != nil {
		t.Fatal(err)
	}
	return resolved
}

// A writer whose row has no totals may leave it unread. Whatever the other replicas count meanwhile, and in whichever order the rows merge,
// the key then shows the same as after a read.
func TestUnreadOverwriteEqualsReadOverwrite(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		w.run(20, true, func(r *replica) {
			mu := w.anyChanges(r, false)
			w.do(r, &mu)
		})
		writer, other := w.rs[0], w.rs[1]
		if len(writer.k.Row.Totals) > 0 {
			var del Mutation
			del.Delete(0)
			w.do(writer, &del)
		}
		var add Mutation
		add.Add(0, 5)
		writer.last = max(writer.last, w.do(other, &add).stamp.HLC)
		before := sentState(t, &other.k)

		s := w.stamp(writer)
		other.last = max(other.last, s.HLC)
		last := w.do(other, &add).stamp
		after := sentState(t, &other.k)
		var shown []string
		for _, unread := range []bool{false, true} {
			for _, order := range [][]*KeyState{{&before, &after}, {&after, &before}} {
				k := overwritten(t, &writer.k, s, unread)
				for _, in := range order {
					if _, err := k.Merge(new(copyState(in))); err != nil {
						t.Fatal(err)
					}
				}
				shown = append(shown, visible(&k, last.HLC))
			}
		}
		if len(slices.Compact(slices.Clone(shown))) > 1 {
			t.Fatalf("the key shows %s after a read, and %s without a read", shown[:2], shown[2:])
		}
	})
}

func TestOwnCounterDoesNotGrowByUnreadOverwrites(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		writer := w.rs[0]
		var add Mutation
		add.Add(0, 5)
		w.do(writer, &add)
		if k := overwritten(t, &writer.k, w.stamp(writer), true); len(k.Row.Seen) > 0 {
			t.Fatalf("the overwrite keeps %v", k.Row.Seen)
		}
	})
}
