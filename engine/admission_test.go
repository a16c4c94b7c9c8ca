package engine

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/enginetest"
	"github.com/rondokv/rondo/engine/internal/compaction"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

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
