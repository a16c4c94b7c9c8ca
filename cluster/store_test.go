package cluster

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

// heldStore keeps rows in a map. Its commits are durable at once or, while held is set, when Release is called, in order.
type heldStore struct {
	memstore.Diskless

	mu     sync.Mutex
	rows   map[string][]byte
	keys   []string // the keys of rows, sorted
	held   bool
	queue  []*heldCommit
	fail   error       // of the next commits
	refuse error       // of the next batches
	full   atomic.Bool // Apply refuses batches that store a row, as the engine does on a full disk
}

type heldCommit struct {
	done chan struct{}
	err  error
}

func (c *heldCommit) Wait() error {
	<-c.done
	return c.err
}

func newHeldStore() *heldStore { return &heldStore{rows: map[string][]byte{}} }

func (s *heldStore) Get(_, key []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rows[string(key)], nil
}

func (s *heldStore) Apply(ws []object.Write) (object.Commit, error) {
	if s.full.Load() && slices.ContainsFunc(ws, func(w object.Write) bool { return w.Row != nil }) {
		return nil, errors.New("disk full")
	}
	return s.ApplyFreeing(ws)
}

func (c *heldCommit) Harden() object.Commit      { return c }
func (c *heldCommit) HardenApart() object.Commit { return c }

func (s *heldStore) ApplyFreeing(ws []object.Write) (object.Commit, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refuse != nil {
		return nil, s.refuse
	}
	for _, w := range memstore.Unbundled(ws) {
		k := string(w.Key)
		i, ok := slices.BinarySearch(s.keys, k)
		switch {
		case w.End != nil:
			to, _ := slices.BinarySearch(s.keys, string(w.End))
			for _, k := range s.keys[i:to] {
				delete(s.rows, k)
			}
			s.keys = slices.Delete(s.keys, i, to)
		case w.Row == nil && ok:
			delete(s.rows, k)
			s.keys = slices.Delete(s.keys, i, i+1)
		case w.Row != nil && !ok:
			s.keys = slices.Insert(s.keys, i, k)
		}
		if w.Row != nil {
			s.rows[k] = bytes.Clone(w.Row)
		}
	}
	c := &heldCommit{done: make(chan struct{}), err: s.fail}
	if s.held {
		s.queue = append(s.queue, c)
	} else {
		close(c.done)
	}
	return c, nil
}

func (s *heldStore) Release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.queue {
		close(c.done)
	}
	s.queue = nil
}

func (s *heldStore) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	s.mu.Lock()
	from, _ := slices.BinarySearch(s.keys, string(lo))
	to, _ := slices.BinarySearch(s.keys, string(hi))
	keys := slices.Clone(s.keys[from:to])
	rows := make([][]byte, len(keys))
	for i, k := range keys {
		rows[i] = s.rows[k]
	}
	s.mu.Unlock()
	for i, k := range keys {
		if !fn([]byte(k), rows[i]) {
			return nil
		}
	}
	return nil
}

func (s *heldStore) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	type pair struct{ key, row []byte }
	var all []pair
	err := s.Scan(lo, hi, func(key, row []byte) bool {
		all = append(all, pair{key, row})
		return true
	})
	for _, p := range slices.Backward(all) {
		if !fn(p.key, p.row) {
			break
		}
	}
	return err
}

func (s *heldStore) Left() object.Rows { return s }

func (s *heldStore) SnapshotSlot(object.Slot) object.Snapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &heldSnapshot{&heldStore{rows: maps.Clone(s.rows), keys: slices.Clone(s.keys)}}
}

func (s *heldStore) SnapshotAll(lock func() (unlock func())) object.Snapshot {
	defer lock()()
	return s.SnapshotSlot(0)
}

type heldSnapshot struct{ *heldStore }

func (*heldSnapshot) Close() error { return nil }

func (s *heldStore) DropRange(lo, hi []byte, ws []object.Write) (object.Commit, error) {
	s.mu.Lock()
	in := func(k string) bool { return k >= string(lo) && k < string(hi) }
	maps.DeleteFunc(s.rows, func(k string, _ []byte) bool { return in(k) })
	s.keys = slices.DeleteFunc(s.keys, in)
	s.mu.Unlock()
	return s.Apply(ws)
}

// Sync waits for all batches.
func (s *heldStore) Sync() error {
	s.mu.Lock()
	waiting := slices.Clone(s.queue)
	s.mu.Unlock()
	for _, c := range waiting {
		if err := c.Wait(); err != nil {
			return err
		}
	}
	return nil
}

// len returns the number of rows, without side rows.
func (s *heldStore) len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(slices.DeleteFunc(slices.Clone(s.keys), func(k string) bool { return object.IsSide([]byte(k)) }))
}

var errBroken = errors.New("disk broke")
