package server

import (
	"bytes"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/internal/executor"
)

// scriptLister lists all keys of a cluster at QUORUM, for one script. It implements command.Lister and keyspace.Client.
type scriptLister struct {
	srv   *Server
	port  mode
	keys  keyReader
	began int64
}

func newScriptLister(srv *Server, port mode) *scriptLister {
	l := &scriptLister{srv: srv, port: port, keys: srv.keys, began: srv.nanos()}
	if keys, ok := srv.keys.(leveledKeyspace); ok {
		l.keys = keys.At(cluster.Level{Level: cluster.LevelQuorum}, l)
	}
	return l
}

// typeDisputed stands for the type of a key on which the replicas disagree.
const typeDisputed = object.TypeCount

// ReadTypes leaves the keys to the script's transaction. A read of its own could wait for a key that the script has locked.
func (l *scriptLister) ReadTypes(_ uint8, keys []*keyspace.Listed) error {
	for _, k := range keys {
		k.Type = typeDisputed
	}
	return nil
}

func (l *scriptLister) Slot(key object.KeyRef) object.Slot { return l.srv.opt.Layout.Slot(key) }

// Stopped applies transaction-max-time, since a script that only lists keys meets no other check of that limit.
func (l *scriptLister) Stopped() error {
	switch most := int64(l.srv.live.Load().Transactions.Time); {
	case l.srv.conns.Stopping():
		return executor.ErrClosing
	case most > 0 && l.srv.nanos()-l.began > most:
		return &cluster.SpanLimitError{Limit: cluster.SpanTime, Most: most}
	}
	return nil
}

func (l *scriptLister) Page(db uint8, pattern []byte, cursor uint64, count int) (command.KeyPage, resp.Error) {
	var keys []command.ListedKey
	next, err := l.keys.Scan(keyspace.All, db, cursor, count, func(name []byte, t object.Type) {
		if t == typeDisputed {
			t = object.TypeNone
		}
		if pattern == nil || matches(pattern, name) {
			keys = append(keys, command.ListedKey{Name: bytes.Clone(name), Type: t})
		}
	})
	return command.KeyPage{Keys: keys, Next: next}, l.failure(err)
}

// Size counts a disputed key as present.
func (l *scriptLister) Size(db uint8) (int64, resp.Error) {
	n, err := l.keys.Size(keyspace.All, db)
	return n, l.failure(err)
}

// failure returns the error that ends the script after a question, or nothing.
func (l *scriptLister) failure(err error) resp.Error {
	if err == nil {
		err = l.Stopped()
	}
	if err == nil {
		return ""
	}
	return resp.Error(l.srv.nodeError(err, l.port).Str)
}
