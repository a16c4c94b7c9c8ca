package engine

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/damage"
)

// ScrubSuspects is ResumableScrub.ScrubFrom at full speed, for the tables in which Pebble has met a damaged block since the last call.
// See Suspect.
func (s *Store) ScrubSuspects(ctx context.Context, found func(object.Span)) error {
	c := damage.Scrub{Progress: func(_, _ int64) {}, Advanced: func(_, _ int64) {}, Found: found, Yield: s.Background()}
	return c.Run(ctx, s.damage, true)
}

// Suspect returns a channel that receives when Pebble has met a damaged block, in a read or in the background.
func (s *Store) Suspect() <-chan struct{} { return s.damage.Suspect }

// scrubState is the name of the saved state with the record of the scrubs.
const scrubState = "scrub"

// ResumableScrub lets a scrub continue after a restart.
type ResumableScrub struct{ Store *Store }

// ScrubFrom compares the blocks of all tables with their checksums, at most rate bytes a second; 0 for no limit. found gets the spans of keys
// that have rows in damaged blocks, each key with all its rows or not at all. progress is called now and then with how many bytes of all
// were checked, and with a position from which a later call can continue. Position 0 begins a pass.
//
// Rows in damaged blocks stay as they are, and reading them is an ErrQuarantined. A table that the file system fails to read is not damaged:
// ScrubFrom checks the other tables, and then returns an error. It waits for the end of an outage of the tier, after it has checked the local tables.
//
// A position is the number of the last checked table. A pass goes from the newest table to the oldest, so new tables never prolong it.
// The position does not pass a table that could not be read.
func (r ResumableScrub) ScrubFrom(ctx context.Context, rate int64, position uint64, progress func(done, all int64, position uint64), found func(object.Span)) error {
	c := &damage.Scrub{Rate: rate, Position: position, Found: found, Yield: r.Store.Background()}
	c.Progress = func(done, all int64) { progress(done, all, c.Position) }
	c.Advanced = c.Progress
	return c.Run(ctx, r.Store.damage, false)
}

// LoadRecord returns the last saved record, or nil.
func (r ResumableScrub) LoadRecord() ([]byte, error) { return r.Store.LoadState(scrubState) }

// SaveRecord stores the caller's record of its scrubs.
func (r ResumableScrub) SaveRecord(record []byte) error { return r.Store.SaveState(scrubState, record) }

// Rows in damaged blocks stop every compaction that meets them. A node of a cluster can fetch them from other nodes. So it calls Lose,
// which notes their span as lost and then cuts it out of all tables. It writes the rows anew, reading through Left, and calls Regain.

// Lost returns the lost spans, in ascending order.
func (s *Store) Lost() []object.Span { return s.damage.Lost() }

// loadLost reads the notes of lost spans when the store opens.
func (s *Store) loadLost() error {
	all, err := s.damage.ReadLost()
	if err != nil {
		return fmt.Errorf("engine: read which rows are lost: %w", err)
	}
	if len(all) > 0 && s.opts.AcceptDataLoss { // who would have the rows may be gone for good
		s.recovery.LostRows = true
		if err := s.id.update(func(id *identity) { id.Sides = false }); err != nil {
			return err
		}
		if err := s.latch.Guard("forget lost rows", func() error {
			return s.db.DeleteRange(damage.LostNotes().Lo, damage.LostNotes().Hi, pebble.Sync)
		}); err != nil {
			return fmt.Errorf("engine: forget which rows are lost: %w", err)
		}
		return nil
	}
	s.damage.SetLost(all)
	return nil
}

// Quarantine lets rows of a span be errors from now on, as those that are lost, and removes nothing.
func (s *Store) Quarantine(span object.Span) error {
	s.losing.Lock()
	defer s.losing.Unlock()
	before := s.Lost()
	after := object.JoinSpans(append([]object.Span{span}, before...))
	c, err := s.ApplyFreeing(damage.NoteLost(before, after))
	if err == nil {
		s.damage.SetLost(after)
		err = errors.Join(c.Wait(), s.Sync())
	}
	return err
}

// Lose removes all rows of a span of the data space, which must not cut a key in two, from memory and from all tables, damaged blocks included. keep
// are rows of databases in the span, which stay. Until Regain, rows of the span are quarantined. After an error they are, too, if Lost has the span;
// Lose may be called again. Damaged pieces of long rows may be left to a scrub of the suspects. REQUIRES: nobody writes in the span meanwhile.
func (s *Store) Lose(span object.Span, keep []object.Write) error {
	s.losing.Lock()
	defer s.losing.Unlock()
	pieces, err := s.damage.PrepareCut(span)
	if err != nil {
		return err
	}
	// Until the rows that stay are stored again, behind the cut, they are in the log only: so no log may go.
	s.flushing.Lock()
	defer s.flushing.Unlock()
	before := s.Lost()
	after := object.JoinSpans(append([]object.Span{span}, before...))
	s.damage.SetLost(after) // before anything is gone
	if err := s.dropDurably(span, append(damage.NoteLost(before, after), keep...)); err != nil {
		s.damage.SetLost(before) // it was refused, or the store has stopped
		return err
	}
	defer poke(s.points.changed)
	if err := s.damage.CutOut(span); err != nil {
		return err
	}
	if err := s.damage.CutOutDeleted(pieces); err != nil {
		return err
	}
	if len(keep) == 0 {
		return nil
	}
	return s.dropDurably(span, keep)
}

// dropDurably removes the rows of a span, and stores some, in one step that is on the disk when it returns.
func (s *Store) dropDurably(span object.Span, ws []object.Write) error {
	c, err := s.DropRange(span.Lo, span.Hi, ws)
	if err == nil {
		err = errors.Join(c.Wait(), s.Sync())
	}
	if err != nil {
		return fmt.Errorf("engine: lose rows: %w", err)
	}
	return nil
}

// Regain says that the rows of a span are complete again. It is durable once the Commit is.
func (s *Store) Regain(span object.Span) (object.Commit, error) {
	s.losing.Lock()
	defer s.losing.Unlock()
	before := s.Lost()
	var after []object.Span
	for _, l := range before {
		after = append(after, l.Without(span)...)
	}
	c, err := s.ApplyFreeing(damage.NoteLost(before, after))
	if err == nil {
		s.damage.SetLost(after)
	}
	return c, err
}

// left is the store without regard to what is lost: see Left.
type left struct{ s *Store }

// Left returns the rows that there are, also those of lost spans that were written since.
func (s *Store) Left() object.Rows { return left{s} }

// Get implements object.Rows.
func (l left) Get(dst, key []byte) ([]byte, error) { return l.s.get(dst, key) }

// Scan implements object.Rows.
func (l left) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return l.s.scanPresent(l.s.iterate, scanMode{}, lo, hi, fn)
}

// ScanBack implements object.Rows.
func (l left) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	return l.s.scanPresent(l.s.iterate, scanMode{back: true}, lo, hi, fn)
}
