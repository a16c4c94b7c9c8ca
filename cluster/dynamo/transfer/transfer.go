package transfer

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Role is what a node has to do for a partition that moves.
type Role uint8

// The roles.
const (
	None   Role = iota
	Copy        // a new owner copies from the old ones
	Clear       // who is no owner hands over what it has, then deletes it
	Repair      // an owner copies what it lacks from another one: a stage of a round
	Purge       // an owner purges dead rows
	Heal        // an owner copies rows that it has lost from the others
	Audit       // an owner copies what it lacks of a range of stored rows: a stage of an audit
)

// String names the role as operators read it.
func (r Role) String() string {
	return [...]string{None: "none", Copy: "copy", Clear: "clear", Repair: "repair", Purge: "forget", Heal: "heal", Audit: "audit"}[r]
}

// repairs reports whether the role is part of a round or of healing, and of no move.
func (r Role) repairs() bool { return r >= Repair }

// Status is how far a node is with what it takes over or hands over of a partition.
type Status struct {
	Role Role
	// Done: a copy is complete, and durable. It stays so as long as the partition's lists and stage do. (What is to be cleared
	// has no role any more once it is.)
	Done bool
	// Busy: it waits for an answer, for the disk, for a node that is alive, or for a pause to end. Until some later step of the
	// partition Move has nothing to do.
	Busy bool
	// Unsynced: everything that the node has stored must be made durable, whatever the policy says. Then the driver calls Synced.
	Unsynced bool
	// Left: this node has lost rows, and Move needs to see what is left of them. See Lose.
	Left bool
	// Loads: the driver is to run a bulkload.Loader. Move has nothing to do.
	Loads bool
	// Rows and Bytes were taken in, or handed over and let go, since the role began: Move is paced by how Bytes grows.
	Rows, Bytes uint64
}

// Transfers runs the one transfer that a partition can have at a time: a copy, a hand-over, a repair, a purge or the recovery of lost rows.
type Transfers struct {
	*local.Env
	active *transfer // nil: there is nothing to do

	ops   Operations
	voter Register
	round Round // that this node conducts

	audit   *auditCopy // the latest
	copied  *CopyOf    // the latest copy that a round has asked for and that is complete and durable; nil: none
	swept   uint64     // the next batch at the beginning of the latest complete purge for disk space
	moved   *moved     // of the latest step that has made a batch
	version uint32     // changes with each plan, attempt to load, and refused batch
}

// Operations has the operations that are under way at this node.
type Operations interface {
	// Drained reports whether no write is under way that needs the permission to write.
	Drained() bool
	// EndedUpTo reports whether all operations up to an id have ended.
	EndedUpTo(id uint64) bool
}

// Register is this node's register, which a new owner copies before the rows.
type Register interface {
	Exists() bool
	IsLost() bool
	// Copy takes over the register of an old owner.
	Copy(*wire.Promise)
	// Sync makes the step's batch a synced one, and makes a batch if there is none.
	Sync()
}

// Round ends a round that a transfer cannot complete. It reports whether there was one.
type Round interface{ Abort() bool }

// New returns the role without a transfer. Plan finds the first.
func New(en *local.Env, ops Operations, voter Register, round Round) Transfers {
	return Transfers{Env: en, ops: ops, voter: voter, round: round}
}

// Idle reports whether there is no transfer.
func (tr *Transfers) Idle() bool { return tr.active == nil }

// Repairs reports whether the transfer is part of a round or of healing, and of no move.
func (tr *Transfers) Repairs() bool { return tr.active != nil && tr.active.role.repairs() }

// ownBatch notes that a transfer makes the batch of this step, so that refused can take it back.
func (tr *Transfers) ownBatch(now timing.Time, t *transfer) {
	tr.moved, tr.Out.Undo.Moves, tr.Out.Undo.Repairs = &moved{t: t, now: now}, true, t.role.repairs()
}

// Exchanging reports whether rows are being compared with a peer.
func (tr *Transfers) Exchanging() bool { return tr.active != nil && tr.active.x != nil }

