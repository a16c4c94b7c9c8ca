package server

import (
	"sync/atomic"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/internal/executor"
)

// transaction is the state of MULTI and WATCH on one connection.
type transaction struct {
	multiState

	// For CLIENT LIST, which reads them on other goroutines.
	shownQueue atomic.Int32 // commands queued in MULTI; -1 outside of it
	shownBytes atomic.Int64
}

// multiState is the part of a transaction that EXEC, DISCARD and RESET clear.
type multiState struct {
	open   bool
	failed bool  // a command could not be queued, so EXEC will fail
	alone  bool  // the node was standalone at MULTI, so the queue must not run slot by slot
	db     uint8 // of the next command, once those of the queue have run
	queue  []queued
	bytes  int64 // of the queued commands and watched keys

	watched []command.Watched
	slot    object.Slot // the slot of watched, unless wide is set
	wide    bool        // the watched keys are in several slots
}

type queued struct {
	e    *entry
	args [][]byte
}

// dbAfter returns the selected database after the command has run in db.
func (q queued) dbAfter(db uint8) uint8 {
	if q.e.cmd.Name == "select" {
		if to, bad := parseDB(q.args[1]); bad == "" {
			return to
		}
	}
	return db
}

// close removes the queue and the watches.
func (t *transaction) close() {
	executor.Unwatch(t.watched)
	t.multiState = multiState{}
	t.publish()
}

// publish updates the figures that other goroutines read.
func (t *transaction) publish() {
	n := int32(-1)
	if t.open {
		n = int32(len(t.queue))
	}
	t.shownQueue.Store(n)
	t.shownBytes.Store(t.bytes)
}

// holdInTransaction counts the bytes that a transaction keeps, and disconnects a client whose transaction is too long.
func (s *session) holdInTransaction(args [][]byte) {
	s.tx.bytes += int64(command.SizeOf(args) + 64*len(args))
	s.tx.publish()
	if s.tx.bytes > s.srv.live.Load().QueryBufferLimit {
		s.conn.RecordClose(conn.QueryLimit, "transaction over client-query-buffer-limit")
		s.out.closing = true
	} else if !s.buffers.Allows(s.tx.bytes) {
		s.conn.RecordClose(conn.Evicted, "transaction over maxmemory-clients")
		s.out.closing = true
	}
}

// enqueue queues a command for EXEC.
func (s *session) enqueue(e *entry, args [][]byte) {
	if s.srv.node.Evictor().Full() { // a queue takes room too
		s.reject(e, args, resp.ErrOOM)
		return
	}
	q := queued{e, args}
	if db := q.dbAfter(s.tx.db); db != s.tx.db {
		s.tx.db = db
		s.selected(db)
	}
	if !s.tx.failed { // a transaction that will fail needs no queue
		s.tx.queue = append(s.tx.queue, q)
		s.holdInTransaction(args)
	}
	t := s.pipe.push(nil, args, s.db)
	t.Reply = resp.Queued()
	t.silent = s.nextSilent()
}

// nextDB returns the database of the next command. In MULTI, a queued SELECT counts.
func (s *session) nextDB() uint8 {
	if s.tx.open {
		return s.tx.db
	}
	return s.db
}

func multiCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	if s.tx.open {
		return resp.ErrNestedMulti.Value()
	}
	s.tx.open, s.tx.alone, s.tx.db = true, s.exec.Topology.Standalone(), s.db
	s.tx.publish()
	return resp.OK()
}

func discardCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	if !s.tx.open {
		return resp.ErrDiscardNoMulti.Value()
	}
	s.tx.close()
	return resp.OK()
}

func unwatchCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	executor.Unwatch(s.tx.watched)
	s.tx.watched, s.tx.wide = nil, false
	s.tx.publish()
	return resp.OK()
}

// watchCommand is WATCH. It remembers the versions of keys, and EXEC compares them in the same step in which it runs the
// transaction.
func watchCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	if s.tx.open {
		return resp.ErrWatchInMulti.Value()
	}
	keys := make([]object.KeyRef, 0, len(args)-1)
	for _, name := range args[1:] {
		keys = append(keys, object.KeyRef{DB: s.db, Name: name})
	}
	if bad := s.exec.Disputed(keys); bad != "" {
		return bad.Value()
	}
	slot, one := s.srv.opt.Layout.SlotOf(keys)
	wide := !one || s.tx.wide || len(s.tx.watched) > 0 && slot != s.tx.slot
	if !wide {
		if to := s.redirect(slot, false); to != "" {
			return to.Value()
		}
	}
	watched, bad := s.exec.Watch(keys)
	if bad != "" {
		return bad.Value()
	}
	s.tx.watched = append(s.tx.watched, watched...)
	s.tx.slot, s.tx.wide = slot, wide
	s.holdInTransaction(args)
	return resp.OK()
}
