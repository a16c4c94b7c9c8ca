package engine

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/internal/damage"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/verify"
)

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
	err := s.Scrub(t.Context(), 0, false, func(_, _ int64) {}, func(object.Span) { t.Errorf("%v is taken for damage", want) })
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
	if log, err := verify.ScanLog(fs, name, 1); !errors.Is(err, syscall.EIO) {
		t.Errorf("the scan returned %+v, %v", log, err)
	}
}
