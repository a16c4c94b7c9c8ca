package request

import (
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/datatype/object"
)

// Op is one client operation over the rows of one slot, as the core sees it: the reply stays with whoever made it.
//
// Needs and Outcome are called several times, also with a partition's mutex held. They must not wait or allocate.
type Op interface {
	// Reads returns the keys that the operation touches and whether it must see them.
	Reads() object.ReadSet
	// Eval decides what changes. It is pure and may run again on a newer view.
	Eval(in *object.Input, v *object.View, m *object.Mutation)
	// Needs returns the same value for as long as the operation runs.
	Needs() Needs
	// Outcome describes the latest evaluation.
	Outcome() Outcome
}

// ForwardedOp is an operation that can run on another node than the one whose client sent it. See Needs.Forward.
type ForwardedOp interface {
	Op
	// AppendBody appends the operation as Host.Parse reads it.
	AppendBody(dst []byte) []byte
	// AppendReply appends the reply that Eval left, for the node whose client waits. It has no side effects.
	AppendReply(dst []byte) []byte
	// TakeReply makes what AppendReply gave there the reply here. reply stays valid.
	TakeReply(reply []byte)
}

// Needs lists all that an operation can ask of the core and its driver. A zero field asks for nothing.
//
// An operation usually puts itself into the fields. A wrapper returns the Needs of the inner operation, and replaces the fields that it
// handles itself.
type Needs struct {
	// Bytes is the size of the arguments. Large operations get more time, and join no batch.
	Bytes int
	// Barrier marks an operation that reads and changes nothing. At LINEAR it succeeds once every transaction with an earlier stamp is
	// either aborted for good, or has its rows and receipts at a majority.
	Barrier bool
	// RemovesKey marks the ExpiryOp of a whole key.
	RemovesKey bool
	// Forward lets the operation run on another node. Without it, that is ErrNotForwardable. The operations of Host.Parse must set it.
	Forward ForwardedOp
	// Stored is notified when the changes are stored.
	Stored Storer
	// Events gives the change feed the keyspace events of a write.
	Events EventSource
	// Compound says whether a power cut must leave the changes of a transaction whole or absent.
	Compound Compounder
	// Guess names more keys for the read-ahead, and for the first round trip of a transaction over several slots.
	Guess Guesser
	// Discovery lets such a transaction find its keys in evaluations that do not count: see object.ErrGuessed.
	Discovery Discoverer
	// Rehearsal lets the driver fetch the operation's rows from a storage tier before it locks the partition.
	Rehearsal Rehearser

	// For the operation of this node's client:

	// Recovery lets the driver find out what became of a write whose primary has failed.
	Recovery Recoverable
	// Order is the order of the events that Stored publishes. The core marks it as contested if a receipt has shown the commit.
	Order *object.WriteOrder

	// For an operation that a peer has forwarded:

	// Effects runs the effects outside the data, such as the PUBLISH of a script.
	Effects Concluder
	// Notifies says that Stored may publish events. The reply then waits for that call.
	Notifies bool
	// Errors replaces Options.Errors.
	Errors ErrorWriter
	// Long lets the driver read a long collection from a snapshot.
	Long LongOp
	// Spanning is set if the operation was parsed for keys of any slots.
	Spanning SpanningOp
}

// Outcome is the result of an evaluation, apart from its mutation and its reply.
type Outcome struct {
	// Left says that an open operation needs keys of other slots, so its client's node must run it again over several slots. No later
	// evaluation changes anything, or has another reply.
	Left bool
	// Detached says that the operation keeps no pointer into the rows that it has read, so their buffer can be reused at once.
	Detached bool
	// Batch marks an operation of Options.Batch that may shrink. It has kept its first Members, and the other members begin again. If
	// Members is 0, the evaluation has asked to read more.
	Batch   bool
	Members int
}

// Conclude runs the effects of a peer's operation that has succeeded, and appends its reply to dst.
func Conclude(dst []byte, op Op) []byte {
	needs := op.Needs()
	if needs.Effects != nil {
		needs.Effects.Conclude()
	}
	return needs.Forward.AppendReply(dst)
}

// Storer is the type of Needs.Stored.
type Storer interface {
	Op
	// Stored is called under the partition's mutex, so in the order in which operations ran. It must not wait. The operation may still
	// miss its level.
	Stored()
	// Author returns a value by which a watch of rows knows the operation's client, or nil. sole has the names of the keys that the
	// operation has changed, and no other member of its batch has.
	Author() (author any, sole [][]byte)
}

// Rehearser is the type of Needs.Rehearsal.
type Rehearser interface {
	// Searches reports whether an evaluation may well ask for rows beyond the read set.
	Searches() bool
	// Rehearse is Eval without a reply or any other effect. The keys of the view are of different instants.
	Rehearse(in *object.Input, v *object.View, m *object.Mutation)
}

// SpanningOp is the type of Needs.Spanning. Its keys may be in any slots.
type SpanningOp interface {
	ForwardedOp
	SlotOf(object.KeyRef) object.Slot
}

// EventSource is the type of Needs.Events.
type EventSource interface {
	// AddEvents adds the events of the latest evaluation, which has changed some rows.
	AddEvents(to *outbox.Events)
}

// Compounder is the type of Needs.Compound.
type Compounder interface {
	// IsCompound reports whether the operation is a MULTI, a script or a command on several keys. A batch is compound if any member is.
	IsCompound() bool
}

// Guesser is the type of Needs.Guess.
type Guesser interface {
	// Likely returns keys that the operation will probably touch. A key that cannot be locked does no harm unless it is touched.
	Likely() []object.KeyRef
}

// Discoverer is the type of Needs.Discovery.
type Discoverer interface {
	// Programs returns how many scripts the operation consists of. Each may take an element from a list.
	Programs() int
	// Forget takes the keys and elements that evaluations have found out of the read set.
	Forget()
}

// Concluder is the type of Needs.Effects.
type Concluder interface {
	// Concludes reports whether the latest evaluation has such effects.
	Concludes() bool
	// Conclude is called once the operation has succeeded, before its reply is sent.
	Conclude()
}

// ErrorWriter is the type of Needs.Errors and Options.Errors.
type ErrorWriter interface {
	// AppendError appends the text that the client's node gets as a RemoteError.
	AppendError(dst []byte, err error) []byte
}

// LongOp is the type of Needs.Long. The core lists the request in Ready.Done, without an Owner, if it has a Snapshot or is Unfinished.
// The driver completes the operation without the partition's mutex, and steps Resume.
type LongOp interface {
	ForwardedOp
	// Unfinished reports whether the last Eval has left work for the driver.
	Unfinished() bool
	// Finish completes an operation that is Unfinished. It runs on a goroutine of its own, and no partition is locked.
	Finish(ElementSource) error
}

// ElementSource returns the elements of one type under a key that the view of an operation has left out.
type ElementSource func(key object.KeyRef, kind byte, clear object.Stamp, at object.HLC) Elements

// Elements are the live elements of a collection, as they were when an operation ran.
type Elements interface {
	// Each calls fn with all elements, sorted by name, until it returns false. The arguments are valid during the call.
	Each(fn func(name []byte, e *object.ElementRow) bool) error
}
