package engine

import (
	"fmt"
	"testing"
	"time"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/lookup"
	"github.com/rondokv/rondo/engine/object"
)

// A row that has left the write buffer is read without Pebble's block cache, and never in a former version.
func TestGetReadsTablesItself(t *testing.T) {
	o := small(Options{SyncInterval: time.Hour})
	o.RowCacheBytes = -1
	s := mustOpen(t, t.TempDir(), o)
	defer func() { _ = s.Close() }()
	key := dataKey(1, 1)
	wantRow := func(want []byte) {
		t.Helper()
		if row, err := s.Get(nil, key); err != nil || string(row) != string(want) {
			t.Fatalf("got %q, %v; want %q", row, err, want)
		}
	}
	for version := range 5 {
		row := enginetest.Row(fmt.Sprint(version))
		mustApply(t, s, object.Write{Key: key, Row: row})
		if err := s.flush(1); err != nil {
			t.Fatal(err)
		}
		wantRow(row)
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
			if _, answer := s.points.find(nil, key); answer == lookup.Found {
				break
			} else if time.Now().After(deadline) {
				t.Fatal("the table is not loaded")
			}
		}
		before := s.Metrics()
		for range 100 {
			wantRow(row)
		}
		// Pebble reads a few blocks by itself, for its statistics.
		if m := s.Metrics(); m.BlockCacheHits+m.BlockCacheMisses-before.BlockCacheHits-before.BlockCacheMisses >= 100 || m.TableIndexBytes == 0 {
			t.Fatalf("before the reads %+v\nafter them %+v", before, m)
		}
	}
}
