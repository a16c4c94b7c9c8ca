package server

import (
	"bytes"
	"cmp"
	"errors"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/actionlog"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/routing/oldmap"
)

const (
	scanDefaultCount = 10
	// scanMaxCount bounds the keys that one SCAN returns, whatever COUNT asks for.
	scanMaxCount = 1 << 20
)

const errKeysTooMany resp.Error = "ERR the reply would exceed client-output-buffer-limit, use SCAN"

// scanOptions are the arguments of SCAN.
type scanOptions struct {
	cursor  uint64
	count   int
	pattern []byte // nil: every key
	kind    []byte // of the option TYPE; nil: every type
}

func parseScan(args [][]byte) (o scanOptions, bad resp.Error) {
	var ok bool
	if o.cursor, ok = resp.ParseCursor(args[1]); !ok {
		return o, resp.ErrInvalidCursor
	}
	o.cursor, o.count = keyspace.LongCursor(o.cursor), scanDefaultCount
	for i := 2; i < len(args); i += 2 {
		more := i+1 < len(args)
		switch {
		case more && resp.EqualFold(args[i], "count"):
			n, ok := resp.ParseInt(args[i+1])
			if !ok {
				return o, resp.ErrNotInteger
			}
			if n < 1 {
				return o, resp.ErrSyntax
			}
			o.count = int(min(n, scanMaxCount))
		case more && resp.EqualFold(args[i], "match"):
			o.pattern = args[i+1]
		case more && resp.EqualFold(args[i], "type"):
			o.kind = args[i+1]
		default:
			return o, resp.ErrSyntax
		}
	}
	return o, ""
}

func (o *scanOptions) wants(name []byte, t object.Type) bool {
	return (o.kind == nil || resp.EqualFold(o.kind, strings.ToLower(t.String()))) && (o.pattern == nil || matches(o.pattern, name))
}

func scanReply(next uint64, names []resp.Value) resp.Value {
	return resp.Array(resp.BulkString(strconv.FormatUint(keyspace.ShortCursor(next), 10)), resp.Array(names...))
}

func scanCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	o, bad := parseScan(args)
	if bad != "" {
		return bad.Value()
	}
	var names []resp.Value
	var m keyspace.ClientMap
	if o.cursor == 0 {
		s.recordListing()
		m = s.presumedMap(s.scanCaution())
	}
	next, err := s.keyReader(m).Scan(s.mode.scope(&s.exec), s.db, o.cursor, o.count, func(name []byte, t object.Type) {
		if o.wants(name, t) {
			s.recordListed(name)
			names = append(names, resp.Bulk(bytes.Clone(name)))
		}
	})
	if err != nil {
		return s.nodeError(err)
	}
	return scanReply(next, names)
}

func keysCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	limit := s.srv.live.Load().OutputBufferLimit
	var names []resp.Value
	var size int64
	s.recordListing()
	err := s.keyReader(s.agreedMap(oldmap.UntilListed).ClientMap).Keys(s.mode.scope(&s.exec), s.db, func(name []byte) bool {
		if matches(args[1], name) {
			s.recordListed(name)
			names = append(names, resp.Bulk(bytes.Clone(name)))
			size += int64(len(name)) + 32
		}
		return size <= limit && !s.srv.conns.Stopping() && !s.conn.Ended()
	})
	switch {
	case err != nil:
		return s.nodeError(err)
	case size > limit:
		return errKeysTooMany.Value()
	case s.srv.conns.Stopping():
		return executor.ErrClosing.Value()
	}
	return resp.Array(names...)
}

func randomKeyCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	name, ok, err := s.keyReader(s.presumedMap(oldmap.UntilFound)).RandomKey(s.mode.scope(&s.exec), s.db)
	switch {
	case err != nil:
		return s.nodeError(err)
	case !ok:
		return resp.Nil()
	}
	s.recordListed(name)
	return resp.Bulk(name)
}

func dbSizeCommand(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	n, err := s.keyReader(s.agreedMap(oldmap.UntilClosed).ClientMap).Size(s.mode.scope(&s.exec), s.db)
	if err != nil {
		return s.nodeError(err)
	}
	return resp.Int(n)
}

func flushDBCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	return s.flushKeys(int(s.db), args)
}

func flushAllCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	return s.flushKeys(-1, args)
}

