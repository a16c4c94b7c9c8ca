package engine

import (
	"bytes"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/test/enginetest"
)

// tableRows returns keys and elements of slot 7 in order. One row is long.
func tableRows(value string) (ws []object.Write) {
	for n := range 20 {
		key := dataKey(7, n)
		ws = append(ws, object.Write{Key: key, Row: enginetest.Row(value)},
			object.Write{Key: append(bytes.Clone(key), object.SubHashField, 'f'), Row: enginetest.Row(value)})
	}
	ws[4].Row = enginetest.Row(value + strings.Repeat("x", longRow))
	slices.SortFunc(ws, func(a, b object.Write) int { return bytes.Compare(a.Key, b.Key) })
	return ws
}

func finishedTable(s *Store, ws []object.Write) (object.Table, error) {
	table, err := NewIngester(s).NewTable()
	for i := 0; i < len(ws) && err == nil; i++ {
		err = table.Add(ws[i].Key, ws[i].Row)
	}
	if err == nil {
		err = table.Finish()
	}
	return table, err
}

func applySynced(t *testing.T, s *Store, ws ...object.Write) {
	t.Helper()
	_, err := s.Apply(ws)
	noError(t, errors.Join(err, s.Sync()))
}

// wantSlot checks the rows of slot 7 by key and by a scan.
func wantSlot(t *testing.T, when string, s *Store, ws []object.Write) {
	t.Helper()
	for _, w := range ws {
		if row, err := s.Get(nil, w.Key); err != nil || !bytes.Equal(row, w.Row) {
			t.Fatalf("%s: row %x has %d bytes, want %d: %v", when, w.Key, len(row), len(w.Row), err)
		}
	}
	n := 0
	noError(t, s.Scan(object.AppendSlotKey(nil, 7), object.AppendSlotKey(nil, 8), func(_, _ []byte) bool { n++; return true }))
	if n != len(ws) {
		t.Fatalf("%s: a scan finds %d rows, want %d", when, n, len(ws))
	}
}

func TestEarlierWritesDoNotHideIngestedRows(t *testing.T) {
	t.Parallel()
	byRange := []object.Write{{Key: object.AppendSlotKey(nil, 7), End: object.AppendSlotKey(nil, 8)}}
	var byKey []object.Write
	for _, w := range tableRows("") {
		byKey = append(byKey, object.Write{Key: w.Key})
	}
	for name, c := range map[string]struct {
		before []object.Write
		killed bool
	}{
		"a new store":      {},
		"removed rows":     {before: append(tableRows("old"), byKey...)},
		"a removed range":  {before: byRange},
		"replayed rows":    {before: byKey, killed: true},
		"a replayed range": {before: byRange, killed: true},
	} {
		t.Run(name, func(t *testing.T) {
			open := func(dir string) *Store {
				s := mustOpen(t, dir, small(Options{}))
				t.Cleanup(func() { noError(t, s.Close()) })
				return s
			}
			s := open(t.TempDir())
			applySynced(t, s, append(c.before, object.Write{Key: dataKey(9000, 1), Row: enginetest.Row("keeps the log")})...)
			if c.killed {
				s = open(killed(t, s.dir))
			}
			ws := tableRows("new")
			table, err := finishedTable(s, ws)
			noError(t, err)
			noError(t, table.Ingest())
			table.Close()
			ws[0].Row = enginetest.Row("later")
			applySynced(t, s, ws[0])
			wantSlot(t, "at once", s, ws)
			if damaged := scrub(t, s); len(damaged) > 0 {
				t.Errorf("the scrub reports %x", damaged)
			}

			// A copy replays its logs as a start after kill -9 does, here without the note of the needed logs.
			noError(t, s.db.Delete([]byte{object.SpaceState, layout.StateNeeded}, pebble.NoSync))
			dir := t.TempDir()
			_, err = s.Copy(RowsPath(dir))
			noError(t, err)
			noError(t, Adopt(dir, Adoption{Node: 1, Change: func(s *Store) error {
				wantSlot(t, "in a copy", s, ws)
				return nil
			}}, small(Options{})))

			applySynced(t, s, byRange...)
			wantSlot(t, "after the removal", s, nil)
			if n := s.long.all.Load(); n != 0 {
				t.Errorf("%d long rows are left", n)
			}
		})
	}
}

func TestTableNeverReplacesRows(t *testing.T) {
	t.Parallel()
	s, ws := mustOpen(t, t.TempDir(), small(Options{})), tableRows("new")
	table, err := finishedTable(s, ws[:3])
	noError(t, err)
	applySynced(t, s, ws[1])
	if err := table.Ingest(); !errors.Is(err, errTableRange) {
		t.Errorf("Ingest after a write: %v", err)
	}
	table.Close()
	if _, err = finishedTable(s, ws[:3]); !errors.Is(err, errTableRange) {
		t.Errorf("Finish over a row: %v", err)
	}
	theFile(t, s.dir, "*.dbtmp")
	noError(t, s.Close())
	noError(t, mustOpen(t, s.dir, small(Options{})).Close())
	if left, _ := filepath.Glob(filepath.Join(s.rowsPath(), "*.dbtmp")); len(left) > 0 {
		t.Errorf("a start leaves %v", left)
	}
}
