package request

import (
	"cmp"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Request is one client operation at the node whose client sent it. Set the first group and hand it to Partition.Begin; the
// core holds on to it until it is Finished. A finished Request can be Reset and used again.
type Request struct {
	Op    Op
	Slot  object.Slot
	Write bool // may change rows: it gets a stamp
	// Route is the path that the server has chosen. A program leaves it zero, and the partition chooses from the other fields.
	Route route.Route
	// Atomic asks that a write at QUORUM or above runs as a transaction: it never shows in part, and its outcome can be found out.
	Atomic bool
	// Aside marks a write that expires or evicts keys. It runs as a transaction in a partition that has had a LINEAR write.
	// A standalone node runs it on a full disk too.
	Aside bool
	// AvoidsSelf leaves a read to another replica, if the other replicas can meet its level.
	AvoidsSelf bool
	// ReadsLong says that the driver can read the elements of a long collection itself. See Snapshot.
	ReadsLong bool
	// ReadLevel and WriteLevel are what the operation needs. Of an operation that writes, ReadLevel is for what it
	// looks at first.
	ReadLevel, WriteLevel quorum.Choice
	// Recovers says that the driver sends a transaction again after a TimeoutError, so the core need not wait for a late primary.
	Recovers bool
	// FixedDeadline keeps the Deadline from moving.
	FixedDeadline bool
	// Deadline moves back when the operation is large, or waits for a node that is busy with a large one.
	Deadline timing.Time
	// Bytes is the size of the arguments; 0 if it is not known.
	Bytes int
	// Repeat is set to send a transaction again whose Attempt is Repeatable. An error then says nothing about the earlier tries.
	Repeat *Try
	// Owner is the driver's: how it finds what a Request of Ready.Done belongs to.
	Owner any

	// Finished: Err and Seq are set, and unless Err is not nil the reply that Eval left in Op is valid. It may be sent
	// once the batches up to Seq are durable; a Request that Ready.Done lists needs no more waiting.
	Finished bool
	Err      error
	Seq      uint64
	// Snapshot has the elements of the long collections that the view has left out; it may be nil if there are none. Reset closes it.
	Snapshot object.Snapshot

	call Call
}

// Reset makes the request ready for another operation, keeping its scratch room.
func (r *Request) Reset() {
	if r.call.Memory != nil {
		r.call.Release(MaxIdleScratch)
	}
	r.CloseSnapshot()
	// from is set only in those that the core makes for peers, which nobody uses again.
	r.Op, r.Err, r.Repeat, r.Route, r.Atomic, r.Aside, r.AvoidsSelf = nil, nil, nil, route.Route{}, false, false, false
	r.Slot, r.Write, r.Recovers, r.Deadline, r.ReadLevel, r.WriteLevel = 0, false, false, 0, quorum.Choice{}, quorum.Choice{}
	r.Finished, r.Seq, r.ReadsLong, r.FixedDeadline, r.Bytes, r.call.BusyWait = false, 0, false, false, 0, 0
}

// NeedsConfirmedTime reports whether the request's level is QUORUM or above, so that a node must not run it by a guessed time.
func (r *Request) NeedsConfirmedTime(on *ring.Ring) bool {
	at := r.ReadLevel
	if r.Write {
		at = r.WriteLevel
	}
	return !at.Sloppy && cmp.Or(at.Level, quorum.Quorum).ReadsMajority(max(on.Replicas(), 2), on) // ONE stays weak with one replica
}

// Evaluating reports whether the only replica is loading or evaluating the request. A failed read then discards no batch.
func (r *Request) Evaluating() bool { return r.call.InEvaluation }

// CloseSnapshot closes the request's snapshot, if it has one.
func (r *Request) CloseSnapshot() {
	if r.Snapshot != nil {
		_ = r.Snapshot.Close() // Options.Snapshot reports errors itself
		r.Snapshot = nil
	}
}

// TakeBuffer takes the buffer with the rows that r has read, if it is too large for an idle request; else it returns nil. Call it just before
// Reset.
func (r *Request) TakeBuffer() (b []byte) {
	if cap(r.call.Shown) > MaxIdleScratch {
		b, r.call.Shown = r.call.Shown, nil
	}
	return b
}

// Try names one sending of a transaction.
type Try struct {
	wire.Origin
	wire.Try
}

// Delay is the reason for which a deadline moves.
type Delay uint8

const (
	// ForWork is time for large work, whose size is known.
	ForWork Delay = iota
	// ForWaiting is a wait for a busy node or for locked keys. All such waits of a request last MaxBusyWait at most.
	ForWaiting
)

// Postpone moves the deadline back by up to t, and returns how far it has moved. No other function moves a deadline.
// A driver must not call it while the core has the request.
func (r *Request) Postpone(t timing.Time, why Delay) timing.Time {
	if t <= 0 {
		return 0
	}
	switch c := CallOf(r); {
	case why == ForWork && r.FixedDeadline, why == ForWaiting && !c.MayWait():
		return 0
	case why == ForWaiting:
		t = min(t, timing.MaxBusyWait-c.BusyWait)
		c.BusyWait += t
	}
	r.Deadline += t
	return t
}
