package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/repair"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// Hinted returns whom hints may be kept for here.
func (p *Partition) Hinted() []object.NodeID { return p.hints.Nodes() }

// HasBacklog reports whether hints are kept here for a node that was down. Hints for a node that was only slow are no backlog.
func (p *Partition) HasBacklog() bool { return p.hints.HasBacklog() }

// OutOfSync returns the nodes that lack rows of the partition of which this node keeps no hint, since it was started: it takes a
// comparison of all rows to bring them in sync.
func (p *Partition) OutOfSync() []object.NodeID { return slices.Clone(p.en.OutOfSync.Nodes) }

// Behind reports whether a node lacks writes from a time when it was down or impaired.
func (p *Partition) Behind(id object.NodeID) bool { return p.hints.Behind(id) }

// LoseHints says that hints of this node are gone: those that they may have been for lack rows until the next repair. It is no step.
func (p *Partition) LoseHints() {
	for _, id := range p.hints.Nodes() {
		p.en.OutOfSync.Add(id)
	}
}

// Round reports whether this node conducts a round. Stats counts those that have ended.
func (p *Partition) Round() (running bool) { return p.rounds.Stage() != 0 }

// BeginRound is the step that begins a round, if this node is the primary and no rows are being moved. Ask Round afterwards. A node that is alone has
// none: its summaries do not tell tombstones apart, so what goes would stay in their digests.
func (p *Partition) BeginRound(now timing.Time) {
	p.beginStep()
	p.rounds.Begin(now)
}

// InSync reports whether this node has brought all replicas in sync, and no owner was down since.
func (p *Partition) InSync() bool { return p.rounds.AllInSync() }

// NodeDown says that a node was down. It is no step.
func (p *Partition) NodeDown(node object.NodeID) {
	if p.en.Place.Owns(node) {
		p.rounds.SetInSync(false)
	}
}

// BeginPurge is the step that begins a purge without a round, if one is due. A standalone node purges the rows of flushed databases. In a cluster
// the dead keys of a cache are purged while rounds are held up, and a full node purges the rows that tombstones cover. Move does the work.
func (p *Partition) BeginPurge() {
	p.beginStep()
	p.transfers.PurgeIfDue()
}

// Transfer returns what there is to be moved. A driver asks after NewPartition and SwitchRing, and around each Move.
func (p *Partition) Transfer() transfer.Status { return p.transfers.Status() }

// Repairs reports whether this node has something to copy or to remove because of a round: Move does it.
func (p *Partition) Repairs() bool { return p.transfers.Repairs() }

// Move is the step that goes on with a copy or with clearing, by a bounded piece of work: a few hundred rows are scanned, or a
// question is sent. It does nothing when there is nothing to do.
func (p *Partition) Move(now timing.Time) {
	p.beginStep()
	p.transfers.Move(now)
}

// Synced is the step in which the driver says that all is durable that the node had stored when Transfer said Unsynced, under every policy.
func (p *Partition) Synced(now timing.Time) {
	p.beginStep()
	if p.transfers.Synced() {
		p.rounds.Hurry(now)
	}
}

// Lose is the step that says that rows in some spans of the partition are gone, and that the Host refuses to read there. It may be called again
// with further spans, and is called after a start.
//
// While Transfer says Left, Move needs to see what is left, and what was merged since: for that call only the Host reads these rows.
func (p *Partition) Lose(now timing.Time, spans []object.Span) {
	p.beginStep()
	p.audit.DropJournal() // its entries would claim that this node has the lost versions
	p.en.Lost.Spans = object.JoinSpans(append(slices.Clone(p.en.Lost.Spans), spans...))
	p.rounds.SetInSync(false)
	p.en.Store.Reset()
	p.transfers.Plan()
	p.en.Agenda.Wake(now)
}

// CanRegain reports whether rows that this node loses can be had from others: all other owners can be reached, and there are some. Who is no owner
// needs none.
func (p *Partition) CanRegain() bool {
	for i, id := range p.en.Place.IDs {
		if i != p.en.Place.Self && !p.en.Alive(id) {
			return false
		}
	}
	return p.en.Place.Self < 0 || len(p.en.Place.IDs) > 1
}

// Lost returns the spans of the partition that this node has lost.
func (p *Partition) Lost() []object.Span { return p.en.Lost.Spans }

// Regained returns the spans of which all rows are there again, and durable: the Host reads them from now on. They are returned once.
func (p *Partition) Regained() (spans []object.Span) {
	spans, p.en.Lost.Regained = p.en.Lost.Regained, nil
	return spans
}

// Auditor compares the stored rows of a partition's owners, whatever their journals say: see docs/design/repair.md#the-audit. Its driver polls
// Status, and sets the pace. Begin, Continue, Sweep, Save and DropJournal are steps of the partition.
type Auditor struct{ p *Partition }

// Status returns the audit's state. It is no step.
func (a *Auditor) Status() repair.AuditStatus { return a.p.audit.Status() }

// NextRows returns the rows from whose beginning the next Move hashes a step's worth; false if it hashes none. It is no step.
func (a *Auditor) NextRows() (object.Span, bool) { return a.p.transfers.NextRows() }

