package local

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Env is what every role of a partition works with: the node, the partition's owners, its local rows and the step's output. It knows no role.
type Env struct {
	// An operation on a standalone node touches the fields up to the beginning of Out: see TestPartitionLines.
	Host       Host
	Opts       *Options
	*Memory    // the partition's own, or that of a Workspace; nil after Return
	Store      rows.Store
	Single     bool // this node is the only replica
	Alone      bool // the ring has no other member: nobody else holds rows or hints of the partition
	Votes      bool // the voter may have an acceptor
	Led        bool // this node has a ballot
	HalfLoaded bool // see Loading.Unfinished
	Out        Output

	Place   Placement
	Agenda  Agenda
	Mark    Mark
	Journal Journal
	Lost    LostRows
	rowHost rowHost

	Tombstones DatabaseTombstones
	// Disowned is the time up to which no total or actor is continued. An entry of an ended ballot may have its next number, and may be
	// committed without this node. Weak writes have object.Input.Bypass until the purge watermark passes this time.
	Disowned object.HLC
	handover handover

	// The fast path touches none of the fields below, except for its counts.
	homeUntil object.HLC // see UsesHome
	Record    AuditRecord
	Loaded    LoadPosition
	Receipts  ReceiptGaps
	OutOfSync OutOfSync
	hooks     Hooks

	Audits AuditCounts
	Stats  Stats
}

// Hooks are the two questions that the rows have for the roles.
type Hooks struct {
	// Contended implements rows.Host.
	Contended func(object.KeyRef) int
	// LoadRegister reads the stored register, when the partition is opened and after a batch was discarded.
	LoadRegister func()
}

// Init prepares the environment of a partition, and gives the limits of opts their defaults. Load reads the stored state.
func (en *Env) Init(host Host, opts *Options, number ring.Partition, r *ring.Ring, h Hooks) {
	opts.Limits = opts.Limits.withDefaults()
	opts.rows = rows.Options{
		Secret: opts.Secret, Elements: opts.Elements, LargeStrings: opts.LargeStrings, KeepsSiblings: opts.KeepsSiblings,
		PackBytes: opts.Limits.PackBytes, TellRecent: opts.Limits.TellRecent, RankBlock: opts.Limits.RankBlock, MinGap: opts.Limits.MinGap,
		StringBytes: opts.Limits.StringBytes, PackedHead: opts.PackedHead, StringHead: opts.StringHead, Defers: opts.Defers,
	}
	*en = Env{Host: host, Opts: opts, hooks: h, rowHost: rowHost{host, en}}
	en.Store = rows.NewStore(&en.rowHost, &opts.rows)
	en.Out = Output{en: en, Opts: opts, LastID: host.Random() >> 1}
	en.Record.en, en.Place.Number = en, number
	en.SetRing(r)
	en.Journal.open(en)
}

// SetRing puts the partition into an epoch. r must have as many slots a partition as every ring before.
func (en *Env) SetRing(r *ring.Ring) {
	en.Place.set(r, en.Opts.ID)
	en.Place.confirmFirst(en.Mark.Drained)
	en.Place.Since = max(en.Place.Since, en.Mark.Epoch)
	en.Receipts.searched = max(en.Receipts.searched, en.Host.Now()) // by other leaders, or in an earlier life
	en.Alone = len(r.Members()) == 1
	en.Single = en.Place.Self == 0 && len(en.Place.IDs) == 1
}

// IsPrimary reports whether this node is the primary in its own view.
func (en *Env) IsPrimary() bool {
	return en.Place.Leads() && en.PrimaryIndex() == en.Place.Self
}

// OwnDC returns this node's datacenter.
func (en *Env) OwnDC() string { return en.Place.dcOf(en.Opts.ID) }

// LocalDC returns the datacenter that LOCAL_ONE and LOCAL_QUORUM count in: that of the node whose client it is.
func (en *Env) LocalDC(r *request.Call) string {
	if r != nil && len(r.Members) > 0 {
		r = r.Members[0] // see locks.Class
	}
	if own := en.OwnDC(); r == nil || r.From.Node == 0 || own == "" {
		return own
	}
	return en.Place.Ring.DC(ring.NodeID(r.From.Node))
}

// Remember makes the current time a lower limit of the clock, even if the wall clock is set back later. Call it before sending the time
// to peers, since this node counts among the replicas that have seen that time.
func (en *Env) Remember() error {
	if err := en.Host.Observe(en.Host.Now()); err != nil {
		return request.ErrClockCeiling
	}
	return nil
}

// SetDatabaseRow takes over the stored row of a database.
func (en *Env) SetDatabaseRow(db uint8, row object.DatabaseRow) {
	en.Tombstones.set(db, row)
}

// Conflict reports a write that a merge has lost, if there is one.
func (en *Env) Conflict(lost *object.Loss, ref object.KeyRef) {
	if lost != nil {
		en.Stats.Conflicts++
		ref.Name = slices.Clone(ref.Name) // the driver may answer the operation, whose bytes these are, before it reads the event
		en.Out.Event(Event{Kind: EventConflict, Ref: ref, Loss: lost})
	}
}

