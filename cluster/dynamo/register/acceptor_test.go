package register

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Versions of any size are stored inline, in rows or both ways. They load again, leave no rows behind, and lock the keys of their open entries.
func TestVersionsOfAnySize(t *testing.T) {
	random, d, a := rand.New(rand.NewPCG(1, 2)), disk{}, NewAcceptor(16)
	var entries []*wire.Entry
	applied := map[*wire.Entry]bool{}
	for n := 1; n <= 400; n++ {
		if n%50 == 0 {
			a = d.load(t, 0)
			clear(applied)
		}
		entries = slices.DeleteFunc(slices.Clone(entries), func(*wire.Entry) bool { return random.IntN(2+n%100/2) == 0 })
		entries = append(entries, entryOf(n, strconv.Itoa(n%7), strings.Repeat("x", 1<<random.IntN(13))))
		_, c := a.Accept(accept(1, uint64(n), 0, entries...))
		d.store(c)
		if !slices.EqualFunc(d.load(t, 0).Entries(), entries, func(x, y *wire.Entry) bool { return bytes.Equal(x.Append(nil), y.Append(nil)) }) {
			t.Fatalf("version %d loads with other entries", n)
		}
		done := entries[random.IntN(len(entries))]
		a.Applied(done.Stamp)
		applied[done] = true
		want := slices.DeleteFunc(slices.Clone(entries), func(e *wire.Entry) bool { return applied[e] || e.Stamp.HLC%7 != 3 })
		if got := a.Locks(object.KeyRef{Name: []byte("3")}); len(got) != len(want) {
			t.Fatalf("version %d: %d entries lock the key, want %d", n, len(got), len(want))
		}
	}
	_, c := a.Accept(accept(2, 1, 0, entryOf(999, "k")))
	d.store(c)
	if len(d) != 1 {
		t.Errorf("one small entry takes %d rows", len(d))
	}
}

// Releases up to 0.3 gave every entry a row of its own, however small.
func TestSmallEntryInItsOwnRow(t *testing.T) {
	d, old, e := disk{}, NewAcceptor(16), entryOf(1, "k")
	old.Accept(accept(1, 1, 0, e))
	old.states[0].inline = 0
	d.store(Change{Writes: old.Rows()})
	a := d.load(t, 0)
	if len(d) != 2 || len(a.Locks(e.Keys[0])) != 1 {
		t.Fatalf("%d rows load as the entries %v", len(d), a.Entries())
	}
	_, c := a.Accept(accept(1, 2, 0, entryOf(2, "k")))
	d.store(c)
	if len(d) != 1 {
		t.Errorf("%d rows are left after the entry was dropped", len(d))
	}
}

func TestBufferKeepsRowsUntilReset(t *testing.T) {
	var b Buffer
	a := NewAcceptor(16)
	vote := func(n int, key string) []byte {
		_, c := a.AcceptIn(&b, accept(1, uint64(n), 0, entryOf(n, key)))
		return c.Writes[0].Row
	}
	large := vote(1, strings.Repeat("k", 500))
	b.Reset(maxInlineBytes)
	row := vote(2, "k")
	if &row[0] != &large[0] {
		t.Error("the memory is not used again after Reset")
	}
	want := bytes.Clone(row)
	for n := 3; n < 20; n++ {
		vote(n, "other")
	}
	if !bytes.Equal(row, want) {
		t.Error("a later vote has overwritten a row")
	}
}

// Under a ballot that is already promised, a vote is synced only if a new entry needs that.
func TestEntryDecidesWhetherAVoteIsSynced(t *testing.T) {
	for _, need := range []struct{ linear, sync bool }{{}, {linear: true}, {sync: true}} {
		a, e := NewAcceptor(16), entryOf(2, "k")
		a.Accept(accept(1, 1, 0, entryOf(1, "k")))
		e.Linear, e.Sync = need.linear, need.sync
		if _, c := a.Accept(accept(1, 2, 0, e)); c.Sync != (need.linear || need.sync) {
			t.Errorf("an entry with %+v: the vote is synced: %t", need, c.Sync)
		}
	}
}
