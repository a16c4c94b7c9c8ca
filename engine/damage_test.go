package engine

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/test/enginetest"
	"github.com/rondokv/rondo/test/testseed"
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
	err := ResumableScrub{s}.ScrubFrom(context.Background(), 0, 0, func(d, a int64, _ uint64) { done, all = d, a }, func(s object.Span) { spans = append(spans, s) })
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
		err := s.ScrubSuspects(context.Background(), func(object.Span) { spans++ })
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

// A cut removes rows from snapshots too. After Regain, nothing else would show that they are missing.
func TestSnapshotFailsAfterACut(t *testing.T) {
	t.Parallel()
	s := scrubbed(t, t.TempDir(), 50)
	defer s.Close()
	span, v := scrub(t, s)[0], s.SnapshotAll(func() func() { return func() {} })
	if err := s.Lose(span, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Regain(span); err != nil {
		t.Fatal(err)
	}
	if err := v.Scan(span.Lo, span.Hi, func(_, _ []byte) bool { return true }); !errors.Is(err, errSpoiled) {
		t.Errorf("scan: %v", err)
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

// TestScrubResumes: a pass that is interrupted by an outage, and then after each table, downloads each remote table once.
func TestScrubResumes(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	w.fill(layout.StripeSlots-10, layout.StripeSlots+10, 1)
	w.evict()
	var position uint64
	scrubUntil := func(stop func(advanced bool) bool) error {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		return ResumableScrub{w.Store}.ScrubFrom(ctx, 0, position, func(_, _ int64, at uint64) {
			if stop(at != position) {
				cancel()
			}
			position = at
		}, func(object.Span) { t.Error("damage was found") })
	}
	w.objects.Fail(ErrUnreachable)
	err := scrubUntil(func(advanced bool) bool { return !advanced })
	w.objects.Fail(nil)
	w.reopen()
	var served atomic.Int32
	w.objects.onRead(func(context.Context, []byte) error {
		served.Add(1)
		return nil
	})
	for tries := 0; errors.Is(err, context.Canceled) && tries < 100; tries++ {
		err = scrubUntil(func(advanced bool) bool { return advanced })
	}
	if err != nil || served.Load() != 2 {
		t.Errorf("two tables took %d reads: %v", served.Load(), err)
	}
}

func TestDamageAtTheEdgesOfLongRowsHeals(t *testing.T) {
	t.Parallel()
	type piece struct{ row, index int }
	for name, c := range map[string]struct {
		length  int
		damaged []piece
	}{
		"one block of two rows": {longRow + 100, []piece{{2, 0}}},
		"both sides of an edge": {longRow + pieceLen, []piece{{1, 4}, {2, 0}}},
		"a chain of rows":       {longRow + 100, []piece{{1, 0}, {1, 2}, {2, 0}}},
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && len(c.damaged) == 1 {
				t.Skip("runs only without -short")
			}
			dir := t.TempDir()
			s := mustOpen(t, dir, Options{DiskReserve: -1})
			var rows []object.Write
			for i := range 4 {
				rows = append(rows, object.Write{Key: dataKey(1000*i, i), Row: testRow(c.length, byte(i))})
			}
			mustApply(t, s, rows...)
			noError(t, errors.Join(s.Flush(), s.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false), s.Close()))
			for _, p := range c.damaged {
				damageStored(t, dir, rows[p.row].Row[p.index*pieceLen+layout.StubBegins:][:16])
			}
			s = mustOpen(t, dir, small(Options{}))
			defer s.Close()
			noError(t, s.db.Set(layout.PendingKey(layout.PiecesNumber{0xff}), nil, nil)) // another long row is being written

			spans := scrub(t, s)
			if len(spans) < 2 {
				t.Fatalf("damaged: %x", spans)
			}
			for _, span := range spans {
				replaceSpan(t, s, span, rows)
				noError(t, s.ScrubSuspects(t.Context(), func(object.Span) {}))
			}
			if t.Failed() {
				return
			}
			noError(t, s.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false))
			if left := scrub(t, s); len(left) > 0 {
				t.Errorf("still damaged: %x", left)
			}
			for i, w := range rows {
				if row, err := s.Get(nil, w.Key); err != nil || !bytes.Equal(row, w.Row) {
					t.Errorf("row %d: %d bytes, %v", i, len(row), err)
				}
			}
		})
	}
}

// damageStored flips a bit in the table that has some bytes.
func damageStored(t *testing.T, dir string, stored []byte) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, rowsDir, "*.sst"))
	noError(t, err)
	for _, name := range names {
		data, err := os.ReadFile(name)
		noError(t, err)
		if at := bytes.Index(data, stored); at >= 0 {
			flip(t, name, int64(at))
			return
		}
	}
	t.Fatalf("no table has %x", stored)
}

// replaceSpan loses a span and writes its rows again, like a node of a cluster.
func replaceSpan(t *testing.T, s *Store, span object.Span, rows []object.Write) {
	t.Helper()
	if err := s.Lose(span, nil); err != nil {
		t.Errorf("lose %x: %v", span.Lo, err)
		return
	}
	for _, w := range rows {
		if span.Has(w.Key) {
			mustApply(t, s, w)
		}
	}
	_, err := s.Regain(span)
	noError(t, err)
}

type fault = func(errorfs.Op) error

