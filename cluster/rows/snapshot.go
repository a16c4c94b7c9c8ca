package rows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// SkipGaps returns a snapshot whose scans jump over the known gaps of a long collection. It first looks for gaps at both ends, where a queue
// and a capped list have their deleted elements. Closing the result closes stored, also after an error. REQUIRES: stored was taken in this step.
func (key Key) SkipGaps(stored object.Snapshot) (object.Snapshot, error) {
	k := key.state
	if k.Clear != object.MaxOf(k.Database, k.Row.Tombstone) { // a replica's rows may still undo the expiry, and bring elements back
		return stored, nil
	}
	for i := range k.Row.Summaries {
		kind := k.Row.Summaries[i].Kind
		if counted, _ := k.Counted(kind); counted.Count == 0 {
			continue
		}
		in := elementcache.Range{Owner: key.rowKey(nil), From: []byte{kind}, To: []byte{kind + 1}}
		for _, in.Back = range []bool{false, true} {
			_, err := key.scanLive(in, func(sub []byte, e *object.ElementRow) bool { return deleted(sub, e, k.Clear) })
			if err != nil {
				return stored, err
			}
		}
		if g := key.gapsOf(kind); g != nil && len(g.list) > 0 {
			skipped := make([]object.Span, len(g.list))
			for j, gap := range g.list {
				skipped[j] = object.Span{Lo: key.rowKey(gap.from), Hi: key.rowKey(gap.to)}
			}
			stored = &skipping{stored, skipped}
		}
	}
	return stored, nil
}

// skipping is a snapshot without some ranges.
type skipping struct {
	object.Snapshot
	skipped []object.Span // sorted and disjoint
}

func (s *skipping) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	more := true
	scanTo := func(end []byte) error {
		if bytes.Compare(lo, end) >= 0 {
			return nil
		}
		return s.Snapshot.Scan(lo, end, func(key, row []byte) bool {
			more = fn(key, row)
			return more
		})
	}
	for _, span := range s.skipped {
		if err := scanTo(object.MinKey(span.Lo, hi)); err != nil || !more {
			return err
		}
		lo = object.MaxKey(lo, span.Hi)
	}
	return scanTo(hi)
}

// Overlay returns a snapshot that shows the changed elements of a long collection in place of the stored ones. It does not depend on the store
// accepting them. Closing it closes stored.
func (key Key) Overlay(stored object.Snapshot) object.Snapshot {
	var changed []object.Write
	for i := range key.state.Elements {
		if e := &key.state.Elements[i]; e.Dirty() {
			changed = append(changed, object.Write{Key: key.rowKey(e.Sub), Row: e.Row.AppendRow(nil)})
		}
	}
	if changed == nil {
		return stored
	}
	return &overlay{stored, changed}
}

type overlay struct {
	object.Snapshot
	changed []object.Write // sorted
}

func (o *overlay) find(key []byte) (int, bool) {
	return slices.BinarySearchFunc(o.changed, key, func(w object.Write, key []byte) int { return bytes.Compare(w.Key, key) })
}

func (o *overlay) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	next, _ := o.find(lo)
	more := true
	changedBefore := func(end []byte) {
		for ; more && next < len(o.changed) && bytes.Compare(o.changed[next].Key, end) < 0; next++ {
			more = fn(o.changed[next].Key, o.changed[next].Row)
		}
	}
	err := o.Snapshot.Scan(lo, hi, func(key, row []byte) bool {
		changedBefore(key)
		if more && (next == len(o.changed) || !bytes.Equal(o.changed[next].Key, key)) {
			more = fn(key, row)
		}
		return more
	})
	if err == nil {
		changedBefore(hi)
	}
	return err
}
