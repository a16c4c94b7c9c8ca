package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/internal/writebuffer"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
)

// striped is a store in which one row of stripe 0 keeps the logs, while all other stripes went into tables in turn.
func striped(t *testing.T, dir string) (*Store, map[string]string) {
	t.Helper()
	s := mustOpen(t, dir, small(Options{SyncInterval: time.Hour}))
	t.Cleanup(func() { _ = s.Close() })
	want := map[string]string{}
	for n := range layout.DataStripes {
		key := dataKey(n*layout.StripeSlots, n)
		want[string(key)] = fmt.Sprint(n)
		mustApply(t, s, object.Write{Key: key, Row: enginetest.Row(fmt.Sprint(n))})
		if err := errors.Join(s.flush(1<<n&^1), s.Sync()); err != nil {
			t.Fatal(err)
		}
	}
	return s, want
}

func TestTablesOfStripesDoNotOverlap(t *testing.T) {
	s, _ := striped(t, t.TempDir())
	key := dataKey((layout.DataStripes-1)*layout.StripeSlots, layout.DataStripes-1)
	levels, err := s.db.SSTables()
	if err != nil {
		t.Fatal(err)
	}
	for _, table := range slices.Concat(levels...) {
		if lo, hi := string(table.Smallest.UserKey), string(table.Largest.UserKey); lo <= string(key) && string(key) < hi {
			t.Errorf("a table reaches from %x to %x", lo, hi)
		}
	}
}

func TestStartSkipsStripesThatAreInTables(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, want := striped(t, dir)
	s := mustOpen(t, killed(t, dir), small(Options{SyncInterval: time.Hour}))
	defer s.Close()
	wantRows(t, s, want)
	if got := s.Metrics().DiskReads; got < layout.DataStripes-1 {
		t.Errorf("%d rows were read from tables: others came into the buffer again", got)
	}
}

func TestMissingLogInTheMiddle(t *testing.T) {
	dir := t.TempDir()
	s, _ := striped(t, dir)
	dir = killed(t, dir)
	name := fmt.Sprintf("%06d.log", s.fs.Kept().Numbers()[2])
	if err := os.Remove(filepath.Join(dir, rowsDir, name)); err != nil {
		t.Fatal(err)
	}
	var corrupt *CorruptError
	if _, err := Open(dir, small(Options{})); !errors.As(err, &corrupt) || filepath.Base(corrupt.File) != name {
		t.Fatalf("without %s: %v", name, err)
	}
	for _, accept := range []bool{true, false} { // once is enough
		s := mustOpen(t, dir, small(Options{AcceptDataLoss: accept, SyncInterval: time.Hour}))
		defer s.Close()
		if s.Recovery().DamagedLog != accept {
			t.Errorf("accepting %v: %+v", accept, s.Recovery())
		}
		dir = killed(t, dir)
	}
}

func TestIdleStoreFreesLogs(t *testing.T) {
	s, _ := striped(t, t.TempDir())
	s.flushing.Lock() // or the background could flush what is due
	defer s.flushing.Unlock()
	busy := s.buffer.Due()
	for range writebuffer.IdleTicks {
		s.buffer.Tick(0, 0)
	}
	if idle := s.buffer.Due(); busy != 0 || idle != 1 {
		t.Errorf("due are stripes %b while it is busy, and %b while it is idle", busy, idle)
	}
}

func TestLullShortensTheLogs(t *testing.T) {
	s := mustOpen(t, "/d", small(Options{FS: vfs.NewMem(), SyncInterval: time.Hour}))
	defer s.Close()
	s.flushing.Lock() // or the background could flush what is due
	defer s.flushing.Unlock()
	for _, c := range []struct {
		bytes int
		due   bool
	}{{100 << 10, false}, {900 << 10, true}} {
		put(t, s, 1, string(make([]byte, c.bytes)))
		for i := range writebuffer.IdleTicks + 1 {
			s.buffer.Tick(int64(1+i), s.stats.bytesIn.Load()+int64(i))
			if due := s.buffer.Due() != 0; due != (c.due && i == writebuffer.IdleTicks) {
				t.Errorf("%d intervals after %d bytes, a stripe is due: %v", i, c.bytes, due)
			}
		}
	}
}

// TestPowerLossWhileStripesGo writes many times what the buffer holds, and cuts the power at whatever the background is doing.
func TestPowerLossWhileStripesGo(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(testseed.First()+1, 2))
	fs, want := vfs.NewCrashableMem(), map[string]string{}
	rounds := testseed.Size(12, 2)
	for round := range rounds {
		s := mustOpen(t, "/d", Options{
			FS: fs, Durability: Always, RowCacheBytes: -1, BlockCacheBytes: 8 << 20, MemTableBytes: 256 << 10, DiskReserve: -1,
			SyncInterval: DefaultSyncInterval, BootID: func() string { return fmt.Sprint(round) },
		})
		wantRows(t, s, want)
		for i := range 500 + r.IntN(2000) {
			n := r.IntN(2000)
			w, v := object.Write{Key: dataKey(n*8, n)}, ""
			switch p := r.IntN(20); {
			case p == 0:
				w.End = object.AppendSlotKey(nil, uint16(n*8+1))
			case p > 2:
				v = strings.Repeat(fmt.Sprint(round, i), 1+r.IntN(300))
				w.Row = enginetest.Row(v)
			}
			mustApply(t, s, w)
			want[string(w.Key)] = v
			if r.IntN(100) == 0 { // as once a second: it notes which logs are needed
				if err := s.Sync(); err != nil {
					t.Fatal(err)
				}
			}
		}
		fs = fs.CrashClone(vfs.CrashCloneCfg{RNG: r})
		wantRows(t, s, want)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
