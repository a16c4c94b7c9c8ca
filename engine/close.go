package engine

import (
	"errors"

	"github.com/rondokv/rondo/engine/object"
)

// Identity returns the node's id, the incarnation of this start, and the cluster's hash secret.
func (s *Store) Identity() (object.NodeID, object.Incarnation, object.Secret) {
	return s.start.Node, s.start.Incarnation, s.start.Secret
}

// Ceiling returns the clock ceiling as read at Open: above every stamp that this node ever issued.
func (s *Store) Ceiling() object.HLC { return s.start.Ceiling }

// RaiseCeiling makes h the ceiling, durable when it returns. A lower ceiling than the present one changes nothing.
func (s *Store) RaiseCeiling(h object.HLC) error {
	if err := s.refuse(); err != nil {
		return err
	}
	s.ceilingStall.beginRaise()
	defer s.ceilingStall.endRaise()
	return s.id.raiseCeiling(h)
}

// WasClean reports whether the last Close finished, so that saved state derived from the rows is still valid.
func (s *Store) WasClean() bool { return s.wasClean }

// Recovery says what Open found.
func (s *Store) Recovery() Recovery { return s.recovery }

// Close makes everything durable and releases the directory. REQUIRES: all other calls have returned.
func (s *Store) Close() error { return s.CloseAt(0) }

// CloseAt is Close. If last is not 0, it is stored in place of the ceiling, as the last stamp that was issued.
func (s *Store) CloseAt(last object.HLC) error {
	if s.closed.Load() {
		return ErrClosed
	}
	s.end()
	s.tiering.interrupt()
	flushed := s.flushAll()
	err := s.Sync()
	if !s.closed.CompareAndSwap(false, true) {
		return ErrClosed
	}
	s.cancel()
	s.pacer.Close()
	if err == nil {
		s.wg.Wait()
		s.tree.Wait()
		s.tiering.moving.Wait()
		s.points.Close()
		s.fs.RemoveSpare()
		err = errors.Join(s.snapshots.end(), s.latch.Guard("close", s.db.Close))
		s.fs.RemoveUnneeded()
		s.buffer.Free()
	}
	if s.endLoan != nil {
		s.endLoan()
	}
	if s.cache != nil {
		s.cache.Close()
	}
	// After a failure Pebble may be stopped for good with its locks held. So it is not closed, and calls into it are not
	// waited for. They can acknowledge nothing.
	if err == nil {
		_, err = s.fs.Sync()
	}
	if err == nil {
		err = s.id.update(func(id *identity) {
			if flushed {
				id.First = 0
			}
			if isEmpty(&s.unsaved) {
				id.Flags |= flagClean
			}
			if last != 0 {
				id.Ceiling = last
			}
		})
	}
	return errors.Join(err, s.tiering.close(), s.id.close(), s.fs.Close(), s.lock.Close())
}
