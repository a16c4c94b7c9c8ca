package request

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Call is a Request together with all that the core knows about it. It is apart from the Request, so that no driver can see it.
type Call struct {
	*Request
	*Memory              // its own, or that of a Workspace; nil before Begin
	Shown    []byte      // the rows that it has read in a Workspace
	BusyWait timing.Time // how far the deadline has moved ForWaiting
	TryState
	From ForwardedBy // whom to answer, of an operation that a peer forwarded
}

// TryState is what the core has learned about a request since Partition.Begin. Each try begins with the zero value.
type TryState struct {
	Taken        route.Route // Route, until Reroute changes it
	InEvaluation bool        // see Request.Evaluating
	Joint        bool        // it runs in all partitions that it needs at once
	StandsIn     bool        // the primary cannot reach the rows, so the request does not return there when it begins again
	Displaced    bool        // another node has taken the ballot while the request was in this node's lock queue
	flush        bool        // set with the route
	ByElements   bool        // it does not gather by summaries
	ByWitness    bool        // the sum of a key's elements has left its type open
	Weak         weakWait
	ReadLocks    bool  // it is a read that waits for its keys
	Unbatched    bool  // it may not join a batch
	Batches      uint8 // how many batches of a home it has joined, except those that have left it out; see txn.futile

	Pages    []object.ElementRef // what it reads beside the read set of Op
	Passes   int                 // how often it went to the next owner, because rows were unreadable
	Refusers []object.NodeID     // the owners whose stores have refused it

	AfterMissing object.HLC  // up to which stamp checkMissing has made it read again
	PatientUntil timing.Time // until when it waits for replicas that differ in many elements to catch up
	SyncsSince   timing.Time // when it first waited for the sync of a key; 0: never
	Syncs        int         // how many syncs it has waited for; a useless sync counts several times
	Rereads      int         // how often it has begun again after replicas differed

	Age       object.Stamp  // its place in the lock queue; zero: it has not been there
	Holder    object.NodeID // has the receipt of an earlier try, which may have been a tentative write; 0: none was found
	Origin    wire.Origin   // names the receipt of a transaction that this node's own client waits for
	Offer     Carrier       // the decisive round that carries its reply; nil: none
	Members   []*Call       // of a batch
	Allowance timing.Time   // how much time it had when it got its Age
	Slack     timing.Time   // how much later the limit is, since large work has used up earlier limits
}

// CallOf returns the call of a request.
func CallOf(r *Request) *Call {
	r.call.Request = r
	return &r.call
}

// ForwardedBy is who forwarded an operation; node 0 for nobody.
type ForwardedBy struct {
	Node   object.NodeID
	Header wire.Header
	// As in wire.Forward.
	Limit    object.HLC
	Origin   wire.Origin
	Try      wire.Try
	Relay    bool
	Register bool

	Receipt *wire.Receipt // answers the request in place of its Op; nil: none
}

// Carrier is a message that may carry the reply to a forwarded request, in place of a ForwardReply.
type Carrier interface {
	// Answer is called once the request has succeeded.
	Answer(*Call)
}

// A weak write is a write whose level is no strict majority: ONE, SLOPPY or a local level. It waits for the transactions of its own node,
// since both would take the next number of the same counter, sibling or stream. But it must not depend on a majority:
//
//	the key is locked ─┬─ a majority is alive ──> queued ─┬─ a stronger operation waits too ──> it runs as a transaction
//	                   │                            │     └─ only weak writes wait ──> it runs on its own path again
//	                   └─ no majority <─────────────┘
//	                        └──> it bypasses the lock, with numbers of its own

// weakWait is how far a weak write has got with a locked key.
type weakWait uint8

// The steps of a weak write.
const (
	NotWaited weakWait = iota
	WaitsFirst
	WaitedBefore // it does not leave the queue a second time, or it could starve
)

// Each yields the members of a batch, or the request itself.
func (r *Call) Each(yield func(*Call) bool) {
	if r.Members == nil {
		yield(r)
		return
	}
	for _, member := range r.Members {
		if !yield(member) {
			return
		}
	}
}

// EnsureRoute gives a route to a request that has arrived without one, or whose route a change of the ring has made void.
func (r *Call) EnsureRoute(c route.Cluster, reads *object.ReadSet) {
	if r.Taken.Fits(c) {
		return
	}
	r.Reroute(route.RingChanged)
	if r.Taken.Path != route.Unchosen {
		return
	}
	// A standalone node does not work out Atomic. If it has joined a cluster since, only the register is right for every write.
	dependent := r.Atomic || r.Write && r.Route.Path == route.Local
	op := route.Operation{
		Write: r.Write || reads.Frequency, Level: r.ReadLevel, Dependent: dependent, Flush: reads.Flush != nil,
		InTransaction: r.From.Register || r.Repeat != nil || r.SpanStep() != nil || r.HomeOp() != nil,
	}
	if op.Write {
		op.Level = r.WriteLevel
	}
	r.Taken, r.flush = route.Choose(op, c), op.Flush
}

// Reroute changes the path of a request that has stored nothing. The caller begins the request again.
func (r *Call) Reroute(why route.Reason) { r.Taken.Path = r.Taken.Path.After(why) }

// InRegister reports whether a request runs as a transaction.
func (r *Call) InRegister() bool { return r.Taken.Path == route.Register }

// DivertedHere reports whether a request that a peer has forwarded became a transaction on this node. It may then be forwarded once more.
func (r *Call) DivertedHere() bool { return r.InRegister() && !r.From.Register }

