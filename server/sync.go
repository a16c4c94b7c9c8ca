package server

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/snapshot"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/actionlog"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/consistency"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/export"
	"github.com/rondokv/rondo/server/stats"
)

// maxExports is how many exports a node runs at the same time. Each takes a processor, and disk space for its largest key.
const maxExports = 4

const (
	errExportPushes resp.Error = "ERR SYNC needs a connection without subscriptions, tracking or MONITOR"
	errExportKeys   resp.Error = "NOPERM SYNC needs the right to read all keys"
	errExports      resp.Error = "OVERLOADED this node runs too many exports, try again later"
)

func replConfCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	return s.sync.Configure(args[1:])
}

// syncCommand is SYNC for a client that wants only the RDB file. As in Redis, the connection is closed after the file.
func syncCommand(s *session, c *resp.Command, args [][]byte) resp.Value {
	switch bad := s.sync.Check(); {
	case bad != "":
		return s.refuseExport(actionlog.Failed, bad)
	case !s.login.Rights().ReadsAllKeys(c, args, s.srv.node.UsedDatabases()):
		return s.refuseExport(actionlog.Denied, errExportKeys)
	case s.out.box.IsOpen() || s.feed != nil: // their messages would end up in the file
		return s.refuseExport(actionlog.Failed, errExportPushes)
	}
	defer s.srv.exports.Add(-1)
	if s.srv.exports.Add(1) > maxExports {
		return s.refuseExport(actionlog.Failed, errExports)
	}
	if s.out.flush(); s.out.broken {
		return resp.None()
	}
	defer s.conn.Hurry()()
	source := &exportSource{s: s}
	o := export.Options{Source: source, Client: s.conn, SpoolDir: s.srv.opt.SpoolDir, Version: s.srv.opt.Version}
	o.Databases = s.srv.node.UsedDatabases()
	if s.exportsSnapshot() {
		o.Snapshots = source
	}
	s.logExport(actionlog.Started, fmt.Sprintf("level %s, snapshot %t", s.exec.Levels.Current().Read.String(), o.Snapshots != nil), "")
	result, err := export.Run(s.sync, o)
	if err != nil {
		s.logExport(actionlog.Failed, fmt.Sprintf("keys %d", result.Keys), err.Error())
		if !result.Begun {
			return export.Reply(err)
		}
		s.conn.RecordClose(conn.BrokenReply, "its export failed")
	} else {
		s.logExport(actionlog.OK, fmt.Sprintf("keys %d, target %s", result.Keys, result.Target.String()), "")
	}
	s.out.abort()
	return resp.None()
}

func (s *session) refuseExport(outcome actionlog.Outcome, why resp.Error) resp.Value {
	s.logExport(outcome, "", stats.ErrorCode(string(why)))
	return why.Value()
}

func (s *session) logExport(outcome actionlog.Outcome, details, failure string) {
	e := s.actionEntry("sync", outcome)
	e.Details = details
	e.Error = failure
	actionlog.Write(s.srv.log, e)
}

// exportsSnapshot reports whether the session's export is a snapshot. A level without a majority must work while no pause is possible.
func (s *session) exportsSnapshot() bool {
	t, read := s.exec.Topology, s.exec.Levels.Current().Read
	majority := read.Level != quorum.One && !read.Sloppy && read.Level.ReadsMajority(t.Replicas, s.srv.node.Ring())
	return t.Standalone() || majority
}

// exportSource implements export.Source and export.Snapshots with the consistency levels of a session.
type exportSource struct {
	s      *session
	steps  []*executor.Step
	paused time.Duration // how long writes have waited for snapshots that have failed
}

// maxFailedPauses is the sum of failed pauses after which an export gives up.
const maxFailedPauses = time.Second

func (x *exportSource) Take() (*snapshot.Reader, error) {
	r, err := x.s.srv.node.TakeSnapshot(x.s.exec.Levels.Current().Read)
	if pause, failed := errors.AsType[*snapshot.PauseError](err); failed {
		x.paused += pause.Took
	}
	if _, never := errors.AsType[*quorum.LevelError](err); never || x.paused > maxFailedPauses {
		return nil, export.FinalError{Err: err}
	}
	return r, err
}

func (x *exportSource) Wants(key object.KeyRef) (bool, error) {
	if x.s.exec.Topology.Disputed.Has(key.DB) {
		return false, export.FinalError{Err: resp.Disputed(key.DB)}
	}
	return !x.isFeed(key.DB, key.Name), nil
}

// isFeed reports whether a key is a stream of the feed, which describes only this cluster.
func (x *exportSource) isFeed(db uint8, name []byte) bool {
	return x.s.srv.node.Outbox().FeedDB().Has(db) && outbox.IsStream(name)
}

var (
	errExportStopped = errors.New("the node is shutting down")
	errExportKilled  = errors.New("the connection was closed")
)

func (x *exportSource) Stopped() error {
	select {
	case <-x.s.srv.closed:
		return errExportStopped
	case <-x.s.conn.Done():
		return errExportKilled
	default:
		return nil
	}
}

// Libraries needs a majority of the nodes only at a level that needs a majority of replicas. So the last node of a ring can be read at ONE.
func (x *exportSource) Libraries() ([]string, error) {
	sources, err := x.s.srv.opt.Scripts.Libraries().Sources()
	if _, short := errors.AsType[*catalog.QuorumError](err); short && !x.s.exec.Levels.Current().Read.Level.Majority(x.s.exec.Topology.Replicas) {
		return sources, nil
	}
	return sources, err
}

func (x *exportSource) List(db uint8) func([]keyspace.Listed) ([]keyspace.Listed, bool, error) {
	listing := x.s.srv.keys.List(db, x.s.exec.Levels.Current().Read, x.s.srv.opt.Layout.Slot)
	return func(dst []keyspace.Listed) ([]keyspace.Listed, bool, error) {
		keys, more, err := listing.Next(dst)
		keys = slices.DeleteFunc(keys, func(k keyspace.Listed) bool { return x.isFeed(db, k.Name) })
		if _, never := errors.AsType[*quorum.LevelError](err); never {
			err = export.FinalError{Err: err}
		}
		return keys, more, err
	}
}

func (x *exportSource) Read(reads []export.Read) {
	s := x.s
	s.exec.Topology = s.srv.topology()
	for i := range reads {
		if i == len(x.steps) {
			x.steps = append(x.steps, new(executor.Step))
		}
		t, op := x.steps[i], reads[i].Op
		if bad := s.exec.Disputed(op.Reads().Keys); bad != "" {
			t.Reply = bad.Value()
			continue
		}
		s.exec.StartRead(t, op, op, consistency.Levels{})
	}
	s.exec.Settle()
	for i, t := range x.steps[:len(reads)] {
		if t.Err() != nil {
			t.Reply = s.srv.executors.ResultOf(t.Err()).Reply
		}
		switch text := t.Reply.Str; {
		case !t.Reply.IsError():
			reads[i].Reply = []byte(text)
		case strings.HasPrefix(text, "ERR "):
			reads[i].Err = export.FinalError{Err: resp.Error(text)}
		default:
			reads[i].Err = resp.Error(text)
		}
		if len(t.Reply.Str) > keptBytes {
			x.steps[i] = new(executor.Step) // a call keeps room for its largest row
		}
		t.Reset()
	}
}