// flushKeys removes the keys of all nodes, on every port. SYNC and ASYNC make no difference, since keys are not freed one by one.
func (s *session) flushKeys(db int, args [][]byte) resp.Value {
	if !flushOptionsOK(args[1:]) {
		return resp.ErrSyntax.Value()
	}
	s.exec.Tracking.Flushes()
	began := s.srv.node.Now()
	err := s.srv.node.Flush(db, s.exec.Levels.Current().Write)
	s.exec.LogFlush(err == nil)
	s.noteFlusher(db, began) // a flush that has failed may have emptied some partitions
	if s.srv.tracker.Clients() > 0 && !s.exec.Topology.Standalone() {
		s.srv.tracker.Flushed() // this node's replicas may be the last to flush
	}
	if err != nil {
		return s.nodeError(err)
	}
	return resp.OK()
}

// noteFlusher gives the continuous backup the user of a flush. db is -1 for all databases.
func (s *session) noteFlusher(db int, began object.HLC) {
	dbs := object.FirstDBs(s.srv.node.UsedDatabases())
	if db >= 0 {
		dbs = object.DBSetOf(uint8(db))
	}
	if box := s.srv.node.Outbox(); box != nil && box.NoteFlush != nil {
		box.NoteFlush(actionlog.Shorten(s.login.Name(), actionlog.MaxNameBytes), dbs, began)
	}
}

// flushOptionsOK checks the options of FLUSHDB, FLUSHALL, SCRIPT FLUSH and FUNCTION FLUSH.
func flushOptionsOK(options [][]byte) bool {
	return len(options) == 0 || len(options) == 1 && (resp.EqualFold(options[0], "sync") || resp.EqualFold(options[0], "async"))
}

// matches is resp.Match, except that "*" also matches the empty name.
func matches(pattern, name []byte) bool {
	return string(pattern) == "*" || resp.Match(pattern, name, false)
}

// nodeError returns the reply to a failed operation on the whole keyspace.
func (s *session) nodeError(err error) resp.Value { return s.srv.nodeError(err) }

func (s *Server) nodeError(err error) resp.Value {
	for _, reply := range []error{keyspace.ErrCounting, keyspace.ErrSettling} {
		if errors.Is(err, reply) {
			return resp.Error(reply.Error()).Value()
		}
	}
	return s.executors.ResultOf(err).Reply
}

// lister is the keyspace.Client of one command that lists or counts keys.
type lister struct {
	s     *session
	level quorum.Choice
}

// keyReader returns the keyspace at the read level of a session. LINEAR reads as QUORUM, because a listing is not one atomic step.
func (s *session) keyReader(m keyspace.ClientMap) keyspace.Reader {
	l := lister{s: s, level: s.exec.Levels.Current().Read}
	if l.level.Level == quorum.Linear {
		l.level.Level = quorum.Quorum
	}
	return s.srv.keys.At(l.level, l).For(m)
}

func (l lister) Slot(key object.KeyRef) object.Slot { return l.s.srv.opt.Layout.Slot(key) }

func (l lister) Stopped() error {
	if l.s.srv.conns.Stopping() {
		return executor.ErrClosing
	}
	select {
	case <-l.s.conn.Done():
		return executor.ErrClosing
	default:
		return nil
	}
}

// ReadTypes runs TYPE on each key. Like any read, that also repairs the replicas.
func (l lister) ReadTypes(db uint8, keys []*keyspace.Listed) (err error) {
	s, name := l.s, []byte("type")
	if s.exec.Topology.Disputed.Has(db) {
		return resp.Disputed(db)
	}
	steps := make([]executor.Step, len(keys))
	for i, key := range keys {
		t := &steps[i]
		t.Invocation = s.srv.table.find(name).invocation(plainMode, [][]byte{name, key.Name}, db)
		op, _ := t.Parse() // TYPE accepts any name
		s.exec.StartRead(t, op, nil, consistency.Levels{Read: l.level})
	}
	s.exec.Settle()
	for i, key := range keys {
		t := &steps[i]
		err = cmp.Or(err, t.Err())
		if err == nil {
			key.Type, err = typeOfReply(t.Reply)
		}
	}
	return err
}

// typeOfReply returns the type that a reply of TYPE names.
func typeOfReply(reply resp.Value) (object.Type, error) {
	if reply.IsError() {
		return object.TypeNone, resp.Error(reply.Str)
	}
	for t := range object.TypeCount {
		if t.String() == reply.Str {
			return t, nil
		}
	}
	return object.TypeNone, executor.ErrBadReply
}
