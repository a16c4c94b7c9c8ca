package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// TransferRole is what a node has to do for a partition that moves.
type TransferRole uint8

// The roles.
const (
	TransferNone   TransferRole = iota
	TransferCopy                // a new owner copies from the old ones
	TransferClear               // who is no owner hands over what it has, then deletes it
	TransferRepair              // an owner copies what it lacks from another one: a stage of a round
	TransferPurge               // an owner purges dead rows
	TransferHeal                // an owner copies rows that it has lost from the others
	TransferAudit               // an owner copies what it lacks of a range of stored rows: a stage of an audit
)

// String names the role as operators read it.
func (r TransferRole) String() string {
	return [...]string{TransferNone: "none", TransferCopy: "copy", TransferClear: "clear", TransferRepair: "repair", TransferPurge: "forget", TransferHeal: "heal", TransferAudit: "audit"}[r]
}

// repairs reports whether the role is part of a round or of healing, and of no move.
func (r TransferRole) repairs() bool { return r >= TransferRepair }

// TransferStatus is how far a node is with what it takes over or hands over of a partition.
type TransferStatus struct {
	Role TransferRole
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
	// Loads: the driver is to run a load.Loader. Move has nothing to do.
	Loads bool
	// Serves is always false.
	//
	// Deprecated: Each question of another node is answered in the step that receives it.
	Serves bool
	// Rows and Bytes were taken in, or handed over and let go, since the role began: Move is paced by how Bytes grows.
	Rows, Bytes uint64
}

// transfers runs the one transfer that a partition can have at a time: a copy, a hand-over, a repair, a purge or the recovery of lost rows.
type transfers struct {
	*env
	active *transfer // nil: there is nothing to do

	ops   drainer
	voter copiedRegister
	round aborter // that this node conducts

	audit   *auditCopy // the latest
	copied  copyOf     // the latest copy that a round has asked for and that is complete and durable
	swept   uint64     // the next batch at the beginning of the latest complete purge for disk space
	moved   moved      // of the latest step that has made a batch
	version uint32     // changes with each plan, attempt to load, and refused batch
}

// drainer has the operations that are under way at this node.
type drainer interface {
	// drained reports whether no write is under way that needs the primary's claim.
	drained() bool
	// endedUpTo reports whether all operations up to an id have ended.
	endedUpTo(id uint64) bool
}

// copiedRegister is this node's register, which a new owner copies before the rows.
type copiedRegister interface {
	exists() bool
	isLost() bool
	// copy takes over the register of an old owner.
	copy(*wire.Promise)
	// sync makes the step's batch a synced one, and makes a batch if there is none.
	sync()
}

// newTransfers returns the role without a transfer. plan finds the first.
func newTransfers(en *env, ops drainer, voter copiedRegister, round aborter) transfers {
	return transfers{env: en, ops: ops, voter: voter, round: round}
}

// idle reports whether there is no transfer.
func (tr *transfers) idle() bool { return tr.active == nil }

// repairs reports whether the transfer is part of a round or of healing, and of no move.
func (tr *transfers) repairs() bool { return tr.active != nil && tr.active.role.repairs() }

// ownBatch notes that a transfer makes the batch of this step, so that refused can take it back.
func (tr *transfers) ownBatch(now Time, t *transfer) {
	tr.moved, tr.out.undo.moves, tr.out.undo.repairs = moved{t: t, now: now}, true, t.role.repairs()
}

// aborter ends a round that a transfer cannot complete. It reports whether there was one.
type aborter interface{ abort() bool }

// exchanging reports whether rows are being compared with a peer.
func (tr *transfers) exchanging() bool { return tr.active != nil && tr.active.x != nil }

// transfer is what this node takes over of the partition, or hands over.
type transfer struct {
	role      TransferRole
	begun     bool // to copy: something was asked, or may have been before the node started
	done      bool
	does      mover
	x         *exchange       // with whom rows are being compared, if with anybody
	last      object.NodeID   // whom it was given up with: others are tried first
	peek      peek            // TransferCopy: the latest question for a register
	settles   bool            // what was taken over is not durable yet
	sources   []object.NodeID // have been copied from
	unaudited []object.NodeID // have refused to compare journals
	paused    Time            // nothing is begun before; 0: not
	rows      uint64
	bytes     uint64
	deletes   bool     // the rows are handed over, or are those of a useless load
	deleted   bool     // they are gone
	loads     bool     // TransferCopy in the loading epoch
	copies    copyOf   // TransferRepair: which copy it is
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
	page(*transfers, Time, *transfer, piece)
	// took takes the answer to what page asked.
	took(*transfers, Time, *transfer, *ask, *wire.Fetched)
}

// plan finds out what this node has to do in the ring of now. live says that the node has been running since before
// it: then it knows that it has not begun to copy.
func (tr *transfers) plan(live bool) {
	tr.active = nil
	tr.version++
	switch {
	case tr.loaded.useless(tr.env):
		tr.active = &transfer{role: TransferClear, begun: true, deletes: true}
		if tr.place.ring.Awaits(ring.NodeID(tr.opts.ID)) {
			tr.active.role = TransferCopy // the plan must wait for what follows the deletion
		}
		return
	case tr.place.loads(tr.opts.ID):
		some, err := tr.storesSome()
		keeps := (some || err != nil) && tr.loaded.epoch != tr.place.ring.Epoch() // a table would replace rows that no other node may have
		tr.active = &transfer{role: TransferCopy, loads: !keeps, done: keeps}
	case slices.Contains(tr.place.ring.Copiers(tr.place.number), ring.NodeID(tr.opts.ID)):
		tr.active = &transfer{role: TransferCopy, begun: !live, does: copying{}}
	case tr.place.self < 0:
		// Where that cannot be found out it comes to light as it is done.
		if some, err := tr.storesSome(); some || err != nil {
			tr.active = &transfer{role: TransferClear, does: &clearing{}}
		}
	}
	tr.beginHeal()
}

