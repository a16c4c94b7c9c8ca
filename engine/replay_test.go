package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/test/enginetest"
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
		s.db.Delete([]byte{object.SpaceState, layout.StateSince}, pebble.Sync))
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

// largeCrash returns the directory of a killed store with a large buffer, and its rows. The logs have 30 small buffers of overwrites, deletions and
// removals of ranges. The first of these writes are in tables too.
func largeCrash(t *testing.T) (dir string, want map[string]string) {
	dir, want = t.TempDir(), map[string]string{}
	o := small(Options{Compactions: 16})
	o.MemTableBytes = 128 << 20
	s := mustOpen(t, dir, o)
	defer s.Close()
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 4000 {
		slot, ref := object.Slot(random.IntN(32)*512), object.KeyRef{Name: []byte("hash")}
		key := object.AppendRowKey(nil, object.Secret{}, slot, ref, object.Field(fmt.Append(nil, random.IntN(100))))
		switch n := random.IntN(200); {
		case n == 0:
			lo, hi := object.ElementRange(object.AppendRowKey(nil, object.Secret{}, slot, ref, nil))
			mustApply(t, s, object.Write{Key: lo, End: hi})
			for key := range want {
				if string(lo) <= key && key < string(hi) {
					want[key] = ""
				}
			}
		case n < 20:
			mustApply(t, s, object.Write{Key: key})
			want[string(key)] = ""
		default:
			want[string(key)] = fmt.Sprintf("%4000d", i)
			mustApply(t, s, object.Write{Key: key, Row: enginetest.Row(want[string(key)])})
		}
		if i == 1000 {
			if err := s.flush(layout.AllStripes &^ 1); err != nil {
				t.Fatal(err)
			}
		}
	}
	return killed(t, dir), want
}

func smallBuffer(fs vfs.FS) Options {
	o := small(Options{FS: fs})
	o.MemTableBytes = 256 << 10
	return o
}

// tableHookFS calls a function before each table of a flush.
type tableHookFS struct {
	vfs.FS
	flushes func()
}

func (fs tableHookFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if c == "pebble-memtable-flush" {
		fs.flushes()
	}
	return fs.FS.Create(name, c)
}

func TestReplayOnASmallerMachine(t *testing.T) {
	t.Parallel()
	dir, want := largeCrash(t)
	var tables atomic.Int32
	again := make(chan string, 1)
	s := mustOpen(t, dir, smallBuffer(tableHookFS{vfs.Default, func() {
		if tables.Add(1) == 20 {
			again <- killed(t, dir)
		}
	}}))
	defer s.Close()
	if used, size := s.buffer.Used(), int64(s.buffer.Size()); used > size*11/10 || len(again) == 0 {
		t.Fatalf("%d bytes in a buffer of %d, after %d tables", used, size, tables.Load())
	}
	wantRows(t, s, want)

	for name, dir := range map[string]string{"during the replay": <-again, "after the replay": killed(t, dir)} {
		t.Run("a second crash "+name, func(t *testing.T) {
			s := mustOpen(t, dir, smallBuffer(vfs.Default))
			defer s.Close()
			wantRows(t, s, want)
			if err := s.flush(layout.AllStripes); err != nil {
				t.Fatal(err)
			}
			wantRows(t, s, want)
		})
	}
}

// A start keeps the rows of Pebble's own logs in memory, so a large memtable must not collect them.
func TestLargeMemtableFlushesUnbufferedRows(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]func(i int) object.Write{
		"long rows":  func(i int) object.Write { return object.Write{Key: rowKey(fmt.Sprint(i)), Row: testRow(2<<20, 1)} },
		"other rows": func(i int) object.Write { return object.Write{Key: fmt.Appendf(nil, "x%d", i), Row: testRow(1<<20, 1)} },
	} {
		o := small(Options{FS: vfs.NewMem()})
		o.MemTableBytes = 128 << 20
		s := mustOpen(t, "/data", o)
		log, inLog := s.fs.CurrentLog(), 0
		for i, all := 0, 0; all < 112<<20; i++ { // Pebble's first memtables are smaller
			w := write(i)
			mustApply(t, s, w)
			if now := s.fs.CurrentLog(); now != log {
				log, inLog = now, 0
			}
			if all, inLog = all+len(w.Row), inLog+len(w.Row); inLog > DefaultMemTableBytes+4<<20 {
				t.Errorf("%s: %d MB in one log", name, inLog>>20)
				break
			}
		}
		noError(t, s.Close())
	}
}

// Without disk space for tables, a store still starts, and serves reads.
func TestLargeReplayOnAFullDisk(t *testing.T) {
	t.Parallel()
	dir, want := largeCrash(t)
	o := smallBuffer(&gaugedFS{FS: vfs.Default})
	o.DiskReserve = 64 << 20
	s := mustOpen(t, dir, o)
	defer s.Close()
	wantRows(t, s, want)
}
