package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Partition is the core of one partition on one node: coordinator, replica and keeper of hints. It is not safe for
// concurrent use: its driver guards it, its Host's rows of the partition and the storing of Ready.Writes with one mutex.
//
// Every call of Begin, Receive, Durable, Unreachable, Tick, SwitchRing, Move and More is one step, and each is followed by Ready.
type Partition struct {
	// What every operation of a ring of one touches comes first, in two lines of the processor's cache: there are a thousand
	// partitions, and each is cold when its turn comes.
	host        Host
	current     current
	step        step
	single      bool   // this node is the only replica
	alone       bool   // the ring has no other member: nobody else holds rows or hints of the partition
	operations  uint64 // Stats.Operations
	applied     uint64 // the number of the latest batch
	opts        *Options
	*stepMemory // own, or that of a Workspace
	store       rows.Store
	// The rows of the databases, as stored. They are kept by field, since a DatabaseRow is a third larger than its Stamp.
	tombstones [object.DBCount]object.Stamp

	// What writes touch beside that lies together, too.
	*healing       // nil on a ring that never had another member
	held     queue // what waits for batches to be durable
	undo     undo

	// So does what the steps of a replicated partition touch, up to stats.
	ops       table  // under way
	durable   uint64 // batches up to this number are
	number    ring.Partition
	firstSlot object.Slot
	leftover  object.DBSet // the other field of the rows of the databases

	ring     *ring.Ring
	since    ring.Epoch      // requests of earlier epochs are refused
	ids      []object.NodeID // the owners: the preference list, then, while the partition moves, those that are on the other list only
	replicas []quorum.Node   // ids, as writes count them
	looks    []quorum.Node   // ids, as reads count them
	lead     int             // how many of ids are on the preference list: they coordinate, and the first live one is the primary
	least    int             // how many owners the shorter list has
	most     int             // how many the longer one has
	self     int             // this node's index in ids; -1: it is no owner

	lastID uint64       // of operations and other questions
	blind  []*operation // those of ops that may be stamped again
	claim  claim
	timer  Time // when Tick is due, or earlier; 0: never

	hinted   []hinted        // the nodes that hints may be kept for, in the order of their ids
	apart    []object.NodeID // the nodes that lack rows without a hint for them, in the order of their ids
	transfer *transfer       // nil: this node has no rows to copy or to hand over
	works    []work          // what the last input brought for several operations
	workDone int32           // how many of works are done
	reads    int32           // since the last one that asked all replicas

	stats      Stats
	replays    []*replay  // batches of hints under way to their nodes
	nextReplay Time       // when hints may be sent next
	behind     []cursor   // where to go on after hints that a node did not take
	compares   []*compare // comparisons that other nodes make with this node's rows
	own        stepMemory
}

// healing is what takes part in bringing replicas level, and in forgetting what is dead.
type healing struct {
	tree   *hashTree // nil: to be made anew
	mark   mark      // up to where what is dead is forgotten
	round  *round    // that this node conducts; nil: none
	guest  *guest    // this node's part in the latest round; nil: none
	level  bool      // see Level
	copied copyOf    // the latest copy that a round has asked for and that is complete, and durable

	lost, regained []object.Span // lost.go
}

// step is how far the present step is.
type step struct {
	open  bool // Ready was not called yet
	kept  bool // Release was not called yet
	batch bool // it makes a batch
	some  bool // it asks for something, or holds something back
	purge bool // see Ready.Purge
}

// current is the request that this step executes.
type current struct {
	req   *Request // that Begin was called with; nil in any other step
	alone *Request // that runs without an operation, as all do on a ring of one; it may be a peer's
}

