package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/engine/object"
)

// ScrubStore is the part of a Store that compares its files with their checksums, and drops damaged rows so that they are written anew. Lose, Regain and
// Left are called with the partitions of their rows locked.
type ScrubStore interface {
	// Scrub reads all files, or only those in which a damaged row was met, and tells found the spans of keys that have such rows. rate bounds the
	// bytes a second; 0 for no bound. tell is called now and then with how many bytes of all were looked at.
	Scrub(ctx context.Context, rate int64, suspects bool, tell func(done, all int64), found func(object.Span)) error
	// Suspect receives when a damaged row was met.
	Suspect() <-chan struct{}
	// Quarantine lets a span be an error to read, as Lose does, and removes nothing.
	Quarantine(span object.Span) error
	// Lose removes a span, but for the rows of databases in keep. What is lost is an error to read, also after a crash, until Regain.
	Lose(span object.Span, keep []object.Write) error
	// Lost returns the lost spans, in ascending order.
	Lost() []object.Span
	Regain(span object.Span) (object.Commit, error)
	// Left returns the rows that there are, those of lost spans too.
	Left() object.Rows
}

const (
	// scrubAfter is when the first scrub of a node's life begins, at the latest: nobody knows when the one before was.
	scrubAfter = time.Hour
	// healAgain is how often damaged rows are tried again that could not be fetched.
	healAgain = 2 * time.Second
	// suspectPause is for how long suspects are collected: one damaged block is met again and again.
	suspectPause = 200 * time.Millisecond
)

// damage is a damaged span of keys, and the comparison that has found it last.
type damage struct {
	object.Span
	pass uint64
}

// scrubber looks for damaged rows, and has them replaced.
type scrubber struct {
	store    ScrubStore
	left     object.Rows
	interval time.Duration // 0: never by itself
	rate     int64
	wake     chan struct{} // capacity 1: a scrub was asked for
	heal     chan struct{} // capacity 1: damage was found

	said string // the last error, which is not logged again and again; of the scrubber's goroutine

	mu      sync.Mutex
	now     Scrub
	asked   bool
	pass    uint64   // how many comparisons of all files have begun
	damaged []damage // that could not be replaced yet
}

func (s *scrubber) init(o *Options) {
	s.interval, s.rate, s.wake, s.heal = o.ScrubInterval, o.ScrubRate, make(chan struct{}, 1), make(chan struct{}, 1)
	s.store, s.left = o.Store, o.Store.Left()
}

// scrub is the goroutine that compares all files, when it is asked for and once each interval.
func (n *Node) scrub(ctx context.Context) {
	s := &n.scrubber
	t := time.NewTimer(min(s.interval, scrubAfter))
	defer t.Stop()
	if s.interval <= 0 {
		t.Stop()
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
		case <-t.C:
		}
		s.mu.Lock()
		s.now.Running, s.asked = true, false
		s.pass++
		s.mu.Unlock()
		err := s.store.Scrub(ctx, s.rate, false, func(done, all int64) {
			s.mu.Lock()
			s.now.Done, s.now.All = uint64(done), uint64(all)
			s.mu.Unlock()
		}, n.found)
		s.ended(err)
		if err != nil && ctx.Err() == nil {
			n.log.Error("the files were not scrubbed", "error", err)
		}
		if s.interval > 0 {
			t.Reset(s.interval)
		}
	}
}

// ended takes note of the end of a comparison. What was damaged before and was not found again is gone.
func (s *scrubber) ended(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now.Running = false
	if err == nil {
		s.now.Passes++
		s.damaged = slices.DeleteFunc(s.damaged, func(d damage) bool { return d.pass < s.pass })
	}
}

// found takes note of a damaged span, and has it replaced.
func (n *Node) found(span object.Span) {
	s := &n.scrubber
	s.mu.Lock()
	s.now.Found++
	s.damaged = slices.DeleteFunc(s.damaged, func(d damage) bool {
		if _, some := d.Clip(span); some {
			span = object.JoinSpans([]object.Span{span, d.Span})[0]
			return true
		}
		return false
	})
	s.damaged = append(s.damaged, damage{span, s.pass})
	s.mu.Unlock()
	n.log.Error("damaged rows were found", "first", fmt.Sprintf("%.32x", span.Lo), "last", fmt.Sprintf("%.32x", span.Hi))
	poke(s.heal)
}

// healer is the goroutine that has damaged rows replaced.
func (n *Node) healer(ctx context.Context) {
	s := &n.scrubber
	t := time.NewTicker(healAgain)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.heal:
		case <-t.C:
		case <-s.store.Suspect():
			select {
			case <-ctx.Done():
				return
			case <-time.After(suspectPause):
			}
			// It is about few files, and each read that meets the damage costs more: so there is no bound.
			if err := s.store.Scrub(ctx, 0, true, func(_, _ int64) {}, n.found); err != nil && ctx.Err() == nil {
				n.log.Error("the files in which damage was met were not scrubbed", "error", err)
			}
		}
		n.healAll()
	}
}