// transfer is what this node takes over of the partition, or hands over.
type transfer struct {
	role      Role
	begun     bool // to copy: something was asked, or may have been before the node started
	done      bool
	does      mover
	x         *exchange       // with whom rows are being compared, if with anybody
	last      object.NodeID   // whom it was given up with: others are tried first
	peek      peek            // TransferCopy: the latest question for a register
	settles   bool            // what was taken over is not durable yet
	sources   []object.NodeID // have been copied from
	unaudited []object.NodeID // have refused to compare journals
	paused    timing.Time     // nothing is begun before; 0: not
	rows      uint64
	bytes     uint64
	deletes   bool     // the rows are handed over, or are those of a useless load
	deleted   bool     // they are gone
	mayLoad   bool     // TransferCopy in the loading epoch, before decideLoad
	loads     bool     // TransferCopy in the loading epoch
	copies    CopyOf   // TransferRepair: which copy it is
	unsynced  bool     // TransferRepair: see TransferStatus
	next      []byte   // TransferPurge: where to go on
	flushes   *flushes // TransferPurge: nil for all databases
	sweeps    uint64   // TransferPurge for disk space: the next batch at its beginning; else 0
	after     uint64   // TransferHeal: it begins once the operations up to this id have ended; 0: they have
	slow      int      // how often an answer did not come in time: each doubles the time that there is

	byJournal *journalPurge // TransferPurge: nil once it has ended, and on a standalone node
	walks     bool          // TransferPurge: it reads all rows, after those that the journal names
}

// mover is what a transfer does with what an exchange finds.
type mover interface {
	// wants reports whether a leaf that differs is of interest, given which sides have rows in it.
	wants(mine, theirs bool) bool
	// waits reports whether no page may be asked for until what is under way was answered.
	waits(*exchange) bool
	// page asks for the next page of a piece.
	page(*Transfers, timing.Time, *transfer, piece)
	// took takes the answer to what page asked.
	took(*Transfers, timing.Time, *transfer, *ask, *wire.Fetched)
}

// Plan chooses the transfer for the present ring. It may scan the store.
func (tr *Transfers) Plan() { tr.plan(false, tr.StoresSome) }

// RingChanged is Plan for a ring that the running node adopts. It leaves all scans to Move, because requests of
// the new epoch wait until all partitions have switched.
func (tr *Transfers) RingChanged(wasOwner bool) {
	mayHaveRows := wasOwner || !tr.Idle() // a non-owner without a transfer stores no rows
	tr.plan(true, func() (bool, error) { return mayHaveRows, nil })
}

// plan replaces the transfer. live says that the node has been running since before the ring, so it has not begun to copy.
func (tr *Transfers) plan(live bool, mayHaveRows func() (bool, error)) {
	tr.active = nil
	tr.version++
	switch {
	case tr.Loaded.Useless(tr.Env):
		tr.active = &transfer{role: Clear, begun: true, deletes: true}
		if tr.Place.Ring.Awaits(ring.NodeID(tr.Opts.ID)) {
			tr.active.role = Copy // the plan must wait for what follows the deletion
		}
		return
	case tr.Place.Loads(tr.Opts.ID):
		resumes := tr.Loaded.Epoch == tr.Place.Ring.Epoch()
		tr.active = &transfer{role: Copy, loads: resumes, mayLoad: !resumes}
	case slices.Contains(tr.Place.Ring.Copiers(tr.Place.Number), ring.NodeID(tr.Opts.ID)):
		tr.active = &transfer{role: Copy, begun: !live, does: copying{}}
	case tr.Place.Self < 0:
		// The handover checks again, and reports an error.
		if some, err := mayHaveRows(); some || err != nil {
			tr.active = &transfer{role: Clear, does: &clearing{}}
		}
	}
	tr.beginHeal()
}

// AwaitsCopy reports whether this node is on the new list only and has not begun to copy.
func (tr *Transfers) AwaitsCopy() bool {
	t := tr.active
	return t != nil && t.role == Copy && !t.begun && !tr.Place.Leads()
}

// Status returns how far the transfer is.
func (tr *Transfers) Status() Status {
	t := tr.active
	if t == nil {
		return Status{}
	}
	s := Status{Role: t.role, Done: t.done, Rows: t.rows, Bytes: t.bytes, Busy: t.settles || t.unsynced || t.paused != 0, Unsynced: t.unsynced, Left: tr.Lost.Any()}
	if t.loads {
		s.Done = tr.Loaded.CompleteIn(tr.Place.Ring.Epoch())
		s.Loads, s.Busy = !s.Done && !s.Busy, true
	}
	if x := t.x; x != nil {
		s.Busy = s.Busy || !x.canFind() && !x.canPage(t.does) && !x.ended() && len(x.pages) == 0
	}
	return s
}

