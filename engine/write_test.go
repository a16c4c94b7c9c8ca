package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/compaction"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/rowcache"
	"github.com/rondokv/rondo/test/enginetest"
)

// stepCase is a write, and the rows that were acknowledged before it.
type stepCase struct {
	name          string
	before, write []object.Write
}

func stepCases() []stepCase {
	key, e := elementKeys(3)
	lo, hi := object.ElementRange(key)
	hint := append(object.AppendHintPrefix(nil, 9), key...)
	far := object.AppendRowKey(nil, object.Secret{}, object.SlotCount-1, object.KeyRef{Name: []byte("far")}, nil) // in another stripe
	small, small2, long, long2 := testRow(100, 1), testRow(100, 2), testRow(longRow+1, 3), testRow(longRow+2, 4)
	type ws = []object.Write
	set := func(key, row []byte) object.Write { return object.Write{Key: key, Row: row} }
	elements, slot := object.Write{Key: lo, End: hi}, object.Write{Key: object.AppendSlotKey(nil, 7), End: object.AppendSlotKey(nil, 8)}
	return []stepCase{
		{"small over small in two stripes", ws{set(key, small), set(far, small)}, ws{set(key, small2), set(far, small2)}},
		{"small with a hint", ws{set(key, small), set(far, small)}, ws{set(key, small2), set(far, small2), set(hint, small2)}},
		{"long over small", ws{set(key, small)}, ws{set(key, long)}},
		{"small over long", ws{set(key, long)}, ws{set(key, small)}},
		{"long over long", ws{set(key, long)}, ws{set(key, long2)}},
		{"delete of long", ws{set(key, long)}, ws{set(key, nil)}},
		{"long hint", ws{set(key, small), set(hint, long)}, ws{set(key, small2), set(hint, long2)}},
		{"elements", ws{set(key, small), set(e[0], small), set(e[1], long)}, ws{set(key, small2), set(e[0], long2), set(e[1], nil), set(e[2], small)}},
		{"range of elements", ws{set(key, small), set(e[0], small), set(e[1], long)}, ws{elements, set(key, small2), set(e[2], small2)}},
		{"range of a slot", ws{set(key, long), set(e[0], small), set(far, small)}, ws{slot, set(far, small2)}},
		{"long, then its range", ws{set(e[0], long)}, ws{set(e[0], long2), set(e[1], long2), elements, set(key, small)}},
		{"two ranges over long", ws{set(e[0], long), set(far, long)}, ws{elements, slot}},
		{"bundles", ws{set(e[0], small), set(e[1], long), set(far, small)}, ws{
			elements, set(key, small), bundleOf(set(e[0], small2), object.Write{Key: far}), bundleOf(set(e[1], long2)),
		}},
	}
}

func bundleOf(ws ...object.Write) object.Write {
	var b object.Bundler
	for _, w := range ws {
		b.Add(w.Key, w.Row)
	}
	return b.Flush(nil)[0]
}

// interference is what the rest of the store does while a write is stopped.
type interference struct {
	name string
	run  func(*Store) error
}

func interferences() []interference {
	return []interference{
		{"drain", func(s *Store) error { return s.buffer.Drain(7, 7) }},
		{"flush", func(s *Store) error { return s.flush(1) }},
	}
}

// TestCrashAtEachStep stops a write at each of its steps, lets a drain and another write run, and crashes the store. After the crash the
// write is there completely or not at all, every acknowledged row is readable, and no piece of a long row has leaked.
func TestCrashAtEachStep(t *testing.T) {
	t.Parallel()
	for i, c := range stepCases() {
		for j, other := range interferences() {
			if testing.Short() && i%2 != j {
				continue // each write meets one of the two interferences
			}
			t.Run(c.name+"/"+other.name, func(t *testing.T) { crashAtEachStep(t, c, other) })
		}
	}
}

func crashAtEachStep(t *testing.T, c stepCase, other interference) {
	fs := vfs.NewCrashableMem()
	s := mustOpen(t, "/d", small(Options{FS: fs, Durability: Always, SyncInterval: time.Hour}))
	defer func() { _ = s.Close() }()
	mustApply(t, s, c.before...)
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	before := applied(nil, c.before)
	var waiting sync.WaitGroup
	interfere := func() {
		if err := other.run(s); err != nil {
			t.Error(err)
		}
	}
	commit, err := s.apply(c.write, false, func(step writeStep) {
		if s.buffer.CanDrain(7) {
			interfere()
		} else {
			waiting.Go(interfere) // a drain has to wait for the end of this write
		}
		name := fmt.Append(nil, "bystander ", len(before))
		bystander := object.Write{Key: object.AppendRowKey(nil, object.Secret{}, 8, object.KeyRef{Name: name}, nil), Row: testRow(50, 9)}
		mustApply(t, s, bystander)
		before[string(bystander.Key)] = bystander.Row
		checkCrash(t, fs, "at step "+string(step), before, applied(before, c.write))
	})
	if err == nil {
		err = commit.Wait()
	}
	if waiting.Wait(); err != nil {
		t.Fatal(err)
	}
	after := applied(before, c.write)
	holds(t, s, after)
	checkPieces(t, s, after)
	checkCrash(t, fs, "after the write", after)
}