// undo is what else the present step has done, so that Refused can take it back.
type undo struct {
	messages int // how many there were before the batch
	op       *operation
	move     *moved // by a transfer
	reply    *wire.WriteReply
	replyTo  object.NodeID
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
	Clears   []Clear      // the databases that Writes clear
	Hints    []HintChange
	Batch    uint64 // the number of the batch that Writes make; 0 when there are none
	Messages []Envelope
	Done     []*Request
	Events   []Event
	Stored   []Storer // whose changes are among Writes for the first time; they are told once these are stored
	Purge    bool     // Writes only purge dead rows: no client sees a change, and a full disk should accept them
	More     bool     // call More before anything else: the input has more to it than fits in one batch
}

// Envelope is a message and whom it is for.
type Envelope struct {
	To      object.NodeID
	Message wire.Message
}

// Clear is a database of the partition that a batch clears: up to Before it was cleared already.
type Clear struct {
	First         object.Slot // of the partition
	DB            uint8
	Before, After object.Stamp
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
)

// Event is something that an operator may want to know.
type Event struct {
	Kind  EventKind
	Peer  object.NodeID
	Epoch ring.Epoch // EventNewer
	Ref   object.KeyRef
	Err   error
}

// NewPartition returns the core of a partition. REQUIRES: the host's rows are those that were durable when the node last
// stopped. opts may be shared by partitions and must not change; limits that it leaves open get their defaults.
func NewPartition(host Host, number ring.Partition, r *ring.Ring, opts *Options) (*Partition, error) {
	opts.Limits = opts.Limits.withDefaults()
	p := &Partition{host: host, opts: opts, number: number, self: -1}
	opts.rows = rows.Options{
		Secret: opts.Secret, Elements: opts.Elements, Peek: opts.Peek,
		PackBytes: opts.Limits.PackBytes, TellRecent: opts.Limits.TellRecent, RankBlock: opts.Limits.RankBlock,
	}
	p.stepMemory, p.store = &p.own, rows.NewStore((*rowHost)(p), &opts.rows)
	p.lastID = host.Random() >> 1
	p.setRing(r)
	if opts.Founds && p.self >= 0 {
		if p.healing != nil {
			p.level = true
		}
		p.resetPermissions(p.ids[:p.self])
	} else {
		p.resetPermissions(p.ids)
	}
	p.beginTransfer(false)
	if err := p.load(); err != nil {
		return nil, err
	}
	if opts.NoHints {
		return p, nil
	}
	return p, p.findHints()
}

// setRing puts the partition into an epoch. r must have as many slots a partition as every ring before.
func (p *Partition) setRing(r *ring.Ring) {
	p.ring = r
	p.firstSlot = object.Slot(int(p.number) * r.SlotsPerPartition())
	p.alone = len(r.Members()) == 1
	if !p.alone && p.healing == nil {
		p.healing = new(healing)
	}
	p.since, p.self, p.lead = r.Since(p.number), -1, len(r.PreferenceList(p.number))
	if p.healing != nil {
		p.since = max(p.since, p.mark.epoch)
	}
	p.least, p.most = p.lead, p.lead
	if n := len(r.Moving(p.number)); n > 0 {
		p.least, p.most = min(p.lead, n), max(p.lead, n)
	}
	p.replicas, p.ids, p.looks = nil, nil, nil
	for i, id := range r.Owners(p.number) {
		node := quorum.Node{DC: r.DC(id)}
		if i < p.lead {
			node.Of |= quorum.Before
		}
		if slices.Contains(r.Moving(p.number), id) {
			node.Of |= quorum.After
		}
		p.replicas = append(p.replicas, node)
		if r.Stage() == ring.Reading {
			node.Of &= quorum.Before // the old owners are not asked any more
		}
		p.looks = append(p.looks, node)
		p.ids = append(p.ids, object.NodeID(id))
		if object.NodeID(id) == p.opts.ID {
			p.self = i
		}
	}
	if slices.Equal(p.looks, p.replicas) {
		p.looks = p.replicas // fewer lines of the processor's cache
	}
	p.single = p.self == 0 && len(p.ids) == 1
}

