package dynamo

import (
	"slices"
	"unsafe"

	"github.com/rondokv/rondo/cluster/dynamo/coord"
	"github.com/rondokv/rondo/cluster/dynamo/hint"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/dynamo/repair"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/dynamo/txn"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/prefetch"
)

// Partition is the core of one partition on one node. It has the entry points, and passes each input to the role that handles it: see
// "The parts" in the package comment. It is not safe for concurrent use: its driver guards it, its Host's rows of the partition and the
// storing of Ready.Writes with one mutex.
//
// Every call of Begin, Receive, Durable, Unreachable, Tick, Pause, Unpause, SwitchRing, Move and More is one step, and each is followed by Ready.
type Partition struct {
	// The order matters: there are a thousand partitions, and each is cold when its turn comes. Reads and writes of clients touch the
	// fields before rounds.
	mem        *memory // the partition's own, or that of a Workspace; nil after Return
	en         local.Env
	fast       fastList
	dispatch   dispatcher
	voter      txn.Voter
	permission permission
	hints      hint.Store
	transfers  transfer.Transfers

	rounds repair.Conductor
	audit  repair.Auditor
	Audit  Auditor // compares the stored rows of the owners
	Load   Loading // stores a partition that arrives as sorted rows
	own    *memory // for steps outside a Workspace; nil until the first
}

// transactions has the role that runs transactions. Most partitions never need it, so it is nil until the first use.
type transactions struct {
	*txn.Transactions
	create func() *txn.Transactions
}

func (t *transactions) exist() bool { return t.Transactions != nil }

func (t *transactions) need() *txn.Transactions {
	if !t.exist() {
		t.Transactions = t.create()
	}
	return t.Transactions
}

// NewPartition returns the core of a partition. REQUIRES: the host's rows are those that were durable when the node last
// stopped. opts may be shared by partitions and must not change; limits that it leaves open get their defaults. If NextTimer says that a
// tick is due, the driver steps Tick before any operation.
func NewPartition(host local.Host, number ring.Partition, r *ring.Ring, opts *local.Options) (*Partition, error) {
	p := NewClosedPartition(host, number, r, opts)
	if err := p.Open(); err != nil {
		return nil, err
	}
	return p, nil
}

// NewClosedPartition is like NewPartition, but reads nothing. The driver calls Open before the first step.
func NewClosedPartition(host local.Host, number ring.Partition, r *ring.Ring, opts *local.Options) *Partition {
	p := new(Partition)
	en := &p.en
	en.Init(host, opts, number, r, local.Hooks{Contended: p.dispatch.ops.All.Spare, LoadRegister: p.voter.Load})
	p.connect()
	return p
}

// connect gives each role its dependencies.
func (p *Partition) connect() {
	en, dp, ops := &p.en, &p.dispatch, &p.dispatch.ops
	p.hints = hint.NewStore(en)
	p.voter = txn.NewVoter(en, &dp.forwarder)
	p.permission = permission{Env: en, ops: ops, txns: &p.dispatch.txns, hints: &p.hints}
	*dp = dispatcher{Env: en, ops: inflight.NewTable(en), permission: &p.permission, voter: &p.voter}
	dp.forwarder = forwarder{dp}
	p.dispatch.coord = coord.New(ops, &p.hints, dp)
	p.dispatch.txns.create = func() *txn.Transactions {
		return txn.New(ops, &p.dispatch.coord, dp, &p.permission, &p.voter, &p.hints)
	}
	p.transfers = transfer.New(en, ops, &p.voter, &p.rounds)
	p.rounds = repair.NewConductor(en, &p.transfers, repair.Sources{Operations: ops, Hints: &p.hints, Register: &p.voter})
	p.audit = repair.NewAuditor(&p.rounds)
	p.Audit, p.Load = Auditor{p}, Loading{p}
}

// replica returns the role that answers coordinators. It has no state, so an idle partition does not keep it.
func (p *Partition) replica() *replica {
	return &replica{Env: &p.en, ops: &p.dispatch.ops, hints: &p.hints, transfers: &p.transfers, voter: &p.voter}
}

// DatabaseTombstone returns the tombstone of a database, as stored.
func (p *Partition) DatabaseTombstone(db uint8) object.Stamp { return p.en.Tombstones.Of(db) }

// DatabaseRow returns the row of a database, as stored; zero for none.
func (p *Partition) DatabaseRow(db uint8) object.DatabaseRow {
	return object.DatabaseRow{Tombstone: p.en.Tombstones.Of(db), Leftover: p.en.Tombstones.Leftover().Has(db)}
}

// Batch returns the next batch's number, for one that the driver has stored itself: all batches of a partition are counted
// here, in the order in which the store took them. Never between a step and its Ready. ws are its writes of elements.
func (p *Partition) Batch(ws []object.Write) uint64 {
	p.en.Opts.Elements.Forget(ws)
	p.en.Out.Applied++
	return p.en.Out.Applied
}

// Applied returns the number of the latest batch.
func (p *Partition) Applied() uint64 { return p.en.Out.Applied }