// awaitsCopy reports whether this node is on the new list only and has not begun to copy.
func (tr *transfers) awaitsCopy() bool {
	t := tr.active
	return t != nil && t.role == TransferCopy && !t.begun && !tr.place.leads()
}

// Transfer returns what there is to be moved. A driver asks after NewPartition and SwitchRing, and around each Move.
func (p *Partition) Transfer() TransferStatus { return p.transfers.status() }

// status returns how far the transfer is.
func (tr *transfers) status() TransferStatus {
	t := tr.active
	if t == nil {
		return TransferStatus{}
	}
	s := TransferStatus{Role: t.role, Done: t.done, Rows: t.rows, Bytes: t.bytes, Busy: t.settles || t.unsynced || t.paused != 0, Unsynced: t.unsynced, Left: tr.lost.any()}
	if t.loads {
		s.Done = tr.loaded.completeIn(tr.place.ring.Epoch())
		s.Loads, s.Busy = !s.Done && !s.Busy, true
	}
	if x := t.x; x != nil {
		s.Busy = s.Busy || !x.canFind() && !x.canPage(t.does) && !x.ended() && len(x.pages) == 0
	}
	return s
}

// Repairs reports whether this node has something to copy or to remove because of a round: Move does it.
func (p *Partition) Repairs() bool { return p.transfers.repairs() }

// Move is the step that goes on with a copy or with clearing, by a bounded piece of work: a few hundred rows are scanned, or a
// question is sent. It does nothing when there is nothing to do.
func (p *Partition) Move(now Time) {
	p.beginStep()
	p.transfers.move(now)
}

// move does a bounded piece of the transfer's work.
func (tr *transfers) move(now Time) {
	t := tr.active
	if t == nil || t.done || t.loads || t.settles || t.unsynced || t.paused != 0 {
		return
	}
	switch {
	case t.role == TransferPurge:
		tr.purgeSome(t)
	case tr.mergeNext(now, t):
	case t.deleted:
		tr.plan(false)
	case t.deletes:
		tr.deleteAll(now, t)
	case t.x != nil:
		if tr.advance(now, t) {
			tr.exchanged(now, t)
		}
	case t.role == TransferCopy:
		if tr.copyFromNext(now, t); t.done {
			tr.regain()
		}
	case t.role == TransferAudit: // it has failed, and the primary repeats the range
		tr.active = nil
	case t.role == TransferHeal:
		tr.healFromNext(now, t)
	case t.role == TransferRepair && tr.host.Alive(t.copies.from):
		tr.beginByJournal(t, t.copies.from)
	case t.role == TransferRepair:
		tr.pause(now, t)
	default:
		tr.clearWithNext(now, t)
	}
}

// exchanged is for the end of an exchange: all that differed was gone through.
func (tr *transfers) exchanged(now Time, t *transfer) {
	if t.role == TransferClear {
		tr.offered(now, t)
		return
	}
	t.settles = true
	if t.role == TransferCopy && (tr.voter.exists() || tr.place.lead == 1) {
		tr.ownBatch(now, t)
		tr.voter.sync() // the rows may be those of LINEAR writes
	}
	if tr.out.applied > tr.out.durable {
		tr.out.hold(tr.out.applied, held{waiter: settling{tr, t}})
		return
	}
	tr.copiedDurably(t)
}

// choose returns which of the candidates to turn to next: the first that is alive, but rather not the one that failed last.
func (tr *transfers) choose(t *transfer, candidates []ring.NodeID, fit func(object.NodeID) bool) (object.NodeID, bool) {
	var again object.NodeID
	for _, c := range candidates {
		id := object.NodeID(c)
		switch {
		case id == tr.opts.ID || !fit(id) || !tr.host.Alive(id):
		case id == t.last:
			again = id
		default:
			return id, true
		}
	}
	return again, again != 0
}

// peerDown is for a peer that was found dead.
func (tr *transfers) peerDown(now Time, node object.NodeID) {
	if t := tr.active; t != nil && t.x != nil && t.x.peer == node && !t.settles {
		tr.giveUp(now, t)
	}
}

// refused is for a batch of a transfer that the store refused: there will be room again, or not.
func (tr *transfers) refused() {
	m := &tr.moved
	t := m.t
	t.settles, t.deleted, t.peek = false, false, peek{}
	tr.version++
	t.rows, t.bytes = t.rows-m.rows, t.bytes-m.bytes
	tr.stats.MovedIn, tr.stats.MovedBytesIn = tr.stats.MovedIn-m.in, tr.stats.MovedBytesIn-m.inBytes
	if t.x != nil {
		tr.giveUp(m.now, t)
		return
	}
	tr.pause(m.now, t)
}

// moved is what a step of a transfer counted, to be taken back if its batch is refused.
type moved struct {
	t           *transfer
	now         Time
	rows, bytes uint64
	in, inBytes uint64
}

// moving reports whether the partition has or will have other owners, or rows that are not these owners', or lacks some that this node has lost.
func (tr *transfers) moving() bool {
	return tr.place.changes() || tr.lost.any() || tr.voter.isLost() || tr.active != nil && !tr.active.role.repairs()
}

// settling is a transfer whose rows are not durable yet.
type settling struct {
	tr *transfers
	t  *transfer
}

// onDurable implements waiter.
func (s settling) onDurable(Time, uint64) { s.tr.copiedDurably(s.t) }