// applied returns the rows as they are after the writes.
func applied(rows map[string][]byte, ws []object.Write) map[string][]byte {
	after := map[string][]byte{}
	maps.Copy(after, rows)
	for _, w := range ws {
		switch {
		case object.IsBundle(w):
			bundled, _ := new(object.Unbundler).Writes(w.Row) // the store reports an error too
			after = applied(after, bundled)
		case w.End != nil:
			maps.DeleteFunc(after, func(key string, _ []byte) bool { return key >= string(w.Key) && key < string(w.End) })
		case w.Row == nil:
			delete(after, string(w.Key))
		default:
			after[string(w.Key)] = w.Row
		}
	}
	return after
}

// checkCrash opens what a loss of power would leave of fs, and checks that it holds one of the allowed sets of rows.
func checkCrash(t *testing.T, fs *vfs.MemFS, when string, allowed ...map[string][]byte) {
	t.Helper()
	left := fs.CrashClone(vfs.CrashCloneCfg{RNG: rand.New(rand.NewPCG(1, 1))})
	s := mustOpen(t, "/d", small(Options{FS: left, BootID: func() string { return "next" }}))
	defer func() { _ = s.Close() }()
	got := map[string][]byte{}
	for _, space := range []byte{object.SpaceData, object.SpaceHint} {
		err := s.Scan([]byte{space}, []byte{space + 1}, func(key, row []byte) bool {
			got[string(key)] = bytes.Clone(row)
			return true
		})
		if err != nil {
			t.Errorf("%s: %v", when, err)
			return
		}
	}
	for _, want := range allowed {
		if maps.EqualFunc(got, want, bytes.Equal) {
			holds(t, s, want)
			checkPieces(t, s, want)
			return
		}
	}
	t.Errorf("%s: the %d rows are a part of the write, or lack an acknowledged row", when, len(got))
}

// checkPieces checks that the store has the pieces of the long rows among rows, and no others.
func checkPieces(t *testing.T, s *Store, rows map[string][]byte) {
	t.Helper()
	long, want := 0, 0
	for _, row := range rows {
		if len(row) > longRow {
			long++
			want += 1 + (len(row)+pieceLen-1)/pieceLen // the entry in the index, and the pieces
		}
	}
	if got, counted := pieces(t, s), int(s.long.all.Load()); got != want || counted != long {
		t.Errorf("%d rows of pieces, want %d; %d long rows are counted, want %d", got, want, counted, long)
	}
}

// A scan first drains its slots and then creates its iterator. A write between the two must not remove the pieces of a row whose stub the
// iterator will find.
func TestScanWhileLongRowIsReplaced(t *testing.T) {
	s := mustOpen(t, "/d", small(Options{FS: vfs.NewMem()}))
	defer func() { _ = s.Close() }()
	key := rowKey("a")
	mustApply(t, s, object.Write{Key: key, Row: testRow(longRow+1, 1)})
	written := make(chan error, 1)
	err := s.buffer.WhileDrained(7, 7, func() error {
		go func() {
			_, err := s.Apply([]object.Write{{Key: key, Row: testRow(100, 2)}})
			written <- err
		}()
		select {
		case err := <-written:
			written <- err
		case <-time.After(100 * time.Millisecond): // the write waits for the scan
		}
		it, err := s.db.NewIter(nil)
		if err != nil {
			return err
		}
		if it.SeekGE(key) {
			_, err = rowAt(it)
		}
		return errors.Join(err, it.Close())
	})
	if err = errors.Join(err, <-written); err != nil {
		t.Error(err)
	}
}

// A visit of the whole row cache stops a large node. The test plants a row in each range: it survives only if the cache is not visited.
func TestRangesWithoutCachedRowsSkipTheCache(t *testing.T) {
	row := func(name string, sub ...byte) []byte {
		return object.AppendRowKey(nil, object.Secret{}, 7, object.KeyRef{Name: []byte(name)}, sub)
	}
	journal, index := object.SideSpan(object.SpaceJournal, 7, 8), row("z", object.SubZSetScore)
	for _, c := range []struct {
		name    string
		lo, hi  []byte
		visited bool
	}{
		{"a slot's journal", journal.Lo, journal.Hi, false},
		{"all side rows", []byte{object.SpaceExpiry}, []byte{object.SpaceJournal + 1}, false},
		{"an index by score", index, row("z", object.SubZSetScore+1), false},
		{"from the journal into the hints", journal.Lo, []byte{object.SpaceHint, 1}, true},
		{"from an index into the next slot", index, object.AppendSlotKey(nil, 9), true},
		{"the fields of a hash", row("h", object.SubHashField), row("h", object.SubHashField+1), true},
		{"a slot", object.AppendSlotKey(nil, 7), object.AppendSlotKey(nil, 8), true},
	} {
		cache := rowcache.New(1<<20, 1, object.KeyRowLen)
		cache.Put(c.lo, []byte("planted"))
		forgetRange(cache, c.lo, c.hi)
		_, survived := cache.Get(nil, c.lo)
		if survived == c.visited {
			t.Errorf("%s: the planted row survived: %t", c.name, survived)
		}
		cache.Close()
	}
}