// Holds reports whether anything waits for a batch to be durable. While nothing does, a driver need not step Durable; once
// something does, it steps Durable with what is durable already, too.
func (p *Partition) Holds() bool {
	o := &p.en.Out
	return o.Holds() || o.Applied > o.Durable && p.fast.first != nil
}

// Stats returns what the partition has counted.
func (p *Partition) Stats() local.Stats {
	s := p.en.Stats
	s.Operations = p.dispatch.begun
	if len(p.en.OutOfSync.Nodes) > 0 {
		s.Apart = 1
	}
	return s
}

// Busy reports whether operations, hints being delivered, or questions of a transfer are under way.
func (p *Partition) Busy() bool { return p.dispatch.ops.All.Len() > 0 || p.busyBesideTable() }

// WaitsForPeers reports whether the partition needs a call of Unreachable. An idle partition may still ask for a permission, as after
// writes behind a fence, or remind its leader of an entry.
func (p *Partition) WaitsForPeers() bool {
	return p.Busy() || p.permission.Asking() || p.voter.Reminds()
}

func (p *Partition) busyBesideTable() bool {
	return p.fast.hasOperations() || p.dispatch.txns.HoldsKeys() || p.hints.Replaying() || p.transfers.Exchanging() || p.dispatch.coord.Syncs.Running()
}

// AtRest reports whether the partition's readable data rows are all that this node has of it: there are no operations, unfinished entries, hints or lost rows.
// Flushes add no keys, and do not count. Otherwise concurrent flushes would keep each other busy in empty partitions.
func (p *Partition) AtRest() bool {
	return p.dispatch.ops.All.OnlyFlushes() && !p.busyBesideTable() && p.OldestEntry() == 0 && p.hints.Empty() && !p.en.Lost.Any() && !p.voter.IsLost()
}

// MayRunScript reports whether the next step may evaluate an open operation, which can take seconds. It is no step.
func (p *Partition) MayRunScript() bool { return p.dispatch.ops.MayRunScript() }

// PrefetchFields prefetches the fields that reads and writes of clients touch. A thousand partitions take turns, so a step would wait for each
// of their cache lines in turn. It reads nothing, so it needs no mutex.
func (p *Partition) PrefetchFields() {
	prefetch.At(p, int(unsafe.Offsetof(p.en)+unsafe.Offsetof(p.en.Audits)))
	prefetch.At(&p.fast, int(unsafe.Offsetof(p.rounds)-unsafe.Offsetof(p.fast)))
}

// PrefetchFor is PrefetchFields for one message, which a FastPath may take. A nil message stands for Begin.
func (p *Partition) PrefetchFor(m wire.Message) {
	if p == nil { // the compiler's own check would read *p, and so wait for the memory
		return
	}
	end := unsafe.Offsetof(p.en.Record)
	switch m.(type) {
	case *wire.WriteReply, *wire.ReadReply, *wire.ForwardReply:
		end = unsafe.Offsetof(p.en.Mark)
	case nil, *wire.Forward, *wire.Write, *wire.Read:
	default:
		p.PrefetchFields()
		return
	}
	prefetch.At(p, int(unsafe.Offsetof(p.en)+end))
	prefetch.At(&p.fast, 2*prefetch.Line)
}

// OldestEntry returns the stamp of the oldest tentative write, or transaction in the register; 0 if there is none. Entries that only wait
// to be dropped do not count.
func (p *Partition) OldestEntry() object.HLC {
	stamps, _ := p.OpenEntries(0)
	for _, e := range p.dispatch.txns.Proposals() {
		stamps = append(stamps, e.Stamp)
	}
	for _, op := range p.dispatch.ops.Offered {
		stamps = append(stamps, op.Replicate.Stamp)
	}
	for w := range p.fast.offers {
		stamps = append(stamps, w.sent.Stamp)
	}
	if len(stamps) == 0 {
		return 0
	}
	return slices.MinFunc(stamps, object.Stamp.Compare).HLC
}

// OpenEntries returns the transactions in the register whose rows this node has not stored. missed is register.Acceptor.Missed.
func (p *Partition) OpenEntries(since object.HLC) (open []object.Stamp, missed bool) {
	return p.voter.OpenEntries(since)
}

// HadLinearWrite reports whether this node knows of a write at LINEAR in the partition.
func (p *Partition) HadLinearWrite() bool { return p.voter.Linear() }

// RegisterLost reports whether this node's register is damaged, and not fetched yet.
func (p *Partition) RegisterLost() bool { return p.en.Votes && p.voter.IsLost() }

// StateRows returns the rows of the purge watermark and of the register, made from memory. REQUIRES: not RegisterLost.
func (p *Partition) StateRows() (ws []object.Write) {
	if m := &p.en.Mark; *m != (local.Mark{}) {
		ws = append(ws, object.Write{Key: local.AppendMarkKey(nil, p.en.Place.FirstSlot), Row: m.AppendRow(nil)})
	}
	return append(ws, p.voter.Rows()...)
}

// StateSpan returns the engine keys of the StateRows of all partitions.
func StateSpan() object.Span {
	return object.Span{Lo: local.AppendMarkKey(nil, 0), Hi: register.Span().Hi}
}

// Purged returns up to where the node has purged dead rows of the partition.
func (p *Partition) Purged() object.HLC { return p.en.Purged() }