// leads reports whether this node is on the preference list: it may coordinate.
func (p *Partition) leads() bool { return p.self >= 0 && p.self < p.lead }

// DatabaseTombstone returns the tombstone of a database, as stored.
func (p *Partition) DatabaseTombstone(db uint8) object.Stamp { return p.tombstones[db] }

// DatabaseRow returns the row of a database, as stored; zero for none.
func (p *Partition) DatabaseRow(db uint8) object.DatabaseRow {
	return object.DatabaseRow{Tombstone: p.tombstones[db], Leftover: p.leftover.Has(db)}
}

// SetDatabaseRow takes over the row of a database that the driver has stored itself.
func (p *Partition) SetDatabaseRow(db uint8, row object.DatabaseRow) {
	p.tombstones[db] = row.Tombstone
	p.leftover &^= object.DBSetOf(db)
	if row.Leftover {
		p.leftover |= object.DBSetOf(db)
	}
}

// Batch returns the next batch's number, for one that the driver has stored itself: all batches of a partition are counted
// here, in the order in which the store took them. Never between a step and its Ready. ws are its writes of elements.
func (p *Partition) Batch(ws []object.Write) uint64 {
	p.opts.Elements.Forget(ws)
	p.applied++
	return p.applied
}

// Applied returns the number of the latest batch.
func (p *Partition) Applied() uint64 { return p.applied }

// Holds reports whether anything waits for a batch to be durable. While nothing does, a driver need not step Durable; once
// something does, it steps Durable with what is durable already, too.
func (p *Partition) Holds() bool { return p.held.len() > 0 }

// Stats returns what the partition has counted.
func (p *Partition) Stats() Stats {
	s := p.stats
	s.Operations = p.operations
	if len(p.apart) > 0 {
		s.Apart = 1
	}
	return s
}

// Busy reports whether operations, hints being delivered, or questions of a transfer are under way: whether it matters that a
// node was found dead.
func (p *Partition) Busy() bool {
	return p.ops.len() > 0 || len(p.replays) > 0 || p.transfer != nil && p.transfer.x != nil
}

// Quiet ends a step that asks for nothing and holds nothing back, as that of a read in a ring of one does; false when there
// is something to be done, and Ready says what. It looks at less memory than Ready, which for a thousand partitions counts.
func (p *Partition) Quiet() bool {
	if p.step.some || p.current.req == nil || p.current.req != p.current.alone {
		return false
	}
	p.step, p.current = step{}, current{} // there is nothing to undo where a request ran alone and made no batch
	return true
}

// Ready ends the step. See the type.
func (p *Partition) Ready() *Ready {
	p.step.open, p.ready.Purge = false, p.step.purge
	return &p.ready
}

// Release lets go of what the last step and its Ready hold on to. A driver of many partitions calls it once it has done what
// Ready says: an idle partition would keep the last request and its rows alive. After a request of this node that ran alone
// there is little to look at.
func (p *Partition) Release() {
	if !p.step.kept {
		return
	}
	r := &p.ready
	if p.current.req == nil || p.current.req != p.current.alone {
		empty(&r.Messages)
		empty(&r.Done)
		r.More = false
		p.releaseRows()
	}
	if r.Batch != 0 || len(r.Events)+len(r.Stored) > 0 || p.current.alone == nil {
		empty(&r.Writes)
		empty(&r.Counts)
		empty(&r.Clears)
		empty(&r.Hints)
		empty(&r.Events)
		empty(&r.Stored)
		r.Batch = 0
	}
	p.step, p.current, p.undo = step{}, current{}, undo{}
}

// idle empties a slice, and lets one go that has grown large.
func idle[T any](s []T) []T {
	if cap(s) > maxIdleKeys {
		return nil
	}
	clear(s[:cap(s)])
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
	if p.step.open {
		panic("dynamo: a step before Ready of the one before")
	}
	p.Release()
	p.step.open, p.step.kept = true, true
}
