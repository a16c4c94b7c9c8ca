package executor

import (
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// Watch begins to watch keys, for a later Transaction. It waits for the result. Pass the result to Unwatch in the end.
func (x *Executor) Watch(keys []object.KeyRef) ([]command.Watched, resp.Error) {
	op := command.NewWatch(keys)
	op.DateAbsence()
	if !x.Topology.Standalone() {
		return x.readVersions(op)
	}
	keys = op.Reads().Keys
	watches := make([]*watch, len(keys))
	for i, k := range keys { // before the read, so that no write comes between the two
		watches[i] = x.shared.watches.add(k)
	}
	watched, bad := x.readVersions(op)
	for i, w := range watches {
		if bad == "" && watched[i].Absent() {
			watched[i].Writes = w
		} else {
			w.end() // the version of a key that exists shows each write
		}
	}
	return watched, bad
}

// Unwatch ends the watches that Executor.Watch has returned.
func Unwatch(watched []command.Watched) {
	for i := range watched {
		if w, ok := watched[i].Writes.(*watch); ok {
			w.end()
		}
	}
}

// Versions reads the versions of keys, for a later Transaction. Unlike with Watch, a missing key counts as unchanged if it is missing again.
func (x *Executor) Versions(keys []object.KeyRef) ([]command.Watched, resp.Error) {
	return x.readVersions(command.NewWatch(keys))
}

func (x *Executor) readVersions(op *command.Watch) ([]command.Watched, resp.Error) {
	t := &Step{body: op, awaited: true}
	x.start(t, op, x.Locate(op.Reads().Keys))
	x.Settle()
	x.countLatency(t)
	if t.call.Err != nil {
		t.Reply = x.Fail(t, t.call.Err).Reply
	}
	if t.Reply.IsError() {
		return nil, resp.Error(t.Reply.Str)
	}
	watched, ok := op.Versions(t.Reply)
	if !ok {
		return nil, ErrBadReply
	}
	return watched, ""
}

// watchTable counts the writes of the missing keys that the clients of a standalone node watch. Such a node keeps no tombstones, so its rows
// do not show that a key was written and deleted again. client-query-buffer-limit limits the keys of each client.
type watchTable struct {
	size   atomic.Int64 // of all shards; each write reads it
	seed   maphash.Seed
	shards [watchShards]watchShard
}

// watchShards is so many that most writes of other keys take no lock.
const watchShards = 256

type watchShard struct {
	size atomic.Int64

	mu   sync.Mutex // taken with the mutexes of partitions held
	keys map[watchKey]*watchedKey
}

type watchKey struct {
	db   uint8
	name string
}

type watchedKey struct {
	watches int // guarded by the shard's mutex
	writes  atomic.Uint64
}

// watch is one client's watch of one key.
type watch struct {
	table  *watchTable
	shard  *watchShard
	name   watchKey
	key    *watchedKey
	writes uint64 // at the beginning
}

func (t *watchTable) shard(name []byte) *watchShard {
	return &t.shards[maphash.Bytes(t.seed, name)%watchShards]
}

func (t *watchTable) add(ref object.KeyRef) *watch {
	s := t.shard(ref.Name)
	w := &watch{table: t, shard: s, name: watchKey{ref.DB, string(ref.Name)}}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.keys == nil {
		s.keys = make(map[watchKey]*watchedKey)
	}
	if w.key = s.keys[w.name]; w.key == nil {
		w.key = new(watchedKey)
		s.keys[w.name] = w.key
		s.size.Add(1)
		t.size.Add(1)
	}
	w.key.watches++
	w.writes = w.key.writes.Load()
	return w
}

// end must be called once.
func (w *watch) end() {
	s := w.shard
	s.mu.Lock()
	defer s.mu.Unlock()
	if w.key.watches--; w.key.watches == 0 {
		delete(s.keys, w.name)
		s.size.Add(-1)
		w.table.size.Add(-1)
	}
}

// Written implements command.WriteRecord.
func (w *watch) Written() bool { return w.key.writes.Load() != w.writes }

// note counts the changes of an evaluation. A deletion counts for nothing: a missing key must be written before it can be deleted.
// REQUIRES: the partitions of the keys are locked.
func (t *watchTable) note(keys []object.KeyRef, changes []object.Change) {
	last := -1
	for i := range changes {
		c := &changes[i]
		if c.Key == last || c.Clear == object.ClearAll {
			continue
		}
		last = c.Key
		if s := t.shard(keys[last].Name); s.size.Load() > 0 {
			s.note(keys[last])
		}
	}
}

func (s *watchShard) note(ref object.KeyRef) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k := s.keys[watchKey{ref.DB, string(ref.Name)}]; k != nil {
		k.writes.Add(1)
	}
}
