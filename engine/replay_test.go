package engine

import (
	"errors"
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/object"
)

// elementKeys returns the engine key of a key's row, and those of some elements.
func elementKeys(n int) (row []byte, elements [][]byte) {
	ref := object.KeyRef{Name: []byte("list")}
	for i := range n {
		elements = append(elements, object.AppendRowKey(nil, object.Secret{}, 7, ref, object.Field(fmt.Append(nil, i))))
	}
	return rowKey("list"), elements
}

func wantRows(t *testing.T, s *Store, want map[string]string) {
	t.Helper()
	for key, v := range want {
		row, err := s.Get(nil, []byte(key))
		if err != nil || (row == nil) != (v == "") || v != "" && string(row) != string(enginetest.Row(v)) {
			t.Errorf("%x is %q, %v, want %q", key, row, err, v)
		}
	}
}

// A process that is killed leaves what a batch did in the order of its writes: elements before the removal of their range are gone.
func TestReplayedRangeRemoval(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir, small(Options{}))
	defer s.Close()
	row, e := elementKeys(4)
	lo, hi := object.ElementRange(row)
	mustApply(t, s, object.Write{Key: e[0], Row: enginetest.Row("before")})
	mustApply(t, s, object.Write{Key: e[1], Row: enginetest.Row("first")}, object.Write{Key: lo, End: hi}, object.Write{Key: e[2], Row: enginetest.Row("last")})
	mustApply(t, s, object.Write{Key: e[3], Row: enginetest.Row("after")})
	want := map[string]string{string(e[0]): "", string(e[1]): "", string(e[2]): "last", string(e[3]): "after"}
	wantRows(t, s, want)
	again := mustOpen(t, killed(t, dir), small(Options{}))
	defer again.Close()
	wantRows(t, again, want)
}

// Before format 3 elements went to Pebble at once, and only the removal of their range is in the log for the write buffer, too.
func TestElementsOfFormat2(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := mustOpen(t, dir, small(Options{}))
	defer s.Close()
	row, e := elementKeys(3)
	lo, hi := object.ElementRange(row)
	err := errors.Join(s.db.Set(e[0], enginetest.Row("old"), nil), s.db.DeleteRange(lo, hi, nil), s.db.Set(e[1], enginetest.Row("new"), nil),
		s.db.Delete([]byte{object.SpaceState, stateSince}, pebble.Sync))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{string(e[0]): "", string(e[1]): "new", string(e[2]): ""}
	dir = killed(t, dir)
	for round := range 3 { // the logs may be kept
		s := mustOpen(t, dir, small(Options{}))
		defer s.Close()
		wantRows(t, s, want)
		v := fmt.Sprint(round)
		mustApply(t, s, object.Write{Key: e[2], Row: enginetest.Row(v)})
		want[string(e[2])] = v
		dir = killed(t, dir)
	}
}

func TestReplayOnASmallerMachine(t *testing.T) {
	t.Parallel()
	dir, o := t.TempDir(), small(Options{Compactions: 16})
	o.MemTableBytes = 128 << 20
	s := mustOpen(t, dir, o)
	defer s.Close()
	want := map[string]string{}
	write := func(s *Store, from, to int) {
		for i := from; i < to; i++ {
			key, value := rowKey(fmt.Sprint(i)), fmt.Sprintf("%4000d", i)
			mustApply(t, s, object.Write{Key: key, Row: enginetest.Row(value)})
			want[string(key)] = value
		}
	}
	write(s, 0, 4000)
	o.MemTableBytes = 256 << 10 // the buffer holds a 35th of these rows
	again := mustOpen(t, killed(t, dir), o)
	defer again.Close()
	write(again, 4000, 4200)
	wantRows(t, again, want)
}
