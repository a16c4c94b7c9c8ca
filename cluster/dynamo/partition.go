package dynamo

import (
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Partition is the core of one partition on one node. It has the entry points, and passes each input to the role that handles it: see
// "The parts" in the package comment. It is not safe for concurrent use: its driver guards it, its Host's rows of the partition and the
// storing of Ready.Writes with one mutex.
//
// Every call of Begin, Receive, Durable, Unreachable, Tick, Pause, Unpause, SwitchRing, Move and More is one step, and each is followed by Ready.
type Partition struct {
	// The order matters: there are a thousand partitions, and each is cold when its turn comes. Reads and writes of clients touch the
	// fields before source.
	mem       *memory // the partition's own, or that of a Workspace; nil after Return
	en        env
	coord     coordinator
	voter     voter
	claim     claim
	replica   replica
	hints     hintStore
	transfers transfers

	source transferSource
	rounds conductor
	audit  auditor
	Audit  Auditor // compares the stored rows of the owners
	Load   Loading // stores a partition that arrives as sorted rows
	own    *memory // for steps outside a Workspace; nil until the first
}

// Ready is what a step asks of its driver, in this order:
//
//  1. Writes, if any, are stored as one batch, visible to Host.Get and Host.Scan at once. When the store refuses them
//     (nothing was stored), Refused is called, and Ready again in place of this.
//  2. Messages are sent. Losing one is allowed; it never has to be sent again. What promises that something is stored is
//     among them only once it is durable.
//  3. The requests in Done are answered.
//
// All that may happen under the partition's mutex, for none of it waits. Later, without the mutex, the driver waits for the
// batch to be as durable as the policy says and then steps Durable. A batch whose commit fails stops the node.
//
// The slices, and the keys and rows of Writes, are the core's again at the next step; messages and requests are the receiver's
// for good.
type Ready struct {
	Writes   []object.Write
	Counts   []rows.Count // what Writes mean for the number of keys and their size
	Clears   object.DBSet // the databases that Writes clear
	Hints    []HintChange
	Batch    uint64 // the number of the batch that Writes make; 0 when there are none
	Messages []Envelope
	Done     []*Request
	Events   []Event
	Stored   []Storer // whose changes are among Writes for the first time; they are told once these are stored
	Sync     bool     // the batch must be synced before it counts as durable, whatever the policy says
	Purge    bool     // Writes only purge dead rows: no client sees a change, and a full disk should accept them
	More     bool     // call More before anything else: the input has more to it than fits in one batch

	load *loadCounts // see Change
}

// Envelope is a message and whom it is for.
type Envelope struct {
	To      object.NodeID
	Message wire.Message
}

// HintChange is a hint that a batch changes.
type HintChange struct {
	Key   []byte // its engine key
	Bytes int    // by how much the key and the row of all hints become more
}

// EventKind says what an Event tells.
type EventKind uint8

// The kinds of event.
const (
	// EventCorrupt: two different versions of a row carry one stamp, or a row cannot be read. It is not served.
	EventCorrupt EventKind = iota + 1
	// EventConflict: a merge let go of a write that the winner's writer had not seen.
	EventConflict
	// EventDrift: a peer's clock is too far ahead; its message was refused.
	EventDrift
	// EventNewer: a peer has refused a message for it lives in a later epoch: fetch the ring from it.
	EventNewer
	// EventDoubt: an entry of a transaction over several slots has waited long for its coordinator. The driver runs span.Resolve.
	EventDoubt
	// EventHome: transactions on hot keys have their turn. The driver runs them, and steps HomeBatch.End.
	EventHome
	// EventLostRow: an audit has copied a key from Peer that this node must have had before.
	EventLostRow
)

// Event is something that an operator may want to know.
type Event struct {
	Kind  EventKind
	Peer  object.NodeID
	Epoch ring.Epoch // EventNewer
	Ref   object.KeyRef
	Loss  *object.Loss // EventConflict
	Entry *wire.Entry  // EventDoubt
	Batch *HomeBatch   // EventHome
	Err   error
}

// NewPartition returns the core of a partition. REQUIRES: the host's rows are those that were durable when the node last
// stopped. opts may be shared by partitions and must not change; limits that it leaves open get their defaults. If NextTimer says that a
// tick is due, the driver steps Tick before any operation.
func NewPartition(host Host, number ring.Partition, r *ring.Ring, opts *Options) (*Partition, error) {
	p := new(Partition)
	en := &p.en
	en.init(host, opts, number, r, hooks{Contended: p.coord.ops.table.spare, LoadRegister: p.voter.load})
	p.connect()
	if opts.Founds && en.place.self >= 0 {
		p.rounds.setInSync(!en.alone)
		p.claim.losePermissions(en.place.ids[:en.place.self])
	} else {
		p.claim.losePermissions(en.place.ids)
	}
	if err := en.load(); err != nil {
		return nil, err
	}
	p.transfers.plan(false)
	en.record.open()
	if opts.NoHints {
		return p, nil
	}
	return p, p.hints.load()
}

// connect gives each role its dependencies.
func (p *Partition) connect() {
	en, co, ops := &p.en, &p.coord, &p.coord.ops
	p.hints = newHintStore(en)
	p.voter = newVoter(en, &co.forwarder)
	p.claim = claim{env: en, ops: ops, hints: &p.hints}
	*co = coordinator{env: en, ops: operations{opTable: newOpTable(en)}, claim: &p.claim, hints: &p.hints, voter: &p.voter}
	co.forwarder = forwarder{env: en, ops: ops, runner: co, voter: &p.voter}
	p.transfers = newTransfers(en, ops, &p.voter, &p.rounds)
	p.source = newTransferSource(en)
	p.replica = replica{env: en, claim: &p.claim, hints: &p.hints, transfers: &p.transfers, voter: &p.voter}
	p.rounds = newConductor(en, &p.transfers, roundSources{Operations: ops, Hints: &p.hints, Register: &p.voter})
	p.audit = newAuditor(en, &p.transfers, &p.rounds)
	p.Audit, p.Load = Auditor{p}, Loading{p}
}

// DatabaseTombstone returns the tombstone of a database, as stored.
func (p *Partition) DatabaseTombstone(db uint8) object.Stamp { return p.en.tombstones.of(db) }

// DatabaseRow returns the row of a database, as stored; zero for none.
func (p *Partition) DatabaseRow(db uint8) object.DatabaseRow {
	return object.DatabaseRow{Tombstone: p.en.tombstones.of(db), Leftover: p.en.leftover.Has(db)}
}

// Batch returns the next batch's number, for one that the driver has stored itself: all batches of a partition are counted
// here, in the order in which the store took them. Never between a step and its Ready. ws are its writes of elements.
func (p *Partition) Batch(ws []object.Write) uint64 {
	p.en.opts.Elements.Forget(ws)
	p.en.out.applied++
	return p.en.out.applied
}

// Applied returns the number of the latest batch.
func (p *Partition) Applied() uint64 { return p.en.out.applied }

// Holds reports whether anything waits for a batch to be durable. While nothing does, a driver need not step Durable; once
// something does, it steps Durable with what is durable already, too.
func (p *Partition) Holds() bool { return p.en.out.holds() }

// Stats returns what the partition has counted.
func (p *Partition) Stats() Stats {
	s := p.en.stats
	s.Operations = p.coord.begun
	if len(p.en.outOfSync.nodes) > 0 {
		s.Apart = 1
	}
	return s
}

// Busy reports whether operations, hints being delivered, or questions of a transfer are under way: whether it matters that a
// node was found dead.
func (p *Partition) Busy() bool {
	return p.coord.ops.txns.holdsKeys() || p.coord.ops.table.len() > 0 || p.hints.replaying() || p.transfers.exchanging()
}

// AtRest reports whether the partition's readable data rows are all that this node has of it: there are no operations, unfinished entries, hints or lost rows.
func (p *Partition) AtRest() bool {
	return !p.Busy() && p.OldestEntry() == 0 && p.hints.empty() && !p.en.lost.any() && !p.voter.isLost()
}

// Ready ends the step. See the type.
func (p *Partition) Ready() *Ready {
	p.needMemory()
	if err := p.en.out.undo.unread; err != nil && p.en.out.step.batch {
		p.Refused(err)
	}
	p.en.out.step.open = false
	p.mem.ready.show(&p.en.out.ready)
	return &p.mem.ready
}

// Release lets go of what the last step and its Ready hold on to. A driver of many partitions calls it once it has done what
// Ready says: an idle partition would keep the last request and its rows alive.
func (p *Partition) Release() {
	if !p.en.out.step.kept {
		return
	}
	m := p.mem
	empty(&m.ready.Events)
	m.ready = Ready{Events: m.ready.Events}
	m.ops.reset()
	p.en.out.reset()
}

// idle empties a slice, and lets one go that has grown large.
func idle[T any](s []T) []T {
	if cap(s) > maxIdleKeys {
		return nil
	}
	if len(s) > 0 { // most steps do not use the slice
		clear(s[:cap(s)])
	}
	return s[:0]
}

// maxIdleReady is for how many elements each slice of an idle Ready keeps room.
const maxIdleReady = 64

// empty keeps the room of a slice, if that is not much.
func empty[T any](s *[]T) {
	switch {
	case cap(*s) > maxIdleReady:
		*s = nil
	case len(*s) > 0:
		clear(*s)
		*s = (*s)[:0]
	}
}

// beginStep opens a step.
func (p *Partition) beginStep() {
	if p.en.out.step.open {
		panic("dynamo: a step before Ready of the one before")
	}
	p.Release()
	p.needMemory()
	p.en.out.step.open, p.en.out.step.kept = true, true
}

// show makes r the driver's view of a step's effects.
func (r *Ready) show(e *effects) {
	r.Writes, r.Counts, r.Clears, r.Hints, r.Batch, r.load = e.Writes, e.Counts, e.Clears, e.Hints, e.Batch, e.Load
	r.Messages, r.Done, r.Stored, r.Sync, r.Purge, r.More = e.Messages, e.Done, e.Stored, e.Sync, e.Purge, e.More
	r.Events = r.Events[:0]
	for _, v := range e.Events {
		r.Events = append(r.Events, Event{
			Kind: v.Kind, Peer: v.Peer, Epoch: v.Epoch, Ref: v.Ref, Loss: v.Loss, Entry: v.Entry, Batch: (*HomeBatch)(v.Batch), Err: v.Err,
		})
	}
}

// SetDatabaseRow takes over the row of a database that the driver has stored itself.
func (p *Partition) SetDatabaseRow(db uint8, row object.DatabaseRow) { p.en.setDatabaseRow(db, row) }

// MayRunScript reports whether the next step may evaluate an open operation, which can take seconds. It is no step.
func (p *Partition) MayRunScript() bool { return p.coord.ops.mayRunScript() }

// MayUseReserve reports whether a full disk should accept the step's writes.
func (p *Partition) MayUseReserve() bool {
	op := p.coord.ops.storing
	return p.en.mayUseReserve(op != nil && op.replicate.attempt > 0)
}
