package server

import (
	"cmp"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/internal/executor"
)

// keyReader is the part of a Keyspace that depends on the consistency level.
type keyReader interface {
	Scan(scope keyspace.Scope, db uint8, cursor uint64, count int, fn func(name []byte, t object.Type)) (next uint64, err error)
	Keys(scope keyspace.Scope, db uint8, fn func(name []byte) bool) error
	RandomKey(scope keyspace.Scope, db uint8) (name []byte, ok bool, err error)
	Size(scope keyspace.Scope, db uint8) (int64, error)
	SlotSize(slot object.Slot) (int64, error)
	SlotKeys(slot object.Slot, limit int) ([][]byte, error)
}

// leveledKeyspace is a Keyspace that can read at a consistency level.
type leveledKeyspace interface {
	At(level cluster.Level, client keyspace.Client) keyspace.Reader
}

var _ leveledKeyspace = (*keyspace.Keyspace)(nil)

// lister is the keyspace.Client of one command that lists or counts keys.
type lister struct {
	s     *session
	level cluster.Level
}

// keyReader returns the keyspace at the read level of a session. LINEAR reads as QUORUM, because a listing is not one atomic step.
func (s *session) keyReader(m keyspace.ClientMap) keyReader {
	keys, ok := s.srv.keys.(leveledKeyspace)
	if !ok {
		return s.srv.keys
	}
	l := lister{s: s, level: s.exec.Levels.Current().Read}
	if l.level.Level == cluster.LevelLinear {
		l.level.Level = cluster.LevelQuorum
	}
	return keys.At(l.level, l).For(m)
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
		s.exec.StartRead(t, op, consistency.Levels{Read: l.level})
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
