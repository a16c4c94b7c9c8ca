package stream

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// AfterMissing returns the stamp of the latest entry in a view whose writer's previous entry is missing from the ranges that were read;
// 0 if there is none. Entries up to the watermark do not count, since every replica has what was written before them.
func AfterMissing(k *object.KeyState) (latest object.HLC) {
	var before ID
	var state *State
	for i := range k.Elements {
		row := &k.Elements[i]
		if row.Sub[0] != object.SubStreamEntry || !k.Shows(&row.Row) {
			continue
		}
		e := EntryOf(row.Sub, row.Row.Value)
		adjacent := e.prev == before
		before = e.ID
		if adjacent || row.Row.Stamp.HLC <= k.Forgotten || !lacks(k, EntrySub(e.prev)) {
			continue
		}
		if state == nil {
			state = new(StateOf(k.InRun(StateRows())))
		}
		if state.Floor.Before(e.prev) {
			latest = max(latest, row.Row.Stamp.HLC)
		}
	}
	return latest
}

// lacks reports whether a view has no row for an entry, although it has read the entry's place.
func lacks(k *object.KeyState, sub []byte) bool {
	if _, found := k.FindElement(sub); found {
		return false
	}
	return k.AllElements || slices.ContainsFunc(k.Runs, func(r object.Run) bool { return !r.OfAll() && r.Holds(sub) })
}
