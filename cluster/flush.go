package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

const (
	// flushWindow is how many partitions of a cluster are flushed at once.
	flushWindow = 64
	// flushTries limits the tries of one partition's flush.
	flushTries = 3
	// From leastDropKeys or leastDropBytes on, a range deletion replaces the purge. After it, all partitions store their tombstones and
	// their counts again, which costs more than the purge of a few keys.
	leastDropKeys, leastDropBytes = 256, 1 << 20
)

// Flush deletes all keys of a database, or of all databases with db -1. It raises the database's tombstone in the partitions
// that may have keys.
//
// A standalone node does that in one joint operation, so the flush is atomic. A cluster runs one operation for each partition,
// at the given level. LINEAR is QUORUM there, since a flush is no transaction. After an error only some partitions are flushed.
func (n *Node) Flush(db int, level quorum.Choice) error {
	op := flushOp(object.FirstDBs(n.UsedDatabases()).Minus(n.outbox.FeedDB())) // the feed reports the flush, so it must outlive it
	if db >= 0 {
		op = flushOp(object.DBSetOf(uint8(db)))
	}
	if n.view.Alone() {
		j := &Joint{All: true, flush: object.DBSet(op)}
		j.Op, j.Write = op, true
		if level.Level == quorum.Linear {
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
	if level.Level == quorum.Linear {
		level.Level = quorum.Quorum
	}
	defer n.flushGate.enter()()
	return n.flushes.do(level, object.DBSet(op), n.flushPartitions)
}

// Databases returns how many databases clients can select.
func (n *Node) Databases() int { return n.databases }

// UsedDatabases returns how many databases a command on all databases covers. That exceeds Databases if the node has keys from a time,
// a backup or a peer with a higher setting.
func (n *Node) UsedDatabases() int { return max(n.databases, n.counts.Databases()) }

// flushPartitions runs one round of the flushQueue.
func (n *Node) flushPartitions(level quorum.Choice, wanted object.DBSet) error {
	var calls []*Call
	for i, dbs := range planFlush(n.occupancy.find(), wanted, n.Ring()) {
		if op, slot := flushOp(dbs), n.partitions.firstSlot(i); !dbs.Empty() {
			calls = append(calls, n.startFlush(op, slot, level, n.Time()+timing.Time(ask.Timeout)))
		}
		if len(calls) < flushWindow && i < len(n.partitions)-1 {
			continue
		}
		if err := n.finishFlushes(calls); err != nil {
			return flushError(err)
		}
		calls = calls[:0]
	}
	return nil
}

func (n *Node) startFlush(op flushOp, slot object.Slot, level quorum.Choice, deadline timing.Time) *Call {
	c := &Call{Request: request.Request{Op: op, Slot: slot, Write: true, WriteLevel: level, ReadLevel: quorum.Choice{Level: quorum.Quorum}, Deadline: deadline}}
	n.Start(c)
	return c
}

// finishFlushes waits for the flushes of some partitions. It repeats those that have lost their acks early, as to a fence.
func (n *Node) finishFlushes(calls []*Call) error {
	for try := 1; len(calls) > 0; try++ {
		n.Finish(calls)
		var unknown []*Call
		for _, c := range calls {
			if _, timeout := errors.AsType[*request.TimeoutError](c.Err); timeout && try < flushTries && n.Time() < c.Deadline {
				unknown = append(unknown, c)
			} else if c.Err != nil {
				return c.Err
			}
		}
		for i, c := range unknown {
			op, _ := c.Op.(flushOp)
			unknown[i] = n.startFlush(op, c.Slot, c.WriteLevel, c.Deadline)
		}
		calls = unknown
	}
	return nil
}

// planFlush returns the databases to flush in each partition. Each owner gets at least one tombstone, even if it has no keys, so that it
// notifies the clients that track keys.
func planFlush(occupied occupancy, dbs object.DBSet, r *ring.Ring) []object.DBSet {
	plan := make([]object.DBSet, len(occupied))
	reached := make(map[ring.NodeID]bool)
	for i := range plan {
		plan[i] = occupied[i].Intersect(dbs)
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

// planFlushLocked decides whether a joint flush deletes all rows as a range. If it does not, it leaves out the partitions that need no tombstone.
// A node with unreadable or uncounted rows leaves out none. Nor does a full disk, which may hold dead rows that no count shows.
// REQUIRES: all partitions are locked.
func (j *Joint) planFlushLocked() {
	n, all := j.node, j.flushesAllLocked()
	sound := n.counts.Complete() && len(j.parts) == len(n.partitions) && !n.scrubber.HasDamage(dataSpan()) && n.writable() == nil
	var keys int64
	for db := range j.flush.All() {
		keys += n.counts.Keys(db)
	}
	if !sound || all && (keys >= leastDropKeys || n.counts.Bytes() >= leastDropBytes) {
		j.DropsRows = all
		return
	}
	r, occupied := n.Ring(), make(occupancy, len(n.partitions))
	for i := range occupied {
		occupied[i] = n.occupancy.occupiedLocked(r, &n.partitions[i])
	}
	j.parts, j.Partitions, j.Keyspace = j.parts[:0], j.Partitions[:0], nil
	for i, dbs := range planFlush(occupied, j.flush, r) {
		if p := &n.partitions[i]; !dbs.Empty() {
			j.parts, j.Partitions, j.Flushes = append(j.parts, p), append(j.Partitions, p.core), append(j.Flushes, dbs)
		}
	}
	j.placed = len(j.parts)
}

// flushesAllLocked reports whether a joint flush leaves no key in any database.
func (j *Joint) flushesAllLocked() bool {
	n := j.node
	known := n.counts.Complete() && n.counts.Deferred.Rows() == 0 && len(j.parts) == len(n.partitions)
	for db := range uint8(n.UsedDatabases()) {
		if !j.flush.Has(db) && (!known || n.counts.Keys(db) > 0) {
			return false
		}
	}
	return true
}

// applyFlushLocked stores the tombstones of a joint flush. A full disk accepts them.
func (j *Joint) applyFlushLocked(writes []object.Write) (commit object.Commit, err error) {
	n := j.node
	parts := slices.Clip(j.parts)
	for i := range n.partitions {
		if n.partitions[i].open.Load() {
			continue
		}
		parts = append(parts, &n.partitions[i])
		for db := range j.flush.All() { // the partition may open later
			row := object.DatabaseRow{Tombstone: j.Partitions[0].DatabaseTombstone(db), Leftover: !j.DropsRows}
			writes = append(writes, object.Write{Key: object.AppendDatabaseKey(nil, n.partitions.firstSlot(i), db), Row: row.AppendRow(nil)})
		}
	}
	commit, err = storeJointLocked(parts, j.changeLocked, func(side []object.Write) (object.Commit, error) {
		if !j.DropsRows {
			return n.store.ApplyFreeing(append(writes, side...))
		}
		data, index := dataSpan(), object.SideSpan(object.SpaceExpiry, 0, object.SlotCount)
		writes = append(writes, object.Write{Key: index.Lo, End: index.Hi})
		return n.store.DropRange(data.Lo, data.Hi, append(writes, side...))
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

func (o flushOp) Needs() request.Needs { return request.Needs{Forward: o} }

func (flushOp) Outcome() request.Outcome { return request.Outcome{} }

func (o flushOp) Reads() object.ReadSet { return object.ReadSet{Flush: new(object.DBSet(o))} }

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
func parseFlush(body []byte) (request.ForwardedOp, bool, error) {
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

// errFlushPanicked is for the other clients of a round. The server survives a panic, so the queue must survive it too.
var errFlushPanicked = errors.New("cluster: a concurrent flush has panicked")

// flushQueue combines the concurrent flushes of a node's clients. A flush can take an operation in every partition, but one operation
// flushes any number of databases. The zero value is an empty queue.
//
// Invariant: each level has at most one running round and one waiting round.
type flushQueue struct {
	mu     sync.Mutex
	latest map[quorum.Choice]*flushRound
}

// flushRound is one flush for several clients.
type flushRound struct {
	done chan struct{}
	err  error // set before done is closed

	// guarded by flushQueue.mu:
	dbs   object.DBSet
	begun bool
}

// do returns the result of a call of run that covers dbs. That call begins after do was called, so it covers the client's earlier writes.
func (q *flushQueue) do(level quorum.Choice, dbs object.DBSet, run func(quorum.Choice, object.DBSet) error) error {
	own, previous := q.join(level, dbs)
	if previous != nil {
		<-previous.done
	}
	if own != previous {
		defer q.end(level, own)
		own.err = errFlushPanicked
		own.err = run(level, q.begin(own))
	}
	return own.err
}

// join adds databases to the waiting round, which it may create. previous was the latest round before the call, and may be nil.
func (q *flushQueue) join(level quorum.Choice, dbs object.DBSet) (own, previous *flushRound) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.latest == nil {
		q.latest = make(map[quorum.Choice]*flushRound)
	}
	previous = q.latest[level]
	if previous == nil || previous.begun {
		q.latest[level] = &flushRound{done: make(chan struct{})}
	}
	own = q.latest[level]
	own.dbs = own.dbs.Union(dbs)
	return own, previous
}

func (q *flushQueue) begin(r *flushRound) object.DBSet {
	q.mu.Lock()
	defer q.mu.Unlock()
	r.begun = true
	return r.dbs
}

func (q *flushQueue) end(level quorum.Choice, r *flushRound) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.latest[level] == r {
		delete(q.latest, level)
	}
	close(r.done)
}

// occupancy says, by partition, which databases may have keys. A flush needs no tombstone for the other databases.
type occupancy []object.DBSet

// occupancyFinder finds the occupancy of a whole cluster.
type occupancyFinder struct {
	partitions []partition
	counts     *keyspace.Counts
	asks       *ask.Exchange
	ring       func() *ring.Ring
}

// find returns the occupancy of all members together. If one does not answer, all databases count as occupied: that member may have rows or
// hints that no other member has. A slow member gets the full timeout, since a flush of all partitions would slow it down further.
//
// Members answer at different times, so a hint may be delivered after its target has answered and before its keeper does. A second pass finds
// these rows at the target.
func (f *occupancyFinder) find() occupancy {
	r := f.ring()
	sum := make(occupancy, len(f.partitions))
	for range 2 {
		if !f.pass(r, sum) {
			return slices.Repeat(occupancy{object.AllDBs()}, len(sum))
		}
	}
	return sum
}

// pass adds the occupancy of each member to sum. It reports whether all have answered for the same ring.
func (f *occupancyFinder) pass(r *ring.Ring, sum occupancy) bool {
	if len(f.asks.Peers()) < len(r.Members())-1 {
		return false
	}
	answers := 0
	add := func(answer []byte, err error) {
		in := codec.NewReader(answer, ask.ErrMalformed)
		if err != nil || ring.Epoch(in.Uint64()) != r.Epoch() {
			return
		}
		for i := range sum {
			sum[i] = sum[i].Union(object.DBSetOfWords(in.Uvarint(math.MaxUint64), in.Uvarint(math.MaxUint64)))
		}
		if in.End() == nil {
			answers++
		}
	}
	add(f.answer(0, nil))
	f.asks.AskAll(ask.Occupancy, nil, ask.Timeout, add)
	return answers == len(r.Members())
}

// answer is the handler of ask.Occupancy.
func (f *occupancyFinder) answer(object.NodeID, []byte) ([]byte, error) {
	r := f.ring()
	answer := binary.BigEndian.AppendUint64(make([]byte, 0, 8+2*len(f.partitions)), uint64(r.Epoch()))
	for i := range f.partitions {
		low, high := f.occupied(r, &f.partitions[i]).Words()
		answer = binary.AppendUvarint(binary.AppendUvarint(answer, low), high)
	}
	return answer, nil
}

// occupied is occupiedLocked, but does not wait for a busy partition.
func (f *occupancyFinder) occupied(r *ring.Ring, p *partition) object.DBSet {
	idle := p.mu.TryLock()
	if !idle {
		return object.AllDBs()
	}
	defer p.mu.Unlock()
	return f.occupiedLocked(r, p)
}

// occupiedLocked returns the databases that may have keys at this node. It trusts the counts only if the partition is at rest, and its last
// batch is durable: a crash could undo a deletion.
func (f *occupancyFinder) occupiedLocked(r *ring.Ring, p *partition) (dbs object.DBSet) {
	if !p.open.Load() || p.dark || p.inventory.Counting() || p.inventory.Deferred() > 0 || !p.core.AtRest() || p.durable.Load() < p.core.Applied() || r.Moving(ring.Partition(p.number)) != nil {
		return object.AllDBs()
	}
	slots := r.SlotsPerPartition()
	for db := range uint8(f.counts.Databases()) {
		for i := 0; i < slots && f.counts.Keys(db) != 0 && !dbs.Has(db); i++ {
			if f.counts.In(object.Slot(p.number*slots+i), db).Keys != 0 {
				dbs = dbs.With(db)
			}
		}
	}
	return dbs
}
