package engine

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
)

// numberedElement returns the engine key of an element. All keys are in one slot.
func numberedElement(key int, kind byte, n int) []byte {
	return binary.BigEndian.AppendUint16(append(dataKey(5, key), kind), uint16(n))
}

// scanned returns the keys and checksums of the rows in a range.
func (w *tiered) scanned(scan func(lo, hi []byte, fn func(key, row []byte) bool) error, lo, hi []byte) (rows []string) {
	w.t.Helper()
	noError(w.t, scan(lo, hi, func(key, row []byte) bool {
		rows = append(rows, fmt.Sprintf("%x=%x", key, crc32.ChecksumIEEE(row)))
		return true
	}))
	return rows
}

func TestNewRowsNeedNoTier(t *testing.T) {
	t.Parallel()
	const old, kind = 4000, 5
	w := newTiered(t)
	var ws []object.Write
	for key := range old {
		for _, at := range [][]byte{dataKey(5, key), numberedElement(key, kind, 1), numberedElement(key, kind+1, 1)} {
			ws = append(ws, object.Write{Key: at, Row: testRow(100, byte(key))})
		}
	}
	w.set(ws...)
	noError(t, w.Flush())
	noError(t, w.compact())
	w.evict()
	w.reopen()
	w.awaitLoaded()
	wantOnly := func(key, lo, hi []byte) {
		w.check(key)
		w.set(object.Write{Key: key, Row: testRow(20, 1)})
		snapshot := w.SnapshotSlot(5)
		if rows := slices.Concat(w.scanned(w.Scan, lo, hi), w.scanned(w.ScanBack, lo, hi), w.scanned(snapshot.Scan, lo, hi)); len(rows) != 3 {
			t.Fatalf("three scans of one row found %v", rows)
		}
		noError(t, snapshot.Close())
	}
	for name, read := range map[string]func(n int){
		"a new collection": func(n int) {
			lo, hi := object.ElementRange(dataKey(5, old+n))
			wantOnly(numberedElement(old+n, kind, 1), lo, hi)
		},
		"the new head of a queue": func(n int) {
			wantOnly(numberedElement(n, kind, 0), append(dataKey(5, n), kind), numberedElement(n, kind, 1))
		},
		"the new tail of a queue": func(n int) {
			wantOnly(numberedElement(n, kind, 2), numberedElement(n, kind, 2), append(dataKey(5, n), kind+1))
		},
		"Get of an absent key":  func(n int) { w.check(dataKey(5, 2*old+n)) },
		"Warm of an absent key": func(n int) { Warmer{w.Store}.Warm(dataKey(5, 3*old+n)) },
	} {
		var cost int64
		for n := range testseed.Size(1000, 100) {
			cost += w.cost(func() { read(n) })
		}
		if cost > 0 {
			t.Errorf("%s: %d remote reads", name, cost)
		}
	}
	w.checkAll()
}

// skipTwins are a store that skips blocks and a store that does not, with the same rows.
type skipTwins struct {
	skips, plain *tiered
	random       *rand.Rand
}

// span returns a range within one key.
func (s skipTwins) span() (lo, hi []byte) {
	key, kind, n := s.random.IntN(40), byte(3+s.random.IntN(3)), s.random.IntN(12)
	lo, hi = numberedElement(key, kind, n), numberedElement(key, kind, n+1+s.random.IntN(6))
	if s.random.IntN(8) == 0 {
		lo = dataKey(5, key)
	}
	if s.random.IntN(8) == 0 {
		hi = object.KeyEnd(lo)
	}
	return lo, hi
}

// write flushes random rows, point deletions and range deletions.
func (s skipTwins) write() {
	for range 1 + s.random.IntN(400) {
		lo, hi := s.span()
		write := object.Write{Key: lo}
		switch n := s.random.IntN(100); {
		case n < 3:
			write.End = hi
		case n < 70:
			write.Row = testRow(20<<s.random.IntN(9), byte(n))
		}
		s.skips.set(write)
		s.plain.set(write)
	}
	noError(s.skips.t, s.skips.Flush())
}

func (s skipTwins) compare(t *testing.T, skipsEarlier, plainEarlier object.Snapshot) {
	lo, hi := s.span()
	read := func(w *tiered, earlier object.Snapshot) string {
		row, err := w.Get(nil, lo)
		noError(t, err)
		return fmt.Sprint(crc32.ChecksumIEEE(row), w.scanned(w.Scan, lo, hi), w.scanned(w.ScanBack, lo, hi), w.scanned(earlier.Scan, lo, hi))
	}
	if got, want := read(s.skips, skipsEarlier), read(s.plain, plainEarlier); got != want {
		t.Fatalf("[%x, %x) has\n%s, want\n%s", lo, hi, got, want)
	}
}

func TestSkippedBlocksChangeNoRead(t *testing.T) {
	t.Parallel()
	s := skipTwins{newTiered(t), newTiered(t, func(o *Options) { o.Tier = nil }), testseed.Rand()}
	settings := s.skips.options.Tier
	s.skips.options.Tier = nil
	s.skips.reopen()
	s.write() // a table without the property, like the tables of older releases
	s.skips.options.Tier = settings
	s.skips.reopen()
	for round := range testseed.Size(8, 4) {
		skipsEarlier, plainEarlier := s.skips.SnapshotSlot(5), s.plain.SnapshotSlot(5)
		s.write()
		s.skips.evict()
		compacted := make(chan error, 1)
		if round%4 == 3 {
			go func() { compacted <- s.skips.compact() }()
		} else {
			close(compacted)
		}
		for range testseed.Size(150, 50) {
			s.compare(t, skipsEarlier, plainEarlier)
		}
		noError(t, <-compacted)
		noError(t, skipsEarlier.Close())
		noError(t, plainEarlier.Close())
	}
}
