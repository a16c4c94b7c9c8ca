package dynamo

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/repair"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/dynamo/txn"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
)

// A driver needs these names of the internal packages. Their fields are described where they are declared:
//
//	go doc ./cluster/dynamo/request Request

// The node that a partition runs on.
type (
	// Host has the node's rows and clock, and knows which peers are alive.
	Host = local.Host
	// Options are the node's settings, and its optional services.
	Options = local.Options
	// Limits bound what a partition holds and how long it waits.
	Limits = local.Limits
	// Disks reports on the disk space of the members.
	Disks = local.Disks
	// HintPacer limits the rate at which a node delivers hints.
	HintPacer = local.HintPacer
	// Checkpoints lets the cluster recognise an old copy of a node's disk.
	Checkpoints = local.Checkpoints
	// ReceiptLog has the receipts that a node has kept.
	ReceiptLog = local.ReceiptLog
)

// Operations.
type (
	// Op is one client operation over the rows of one slot.
	Op = request.Op
	// ForwardedOp is an Op that can run on another node.
	ForwardedOp = request.ForwardedOp
	// Needs lists all that an operation can ask of the core and its driver.
	Needs = request.Needs
	// Outcome is the result of an evaluation, apart from its mutation and its reply.
	Outcome = request.Outcome
	// Request is one run of an Op: its slot, route, levels and deadline, and its result.
	Request = request.Request
	// Try names one sending of a transaction.
	Try = request.Try
	// SpanStep carries one step of a transaction over several slots to the primary of a slot.
	SpanStep = request.SpanStep
	// HomeOp asks the leader of its slot to coordinate a transaction over several slots.
	HomeOp = request.HomeOp
	// ExpiryOp replaces the passed expiry of a key, or of some of its fields, with tombstones.
	ExpiryOp = request.ExpiryOp
	// Parser reads the operations of clients.
	Parser = request.Parser

	// Storer is the type of Needs.Stored.
	Storer        = request.Storer
	Rehearser     = request.Rehearser
	SpanningOp    = request.SpanningOp
	Repeat        = request.Repeat
	NoRepeat      = request.NoRepeat
	ElementSource = request.ElementSource
	Elements      = request.Elements
	// Compounder is the type of Needs.Compound.
	Compounder = request.Compounder
	// Recoverable is the type of Needs.Recovery.
	Recoverable = request.Recoverable
	// Guesser is the type of Needs.Guess.
	Guesser = request.Guesser
	// Discoverer is the type of Needs.Discovery.
	Discoverer = request.Discoverer
	// Concluder is the type of Needs.Effects.
	Concluder = request.Concluder
	// ErrorWriter is the type of Needs.Errors and Options.Errors.
	ErrorWriter = request.ErrorWriter
	// LongOp is the type of Needs.Long.
	LongOp = request.LongOp
)

// MaxExpiryFields is how many fields one ExpiryOp should name. It bounds for how long the operation holds its partition.
const MaxExpiryFields = 128

// ParseForwarded makes the operation that a peer has forwarded.
func ParseForwarded(host Parser, m *wire.Forward) (ForwardedOp, error) {
	return request.ParseForwarded(host, m)
}

// MajorityMeets reports whether rows at a majority meet a write level. Only then can a receipt answer a transaction.
func MajorityMeets(l quorum.Level) bool { return txn.MajorityMeets(l) }

// Errors that carry data.
type (
	// TimeoutError says that an operation did not meet its level in time.
	TimeoutError = request.TimeoutError
	// Progress is how far a write had got when it timed out.
	Progress = request.Progress
	// Attempt describes a write that timed out.
	Attempt = request.Attempt
	// RemoteError is the error text of the node that has run the operation.
	RemoteError = request.RemoteError
	// KeyLevelError reports a key that does not allow the level of an operation.
	KeyLevelError = request.KeyLevelError
)

// The kinds of Progress.
const (
	Unknown    = request.Unknown
	NotStarted = request.NotStarted
	Stored     = request.Stored
	Forwarded  = request.Forwarded
	Proposed   = request.Proposed
)

