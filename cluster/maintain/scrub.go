package maintain

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/backoff"
)

const (
	// scrubRetry is the pause after a scrub that could not read all files. It doubles with each further failure, up to the interval.
	scrubRetry = time.Minute
	// healAgain is how often damaged rows are tried again that could not be fetched.
	healAgain = 2 * time.Second
	// suspectPause is for how long suspects are collected: one damaged block is met again and again.
	suspectPause = 200 * time.Millisecond
)

// damage is a damaged span of keys, and the comparison that has found it last.
type damage struct {
	object.Span
	pass      uint64
	notBefore time.Time // of the next try to replace it
}

// Files are the files of a store.
type Files interface {
	// ScrubSuspects reads the files in which a damaged row was met, and calls found with the spans of keys that have such rows.
	ScrubSuspects(ctx context.Context, found func(object.Span)) error
	// Suspect receives when a damaged row was met.
	Suspect() <-chan struct{}
}

// ScrubOptions are the parameters of a Scrubber.
type ScrubOptions struct {
	Self   object.NodeID
	Node   Node
	Files  Files
	Asks   *ask.Exchange
	Logger *slog.Logger
	// Interval is how often all files are read; 0 for only on request.
	Interval time.Duration
	// Rate returns the limit on the bytes read in a second; 0 for no limit. It is called at the beginning of each scrub.
	Rate func() int64
	// Heal drops the rows of a span, to fetch them from the other owners. It returns false if that is not possible now.
	Heal func(object.Span) (done bool, err error)
	// Lost returns how many partitions have rows that are being fetched.
	Lost func() uint64
	// Rows are the rows in Files.
	Rows object.Rows
	// Tier is nil on a node without a tier. With a tier, Heal is called only for rows that all other owners can read, unless AcceptDataLoss is set.
	Tier           Tier
	AcceptDataLoss bool
	// Resumable keeps the schedule and the position of scrubs across restarts.
	Resumable ResumableFiles
}

// Scrubber looks for damaged rows, and has them replaced.
type Scrubber struct {
	o    ScrubOptions
	wake signal // a scrub was requested
	heal signal // damage was found
	save signal // the record should be saved now

	witness   witness
	lastError string // not logged again; used by runHealer only

	healing sync.Mutex // keeps spans in damaged while they are being cut out: see witness

	mu      sync.Mutex // taken with a partition's mutex held
	now     Scrub
	asked   bool
	pass    uint64   // how many comparisons of all files have begun
	damaged []damage // that could not be replaced yet
	record  scrubRecord
}

// NewScrubber returns a Scrubber, which answers ask.Scrub.
func NewScrubber(o ScrubOptions) *Scrubber {
	s := &Scrubber{o: o, wake: newSignal(), heal: newSignal(), save: newSignal()}
	s.witness = witness{o: &s.o, damaged: s.HasDamage}
	o.Asks.Handle(ask.Scrub, s.answer)
	o.Asks.Handle(ask.Readable, s.witness.answer)
	return s
}

// Run compares all files on request and once each interval, and replaces damaged rows, until ctx ends.
func (s *Scrubber) Run(ctx context.Context) {
	recorder := scrubRecorder{o: &s.o}
	s.record = recorder.load(time.Now())
	var workers sync.WaitGroup
	workers.Go(func() { s.runHealer(ctx) })
	workers.Go(func() { recorder.run(ctx, s.save, s.recordToSave) })
	s.runPasses(ctx)
	workers.Wait()
	recorder.save(s.recordToSave())
}

// recordToSave returns the record with which the next start should begin.
func (s *Scrubber) recordToSave() scrubRecord {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.record
	r.Damaged = r.Damaged || len(s.damaged) > 0
	return r
}

// runPasses scrubs until ctx ends. Only its goroutine changes the record.
func (s *Scrubber) runPasses(ctx context.Context) {
	t := time.NewTimer(s.record.wait(time.Now(), s.o.Interval))
	defer t.Stop()
	if s.o.Interval <= 0 {
		t.Stop()
	}
	retry := scrubRetry
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
		case <-t.C:
		}
		from := s.begin()
		err := s.o.Resumable.ScrubFrom(ctx, s.o.Rate(), from, func(done, all int64, position uint64) {
			s.mu.Lock()
			s.now.Done, s.now.All, s.record.Position = uint64(done), uint64(all), position
			s.mu.Unlock()
		}, s.Found)
		s.ended(err)
		if err != nil && ctx.Err() == nil {
			s.o.Logger.Error("the files were not scrubbed", "error", err)
		}
		switch {
		case s.o.Interval <= 0:
		case err != nil:
			t.Reset(min(retry, s.o.Interval))
			retry = backoff.Doubling[time.Duration]{First: scrubRetry, Longest: s.o.Interval}.Next(retry)
		default:
			t.Reset(s.record.wait(time.Now(), s.o.Interval))
			retry = scrubRetry
		}
	}
}

