package operation

import (
	"errors"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/recovery"
)

// ErrLacksLock is a host's error for a try on several slots that has stopped, without effect, at a partition which it could not lock.
// The host locks more partitions for the next try.
var ErrLacksLock = errors.New("operation: the try lacks the lock of a partition")

// Node is what the machines of one node know about it. Its functions only read, and do not block.
type Node struct {
	recovery.View
	// BusyUntil returns until when this node counts as busy with a large step.
	BusyUntil func() timing.Time
}

// Host does the I/O of one operation. A Machine calls it on the goroutine of its own caller.
type Host interface {
	Partition
	Disk
	Obstacles
	// Sleep pauses between two tries.
	Sleep(t timing.Time)
}

// Partition runs the tries of an operation, and leaves their results in its request. If the core can keep a try beyond its deadline, the
// core must get a copy of the request: see Lend.
type Partition interface {
	// Begin steps the core with a try.
	Begin(now timing.Time)
	// Pending reports whether the try has not ended within Begin, and has been neither awaited nor abandoned since.
	Pending() bool
	// Await waits until a pending try has ended, or its deadline has passed. The core may have moved the deadline afterwards.
	Await()
	// Abandon leaves a pending try to the core, and returns the client's error.
	Abandon() error
}

// Disk waits for the store of this node. A standalone node may ignore the deadline.
type Disk interface {
	// Commit sees to it that the batches of Begin become durable.
	Commit()
	// AwaitDurable waits for the batches that a try has written or seen. At the deadline it returns a *request.TimeoutError.
	AwaitDurable() error
	// NearCeiling reports whether the clock's ceiling must be raised before a try.
	NearCeiling() bool
	// AwaitCeiling waits until the ceiling is raised. At the deadline it returns request.ErrClockCeiling.
	AwaitCeiling() error
}

// Obstacles are the conditions of this node that can fail a try. The host removes them with no partition locked.
type Obstacles interface {
	// Overloaded reports whether the operation's messages could only time out.
	Overloaded(now timing.Time) bool
	// Walk reads the names that the try's error asks for (request.Unwalked).
	Walk() error
	// Fetch follows a try. It fetches the rows that the try has missed in the storage tier, and reports whether the try has failed for them.
	Fetch() bool
	// Prepare reads the rows of the next try into memory.
	Prepare()
}

// Lend describes the next try of r in the core's copy of it.
func Lend(r, core *request.Request) {
	core.Op, core.Slot, core.Write, core.Bytes, core.ReadsLong, core.AvoidsSelf = r.Op, r.Slot, r.Write, r.Bytes, r.ReadsLong, r.AvoidsSelf
	core.ReadLevel, core.WriteLevel, core.Route, core.Atomic, core.Aside = r.ReadLevel, r.WriteLevel, r.Route, r.Atomic, r.Aside
	core.Deadline, core.FixedDeadline, core.Repeat, core.Recovers = r.Deadline, r.FixedDeadline, r.Repeat, r.Recovers
}

// TakeBack gives r the result of its copy, and the time that the core has granted. REQUIRES: no step of the core changes the copy meanwhile.
func TakeBack(r, core *request.Request) {
	r.Finished, r.Err, r.Seq = core.Finished, core.Err, core.Seq
	r.Postpone(core.Deadline-r.Deadline, request.ForWork) // the core has applied its own limit
}