// Errors that say that nothing was stored.
var (
	ErrOverloaded     = request.ErrOverloaded     // the partition has too many operations under way
	ErrClockCeiling   = request.ErrClockCeiling   // raise the clock's durable ceiling, and begin again
	ErrTooLarge       = request.ErrTooLarge       // the rows fit into no message
	ErrNotForwardable = request.ErrNotForwardable // the operation must run on another node, and cannot
	ErrDiskFull       = request.ErrDiskFull       // the primary or too many replicas are full
	ErrBatchEnded     = request.ErrBatchEnded     // the HomeBatch of a step cannot be committed any more
	ErrLoadStopped    = transfer.ErrLoadStopped   // the attempt to load has ended
	ErrMarkUnreadable = local.ErrMarkUnreadable   // the partition cannot be opened without its purge watermark
)

// Unwalked returns the walk that an error of a request asks for, or nil.
func Unwalked(err error) *rows.Unwalked { return request.Unwalked(err) }

// The effects of steps.
type (
	// Envelope is a message and its receiver.
	Envelope = local.Envelope
	// HintChange is a hint that a batch changes.
	HintChange = local.HintChange
	// EventKind is the kind of an Event.
	EventKind = local.EventKind
	// Stats is what a partition has counted since it was made.
	Stats = local.Stats
)

// The kinds of Event.
const (
	EventCorrupt  = local.EventCorrupt
	EventConflict = local.EventConflict
	EventDrift    = local.EventDrift
	EventNewer    = local.EventNewer
	EventDoubt    = local.EventDoubt
	EventHome     = local.EventHome
	EventLostRow  = local.EventLostRow
)

// Time and the additional time for large work.
type (
	// Time is an instant of a monotonic clock, in nanoseconds since an origin of the node's own.
	Time = timing.Time
	// Work is what an operation, a step or a message reads, writes or carries.
	Work = timing.Work
	// Delay is the reason for which Request.Postpone moves a deadline.
	Delay = request.Delay
)

const (
	// Millisecond is one in Time.
	Millisecond = timing.Millisecond
	// MaxBusyWait limits how long one operation waits for busy nodes.
	MaxBusyWait = timing.MaxBusyWait
	// ForWork is the Delay for large work, whose size is known.
	ForWork = request.ForWork
	// ForWaiting is the Delay for a busy node or for locked keys.
	ForWaiting = request.ForWaiting
	// NoticeBusy is the wire.Notice that its sender runs a large step.
	NoticeBusy = local.NoticeBusy
	// NoticeDelay is the wire.Notice that a reply will be late.
	NoticeDelay = local.NoticeDelay
)

// CarryTime is how much longer an operation or a message may take that carries so many bytes.
func CarryTime(bytes int) Time { return timing.CarryTime(bytes) }

// WorkOf returns the work that a message carries.
func WorkOf(m wire.Message) Work { return timing.WorkOf(m) }

// ArgumentWork estimates the work of evaluating arguments of so many bytes.
func ArgumentWork(bytes int) Work { return timing.ArgumentWork(bytes) }

// Transfers, repairs and audits.
type (
	// TransferRole is what a node has to do for a partition that moves.
	TransferRole = transfer.Role
	// TransferStatus is how far a node is with its transfer.
	TransferStatus = transfer.Status
	// LoadHead is the state of a source on which its stored rows depend.
	LoadHead = transfer.LoadHead
	// LoadOffer describes a source.
	LoadOffer = transfer.LoadOffer
	// LoadAttempt is one attempt of a new owner to load the rest of a partition.
	LoadAttempt = transfer.LoadAttempt
	// LoadBatch is what one step of a load stores.
	LoadBatch = transfer.LoadBatch
	// AuditStatus is the state of a partition's audit on one node.
	AuditStatus = repair.AuditStatus
	// AuditCounts are what the audits of a partition have done on this node since it started.
	AuditCounts = local.AuditCounts
)

// The roles of a transfer.
const (
	TransferNone   = transfer.None
	TransferCopy   = transfer.Copy
	TransferClear  = transfer.Clear
	TransferRepair = transfer.Repair
	TransferPurge  = transfer.Purge
	TransferHeal   = transfer.Heal
	TransferAudit  = transfer.Audit
)

// AskRound is the wire.Ask.What of the questions of rounds and audits.
const AskRound = repair.AskRound

// RoundOf returns the partition that such a question or its answer is for, and false for any other message.
func RoundOf(m wire.Message) (ring.Partition, bool) { return repair.RoundOf(m) }
