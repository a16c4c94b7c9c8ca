package multislot

import (
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

func TestDoubtsOfOneAttemptShareAGoroutine(t *testing.T) {
	var d doubts
	key := doubtKey{id: object.Stamp{HLC: 1}, prepared: true}
	a, b := &wire.Entry{Stamp: object.Stamp{HLC: 2}}, &wire.Entry{Stamp: object.Stamp{HLC: 3}}
	next := func(tried []*wire.Entry, want ...*wire.Entry) []*wire.Entry {
		t.Helper()
		got := d.next(key, tried)
		if !slices.Equal(got, want) {
			t.Fatalf("the next entries are %v, want %v", got, want)
		}
		return got
	}
	if !d.add(key, a, true) || d.add(key, a, true) {
		t.Fatal("only the first entry must start a goroutine")
	}
	tried := next(nil, a)
	if d.add(key, a, true) || d.add(key, b, true) {
		t.Fatal("a second goroutine was started")
	}
	next(next(tried, b))
	if !d.add(key, a, true) {
		t.Error("an entry that is reported again starts no goroutine")
	}
}

func TestDoubtsAreLimitedOnlyWhereTheyAreReportedAgain(t *testing.T) {
	var d doubts
	for i := range maxResolving + 1 {
		added := d.add(doubtKey{id: object.Stamp{HLC: object.HLC(i + 1)}}, new(wire.Entry), true)
		if added != (i < maxResolving) {
			t.Fatalf("group %d was added: %t", i, added)
		}
	}
	if !d.add(doubtKey{}, new(wire.Entry), false) {
		t.Error("a standalone node has dropped an entry")
	}
}