// Doubt asks the driver to resolve an entry.
func (en *Env) Doubt(e *wire.Entry) {
	en.Out.Event(Event{Kind: EventDoubt, Entry: e})
}

// Unable refuses a peer's request because this node cannot read its rows.
func (en *Env) Unable(from object.NodeID, m wire.Message, ref object.KeyRef, err error) {
	en.Stats.Refused++
	if !en.Lost.Any() { // else it is known
		en.Out.Event(Event{Kind: EventCorrupt, Ref: ref, Err: err})
	}
	status := wire.StatusUnable
	if m.Kind() == wire.KindRead {
		status = UnableStatus(err)
	}
	en.Out.Reject(from, m, status)
}

// RollBack discards the batch of this step, and reloads the state that the batch had changed in memory.
func (en *Env) RollBack() {
	if !en.Out.DropBatch() {
		return
	}
	en.Record.rolledBack()
	if err := en.Load(); err != nil {
		en.Out.Event(Event{Kind: EventCorrupt, Err: err})
	}
}

// StoresSome reports whether this node stores any row of the partition.
func (en *Env) StoresSome() (some bool, err error) {
	lo, hi := en.Place.Bounds()
	err = en.Host.Scan(lo, hi, func([]byte, []byte) bool {
		some = true
		return false
	})
	return some, err
}

// Peek reads a stored row, without counting that as work of the step.
func (en *Env) Peek(key []byte) ([]byte, error) { return en.Opts.Peek(nil, key) }

// Cluster returns what the path of an operation depends on in this partition.
func (en *Env) Cluster() route.Cluster {
	if en.Alone {
		return route.Cluster{Standalone: true}
	}
	return route.Cluster{Replicas: en.Place.Least()}
}

// KeepReceipt passes a Write to the driver if it has receipts.
func (en *Env) KeepReceipt(m *wire.Write) {
	if m.Receipt != nil || m.Commit != nil {
		en.Opts.Receipts.Keep(m)
	}
}

// KeepsSiblings reports whether a key has the rule "conflict: siblings".
func (en *Env) KeepsSiblings(key object.KeyRef) bool { return en.Opts.KeepsSiblings(key.Name) }

// homeLasts is for how many ms after a request to its home a partition ignores lateness.
const homeLasts = 2000

// UsesHome notes a request to the home of hot keys. A change of the primary interrupts the home's batches, and so costs more than a pause.
func (en *Env) UsesHome() { en.homeUntil = en.Host.Now().Add(homeLasts) }

func (en *Env) heedsLateness() bool { return en.homeUntil == 0 || en.homeUntil <= en.Host.Now() }

// PeerState is Host.Peer, without lateness while the partition ignores it: see UsesHome.
func (en *Env) PeerState(id object.NodeID) Peer {
	p := en.Host.Peer(id)
	if late := p.Sickness == sickness.Late; (late || p.Overdue) && !en.heedsLateness() {
		p.Overdue = false
		if late {
			p.Sickness = sickness.Healthy
		}
	}
	return p
}

// Alive reports whether a member is thought to be reachable. This node always is.
func (en *Env) Alive(id object.NodeID) bool { return id == en.Opts.ID || en.Host.Peer(id).Alive }

// HeldDown reports whether a node that does not count as alive may be asked by an operation whose level cannot be met without it.
// Such a node is never part of a needed majority, because no ballot counts on it: a transaction would be admitted and could never run.
func (en *Env) HeldDown(id object.NodeID) bool {
	return en.Host.Peer(id).HeldDown && Majority(en.Place.Replicas, func(i int) bool { return en.Alive(en.Place.IDs[i]) })
}

// Sick reports whether a node is to be chosen last.
func (en *Env) Sick(id object.NodeID) bool { return en.PeerState(id).Sick() }

// Avoided reports whether a node is the last choice to run an operation at a level.
func (en *Env) Avoided(level quorum.Level, id object.NodeID) bool {
	return en.PeerState(id).Avoided(level)
}

// Healthy reports whether a node is alive and not sick.
func (en *Env) Healthy(id object.NodeID) bool {
	p := en.PeerState(id)
	return p.Alive && !p.Sick()
}

// Preferred returns the index of the first healthy node of the list that fits, or else of the first live node that fits; -1 if there is none.
// A node that is cut off counts as sick.
func (en *Env) Preferred(fits func(i int) bool) int { return en.PreferredAt(quorum.Quorum, fits) }

// PreferredAt is Preferred for an operation at a level. A node that is cut off still suits the local levels.
func (en *Env) PreferredAt(level quorum.Level, fits func(i int) bool) int {
	sick := -1
	for i, id := range en.Place.IDs[:en.Place.Lead] {
		switch p := en.PeerState(id); {
		case !p.Alive || !fits(i):
		case !p.Avoided(level):
			return i
		case sick < 0:
			sick = i
		}
	}
	return sick
}

