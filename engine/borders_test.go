package engine

import (
	"bytes"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/compaction"
)

func longHint() object.Write {
	return object.Write{Key: append(object.AppendHintPrefix(nil, 7), dataKey(1, 1)...), Row: testRow(longRow+1, 2)}
}

// storeBesideState makes a closed store with a saved state and one row, both in tables.
func storeBesideState(t *testing.T, w object.Write) (dir string, s *Store) {
	dir = t.TempDir()
	s = mustOpen(t, dir, small(Options{}))
	mustApply(t, s, w)
	noError(t, errors.Join(s.SaveState("name", []byte("state")), s.Flush(), s.Close()))
	return dir, s
}

// mixTables rewrites the tables of a closed store without borders, as store format 12 has them.
func mixTables(t *testing.T, s *Store) {
	o := s.pebbleOptions()
	o.FS, o.EventListener, o.Experimental.SpanPolicyFunc = nil, nil, nil
	db, err := pebble.Open(s.rowsPath(), o)
	noError(t, err)
	lo, hi := []byte{object.SpaceHint}, []byte{0xfe}
	noError(t, errors.Join(db.Delete(lo, nil), db.Delete(hi, nil), db.Compact(t.Context(), lo, hi, false), db.Close()))
}

func openWithState(t *testing.T, dir string) *Store {
	t.Helper()
	s := mustOpen(t, dir, small(Options{}))
	t.Cleanup(func() { noError(t, s.Close()) })
	if state, err := s.LoadState("name"); err != nil || string(state) != "state" {
		t.Errorf("the state is %q: %v", state, err)
	}
	return s
}

func TestDamagedValueSparesTheState(t *testing.T) {
	t.Parallel()
	for name, w := range map[string]object.Write{
		"long row":  {Key: dataKey(1, 1), Row: testRow(longRow+1, 1)},
		"long hint": longHint(),
		"hint":      {Key: longHint().Key, Row: testRow(500, 3)},
		"register":  {Key: []byte{object.SpaceState, object.StateRegister, 0, 0}, Row: testRow(500, 4)},
	} {
		t.Run(name, func(t *testing.T) {
			dir, _ := storeBesideState(t, w)
			damageStored(t, dir, w.Row[100:116])
			damageStored(t, dir, w.Row[200:216])
			openWithState(t, dir)
		})
	}
}

func TestOlderTablesAreSplit(t *testing.T) {
	t.Parallel()
	w := object.Write{Key: dataKey(1, 1), Row: testRow(longRow+1, 1)}
	dir, s := storeBesideState(t, w)
	mixTables(t, s)
	s = mustOpen(t, dir, small(Options{}))
	compaction.Manual{Tables: &s.tables, CanFlush: s.canFlush, Complain: func(text string) { t.Fatal(text) }}.UpgradeTables(t.Context())
	noError(t, s.Close())
	damageStored(t, dir, w.Row[100:116])
	damageStored(t, dir, w.Row[200:216]) // two bits cannot be corrected
	openWithState(t, dir)
}

func TestFlippedBitInAnOlderTableIsCorrected(t *testing.T) {
	t.Parallel()
	w := object.Write{Key: dataKey(1, 1), Row: testRow(longRow+1, 1)}
	dir, s := storeBesideState(t, w)
	mixTables(t, s)
	damageStored(t, dir, w.Row[100:116])
	if row, err := openWithState(t, dir).Get(nil, w.Key); err != nil || !bytes.Equal(row, w.Row) {
		t.Errorf("the row has %d bytes: %v", len(row), err)
	}
}

func TestLongHintsStayLocal(t *testing.T) {
	t.Parallel()
	w := newTiered(t)
	data := object.Write{Key: dataKey(1, 1), Row: testRow(longRow+1, 1)}
	w.set(data, longHint())
	noError(t, errors.Join(w.Flush(), w.compact()))
	w.evict()
	w.reopen()
	before := w.objects.reads.Load()
	w.check(longHint().Key)
	if reads := w.objects.reads.Load() - before; reads > 0 {
		t.Errorf("a hint has cost %d reads of the tier", reads)
	}
}

func TestSkimReadsNoPieces(t *testing.T) {
	w := longHint()
	dir, _ := storeBesideState(t, w)
	damageStored(t, dir, w.Row[100:116])
	total := 0
	noError(t, NewSkimmer(openWithState(t, dir)).Skim([]byte{object.SpaceHint}, []byte{object.SpaceHint + 1}, func(_, _ []byte, size int) bool {
		total += size
		return true
	}))
	if total != len(w.Row) {
		t.Errorf("the hints have %d bytes, want %d", total, len(w.Row))
	}
}
