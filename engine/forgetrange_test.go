package engine

import (
	"testing"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/rowcache"
)

// A visit of the whole row cache stops a large node. The test plants a row in each range: it survives only if the cache is not visited.
func TestRangesWithoutCachedRowsSkipTheCache(t *testing.T) {
	row := func(name string, sub ...byte) []byte {
		return object.AppendRowKey(nil, object.Secret{}, 7, object.KeyRef{Name: []byte(name)}, sub)
	}
	journal, index := object.SideSpan(object.SpaceJournal, 7, 8), row("z", object.SubZSetScore)
	for _, c := range []struct {
		name    string
		lo, hi  []byte
		visited bool
	}{
		{"a slot's journal", journal.Lo, journal.Hi, false},
		{"all side rows", []byte{object.SpaceExpiry}, []byte{object.SpaceJournal + 1}, false},
		{"an index by score", index, row("z", object.SubZSetScore+1), false},
		{"from the journal into the hints", journal.Lo, []byte{object.SpaceHint, 1}, true},
		{"from an index into the next slot", index, object.AppendSlotKey(nil, 9), true},
		{"the fields of a hash", row("h", object.SubHashField), row("h", object.SubHashField+1), true},
		{"a slot", object.AppendSlotKey(nil, 7), object.AppendSlotKey(nil, 8), true},
	} {
		cache := rowcache.New(1<<20, object.KeyRowLen)
		cache.Put(c.lo, []byte("planted"))
		forgetRange(cache, c.lo, c.hi)
		_, survived := cache.Get(nil, c.lo)
		if survived == c.visited {
			t.Errorf("%s: the planted row survived: %t", c.name, survived)
		}
		cache.Close()
	}
}