// PrimaryIndex returns the index of the primary in this node's view; -1 if no node of the list is alive.
func (en *Env) PrimaryIndex() int { return en.Preferred(func(int) bool { return true }) }

// HealthyMajority reports whether the register can do without the sick owners.
func (en *Env) HealthyMajority() bool {
	return Majority(en.Place.Replicas, func(i int) bool { return en.Healthy(en.Place.IDs[i]) })
}

// PromptMajority reports whether the register can do without the owners that are overdue.
func (en *Env) PromptMajority() bool {
	return Majority(en.Place.Replicas, func(i int) bool {
		p := en.PeerState(en.Place.IDs[i])
		return i == en.Place.Self || p.Alive && !p.Overdue
	})
}

// Majority reports whether some owners are a majority of both lists. nodes are the owners, and may be followed by fallbacks.
func Majority(nodes []quorum.Node, among func(i int) bool) bool {
	var t quorum.Tally
	if t.Start(quorum.Requirement{Choice: quorum.Choice{Level: quorum.Quorum}, Nodes: nodes}) != nil {
		return false
	}
	for i := range nodes {
		if among(i) {
			t.Ack(i)
		}
	}
	return t.Verdict() == quorum.Won
}

// UnableStatus returns the status of a Read or a Forward whose rows cannot be read.
func UnableStatus(err error) wire.Status {
	if errors.Is(err, object.ErrUnreachable) {
		return wire.StatusUnreachable
	}
	return wire.StatusUnable
}

// ReceiptGaps records for which transactions of a partition the node's receipts prove nothing.
type ReceiptGaps struct {
	// A transaction that was born before horizon may have run without a receipt: at the only replica, before this node became an owner, or
	// as a tentative write whose outcome this node has not learned.
	Horizon object.HLC
	// A transaction that was born before searched may have a committed repeat.
	searched object.HLC
}

// NoteSearch records that the receipt of a transaction was searched, so a repeat may follow.
func (g *ReceiptGaps) NoteSearch(born object.HLC) { g.searched = max(g.searched, born+1) }

// Searched reports whether a transaction may have a committed repeat.
func (g *ReceiptGaps) Searched(born object.HLC) bool { return born < g.searched }

// AdmitAlone decides whether a try may run at the only replica, which neither looks for receipts nor keeps them.
func (g *ReceiptGaps) AdmitAlone(try request.Try) error {
	switch {
	case try.Born == 0:
		return nil
	case try.Number > 0:
		return request.ErrUnanswerable
	case g.Searched(try.Born):
		return request.ErrOtherTry
	}
	g.Horizon = max(g.Horizon, try.Born+1)
	return nil
}

// Recall answers a question from this node's receipts. The answer is also a promise to take no tentative write of that transaction any more.
func (en *Env) Recall(m *wire.Recall) *wire.Recalled {
	en.Receipts.NoteSearch(m.Born)
	reply := en.Opts.Receipts.Recall(m)
	reply.Horizon = max(reply.Horizon, en.Receipts.Horizon)
	return reply
}

// OutOfSync lists the owners that lack rows for which this node keeps no hint. Only a repair brings them in sync. Each list is in the order
// of the ids.
type OutOfSync struct {
	Nodes []object.NodeID

	recent *RecentlyMissed // nil until the first node is added
}

// RecentlyMissed lists the nodes that stay out of sync after a round. It may not repair what a node misses after it has begun.
type RecentlyMissed struct {
	SinceBegun  []object.NodeID // added since this node began to conduct its latest round
	SinceJoined []object.NodeID // added since this node began to participate in the latest round
}

// Add records that a node has missed a write.
func (s *OutOfSync) Add(node object.NodeID) {
	if s.recent == nil {
		s.recent = new(RecentlyMissed)
	}
	for _, list := range []*[]object.NodeID{&s.Nodes, &s.recent.SinceBegun, &s.recent.SinceJoined} {
		if at, ok := slices.BinarySearch(*list, node); !ok {
			*list = slices.Insert(*list, at, node)
		}
	}
}

// Recently returns lists that may be read or emptied.
func (s *OutOfSync) Recently() *RecentlyMissed {
	if s.recent == nil {
		return new(RecentlyMissed)
	}
	return s.recent
}

// Retain removes the nodes for which keep returns false.
func (s *OutOfSync) Retain(keep func(object.NodeID) bool) {
	s.Nodes = slices.DeleteFunc(s.Nodes, func(id object.NodeID) bool { return !keep(id) })
}

// LostRows records which rows of the partition this node has lost.
type LostRows struct {
	Spans    []object.Span // not regained yet
	Regained []object.Span // regained, and not yet reported to the driver
}

// Any reports whether some rows are still missing.
func (l *LostRows) Any() bool { return len(l.Spans) > 0 }