func noFault(errorfs.Op) error { return nil }

// openFaulty opens a store whose largest table suffers the fault that was last given to inject.
func openFaulty(t *testing.T, dir string) (s *Store, inject func(fault)) {
	t.Helper()
	var current atomic.Value
	current.Store(noFault)
	table := dataTable(t, dir)
	s = mustOpen(t, dir, small(Options{RowCacheBytes: -1, FS: errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Path != table {
			return nil
		}
		return current.Load().(fault)(op)
	}))}))
	t.Cleanup(func() { noError(t, s.Close()) })
	return s, func(f fault) { current.Store(f) }
}

// failReads fails the reads that begin in [from, to).
func failReads(from, to int64, err error) fault {
	return func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileReadAt && from <= op.Offset && op.Offset < to {
			return err
		}
		return nil
	}
}

func scrubFails(t *testing.T, s *Store, want error) {
	t.Helper()
	err := ResumableScrub{s}.ScrubFrom(t.Context(), 0, 0, func(_, _ int64, _ uint64) {}, func(object.Span) { t.Errorf("%v is taken for damage", want) })
	if !errors.Is(err, want) {
		t.Errorf("the scrub returned %v, want %v", err, want)
	}
}

func TestScrubTakesNoReadErrorForDamage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	noError(t, scrubbed(t, dir, -1).Close())
	s, inject := openFaulty(t, dir)
	unreadable(t, s, nil) // Pebble opens the table: it would count a missing file itself
	end := size(t, dataTable(t, dir))
	for _, cause := range []error{syscall.EMFILE, syscall.ENOENT, syscall.EIO, io.ErrUnexpectedEOF} {
		for _, f := range []fault{func(errorfs.Op) error { return cause }, failReads(0, 1, cause), failReads(0, end-100, cause), failReads(0, end, cause)} {
			inject(f)
			scrubFails(t, s, cause)
		}
	}
	inject(noFault)
	if spans := scrub(t, s); len(spans) > 0 || s.Metrics().DamagedBlocks > 0 {
		t.Errorf("damage after the errors have ended: %x", spans)
	}
}

func TestScrubFindsBadSector(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	noError(t, scrubbed(t, dir, -1).Close())
	s, inject := openFaulty(t, dir)
	inject(failReads(0, 1, syscall.EIO))
	s.damage.Sectors.Note(dataTable(t, dir), []int{1}, time.Now().Add(-damage.BadSectorAge))
	scrubFails(t, s, syscall.EIO) // another block has failed before
	s.damage.Sectors.Note(dataTable(t, dir), nil, time.Now())
	s.damage.Sectors.Note(dataTable(t, dir), []int{0}, time.Now().Add(-damage.BadSectorAge))
	spans := scrub(t, s)
	if len(spans) != 1 || spans[0].Has(dataKey(5, 100)) {
		t.Fatalf("damaged: %x", spans)
	}
	noError(t, s.Lose(spans[0], nil))
	unreadable(t, s, spans)
}

// The blocks of rows can be read once, by the check before the cut, and then no more.
func TestReadErrorDuringCutLosesNoNeighbours(t *testing.T) {
	dir := t.TempDir()
	noError(t, scrubbed(t, dir, -1).Close())
	s, inject := openFaulty(t, dir)
	fail := failReads(0, size(t, dataTable(t, dir))*3/4, syscall.EIO)
	seen := make([]atomic.Bool, size(t, dataTable(t, dir)))
	inject(func(op errorfs.Op) error {
		if seen[op.Offset].Swap(true) {
			return fail(op)
		}
		return nil
	})
	span := object.Span{Lo: object.AppendSlotKey(nil, 10), Hi: object.AppendSlotKey(nil, 20)}
	noError(t, s.damage.CutOut(span))
	inject(noFault)
	left := 0
	noError(t, s.Scan([]byte{object.SpaceData}, []byte{object.SpaceData + 1}, func(_, _ []byte) bool { left++; return true }))
	if want := scrubbedRows * 3 / 4; left != want {
		t.Errorf("%d rows are left, want %d", left, want)
	}
}

func TestReadErrorInLongRowIsNoDamage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := mustOpen(t, dir, small(Options{}))
	mustApply(t, s, object.Write{Key: dataKey(1, 1), Row: enginetest.Row(strings.Repeat("x", 2*longRow))})
	noError(t, errors.Join(s.Flush(), s.Close()))
	s, inject := openFaulty(t, dir)
	inject(failReads(pieceLen, 2*pieceLen, syscall.EIO))
	err := s.Scan([]byte{object.SpaceData}, []byte{object.SpaceData + 1}, func(_, _ []byte) bool { return true })
	if !errors.Is(err, syscall.EIO) || errors.Is(err, object.ErrCorrupt) {
		t.Errorf("the scan returned %v", err)
	}
}

// A log is cut where only zeros follow, so the rest must really have been read.
func TestReadErrorIsNoEndOfLog(t *testing.T) {
	name := filepath.Join(t.TempDir(), "000001.log")
	noError(t, os.WriteFile(name, make([]byte, 64<<10), 0o600))
	fs := errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(failReads(1, 64<<10, syscall.EIO)))
	if log, err := damage.ScanLog(fs, name, 1); !errors.Is(err, syscall.EIO) {
		t.Errorf("the scan returned %+v, %v", log, err)
	}
}
