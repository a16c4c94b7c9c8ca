package cluster

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/engine/object"
)

var errSeveral = errors.New("cluster: the ring has several members now")

// Flush clears a database, or all of them with db -1, at one instant. It holds every partition's mutex while one batch writes the
// new tombstone of each partition's database. All rows of the database are dead from then on. Rows that the batch does not drop
// are removed in the background.
func (n *Node) Flush(db int) error {
	if err := n.clock.MakeRoom(hlc.Margin * 5); err != nil {
		return err
	}
	commit, seqs, err := n.flushLocked(db)
	if err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	if err := commit.Wait(); err != nil {
		for i := range n.partitions {
			n.partitions[i].fail()
		}
		return fmt.Errorf("flush: %w", err)
	}
	var batches []stored
	for i := range n.partitions {
		batches = n.partitions[i].settled(seqs[i], batches)
	}
	return settleAll(batches)
}

// flushLocked takes every mutex, in the order of the partitions, so that it cannot deadlock with another holder. It returns the
// number of the batch in each partition.
func (n *Node) flushLocked(db int) (object.Commit, []uint64, error) {
	for i := range n.partitions {
		n.partitions[i].mu.Lock()
		defer n.partitions[i].mu.Unlock()
	}
	for i := range n.partitions {
		if !n.partitions[i].alone {
			return nil, nil, errSeveral
		}
	}
	first, ok := n.clock.Tick(n.clock.Physical(), 1)
	if !ok {
		return nil, nil, errors.New("the clock's ceiling is in the way: try again")
	}
	stamp := object.Stamp{HLC: first, Node: n.id, Inc: n.inc}
	flushed := func(d int) bool { return db < 0 || d == db }
	drop := true // the other databases hold no keys: the whole data space can be dropped at once
	for d := range object.DBCount {
		drop = drop && (flushed(d) || n.counts.keys[d].Load() == 0)
	}
	drop = drop && (db < 0 || n.counts.missing.Load() == 0 && !n.someUnreadable())
	cleared := object.DatabaseRow{Tombstone: stamp, Leftover: !drop}
	commit, err := n.applyFlush(n.tombstoneRows(cleared, flushed, drop), drop)
	if err != nil {
		return nil, nil, err
	}
	if watch := n.watchesRows(); watch != nil {
		watch.Flushed()
	}
	n.elements.Clear()
	seqs := make([]uint64, len(n.partitions))
	for i := range n.partitions {
		p := &n.partitions[i]
		if p.core == nil {
			continue
		}
		seqs[i] = p.core.Batch(nil)
		for d := range object.DBCount {
			if flushed(d) {
				p.core.SetDatabaseRow(uint8(d), cleared)
			}
		}
	}
	for d := range object.DBCount {
		if flushed(d) {
			n.counts.forget(d)
		}
	}
	return commit, seqs, nil
}

// tombstoneRows returns the database rows that a flush writes: those of the flushed databases and, if the whole data space is
// dropped, those of the others unchanged.
func (n *Node) tombstoneRows(cleared object.DatabaseRow, flushed func(db int) bool, drop bool) []object.Write {
	encoded := cleared.AppendRow(nil)
	ws := make([]object.Write, 0, len(n.partitions)*object.DBCount)
	for i := range n.partitions {
		for d := range object.DBCount {
			row := encoded
			if !flushed(d) {
				kept := object.DatabaseRow{Tombstone: n.partitions[i].tombstoneLocked(uint8(d))}
				if !drop || kept.Tombstone.IsZero() {
					continue
				}
				row = kept.AppendRow(nil)
			}
			ws = append(ws, object.Write{Key: object.AppendDatabaseKey(nil, n.firstSlot(i), uint8(d)), Row: row})
		}
	}
	return ws
}

func (n *Node) applyFlush(writes []object.Write, drop bool) (object.Commit, error) {
	if !drop {
		return n.store.ApplyFreeing(writes)
	}
	lo := object.AppendSlotKey(nil, 0)
	hi := object.AppendSlotKey(nil, object.SlotCount)
	return n.store.DropRange(lo, hi, writes)
}
