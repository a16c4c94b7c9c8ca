package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
)

// dataKey returns the engine key of a key row in a slot.
func dataKey(slot, n int) []byte {
	return object.AppendRowKey(nil, object.Secret{K0: 1}, object.Slot(slot), object.KeyRef{Name: fmt.Appendf(nil, "key:%d", n)}, nil)
}

// scrubbedRows are so few and long that a block has some twenty: Pebble takes long over a row that it cannot read.
const scrubbedRows = 800

// scrubbed is a store with a table in which one byte was flipped, so many hundredths from its beginning; none where that is negative.
func scrubbed(t *testing.T, dir string, where int64) *Store {
	t.Helper()
	s := mustOpen(t, dir, small(Options{RowCacheBytes: -1}))
	ws := make([]object.Write, 0, scrubbedRows)
	for i := range scrubbedRows {
		ws = append(ws, object.Write{Key: dataKey(i/20, i), Row: enginetest.Row(strings.Repeat(fmt.Sprint(i), 400/len(fmt.Sprint(i))))})
	}
	mustApply(t, s, ws...)
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil { // Pebble may have the block in memory
		t.Fatal(err)
	}
	if name := dataTable(t, dir); where >= 0 {
		flip(t, name, size(t, name)*where/100)
	}
	return mustOpen(t, dir, small(Options{RowCacheBytes: -1}))
}

func scrub(t *testing.T, s *Store) []object.Span {
	t.Helper()
	var done, all int64
	var spans []object.Span
	err := s.Scrub(context.Background(), 0, false, func(d, a int64) { done, all = d, a }, func(s object.Span) { spans = append(spans, s) })
	if err != nil {
		t.Fatal(err)
	}
	if all == 0 || done != all {
		t.Errorf("the pass ended at %d of %d bytes", done, all)
	}
	return object.JoinSpans(spans)
}

// unreadable returns which rows cannot be read. All others must be there.
func unreadable(t *testing.T, s *Store, spans []object.Span) (n int) {
	t.Helper()
	for i := range scrubbedRows {
		key := dataKey(i/20, i)
		row, err := s.Get(nil, key)
		in := false
		for _, span := range spans {
			in = in || span.Has(key)
		}
		switch {
		case errors.Is(err, ErrQuarantined) && in:
			n++
		case err != nil:
			t.Fatalf("row %d: %v", i, err)
		case row == nil:
			t.Fatalf("row %d is absent", i)
		}
	}
	return n
}

// TestScrubFindsDamage: the span of a flipped byte has all rows that cannot be read, and few others.
func TestScrubFindsDamage(t *testing.T) {
	t.Parallel()
	for _, where := range []int64{0, 50, 10, 80}[:testseed.Size(4, 2)] {
		t.Run(fmt.Sprint(where), func(t *testing.T) {
			s := scrubbed(t, t.TempDir(), where)
			defer s.Close()
			spans := scrub(t, s)
			if len(spans) != 1 {
				t.Fatalf("%d spans", len(spans))
			}
			covered := 0
			for i := range scrubbedRows {
				if spans[0].Has(dataKey(i/20, i)) {
					covered++
				}
			}
			if n := unreadable(t, s, spans); n == 0 || covered > n+2 || covered > scrubbedRows/5 {
				t.Errorf("%d rows cannot be read, the span has %d", n, covered)
			}
		})
	}
}

// TestScrubSuspects: a read that meets a damaged block says so, and then only its table is looked at.
func TestScrubSuspects(t *testing.T) {
	t.Parallel()
	s := scrubbed(t, t.TempDir(), 50)
	defer s.Close()
	if n := unreadable(t, s, scrub(t, s)); n == 0 {
		t.Fatal("no row is damaged")
	}
	<-s.Suspect()
	for _, want := range []int{1, 0} {
		spans := 0
		err := s.Scrub(context.Background(), 0, true, func(_, _ int64) {}, func(object.Span) { spans++ })
		if err != nil || spans != want {
			t.Errorf("%d spans, %v, want %d", spans, err, want)
		}
	}
}

