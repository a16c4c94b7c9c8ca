package dynamo

import (
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// env is what every role of a partition works with: the node, the partition's owners, its local rows and the step's output. It knows no role.
type env struct {
	// An operation on a standalone node touches the fields up to the beginning of out: see TestPartitionLines.
	host        Host
	opts        *Options
	*stepMemory // the partition's own, or that of a Workspace; nil after Return
	store       rows.Store
	single      bool         // this node is the only replica
	alone       bool         // the ring has no other member: nobody else holds rows or hints of the partition
	votes       bool         // the voter may have an acceptor
	halfLoaded  bool         // see Loading.Unfinished
	leftover    object.DBSet // DatabaseRow.Leftover of each database
	out         output

	place     placement
	agenda    agenda
	mark      mark
	record    auditRecord
	journal   localJournal
	loaded    loadPosition
	receipts  receiptGaps
	lost      lostRows
	outOfSync outOfSync
	rowHost   rowHost

	tombstones databaseTombstones
	// disowned is the time up to which no total or actor is continued. An entry of an ended ballot may have its next number, and may be
	// committed without this node.
	disowned object.HLC

	hooks hooks

	audits AuditCounts
	stats  Stats
}

// setRing puts the partition into an epoch. r must have as many slots a partition as every ring before.
func (en *env) setRing(r *ring.Ring) {
	en.place.set(r, en.opts.ID)
	en.place.since = max(en.place.since, en.mark.epoch)
	en.receipts.searched = max(en.receipts.searched, en.host.Now()) // by other leaders, or in an earlier life
	en.alone = len(r.Members()) == 1
	en.single = en.place.self == 0 && len(en.place.ids) == 1
}

// isPrimary reports whether this node is the primary in its own view.
func (en *env) isPrimary() bool {
	return en.place.leads() && en.primaryIndex() == en.place.self
}

// busyUntil is Options.BusyUntil, or 0 without that option.
func (en *env) busyUntil(id object.NodeID) Time {
	if en.opts.BusyUntil == nil {
		return 0
	}
	return en.opts.BusyUntil(id)
}

// ownDC returns this node's datacenter.
func (en *env) ownDC() string {
	if en.opts.DC != "" {
		return en.opts.DC
	}
	return en.place.dcOf(en.opts.ID)
}

// localDC returns the datacenter that LOCAL_ONE and LOCAL_QUORUM count in: that of the node whose client it is.
func (en *env) localDC(r *call) string {
	if r != nil && len(r.members) > 0 {
		r = r.members[0] // see batch.Class
	}
	if own := en.ownDC(); r == nil || r.from.node == 0 || own == "" {
		return own
	}
	return en.place.ring.DC(ring.NodeID(r.from.node))
}

// remember makes the current time a lower limit of the clock, even if the wall clock is set back later. Call it before sending the time
// to peers, since this node counts among the replicas that have seen that time.
func (en *env) remember() error {
	if err := en.host.Observe(en.host.Now()); err != nil {
		return ErrClockCeiling
	}
	return nil
}

// setDatabaseRow takes over the stored row of a database.
func (en *env) setDatabaseRow(db uint8, row object.DatabaseRow) {
	en.tombstones.set(db, row.Tombstone)
	en.leftover &^= object.DBSetOf(db)
	if row.Leftover {
		en.leftover |= object.DBSetOf(db)
	}
}

// conflict reports a write that a merge has lost, if there is one.
func (en *env) conflict(lost *object.Loss, ref object.KeyRef) {
	if lost != nil {
		en.stats.Conflicts++
		ref.Name = slices.Clone(ref.Name) // the driver may answer the operation, whose bytes these are, before it reads the event
		en.out.event(localEvent{Kind: EventConflict, Ref: ref, Loss: lost})
	}
}

// doubt asks the driver to resolve an entry.
func (en *env) doubt(e *wire.Entry) {
	en.out.event(localEvent{Kind: EventDoubt, Entry: e})
}

// unable refuses a peer's request because this node cannot read its rows.
func (en *env) unable(from object.NodeID, m wire.Message, ref object.KeyRef, err error) {
	en.stats.Refused++
	if !en.lost.any() { // else it is known
		en.out.event(localEvent{Kind: EventCorrupt, Ref: ref, Err: err})
	}
	status := wire.StatusUnable
	if m.Kind() == wire.KindRead {
		status = unableStatus(err)
	}
	en.out.reject(from, m, status)
}

// rollBack discards the batch of this step, and reloads the state that the batch had changed in memory.
func (en *env) rollBack() {
	if !en.out.dropBatch() {
		return
	}
	en.record.rolledBack()
	if err := en.load(); err != nil {
		en.out.event(localEvent{Kind: EventCorrupt, Err: err})
	}
}

// storesSome reports whether this node stores any row of the partition.
func (en *env) storesSome() (some bool, err error) {
	lo, hi := en.place.bounds()
	err = en.host.Scan(lo, hi, func([]byte, []byte) bool {
		some = true
		return false
	})
	return some, err
}

// hooks are the two questions that the rows have for the roles.
type hooks struct {
	// Contended implements rows.Host.
	Contended func(object.KeyRef) int
	// LoadRegister reads the stored register, when the partition is opened and after a batch was discarded.
	LoadRegister func()
}

// init prepares the environment of a partition, and gives the limits of opts their defaults. load reads the stored state.
func (en *env) init(host Host, opts *Options, number ring.Partition, r *ring.Ring, h hooks) {
	opts.Limits = opts.Limits.withDefaults()
	opts.rows = rows.Options{
		Secret: opts.Secret, Elements: opts.Elements, LargeStrings: opts.LargeStrings, Peek: opts.Peek, KeepsSiblings: opts.KeepsSiblings,
		PackBytes: opts.Limits.PackBytes, TellRecent: opts.Limits.TellRecent, RankBlock: opts.Limits.RankBlock, MinGap: opts.Limits.MinGap,
	}
	*en = env{host: host, opts: opts, hooks: h, rowHost: rowHost{host, en}}
	en.store = rows.NewStore(&en.rowHost, &opts.rows)
	en.out = output{host: host, opts: opts, stats: &en.stats, place: &en.place, lastID: host.Random() >> 1}
	en.record.en, en.place.number = en, number
	en.setRing(r)
	en.journal.open(en)
}

// peek reads a stored row, without counting that as a use of its key.
func (en *env) peek(key []byte) ([]byte, error) {
	if peek := en.opts.Peek; peek != nil {
		return peek(nil, key)
	}
	return en.host.Get(nil, key)
}
