package memstore

import (
	"bytes"
	"errors"
	"slices"

	"github.com/tidwall/btree"

	"github.com/rondokv/rondo/datatype/object"
)

// ErrClosed reports use of a store that has crashed or was closed.
var ErrClosed = errors.New("memstore: store is gone")

type row struct{ key, row []byte }

func less(a, b any) bool { return bytes.Compare(a.(row).key, b.(row).key) < 0 }

// batch is one Apply (writes) or DropRange (lo, hi, then writes).
type batch struct {
	writes []object.Write
	lo, hi []byte
	drop   bool
	early  []object.Write // come first: see ApplyWithNext
}

// Store is an ordered map of rows. Like a map it is not safe for concurrent use; WithLock makes one that is.
type Store struct {
	tree *btree.BTree
	// durable is the tree as of the last sync, shared copy-on-write; pending are the batches since.
	durable *btree.BTree
	pending []*batch
	first   uint64         // number of pending[0]
	early   []object.Write // for the next batch
	gone    bool
	// deferred says that there may be deferred rows. Get and Scan show them as the store on disks does.
	deferred bool
}

// New returns an empty store.
func New() *Store {
	t := btree.NewNonConcurrent(less)
	return &Store{tree: t, durable: t.Copy()}
}

// Get returns the row under key, appended to dst as by the store on disks; nil, nil when there is none. So whoever uses a row for too long fails
// here, too.
func (s *Store) Get(dst, key []byte) ([]byte, error) {
	if d, _ := s.Deferral(key); d.Row != nil { // getStored meets an error again
		return d.Resolve(dst)
	}
	return s.getStored(dst, key)
}

func (s *Store) getStored(dst, key []byte) ([]byte, error) {
	if s.gone {
		return nil, ErrClosed
	}
	r, ok := s.tree.Get(row{key: key}).(row)
	if !ok {
		return nil, nil
	}
	if dst == nil {
		dst = []byte{} // an empty row is one
	}
	return append(dst, r.row...), nil
}

// Apply makes the writes visible. It copies keys and rows.
func (s *Store) Apply(ws []object.Write) (object.Commit, error) {
	return s.queue(&batch{writes: cloned(ws)})
}

// ApplyWithNext makes writes visible now, and durable together with the next batch. So they count as no batch of their own.
func (s *Store) ApplyWithNext(ws []object.Write) {
	b := &batch{writes: cloned(ws)}
	b.apply(s.tree)
	s.early = append(s.early, b.writes...)
}

// ApplyFreeing is Apply: there is always room.
func (s *Store) ApplyFreeing(ws []object.Write) (object.Commit, error) { return s.Apply(ws) }

func cloned(ws []object.Write) []object.Write {
	ws = Unbundled(ws)
	out := make([]object.Write, len(ws))
	for i, w := range ws {
		out[i] = object.Write{Key: bytes.Clone(w.Key), Row: bytes.Clone(w.Row), End: bytes.Clone(w.End)}
	}
	return out
}

// DropRange lets all rows in [lo, hi) go, then makes the writes, in one step.
func (s *Store) DropRange(lo, hi []byte, ws []object.Write) (object.Commit, error) {
	return s.queue(&batch{writes: cloned(ws), lo: bytes.Clone(lo), hi: bytes.Clone(hi), drop: true})
}

func (s *Store) queue(b *batch) (object.Commit, error) {
	if s.gone {
		return nil, ErrClosed
	}
	s.deferred = s.deferred || slices.ContainsFunc(b.writes, isDeferred)
	b.apply(s.tree)
	b.early, s.early = s.early, nil
	s.pending = append(s.pending, b)
	return &commit{s: s, n: s.first + uint64(len(s.pending))}, nil
}

func (b *batch) apply(t *btree.BTree) {
	if b.early != nil {
		(&batch{writes: b.early}).apply(t)
	}
	if b.drop {
		dropRange(t, b.lo, b.hi)
	}
	for _, w := range b.writes {
		switch {
		case w.End != nil:
			dropRange(t, w.Key, w.End)
		case w.Row == nil:
			t.Delete(row{key: w.Key})
		default:
			t.Set(row{key: w.Key, row: w.Row})
		}
	}
}