// TestScrubFindsNothing: whole tables are whole, and one that a compaction removes is no damage.
func TestScrubFindsNothing(t *testing.T) {
	t.Parallel()
	s := mustOpen(t, t.TempDir(), small(Options{}))
	defer s.Close()
	for i := range 5 {
		put(t, s, i, "whole")
		if err := s.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	if spans := scrub(t, s); len(spans) != 0 {
		t.Errorf("damage in %d places", len(spans))
	}
}

// TestLoseAndRegain cuts a damaged block out, crashes at once, and writes its rows anew.
func TestLoseAndRegain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := scrubbed(t, dir, 50)
	spans := scrub(t, s)
	if err := s.Lose(spans[0], nil); err != nil {
		t.Fatal(err)
	}
	if again := scrub(t, s); len(again) != 0 {
		t.Errorf("%d damaged spans are left", len(again))
	}
	if err := s.db.Compact(context.Background(), []byte{0}, []byte{0xff}, false); err != nil {
		t.Errorf("compact: %v", err)
	}
	found := killed(t, dir)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = mustOpen(t, found, small(Options{}))
	defer s.Close()
	lost := unreadable(t, s, spans)
	if lost == 0 {
		t.Fatal("no row was lost")
	}
	accepted := mustOpen(t, killed(t, found), small(Options{AcceptDataLoss: true}))
	if row, err := accepted.Get(nil, spans[0].Lo); row != nil || err != nil || !accepted.Recovery().LostRows || len(accepted.Lost()) > 0 {
		t.Errorf("with the loss accepted: %d bytes, %v, %+v", len(row), err, accepted.Recovery())
	}
	if err := accepted.Close(); err != nil {
		t.Fatal(err)
	}
	err := s.Scan(object.AppendSlotKey(nil, 0), object.AppendSlotKey(nil, 100), func(_, _ []byte) bool { return true })
	if !errors.Is(err, ErrQuarantined) {
		t.Errorf("a scan over lost rows: %v", err)
	}
	for i := range scrubbedRows {
		key := dataKey(i/20, i)
		if row, err := s.Left().Get(nil, key); err != nil || (row == nil) != spans[0].Has(key) {
			t.Fatalf("left of row %d: %d bytes, %v", i, len(row), err)
		}
		if spans[0].Has(key) {
			mustApply(t, s, object.Write{Key: key, Row: enginetest.Row("again")})
		}
	}
	if n := unreadable(t, s, spans); n != lost {
		t.Errorf("%d rows of %d are lost while they are written", n, lost)
	}
	c, err := s.Regain(spans[0])
	if err == nil {
		err = c.Wait()
	}
	if err != nil || len(s.Lost()) != 0 {
		t.Fatalf("regain: %v, %d spans are lost", err, len(s.Lost()))
	}
	if n := unreadable(t, s, nil); n != 0 {
		t.Errorf("%d rows are still lost", n)
	}
}