// begin returns the position at which a scrub begins. Only a pass that a restart has interrupted continues.
// It does not count in s.pass, because it cannot show that the damage in the skipped files is gone.
func (s *Scrubber) begin() (position uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.asked || s.now.Failures > 0 || s.record.Position == 0 {
		s.pass++
		s.record.Position, s.record.Damaged = 0, false
	}
	s.now.Running, s.asked, s.record.Unfinished = true, false, true
	return s.record.Position
}

// ended takes note of the end of a comparison. What was damaged before and was not found again is gone.
func (s *Scrubber) ended(err error) {
	s.healing.Lock()
	defer s.healing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now.Running = false
	s.now.Failures++
	if err == nil {
		s.now.Failures = 0
		s.now.Passes++
		s.record = scrubRecord{Node: s.o.Self, SinceMs: time.Now().UnixMilli(), Scrubbed: true, Damaged: s.record.Damaged}
		s.save.send()
		s.damaged = slices.DeleteFunc(s.damaged, func(d damage) bool { return d.pass < s.pass })
	}
}

// Found takes note of a damaged span, and has it replaced.
func (s *Scrubber) Found(span object.Span) {
	s.mu.Lock()
	s.now.Found++
	s.damaged = slices.DeleteFunc(s.damaged, func(d damage) bool {
		if _, some := d.Clip(span); some {
			span = object.JoinSpans([]object.Span{span, d.Span})[0]
			return true
		}
		return false
	})
	s.damaged = append(s.damaged, damage{Span: span, pass: s.pass})
	s.mu.Unlock()
	s.o.Logger.Error("damaged rows were found", "first", fmt.Sprintf("%.32x", span.Lo), "last", fmt.Sprintf("%.32x", span.Hi))
	s.save.send()
	s.heal.send()
}

// runHealer has damaged rows replaced until ctx ends.
func (s *Scrubber) runHealer(ctx context.Context) {
	t := time.NewTicker(healAgain)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.heal:
		case <-t.C:
		case <-s.o.Files.Suspect():
			select {
			case <-ctx.Done():
				return
			case <-time.After(suspectPause):
			}
			// It is about few files, and each read that meets the damage costs more: so there is no limit.
			if err := s.o.Files.ScrubSuspects(ctx, s.Found); err != nil && ctx.Err() == nil {
				s.o.Logger.Error("the files in which damage was met were not scrubbed", "error", err)
			}
		}
		s.healAll()
	}
}

// healAll lets the damaged rows be replaced that other owners have.
func (s *Scrubber) healAll() {
	s.healing.Lock()
	defer s.healing.Unlock()
	s.mu.Lock()
	damaged := slices.Clone(s.damaged)
	s.mu.Unlock()
	for _, d := range damaged {
		span := d.Span
		done, err := s.healOne(d)
		if err != nil && s.lastError != err.Error() {
			s.lastError = err.Error()
			s.o.Logger.Error("damaged rows cannot be replaced", "error", err)
		}
		if !done {
			continue
		}
		s.mu.Lock()
		s.damaged = slices.DeleteFunc(s.damaged, func(d damage) bool { return len(d.Without(span)) == 0 })
		s.mu.Unlock()
	}
}

// healOne has a span replaced, if that is safe and possible now.
func (s *Scrubber) healOne(d damage) (done bool, err error) {
	if s.o.Tier == nil || s.o.AcceptDataLoss {
		return s.o.Heal(d.Span)
	}
	began := time.Now()
	if began.Before(d.notBefore) {
		return false, nil
	}
	err = s.witness.confirm(d.Span)
	if err == nil {
		done, err = s.o.Heal(d.Span)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.damaged {
		if s.damaged[i].Has(d.Lo) {
			s.damaged[i].notBefore = time.Now().Add(witnessRest * time.Since(began))
		}
	}
	return done, err
}

// HasDamage reports whether a span has damaged rows that are not replaced yet. The node may be about to cut them out.
func (s *Scrubber) HasDamage(span object.Span) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.damaged, func(d damage) bool { _, some := d.Clip(span); return some })
}

// Healed counts a span whose rows were replaced.
func (s *Scrubber) Healed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now.Healed++
}