// NextKeys returns the engine keys of the rows that the next Move compares with a peer's journal. They may be malformed. It is no step.
func (a *Auditor) NextKeys() [][]byte { return a.p.transfers.NextKeys() }

// NextPurged returns the engine keys of the key rows that the next Move may purge. It is no step.
func (a *Auditor) NextPurged() [][]byte { return a.p.transfers.NextPurged() }

// NextDrops reads the rows of NextPurged, and returns the keys whose elements that Move scans to drop them. It is no step.
func (a *Auditor) NextDrops(keys [][]byte) [][]byte { return a.p.transfers.NextDrops(keys) }

// Begin begins a pass in place of the current one, if that is possible. It goes on from the stored positions, unless restart is set.
func (a *Auditor) Begin(now timing.Time, restart bool) {
	a.p.beginStep()
	a.p.audit.Begin(now, restart)
}

// Continue begins the next range of the pass, or repeats a range that has failed. It gives up a pass that is no longer possible.
func (a *Auditor) Continue(now timing.Time) {
	a.p.beginStep()
	a.p.audit.NextRange(now)
}

// Sweep purges the next dead rows that no journal names.
func (a *Auditor) Sweep() {
	a.p.beginStep()
	a.p.audit.Sweep()
}

// Save stores the record that says whether the partition is audited.
func (a *Auditor) Save() {
	a.p.beginStep()
	a.p.audit.Save()
}

// DropJournal deletes this node's journal because it is damaged or too large. The partition is unaudited afterwards.
func (a *Auditor) DropJournal() {
	a.p.beginStep()
	a.p.audit.DropJournal()
}

// Loading is the core's part in a load, on the new owner and on the source. Package bulkload moves the rows, outside the partition's lock.
type Loading struct{ p *Partition }

// Offer returns the state of this node as a source, and counts the rows that it sends. It is no step.
//
// A source must be in the loading epoch. From then on it joins no round, so no owner drops the journal entry of a version that it lacks.
func (l *Loading) Offer(epoch ring.Epoch, rows, bytes int) (transfer.LoadOffer, error) {
	return l.p.transfers.OfferLoad(epoch, rows, bytes)
}

// Unfinished reports whether the partition has the rows of an incomplete load. Only the load may change them. It is no step.
func (l *Loading) Unfinished() bool { return l.p.en.HalfLoaded }

// Begin is the step that begins an attempt, and ends the previous attempt. REQUIRES: Status.Loads, or it fails.
func (l *Loading) Begin(now timing.Time) (transfer.LoadAttempt, error) {
	l.p.beginStep()
	return l.p.transfers.BeginLoad(now)
}

// Store is the step that stores a batch. If the store refuses it, the attempt ends.
func (l *Loading) Store(now timing.Time, a *transfer.LoadAttempt, b *transfer.LoadBatch) error {
	l.p.beginStep()
	return l.p.transfers.StoreLoad(now, a, b)
}

// A backup of a cluster copies the nodes at different times, and has no registers. So it pauses transactions (docs/design/transactions.md):
//
//	all nodes Pause ──> all nodes are Quiet ──> all nodes copy their rows ──> all nodes Unpause

// Pause is a step. Until the given time the partition stages no entry, so transactions that write wait in the queue. Blind writes
// become transactions. Earlier entries are committed and dropped without delay. Reads, barriers and other plain operations go on.
func (p *Partition) Pause(now, until timing.Time) {
	p.voter.Pause(now, until)
	p.dispatch.txns.DropSoon(now)
	p.Tick(now)
}

// Unpause is a step that ends a pause early.
func (p *Partition) Unpause(now timing.Time) {
	p.voter.Unpause()
	p.Tick(now)
}

// Quiet reports whether a backup need not wait for this node's entries, as an owner or as the leader. If all owners are paused and each is then
// found quiet, a majority has the rows of every transaction that was committed before the pause.
//
// A decision whose rows are stored does not count. It may stay for longer than any pause, because a new leader does not know that the
// coordinator had it dropped. The other slots of its transaction are not quiet until they have their own rows.
func (p *Partition) Quiet() bool { return p.voter.Quiet(p.dispatch.txns.Transactions) }

// RegisterEmpty reports whether this node has no entry, as an owner or as the leader.
func (p *Partition) RegisterEmpty() bool {
	return !p.voter.IsLost() && len(p.voter.Entries()) == 0 && len(p.dispatch.txns.Proposals()) == 0
}

// Recovered returns how many entries of earlier ballots this node has committed, except decisions whose rows it had stored before.
//
// Owners are found quiet at different times, so rival leaders can pass an uncommitted entry on behind the checks. A backup has all rows of
// that entry if its leader commits it before its own copy. So the number must not change between a node's copy and the end of its pause.
func (p *Partition) Recovered() uint64 { return p.dispatch.txns.RecoveredEntries() }

// ForgetCollections drops what the partition caches of collections. Call it when writes outside a step have removed elements.
func (p *Partition) ForgetCollections(ws []object.Write) { p.en.Store.Forget(ws) }
