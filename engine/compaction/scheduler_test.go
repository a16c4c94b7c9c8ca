package compaction

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// backlog is a database that always has one more compaction to run.
type backlog struct {
	allowed  atomic.Int32
	optional atomic.Bool
	began    chan pebble.CompactionGrantHandle
}

func (b *backlog) GetAllowedWithoutPermission() int { return int(b.allowed.Load()) }

func (b *backlog) GetWaitingCompaction() (bool, pebble.WaitingCompaction) {
	return true, pebble.WaitingCompaction{Optional: b.optional.Load()}
}

func (b *backlog) Schedule(h pebble.CompactionGrantHandle) bool {
	b.began <- h
	return true
}

func TestCompactionsWaitForTheirTurn(t *testing.T) {
	var opens atomic.Bool
	opens.Store(true)
	db := &backlog{began: make(chan pebble.CompactionGrantHandle, 100)}
	db.allowed.Store(2)
	c := NewScheduler(opens.Load, func() bool { return false })
	c.Register(2, db)
	next := func() pebble.CompactionGrantHandle {
		select {
		case h := <-db.began:
			return h
		case <-time.After(time.Minute):
			t.Fatal("no compaction begins")
			return nil
		}
	}
	if ok, _ := c.TrySchedule(); ok {
		t.Error("a compaction began while the database opened")
	}
	opens.Store(false)
	c.Wake()
	first := next()
	next()
	if ok, _ := c.TrySchedule(); ok || len(db.began) > 0 {
		t.Error("more compactions run than are allowed")
	}
	first.Done()
	next()
	c.Unregister()
	first.Done()
	if ok, _ := c.TrySchedule(); ok || len(db.began) > 0 {
		t.Error("a compaction began after the end")
	}
}

func TestOptionalCompactionsRestAfterTombstones(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rest Backoff
		db := &backlog{began: make(chan pebble.CompactionGrantHandle, 100)}
		db.allowed.Store(1)
		c := NewScheduler(func() bool { return false }, rest.Rests)
		c.Register(2, db)
		defer c.Unregister()
		rest.NoteEnd(pebble.CompactionInfo{Reason: "tombstone-density", Duration: 100 * time.Millisecond})
		began := time.Now()
		if ok, _ := c.TrySchedule(); ok {
			t.Fatal("a compaction of unknown kind began during the rest")
		}
		needed := <-db.began
		if waited := time.Since(began); waited != 0 {
			t.Errorf("a needed compaction waited for %v", waited)
		}
		db.optional.Store(true)
		needed.Done()
		<-db.began
		if waited := time.Since(began); waited != 3*time.Second {
			t.Errorf("an optional compaction waited for %v", waited)
		}
	})
}

func TestNoWaitingCompactionBeginsAfterHalt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &backlog{began: make(chan pebble.CompactionGrantHandle, 1)}
		c := NewScheduler(func() bool { return false }, func() bool { return false })
		c.Register(0, db)
		defer c.Unregister()
		c.Halt()
		db.allowed.Store(1)
		c.Wake()
		time.Sleep(time.Minute)
		if len(db.began) > 0 {
			t.Error("a compaction has begun")
		}
	})
}
