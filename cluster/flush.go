package cluster

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// flushWindow is how many partitions of a cluster are flushed at once.
const flushWindow = 64

// Flush deletes all keys of a database, or of all databases with db -1. It raises the database's tombstone in the partitions of the scope.
//
// A standalone node does that in one joint operation, so the flush is atomic. A cluster runs one operation for each partition that may have keys,
// at the given level. LINEAR is QUORUM there, since a flush is no transaction. After an error only some partitions are flushed.
func (n *Node) Flush(scope keyspace.Scope, db int, level Level) error {
	return n.FlushFor(keyspace.ClientMap{}, scope, db, level)
}

// FlushFor is Flush, and also flushes the partitions of the primaries that a client's slot map may lack.
func (n *Node) FlushFor(m keyspace.ClientMap, scope keyspace.Scope, db int, level Level) error {
	op := flushOp(allDatabases)
	if db >= 0 {
		op = flushOp(object.DBSetOf(uint8(db)))
	}
	if n.view.Alone() {
		j := &Joint{All: true, flush: object.DBSet(op)}
		j.Op, j.Write = op, true
		if level.Level == LevelLinear {
			j.WriteLevel = level // so it is synced
		}
		n.opener.flushing.RLock()
		j.start(n)
		n.opener.flushing.RUnlock()
		j.settle()
		j.awaitSeen()
		if !errors.Is(j.Err, ErrNotAlone) {
			return flushError(j.Err)
		}
	}
	if level.Level == LevelLinear {
		level.Level = LevelQuorum
	}
	covers := n.Keyspace().CoversFor(m, scope)
	inScope := make([]byte, len(n.partitions))
	for i := range inScope {
		inScope[i] = byte(one(covers(n.partitions.firstSlot(i))))
	}
	return n.flushes.do(flushTarget{level: level, partitions: string(inScope)}, object.DBSet(op), n.flushPartitions)
}

// flushPartitions runs one round of the flushQueue.
func (n *Node) flushPartitions(t flushTarget, wanted object.DBSet) error {
	var calls []*Call
	for i, dbs := range planFlush(n.occupancy.find(), wanted, n.Ring(), t.covers) {
		if op, slot := flushOp(dbs), n.partitions.firstSlot(i); op != 0 {
			c := &Call{Request: dynamo.Request{
				Op: op, Slot: slot, Write: true, WriteLevel: t.level, ReadLevel: Level{Level: quorum.Quorum}, Deadline: n.Time() + dynamo.Time(ask.Timeout),
			}}
			n.Start(c)
			calls = append(calls, c)
		}
		if len(calls) < flushWindow && i < len(n.partitions)-1 {
			continue
		}
		n.Finish(calls)
		for _, c := range calls {
			if c.Err != nil {
				return flushError(c.Err)
			}
		}
		calls = calls[:0]
	}
	return nil
}

// planFlush returns the databases to flush in each partition. Each owner gets at least one tombstone, even if it has no keys, so that it
// notifies the clients that track keys.
func planFlush(occupied occupancy, dbs object.DBSet, r *ring.Ring, inScope func(partition int) bool) []object.DBSet {
	plan := make([]object.DBSet, len(occupied))
	reached := make(map[ring.NodeID]bool)
	for i := range plan {
		if !inScope(i) {
			continue
		}
		plan[i] = occupied[i] & dbs
		for _, owner := range r.PreferenceList(ring.Partition(i)) {
			if !reached[owner] {
				plan[i], reached[owner] = dbs, true
			}
		}
	}
	return plan
}

func flushError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("flush: %w", err)
}

// flushesAllLocked reports whether a joint flush leaves no key in any database. Then one range deletion replaces the purge.
func (j *Joint) flushesAllLocked() bool {
	n := j.node
	known := n.counts.Complete() && len(j.parts) == len(n.partitions)
	for db := range uint8(object.DBCount) {
		if !j.flush.Has(db) && (!known || n.counts.Keys(db) > 0) {
			return false
		}
	}
	return true
}

// applyFlushLocked stores the tombstones of a joint flush. A full disk accepts them.
func (j *Joint) applyFlushLocked(writes []object.Write) (commit object.Commit, err error) {
	n := j.node
	parts := make([]*partition, len(n.partitions))
	for i := range n.partitions {
		parts[i] = &n.partitions[i]
		if parts[i].open.Load() {
			continue
		}
		for db := range j.flush.All() { // the partition may open later
			row := object.DatabaseRow{Tombstone: j.Partitions[0].DatabaseTombstone(db), Leftover: !j.DropsRows}
			writes = append(writes, object.Write{Key: object.AppendDatabaseKey(nil, n.partitions.firstSlot(i), db), Row: row.AppendRow(nil)})
		}
	}
	commit, err = storeJointLocked(parts, j.changeLocked, func(side []object.Write) (object.Commit, error) {
		if !j.DropsRows {
			return n.store.ApplyFreeing(append(writes, side...))
		}
		index := object.SideSpan(object.SpaceExpiry, 0, object.SlotCount)
		writes = append(writes, object.Write{Key: index.Lo, End: index.Hi})
		return n.store.DropRange(object.AppendSlotKey(nil, 0), object.AppendSlotKey(nil, object.SlotCount), append(writes, side...))
	})
	if err == nil {
		n.elements.Clear()
	}
	return commit, err
}

// flushOp flushes databases in the partition of its slot, or in all partitions of a joint operation.
type flushOp object.DBSet

// bodyFlush is the first byte of a forwarded flush, and the databases follow. No forwarded command begins with it.
const bodyFlush = 0

func (o flushOp) Needs() Needs { return Needs{Forward: o} }

func (flushOp) Outcome() Outcome { return Outcome{} }

func (o flushOp) Reads() object.ReadSet { return object.ReadSet{Flush: object.DBSet(o)} }

func (flushOp) Eval(*object.Input, *object.View, *object.Mutation) {}

func (o flushOp) AppendBody(dst []byte) []byte {
	dst = append(dst, bodyFlush)
	for db := range object.DBSet(o).All() {
		dst = append(dst, db)
	}
	return dst
}

func (flushOp) AppendReply(dst []byte) []byte { return dst }

func (flushOp) TakeReply([]byte) {}

var errFlushBody = errors.New("cluster: a flush of no database")

// parseFlush reads the body of a forwarded flush; false if it is another operation.
func parseFlush(body []byte) (dynamo.ForwardedOp, bool, error) {
	if len(body) == 0 || body[0] != bodyFlush {
		return nil, false, nil
	}
	dbs := body[1:]
	if len(dbs) == 0 || len(dbs) > object.DBCount {
		return nil, true, errFlushBody
	}
	for _, db := range dbs {
		if db >= object.DBCount {
			return nil, true, errFlushBody
		}
	}
	return flushOp(object.DBSetOf(dbs...)), true, nil
}