func spinUntil(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); runtime.Gosched() {
		if time.Now().After(deadline) {
			t.Fatalf("waited too long until %s", what)
		}
	}
}

func TestFullBufferIsAWriteStall(t *testing.T) {
	s := mustOpen(t, t.TempDir(), small(Options{}))
	defer s.Close()
	stalls := WriteStalls{Store: s}
	if d := stalls.Current(); d != 0 {
		t.Fatalf("a new store has stalled for %v", d)
	}
	s.flushing.Lock()
	written := make(chan error, 1)
	go func() {
		var err error
		row := make([]byte, 1<<10)
		for i := 0; i < 2*s.buffer.Size()/len(row) && err == nil; i++ {
			_, err = s.Apply([]object.Write{{Key: enginetest.Key(i), Row: row}})
		}
		written <- err
	}()
	spinUntil(t, "the writes stall", func() bool { return stalls.Current() > 0 })
	age, then := stalls.Current(), time.Now()
	s.buffer.WakeWriters()
	spinUntil(t, "the writer has checked the buffer again", func() bool { return time.Since(then) > 20*time.Millisecond })
	if least := age + time.Since(then); stalls.Current() < least {
		t.Error("the stall began again without a flush")
	}
	s.flushing.Unlock()
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	if d := stalls.Current(); d != 0 {
		t.Errorf("no write waits, and the stall has lasted %v", d)
	}
}

func TestPebbleAndTheGateReportTheirStalls(t *testing.T) {
	s := mustOpen(t, t.TempDir(), small(Options{}))
	defer s.Close()
	stalls, events := WriteStalls{Store: s}, s.pebbleOptions().EventListener
	events.WriteStallBegin(pebble.WriteStallBeginInfo{})
	spinUntil(t, "Pebble's stall shows", func() bool { return stalls.Current() > 0 })
	events.WriteStallEnd()
	if d := stalls.Current(); d != 0 {
		t.Errorf("Pebble's stall has ended, and has lasted %v", d)
	}

	var level0 compaction.Level0
	var deep pebble.Metrics
	deep.Levels[0].Sublevels = compaction.L0Stop
	level0.Count(&deep)
	gate := &compaction.Gate{Level0: &level0, Usable: s.refuse, Blocked: func() bool { return false }}
	stalls = WriteStalls{Store: &Store{gate: gate, buffer: s.buffer}}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	admitted := make(chan error, 1)
	go func() { admitted <- gate.Admit(false) }()
	spinUntil(t, "the gate's stall shows", func() bool { return stalls.Current() > 0 })
	running.Go(func() { gate.Run(ctx, s.db) }) // it finds an empty level 0
	if err := <-admitted; err != nil {
		t.Fatal(err)
	}
	spinUntil(t, "the gate's stall has ended", func() bool { return stalls.Current() == 0 })
}

func TestSlowRaiseIsAStallOnlyBesideAFlush(t *testing.T) {
	t.Parallel()
	s := mustOpen(t, t.TempDir(), small(Options{}))
	defer s.Close()
	stalls := WriteStalls{Store: s}
	if err := s.flush(layout.AllStripes); err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 2)
	s.id.mu.Lock()
	go func() { done <- s.RaiseCeiling(1 << 50) }()
	spinUntil(t, "the raise is late", func() bool { return s.ceilingStall.raise.Age() > ceilingGrace })
	if d := stalls.Current(); d != 0 {
		t.Errorf("no tables are written, and the stall has lasted %v", d)
	}
	go func() { done <- s.flush(layout.AllStripes) }()
	spinUntil(t, "the raise is a stall", func() bool { return stalls.Current() > 0 })
	s.id.mu.Unlock()
	if err := errors.Join(<-done, <-done); err != nil {
		t.Fatal(err)
	}
	if d := stalls.Current(); d != 0 {
		t.Errorf("the ceiling is raised, and the stall has lasted %v", d)
	}
}

func TestCeilingSharesAnEarlierSync(t *testing.T) {
	s := mustOpen(t, t.TempDir(), small(Options{}))
	defer s.Close()
	const ceiling = object.HLC(1 << 50)
	raised := make(chan error, 1)
	s.id.mu.Lock()
	go func() { raised <- s.RaiseCeiling(ceiling) }()
	spinUntil(t, "the raise waits", func() bool { return s.id.wanted.Load() != 0 })
	err := s.id.updateLocked(func(*identity) {})
	shared := s.id.cur
	s.id.mu.Unlock()
	if err != nil || shared.Ceiling != ceiling {
		t.Errorf("the earlier update stored the ceiling %d: %v", shared.Ceiling, err)
	}
	if err := <-raised; err != nil {
		t.Fatal(err)
	}
}