func dropRange(t *btree.BTree, lo, hi []byte) {
	var gone []row
	t.Ascend(row{key: lo}, func(item any) bool {
		r := item.(row)
		if bytes.Compare(r.key, hi) >= 0 {
			return false
		}
		gone = append(gone, r)
		return true
	})
	for _, r := range gone {
		t.Delete(r)
	}
}

type commit struct {
	s *Store
	n uint64 // batches up to and with this one
}

// Wait makes the batch, and all before it, durable.
func (c *commit) Wait() error { return c.s.settle(c.n) }

// Harden returns c, since Wait always syncs.
func (c *commit) Harden() object.Commit { return c }

// HardenApart returns c too.
func (c *commit) HardenApart() object.Commit { return c }

// settle makes the first n batches durable.
func (s *Store) settle(n uint64) error {
	if s.gone {
		return ErrClosed
	}
	for s.first < n {
		s.pending[0].apply(s.durable)
		s.pending[0] = nil
		s.pending = s.pending[1:]
		s.first++
	}
	return nil
}

// Sync makes everything durable.
func (s *Store) Sync() error { return s.settle(s.first + uint64(len(s.pending))) }

// Unsynced returns how many batches a crash could lose.
func (s *Store) Unsynced() int { return len(s.pending) }

// Scan calls fn for the rows in [lo, hi) in ascending order, as they were when it began.
func (s *Store) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	if s.deferred {
		return object.ScanResolved(stored{s}, lo, hi, fn)
	}
	return s.ScanStored(lo, hi, fn)
}

// ScanStored is Scan with deferred rows as they are stored.
func (s *Store) ScanStored(lo, hi []byte, fn func(key, row []byte) bool) error {
	if s.gone {
		return ErrClosed
	}
	s.tree.Copy().Ascend(row{key: lo}, func(item any) bool {
		r := item.(row)
		if hi != nil && bytes.Compare(r.key, hi) >= 0 {
			return false
		}
		return fn(r.key, r.row)
	})
	return nil
}

// ScanBack is Scan in descending order.
func (s *Store) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	if s.gone {
		return ErrClosed
	}
	s.tree.Copy().Descend(row{key: hi}, func(item any) bool {
		r := item.(row)
		if bytes.Equal(r.key, hi) {
			return true
		}
		return bytes.Compare(r.key, lo) >= 0 && fn(r.key, r.row)
	})
	return nil
}

// SnapshotSlot returns all slots as they are now.
func (s *Store) SnapshotSlot(object.Slot) object.Snapshot {
	return &snapshot{*s.copy()}
}

// copy returns the rows as they are now, for reading.
func (s *Store) copy() *Store { return &Store{tree: s.tree.Copy(), gone: s.gone, deferred: s.deferred} }

// SnapshotAll returns all slots as they are once lock has returned.
func (s *Store) SnapshotAll(lock func() (unlock func())) object.Snapshot {
	defer lock()()
	return s.SnapshotSlot(0)
}

type snapshot struct{ s Store }

func (v *snapshot) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return v.s.Scan(lo, hi, fn)
}

func (v *snapshot) Close() error {
	v.s.gone = true
	return nil
}

// Crash ends this store and returns what is found after it: all that was synced and the first keep of the batches that
// were not (0 loses all of them, Unsynced() none).
func (s *Store) Crash(keep int) *Store {
	s.gone = true
	found := &Store{tree: s.durable.Copy(), deferred: s.deferred}
	for _, b := range s.pending[:min(max(keep, 0), len(s.pending))] {
		b.apply(found.tree)
	}
	found.durable = found.tree.Copy()
	return found
}

// Close ends the store. What was not synced is lost to Crash, which may follow.
func (s *Store) Close() error {
	if s.gone {
		return ErrClosed
	}
	s.gone = true
	return nil
}
