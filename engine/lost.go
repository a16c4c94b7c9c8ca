package engine

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

// Rows in damaged blocks stop every compaction that meets them. On a ring of several nodes they can be had from others. So the owner of the store
// loses their span: it is cut out of all tables, and noted here first, so that what is missing is an ErrQuarantined and never absent. Then he
// writes the rows anew, through Left, and in the end regains the span.

// errLost is why rows of a lost span cannot be read.
var errLost = errors.New("its block was damaged, and other nodes have not sent it yet")

func lostKey(lo []byte) []byte { return append([]byte{object.SpaceState, layout.StateLost}, lo...) }

// Lost returns the lost spans, in ascending order.
func (s *Store) Lost() []object.Span {
	if all := s.lost.Load(); all != nil {
		return *all
	}
	return nil
}

// isLost reports whether a row is in a lost span. The rows of databases are kept when a span is lost.
func (s *Store) isLost(key []byte) bool {
	return !layout.IsDatabaseKey(key) && slices.ContainsFunc(s.Lost(), func(span object.Span) bool { return span.Has(key) })
}

// loadLost reads the notes of lost spans when the store opens.
func (s *Store) loadLost() error {
	var all []object.Span
	err := s.eachKey(lostKey(nil), []byte{object.SpaceState, layout.StateLost + 1}, func(key, v []byte) error {
		hi, ok := layout.CutCRC(v)
		if !ok {
			return s.quarantine(key, errors.New("bad checksum"))
		}
		all = append(all, object.Span{Lo: bytes.Clone(key[2:]), Hi: bytes.Clone(hi)})
		return nil
	})
	if err != nil {
		return fmt.Errorf("engine: read which rows are lost: %w", err)
	}
	if len(all) > 0 && s.opts.AcceptDataLoss { // who would have the rows may be gone for good
		s.recovery.LostRows = true
		if err := s.id.update(func(id *identity) { id.Sides = false }); err != nil {
			return err
		}
		if err := s.latch.Guard("forget lost rows", func() error {
			return s.db.DeleteRange(lostKey(nil), []byte{object.SpaceState, layout.StateLost + 1}, pebble.Sync)
		}); err != nil {
			return fmt.Errorf("engine: forget which rows are lost: %w", err)
		}
		return nil
	}
	s.setLost(all)
	return nil
}

func (s *Store) setLost(all []object.Span) {
	if all = object.JoinSpans(all); len(all) == 0 {
		s.lost.Store(nil)
		return
	}
	s.lost.Store(&all)
}

// noteLost returns the writes that replace the notes of some spans by those of others.
func noteLost(before, after []object.Span) (ws []object.Write) {
	for _, s := range before {
		ws = append(ws, object.Write{Key: lostKey(s.Lo)})
	}
	for _, s := range after {
		ws = append(ws, object.Write{Key: lostKey(s.Lo), Row: layout.AppendCRC(bytes.Clone(s.Hi))})
	}
	return ws
}

// Quarantine lets rows of a span be errors from now on, as those that are lost, and removes nothing.
func (s *Store) Quarantine(span object.Span) error {
	s.losing.Lock()
	defer s.losing.Unlock()
	before := s.Lost()
	after := object.JoinSpans(append([]object.Span{span}, before...))
	c, err := s.ApplyFreeing(noteLost(before, after))
	if err == nil {
		s.setLost(after)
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
	pieces, err := s.prepareCut(span)
	if err != nil {
		return err
	}
	// Until the rows that stay are stored again, behind the cut, they are in the log only: so no log may go.
	s.buffer.retiring.Lock()
	defer s.buffer.retiring.Unlock()
	before := s.Lost()
	after := object.JoinSpans(append([]object.Span{span}, before...))
	s.setLost(after) // before anything is gone
	if err := s.dropDurably(span, append(noteLost(before, after), keep...)); err != nil {
		s.setLost(before) // it was refused, or the store has stopped
		return err
	}
	defer poke(s.points.changed)
	if err := s.tables.cutOut(span); err != nil {
		return err
	}
	if err := s.cutOutDeleted(pieces); err != nil {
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

// prepareCut checks that a span can be cut out, and returns the pieces of its long rows. Damage next to pieces is no obstacle: see cutOutDeleted.
func (s *Store) prepareCut(span object.Span) (all []object.Span, _ error) {
	var edge *damagedEdgeError
	failed := s.tables.cuttable(s.opts.FS, span)
	if errors.As(failed, &edge) {
		s.suspects.add(edge.table) // a scrub reports the damage, so that the caller can widen the span
	}
	err := s.eachLong(layout.LongKey(span.Lo), layout.LongKey(span.Hi), func(_ []byte, pieces object.Span) error {
		all = append(all, pieces)
		if err := s.tables.cuttable(s.opts.FS, pieces); !errors.As(err, &edge) {
			failed = cmp.Or(failed, err)
		}
		return nil
	})
	return all, errors.Join(failed, err)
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
	c, err := s.ApplyFreeing(noteLost(before, after))
	if err == nil {
		s.setLost(after)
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
