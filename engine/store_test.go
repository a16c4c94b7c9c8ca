package engine

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/lookup"
	"github.com/rondokv/rondo/test/enginetest"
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

// The end of a range can be any prefix of a key.
func TestBufferSlotAscendsWithTheKey(t *testing.T) {
	prefixes := []string{tierHeadPrefix + "d", object.HeadPrefix + "c", object.HeadPrefix + "d", object.HeadPrefix + "e"}
	for space := byte(object.SpaceData); space <= object.SpaceJournal; space++ {
		prefixes = append(prefixes, string([]byte{space}))
	}
	var keys [][]byte
	for _, prefix := range prefixes {
		for _, slot := range []int{0, 7, 8, 255, 256, layout.StripeSlots - 1, layout.StripeSlots, object.SlotCount - 1, object.SlotCount, object.SlotCount + 2, 0xffff} {
			for key := append([]byte(prefix), byte(slot>>8), byte(slot), 0xff); len(key) > 0; key = key[:len(key)-1] {
				keys = append(keys, key)
			}
		}
	}
	slices.SortFunc(keys, bytes.Compare)
	for i, key := range keys[1:] {
		if before, chain := layout.ChainOf(keys[i]), layout.ChainOf(key); chain < before || chain > layout.LastChain {
			t.Fatalf("%q is in chain %d, and %q in chain %d", keys[i], before, key, chain)
		}
	}
	for chain := range layout.LastChain + 1 {
		if got := layout.ChainOf(layout.ChainStart(chain)); got != chain {
			t.Fatalf("the start of chain %d is in chain %d", chain, got)
		}
	}
}
