package maintain

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// slowFiles are ten files, each of which takes a minute to read.
type slowFiles struct {
	Files

	mu      sync.Mutex
	record  []byte
	reads   int
	damaged bool // the first file
	killed  bool // nothing is saved any more
}

func (*slowFiles) Suspect() <-chan struct{}      { return nil }
func (f *slowFiles) LoadRecord() ([]byte, error) { return f.record, nil }

func (f *slowFiles) SaveRecord(b []byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.killed {
		f.record = b
	}
	return nil
}

func (f *slowFiles) ScrubFrom(ctx context.Context, _ int64, at uint64, progress func(_, _ int64, _ uint64), found func(object.Span)) error {
	for ; at < 10; at++ {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Minute - time.Millisecond):
		}
		f.reads++
		if at == 0 && f.damaged {
			found(someDamage())
		}
		progress(0, 0, at+1)
	}
	return nil
}

func someDamage() object.Span { return object.Span{Lo: []byte("a"), Hi: []byte("b")} }

// scrubLife is one run of a node, and its expected result.
type scrubLife struct {
	minutes                int
	requested, met, healed bool // at the start: a scrub is requested, a read meets damage; damage can be repaired
	rotten, restored       bool

	reads   int
	damaged uint64
}

func (l scrubLife) run(ctx context.Context, f *slowFiles, kill bool) Scrub {
	ctx, stop := context.WithCancel(ctx)
	f.reads, f.killed, f.damaged = 0, false, l.rotten
	o := ScrubOptions{
		Self: 1, Files: f, Resumable: f, Asks: ask.New(ctx, ask.Options{}), Logger: slog.New(slog.DiscardHandler), Interval: 2 * time.Hour,
		Heal: func(object.Span) (bool, error) { return l.healed, nil }, Lost: func() uint64 { return 0 }, Rate: func() int64 { return 0 },
	}
	if l.restored {
		o.Self++
	}
	s := NewScrubber(o)
	if l.requested {
		s.Request()
	}
	if l.met {
		s.Found(someDamage())
	}
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	<-time.After(time.Duration(l.minutes)*time.Minute + time.Second)
	f.mu.Lock()
	f.killed = kill
	f.mu.Unlock()
	stop()
	running.Wait()
	return s.Status()
}

func TestScrubAcrossRestarts(t *testing.T) {
	whole, half := scrubLife{requested: true, minutes: 10, reads: 10}, scrubLife{requested: true, minutes: 5, reads: 5}
	for name, lives := range map[string][]scrubLife{
		"a recent scrub is not repeated":  {whole, {minutes: 100}, {minutes: 35, reads: 10}},
		"short runs begin and end a pass": {{minutes: 30}, {minutes: 30}, {minutes: 5, reads: 4}, {minutes: 5, reads: 4}, {minutes: 90, reads: 2}},
		"a request reads all files":       {half, whole},
		"a restored store is scrubbed":    {whole, {restored: true, minutes: 70, reads: 10}},
		"damage keeps a scrub due":        {whole, {met: true, damaged: 1}, {}, {minutes: 20, reads: 10}, {minutes: 90}},
		"repaired damage does not":        {whole, {met: true, healed: true, minutes: 1}, {minutes: 90}},
		"half a pass clears no damage":    {half, {met: true, minutes: 20, reads: 5, damaged: 1}},
		"damage before the position is found again": {
			{requested: true, rotten: true, minutes: 5, reads: 5, damaged: 1}, {rotten: true, minutes: 90, reads: 15, damaged: 1},
		},
	} {
		for _, kill := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				var f slowFiles
				for i, l := range lives {
					got := l.run(t.Context(), &f, kill)
					if f.reads != l.reads || got.Damaged != l.damaged {
						t.Errorf("%s, kill %t, run %d: %d reads and %d damaged spans; want %+v", name, kill, i, f.reads, got.Damaged, l)
					}
				}
			})
		}
	}
}

func TestInvalidScrubRecord(t *testing.T) {
	for _, record := range []string{`{"node":1,"position":7,"scrubbed":3}`, `{"node":1,"scrubbed":true,"since_ms":9000000000000}`} {
		synctest.Test(t, func(t *testing.T) {
			f := slowFiles{record: []byte(record)}
			scrubLife{minutes: 70}.run(t.Context(), &f, false)
			if f.reads != 10 {
				t.Errorf("%s: %d files were read", record, f.reads)
			}
		})
	}
}
