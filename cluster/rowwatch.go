package cluster

import (
	"slices"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// RowWatch hears of rows that change at this node, whoever changed them. Its methods are called with a partition's mutex held and must not wait.
type RowWatch interface {
	// Watches reports whether anybody wants to hear. It is called for every batch.
	Watches() bool
	// Changed reports that rows of these keys were stored in one batch. author is the Author of the operation that this node ran, if only
	// that operation has changed the keys; else nil.
	Changed(keys [][]byte, author any)
	// Flushed reports that a database was cleared, as far as a partition holds it.
	Flushed()
	// Receive takes a body that Node.SendToWatch has sent. It runs on the link's goroutine, with no mutex held.
	Receive(from object.NodeID, body []byte)
}

// WatchRows sets who hears of rows that change.
func (n *Node) WatchRows(w RowWatch) { n.rowWatch.current.Store(&w) }

// SendToWatch passes a body to the method Receive of another node's RowWatch. It never waits, and returns false if it has not sent the
// body. A short body keeps its place among all messages to that node, but may be lost.
func (n *Node) SendToWatch(to object.NodeID, body []byte) bool {
	return n.asks.Send(to, 0, ask.Tracking, body, ask.Timeout)
}

// FirstExpiry returns when a key or one of its elements expires first in this node's replica, in ms since the Unix epoch; 0: never.
// The time may have passed. FirstExpiry may read the disk, but holds no lock meanwhile.
func (n *Node) FirstExpiry(key object.KeyRef, slot object.Slot) (at int64, err error) {
	p := n.partitions.of(slot)
	if !p.open.Load() {
		return 0, p.unreadable
	}
	p.mu.Lock()
	k := object.KeyState{Database: p.tombstoneLocked(key.DB), IgnoresExpiry: true, Scope: object.ScopeCount}
	p.mu.Unlock()
	lo := object.AppendRowKey(nil, n.secret, slot, key, nil)
	err = keyspace.ScanKeyRows(n.store, lo, append(slices.Clip(lo), 0), func(_ object.RowKey, _, row []byte) (bool, error) {
		if err := k.Row.DecodeRow(row); err != nil {
			return false, err
		}
		k.Look(n.clock.Read())
		if at = k.ExpireAt(); k.ElementsExpireAt() != 0 && (at == 0 || k.ElementsExpireAt() < at) {
			at = k.ElementsExpireAt()
		}
		return false, nil
	})
	return at, err
}

// rowNotifier passes the keys of stored rows to a RowWatch.
type rowNotifier struct{ current atomic.Pointer[RowWatch] }

// receive handles ask.Tracking.
func (r *rowNotifier) receive(from object.NodeID, _ wire.Header, body []byte) {
	if w := r.current.Load(); w != nil {
		(*w).Receive(from, body)
	}
}

// notify reports rows that were stored in one batch, because of these operations.
func (r *rowNotifier) notify(writes []object.Write, ops []request.Storer) {
	w := r.current.Load()
	if w == nil || !(*w).Watches() {
		return
	}
	watch := *w
	var by any
	if len(ops) == 1 {
		by, _ = ops[0].Author()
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

// notifySoleWriters reports the keys that only one operation has changed, and returns the remaining keys.
func notifySoleWriters(watch RowWatch, keys [][]byte, ops []request.Storer) [][]byte {
	reported := map[string]bool{}
	for _, op := range ops {
		author, sole := op.Author()
		if len(sole) == 0 {
			continue
		}
		watch.Changed(sole, author)
		for _, key := range sole {
			reported[string(key)] = true
		}
	}
	return slices.DeleteFunc(keys, func(key []byte) bool { return reported[string(key)] })
}