// Move does a bounded piece of the transfer's work.
func (tr *Transfers) Move(now timing.Time) {
	t := tr.active
	if t == nil || t.done || t.loads || t.settles || t.unsynced || t.paused != 0 {
		return
	}
	switch {
	case t.mayLoad:
		tr.decideLoad(t)
	case t.role == Purge:
		tr.purgeSome(t)
	case tr.mergeNext(now, t):
	case t.deleted:
		tr.Plan()
	case t.deletes:
		tr.deleteAll(now, t)
	case t.x != nil:
		if tr.advance(now, t) {
			tr.exchanged(now, t)
		}
	case t.role == Copy:
		if tr.copyFromNext(now, t); t.done {
			tr.regain()
		}
	case t.role == Audit: // it has failed, and the primary repeats the range
		tr.active = nil
	case t.role == Heal:
		tr.healFromNext(now, t)
	case t.role == Repair && tr.Alive(t.copies.From):
		tr.beginByJournal(t, t.copies.From)
	case t.role == Repair:
		tr.pause(now, t)
	default:
		tr.clearWithNext(now, t)
	}
}

// exchanged is for the end of an exchange: all that differed was gone through.
func (tr *Transfers) exchanged(now timing.Time, t *transfer) {
	if t.role == Clear {
		tr.offered(now, t)
		return
	}
	t.settles = true
	if t.role == Copy && (tr.voter.Exists() || tr.Place.Lead == 1) {
		tr.ownBatch(now, t)
		tr.voter.Sync() // the rows may be those of LINEAR writes
	}
	if tr.Out.Applied > tr.Out.Durable {
		tr.Out.Hold(tr.Out.Applied, local.Held{Waiter: settling{tr, t}})
		return
	}
	tr.copiedDurably(t)
}

// choose returns which of the candidates to turn to next: the first that is alive, but rather not the one that failed last.
func (tr *Transfers) choose(t *transfer, candidates []ring.NodeID, fit func(object.NodeID) bool) (object.NodeID, bool) {
	var again object.NodeID
	for _, c := range candidates {
		id := object.NodeID(c)
		switch {
		case id == tr.Opts.ID || !fit(id) || !tr.Alive(id):
		case id == t.last:
			again = id
		default:
			return id, true
		}
	}
	return again, again != 0
}

// PeerDown is for a peer that was found dead.
func (tr *Transfers) PeerDown(now timing.Time, node object.NodeID) {
	if t := tr.active; t != nil && t.x != nil && t.x.peer == node && !t.settles {
		tr.giveUp(now, t)
	}
}

// Refused is for a batch of a transfer that the store refused: there will be room again, or not.
func (tr *Transfers) Refused() {
	m := tr.moved
	t := m.t
	t.settles, t.deleted, t.peek = false, false, peek{}
	tr.version++
	t.rows, t.bytes = t.rows-m.rows, t.bytes-m.bytes
	tr.Stats.MovedIn, tr.Stats.MovedBytesIn = tr.Stats.MovedIn-m.in, tr.Stats.MovedBytesIn-m.inBytes
	if t.x != nil {
		tr.giveUp(m.now, t)
		return
	}
	tr.pause(m.now, t)
}

// moved is what a step of a transfer counted, to be taken back if its batch is refused.
type moved struct {
	t           *transfer
	now         timing.Time
	rows, bytes uint64
	in, inBytes uint64
}

// Moving reports whether the partition has or will have other owners, or rows that are not these owners', or lacks some that this node has lost.
func (tr *Transfers) Moving() bool {
	return tr.Place.Changes() || tr.Lost.Any() || tr.voter.IsLost() || tr.active != nil && !tr.active.role.repairs()
}

// settling is a transfer whose rows are not durable yet.
type settling struct {
	tr *Transfers
	t  *transfer
}

// OnDurable implements local.Waiter.
func (s settling) OnDurable(timing.Time, uint64) { s.tr.copiedDurably(s.t) }