// TestDamagedFilter: rows can be read although the bloom filter of their table cannot.
func TestDamagedFilter(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := scrubbed(t, dir, -1)
	tables, err := s.tables.List()
	if err != nil {
		t.Fatal(err)
	}
	name := slices.MaxFunc(tables, func(a, b layout.Table) int { return cmp.Compare(a.Size, b.Size) }).Name
	file, err := s.opts.FS.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	readable, err := sstable.NewSimpleReadable(file)
	if err != nil {
		t.Fatal(err)
	}
	r, err := sstable.NewReader(t.Context(), readable, s.pebbleOptions().MakeReaderOptions())
	if err != nil {
		t.Fatal(err)
	}
	l, err := r.Layout()
	if err = errors.Join(err, r.Close()); err != nil || len(l.Filter) != 1 {
		t.Fatalf("%d filters, %v", len(l.Filter), err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	flip(t, name, int64(l.Filter[0].Offset)+10)
	s = mustOpen(t, dir, small(Options{RowCacheBytes: -1}))
	defer s.Close()
	unreadable(t, s, nil)
	if spans := scrub(t, s); len(spans) != 1 {
		t.Errorf("%d damaged spans", len(spans))
	}
}

// TestScrubLongRow: a damaged piece of a long row is damage of that row, and of no other.
func TestScrubLongRow(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := mustOpen(t, dir, small(Options{RowCacheBytes: -1}))
	rng := rand.NewChaCha8([32]byte{1}) // what does not compress fills the table
	for i := range 3 {
		long := make([]byte, 2*longRow)
		_, _ = rng.Read(long) // it never fails
		mustApply(t, s, object.Write{Key: dataKey(i, i), Row: enginetest.Row(string(long))})
	}
	if err := errors.Join(s.Flush(), s.db.Compact(context.Background(), []byte{0}, []byte{0xff}, false), s.Close()); err != nil {
		t.Fatal(err)
	}
	name := dataTable(t, dir)
	flip(t, name, size(t, name)/2)
	s = mustOpen(t, dir, small(Options{RowCacheBytes: -1}))
	defer s.Close()
	spans := scrub(t, s)
	if len(spans) != 1 || !spans[0].Has(dataKey(1, 1)) || spans[0].Has(dataKey(0, 0)) || spans[0].Has(dataKey(2, 2)) {
		t.Fatalf("damaged: %x", spans)
	}
	if err := s.Lose(spans[0], nil); err != nil {
		t.Fatal(err)
	}
	if again := scrub(t, s); len(again) != 0 {
		t.Errorf("still damaged: %x", again)
	}
	for i := range 3 {
		if row, err := s.Get(nil, dataKey(i, i)); (i == 1) != errors.Is(err, ErrQuarantined) || i != 1 && len(row) < 2*longRow {
			t.Errorf("row %d: %d bytes, %v", i, len(row), err)
		}
	}
}

// TestLoseHints: hints are found and lost as other rows are. Nobody has them again, so their span is regained empty.
func TestLoseHints(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir, small(Options{RowCacheBytes: -1}))
	var ws []object.Write
	for i := range scrubbedRows {
		key := append(object.AppendHintPrefix(nil, 7), dataKey(i/20, i)...)
		ws = append(ws, object.Write{Key: key, Row: enginetest.Row(strings.Repeat("hint", 100))})
	}
	mustApply(t, s, ws...)
	if err := errors.Join(s.Flush(), s.Close()); err != nil {
		t.Fatal(err)
	}
	name := dataTable(t, dir)
	flip(t, name, size(t, name)/2)
	s = mustOpen(t, dir, small(Options{RowCacheBytes: -1}))
	defer s.Close()
	spans := scrub(t, s)
	if len(spans) != 1 || spans[0].Lo[0] != object.SpaceHint || spans[0].Hi[0] != object.SpaceHint {
		t.Fatalf("damaged: %x", spans)
	}
	if err := s.Lose(spans[0], nil); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Regain(spans[0]); err != nil {
		t.Fatal(err)
	}
	left := 0
	if err := s.Scan([]byte{object.SpaceHint}, []byte{object.SpaceHint + 1}, func(_, _ []byte) bool { left++; return true }); err != nil {
		t.Fatal(err)
	}
	if left == 0 || left == scrubbedRows {
		t.Errorf("%d hints of %d are left", left, scrubbedRows)
	}
}

// TestLoseKeepsDatabases: what is known of flushed databases survives the cut, also at a crash behind it.
func TestLoseKeepsDatabases(t *testing.T) {
	dir := t.TempDir()
	s := scrubbed(t, dir, 0)
	defer s.Close()
	spans := scrub(t, s)
	key := object.AppendDatabaseKey(nil, 0, 3)
	span := object.Span{Lo: object.AppendSlotKey(nil, 0), Hi: spans[0].Hi}
	if err := s.Lose(span, []object.Write{{Key: key, Row: enginetest.Row("flushed")}}); err != nil {
		t.Fatal(err)
	}
	left := mustOpen(t, killed(t, dir), small(Options{}))
	defer left.Close()
	for _, s := range []*Store{s, left} {
		if row, err := s.Get(nil, key); err != nil || row == nil {
			t.Errorf("the row of the database: %q, %v", row, err)
		}
	}
}

// TestLoseNextToDamage: rows are not cut out where Pebble would lose their neighbours with them.
func TestLoseNextToDamage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := scrubbed(t, dir, 50)
	defer s.Close()
	spans := scrub(t, s)
	inside := object.Span{Lo: append(spans[0].Lo, 1), Hi: spans[0].Hi}
	for i := range scrubbedRows {
		if key := dataKey(i/20, i); inside.Has(key) {
			inside.Lo = key
		}
	}
	if err := s.Lose(inside, nil); !errors.Is(err, object.ErrCorrupt) {
		t.Fatalf("a cut in the middle of a damaged block: %v", err)
	}
	if len(s.Suspect()) == 0 {
		t.Error("no scrub of the damaged table was requested")
	}
	if len(s.Lost()) != 0 {
		t.Error("rows are lost that were not cut out")
	}
	unreadable(t, s, spans)
	if err := s.Lose(spans[0], nil); err != nil {
		t.Fatal(err)
	}
	if left := scrub(t, s); len(left) != 0 {
		t.Errorf("%d damaged spans are left", len(left))
	}
	unreadable(t, s, spans)
}

// dataTable returns the largest table. The rows of states have a small one of their own.
func dataTable(t testing.TB, dir string) string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, rowsDir, "*.sst"))
	if err != nil || len(names) == 0 {
		t.Fatalf("no table in %s: %v", dir, err)
	}
	return slices.MaxFunc(names, func(a, b string) int { return int(size(t, a) - size(t, b)) })
}