// Linear reports whether a request is at the level LINEAR.
func (r *Call) Linear() bool {
	if r.Write {
		return r.WriteLevel.Level == quorum.Linear
	}
	return r.ReadLevel.Level == quorum.Linear
}

// AtPrimary reports whether a request has to run at the primary.
func (r *Call) AtPrimary() bool { return r.Write || r.InRegister() }

// AtLeader reports whether a request may need a ballot, and so should go to the node that has one.
func (r *Call) AtLeader() bool { return r.InRegister() || r.flush }

// TakesFallbacks reports whether a write may be answered when only fallbacks have it.
func TakesFallbacks(r *Call) bool {
	return (r.WriteLevel.Sloppy || r.WriteLevel.Level == quorum.Any) && !r.InRegister()
}

// StaysHere reports whether a request must not be forwarded.
func (r *Call) StaysHere() bool {
	o, s := r.HomeOp(), r.SpanStep()
	return o != nil && o.Local || s != nil && s.Batch != 0 || r.Op.Needs().Forward == nil
}

// MayRelay reports whether a request may take one more hop. The leader finds the datacenter of a local level from the last sender.
func (r *Call) MayRelay() bool {
	local := r.WriteLevel.Level == quorum.LocalQuorum || r.WriteLevel.Level == quorum.LocalOne
	return r.AtLeader() && !local && (r.From.Node == 0 || r.From.Relay || r.DivertedHere() || r.Displaced) && r.Op.Needs().Forward != nil
}

// MayWait reports whether a request waits for busy nodes. A batch does if its members do, since their nodes get the busy notices too.
func (r *Call) MayWait() bool {
	for member := range r.Each {
		if member.FixedDeadline {
			return false
		}
	}
	return true
}

// MayRunElsewhere reports whether an error is about this node's copy of the rows. In an outage, a transaction over several slots stays with the
// primary: its next step would take the ballot back from the other owner, and so end its own lock.
func (r *Call) MayRunElsewhere(err error) bool {
	return errors.Is(err, object.ErrCorrupt) || errors.Is(err, object.ErrUnreachable) && r.SpanStep() == nil && r.HomeOp() == nil
}

// RefusedBy reports whether an owner's store has refused the request.
func (r *Call) RefusedBy(id object.NodeID) bool { return slices.Contains(r.Refusers, id) }

// NeedsDriver reports whether the driver has to complete a peer's request before it is answered.
func (r *Call) NeedsDriver() bool {
	return r.ReadsLong && r.From.Receipt == nil && (r.Snapshot != nil || r.Err == nil && r.Op.Needs().Long.Unfinished())
}

// LocksKeys reports whether a transaction needs its keys for itself.
func (r *Call) LocksKeys() bool { return r.Write || r.ReadLocks || r.SpanStep() != nil }

// BeginsWrite reports whether a request is a write, or the first step of a write over several slots.
func (r *Call) BeginsWrite() bool {
	s := r.SpanStep()
	return r.Write || s != nil && s.Writes && s.Token == 0
}

// Reads returns the read set of the operation, with what it needs of paged strings: see object.LackingPages and raiseForPages.
// A LINEAR write also has the replicas compare the count of each key.
func (r *Call) Reads() object.ReadSet {
	reads := r.Op.Reads()
	if r.Pages != nil {
		reads.Elements = slices.Concat(r.Pages, reads.Elements)
	}
	if r.Write && r.Linear() && !reads.Blind {
		// An operation may use a count without asking for it. This node's own count may lack the writes of another primary.
		reads.Elements = slices.Grow(slices.Clip(reads.Elements), len(reads.Keys)) // a copy: the elements belong to the operation
		for key := range reads.Keys {
			reads.Elements = append(reads.Elements, object.ElementRef{Key: key, Count: true})
		}
	}
	return reads
}

// WithCounts returns a copy of elements that also asks for the digest of all elements of each key.
func WithCounts(elements []object.ElementRef, keys int) []object.ElementRef {
	elements = slices.Grow(slices.Clip(elements), keys)
	for key := range keys {
		elements = append(elements, object.ElementRef{Key: key, Count: true})
	}
	return elements
}

// RaiseLevels makes the levels of a request strict majorities, and reports whether it has changed any.
func (r *Call) RaiseLevels(replicas int) (raised bool) {
	raise := func(c *quorum.Choice) {
		if IsStrictMajority(*c, replicas) {
			return
		}
		if raised, c.Sloppy = true, false; !c.Level.Majority(replicas) {
			c.Level = quorum.Quorum
		}
	}
	raise(&r.ReadLevel)
	if r.Write {
		raise(&r.WriteLevel)
	}
	if raised {
		r.Route = route.Route{} // it was chosen for the old level
		r.Reroute(route.LevelRaised)
	}
	return raised
}

// IsStrictMajority reports whether every two sets of replicas that meet a level overlap.
func IsStrictMajority(c quorum.Choice, replicas int) bool {
	return !c.Sloppy && c.Level.Majority(replicas)
}

// WantsMore returns ErrReadMore if the last Step has to run again on more, and object.ErrMemory if it was refused.
func (r *Call) WantsMore() error {
	if err := r.Exec.Budget.Err(); err != nil {
		return err
	}
	if !r.Exec.Mutation.WantsMore() {
		return nil
	}
	r.Pages = append(r.Pages, r.Exec.lacking...)
	return ErrReadMore
}
