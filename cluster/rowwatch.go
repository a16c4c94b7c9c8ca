package cluster

import (
	"slices"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
)

// RowWatch hears of rows that change at this node, whoever changed them. Its methods are called with a partition's mutex held and must not wait.
type RowWatch interface {
	// Watches reports whether anybody wants to hear. It is called for every batch.
	Watches() bool
	// Changed reports that rows of these keys were stored in one batch. by is the operation that this node ran, if only that operation has
	// changed the keys; else nil.
	Changed(keys [][]byte, by any)
	// Flushed reports that a database was cleared, as far as a partition holds it.
	Flushed()
}

// SoleWriter is an operation that RowWatch.Changed can name even if it has run in a batch.
type SoleWriter interface {
	// SoleKeys returns the names of the keys that the operation has changed, and no other member of its batch has.
	SoleKeys() [][]byte
}

// WatchRows sets who hears of rows that change.
func (n *Node) WatchRows(w RowWatch) { n.rowWatch.current.Store(&w) }

// rowNotifier passes the keys of stored rows to a RowWatch.
type rowNotifier struct{ current atomic.Pointer[RowWatch] }

// notify reports rows that were stored in one batch, because of these operations.
func (r *rowNotifier) notify(writes []object.Write, ops []dynamo.Storer) {
	w := r.current.Load()
	if w == nil || !(*w).Watches() {
		return
	}
	watch := *w
	var by any
	if len(ops) == 1 {
		by = ops[0]
	}
	var keys [][]byte
	flushed := false
	for i := range writes {
		key, err := object.ParseRowKey(writes[i].Key)
		switch {
		case err != nil && writes[i].Key[0] == object.SpaceData: // a range of slots has moved to another node
			flushed = true
		case err != nil: // a hint, or the node's own state
		case key.Database:
			flushed = true
		case len(keys) == 0 || string(key.Ref.Name) != string(keys[len(keys)-1]): // the rows of a key follow each other
			keys = append(keys, key.Ref.Name)
		}
	}
	if len(ops) > 1 {
		keys = notifySoleWriters(watch, keys, ops)
	}
	if len(keys) > 0 {
		watch.Changed(keys, by)
	}
	if flushed {
		watch.Flushed()
	}
}

// notifySoleWriters reports the keys that have a SoleWriter, and returns the remaining keys.
func notifySoleWriters(watch RowWatch, keys [][]byte, ops []dynamo.Storer) [][]byte {
	reported := map[string]bool{}
	for _, op := range ops {
		w, ok := op.(SoleWriter)
		if !ok || len(w.SoleKeys()) == 0 {
			continue
		}
		watch.Changed(w.SoleKeys(), op)
		for _, key := range w.SoleKeys() {
			reported[string(key)] = true
		}
	}
	return slices.DeleteFunc(keys, func(key []byte) bool { return reported[string(key)] })
}
