package dynamo

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/route"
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
	// Repeat is set to send a transaction again whose Attempt is Repeatable. An error then says nothing about the earlier tries.
	Repeat *Try
	// Aside marks a write that expires or evicts keys. It runs as a transaction in a partition that has had a LINEAR write.
	Aside bool
	// ReadLevel and WriteLevel are what the operation needs. Of an operation that writes, ReadLevel is for what it
	// looks at first.
	ReadLevel, WriteLevel quorum.Choice
	// Deadline moves back when the operation is large, or waits for a node that is busy with a large one, unless FixedDeadline is set.
	Deadline      Time
	FixedDeadline bool
	// Bytes is the size of the arguments; 0 if it is not known.
	Bytes int
	// ReadsLong says that the driver can read the elements of a long collection itself. See Snapshot.
	ReadsLong bool
	// Owner is the driver's: how it finds what a Request of Ready.Done belongs to.
	Owner any

	// Finished: Err and Seq are set, and unless Err is not nil the reply that Eval left in Op is valid. It may be sent
	// once the batches up to Seq are durable; a Request that Ready.Done lists needs no more waiting.
	Finished bool
	Err      error
	Seq      uint64
	// Snapshot has the elements of the long collections that the view has left out; it may be nil if there are none. Reset closes it.
	Snapshot object.Snapshot

	call call
}

// call is a Request together with all that the core knows about it. It is apart from the Request, so that no driver can see it.
type call struct {
	*Request
	*requestMemory             // its own, or that of a Workspace; nil before Begin
	shown          []byte      // the rows that it has read in a Workspace
	from           forwardedBy // whom to answer, of an operation that a peer forwarded

	pages    []object.ElementRef // what it reads beside the read set of Op
	passes   int                 // how often it went to the next owner, because rows were unreadable
	standsIn bool                // the primary cannot reach the rows, so the request does not return there when it begins again
	busyWait Time                // as in operation, which is replaced when the request begins again

	afterMissing object.HLC // up to which stamp checkMissing has made it read again
	patientUntil Time       // until when it waits for replicas that differ in many elements to catch up
	byElements   bool       // it does not gather by summaries
	weak         weakWait

	taken     route.Route  // Route, until reroute changes it
	readLocks bool         // it is a read that waits for its keys
	unbatched bool         // it may not join a batch
	age       object.Stamp // its place in the lock queue; zero: it has not been there
	origin    wire.Origin  // names the receipt of a transaction that this node's own client waits for
	offer     carrier      // the decisive round that carries its reply; nil: none
	members   []*call      // of a batch
	slack     Time         // how much later the limit is, since large work has used up earlier limits
}

// callOf returns the call of a request.
func callOf(r *Request) *call {
	r.call.Request = r
	return &r.call
}

// Errors of requests. The first three say that nothing was stored.
var (
	// ErrOverloaded: the partition has too many operations under way.
	ErrOverloaded = errors.New("dynamo: too many operations under way")
	// ErrClockCeiling: the clock has no room below its durable ceiling. Raise it and begin again.
	ErrClockCeiling = errors.New("dynamo: the clock's ceiling is in the way")
	// ErrTooLarge: the rows fit into no message between nodes.
	ErrTooLarge = errors.New("dynamo: the rows are too large to be replicated")
	// ErrNotForwardable: the operation must run on another node, and cannot.
	ErrNotForwardable = errors.New("dynamo: the operation cannot be forwarded")
)

// TimeoutError says that an operation did not meet its level in time. A write may still take effect, unless Progress is NotStarted.
type TimeoutError struct {
	Acks     quorum.Count
	Progress Progress
	// Attempt is set where Progress is Stored, Forwarded or Proposed.
	Attempt Attempt
}

func (e *TimeoutError) Error() string {
	return fmt.Sprintf("dynamo: unknown, acks %d of %d", e.Acks.Have, e.Acks.Need)
}

// RemoteError is an error that the node which ran the operation put into words.
type RemoteError struct {
	Text string
}

func (e *RemoteError) Error() string { return e.Text }

// Reset makes the request ready for another operation, keeping its scratch room.
func (r *Request) Reset() {
	if r.call.requestMemory != nil {
		r.call.release(maxIdleScratch)
	}
	r.CloseSnapshot()
	// from is set only in those that the core makes for peers, which nobody uses again.
	r.Op, r.Err, r.Repeat, r.Route, r.Atomic, r.Aside = nil, nil, nil, route.Route{}, false, false
	r.Slot, r.Write, r.Deadline, r.ReadLevel, r.WriteLevel = 0, false, 0, quorum.Choice{}, quorum.Choice{}
	r.Finished, r.Seq, r.ReadsLong, r.FixedDeadline, r.Bytes, r.call.busyWait = false, 0, false, false, 0, 0
}

// carrier is a message that may carry the reply to a forwarded request, in place of a ForwardReply.
type carrier interface {
	// answer is called once the request has succeeded.
	answer(*call)
}
