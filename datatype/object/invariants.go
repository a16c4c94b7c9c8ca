package object

import "github.com/rondokv/rondo/internal/invariants"

// assertCovers checks that a merged row has lost nothing of one of its two inputs, unless its tombstone covers that.
func (r *KeyRow) assertCovers(in *KeyRow) {
	invariants.Assert(!r.Tombstone.Before(in.Tombstone), "object: a merge has lowered a tombstone")
	invariants.Assert(!r.Expiry.Stamp.Before(in.Expiry.Stamp), "object: a merge has kept the older expiry")
	invariants.Assert(!MaxOf(r.Value.Stamp, r.Tombstone).Before(in.Value.Stamp), "object: a merge has kept the older value")
	invariants.Assert(r.Value.Stamp.IsZero() || r.Tombstone.Before(r.Value.Stamp), "object: a merge has kept a value under its tombstone")
	for _, t := range in.Totals {
		i, ok := findTotal(r.Totals, t.Name)
		invariants.Assert(!ok || r.Totals[i].N >= t.N, "object: a merge has lowered the increments of a total")
	}
	for _, s := range in.Seen {
		i, ok := findTotal(r.Seen, s.Name)
		invariants.Assert(ok && r.Seen[i].N >= s.N, "object: a merge has lost what a reset had seen")
	}
}

// assertLatest checks that a merged element is the later of its two inputs. An element with a Key is checked as a key row.
func (e *ElementRow) assertLatest(mine, in *ElementRow) {
	plain := e.Key == nil && mine.Key == nil && in.Key == nil
	invariants.Assert(!plain || e.Stamp == MaxOf(mine.Stamp, in.Stamp), "object: a merge has kept the older element")
}
