package cluster

import (
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
)

// RowWatch hears of rows that change at this node, whoever changed them. Its methods are called with a partition's mutex held and must not wait.
type RowWatch interface {
	// Watches reports whether anybody wants to hear. It is called for every batch.
	Watches() bool
	// Changed reports that rows of these keys were stored in one batch. by is the operation that this node ran, if it was a single one; else nil.
	Changed(keys [][]byte, by any)
	// Flushed reports that a database was cleared, as far as a partition holds it.
	Flushed()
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
		case err != nil: // a hint, or the node's own state
		case key.Database:
			flushed = true
		case len(keys) == 0 || string(key.Ref.Name) != string(keys[len(keys)-1]): // the rows of a key follow each other
			keys = append(keys, key.Ref.Name)
		}
	}
	if len(keys) > 0 {
		watch.Changed(keys, by)
	}
	if flushed {
		watch.Flushed()
	}
}
