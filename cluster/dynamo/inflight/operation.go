package inflight

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Phase is what an operation waits for.
type Phase uint8

// The phases, and what an operation waits for in each.
const (
	Gathering          Phase = iota + 1 // the rows of other replicas, to be evaluated on
	AwaitingPermission                  // the decision which node runs it (dynamo/permission.go)
	Offering                            // a follower's verdict on its tentative write (coord/tentative.go)
	Awaiting                            // the acks that its level needs
	Forwarding                          // the reply of the node that it was forwarded to
	Queued                              // a ballot, and the locks of its keys (txn/transactions.go)
	Coordinating                        // the driver, which runs it over several slots (txn/home.go)
	Proposing                           // the commit of its entry
	Confirming                          // a round of the register
	Lingering                           // nothing: it was answered. Late replies still show which replicas need a repair or a hint
)

// Op is a request under way with other nodes. It outlives the answer, which is given as soon as the level is met:
// replicas that have not acked by the deadline get a hint.
//
//	        ┌─ gathering ──Won──> evaluate, store, send ─────────┐
//	Begin ──┼─ blind, below QUORUM: evaluate, store, send ───────┼─> awaiting ─┬─Won──> answer, lingering ──> gone
//	        └─ blind: evaluate, send ──> offering ──ack──> store ┘             └─Lost──> TIMEOUT, lingering
type Op struct {
	ID     uint64         // names it in messages
	Req    *request.Call  // nil once it was answered
	Reads  object.ReadSet // of the request; empty once it was answered
	Phase  Phase
	Listed bool         // it is in Table.All
	Write  bool         // Request.Write
	Flush  bool         // it only raises the tombstones of databases
	Blind  bool         // it writes what it has not read
	From   local.Source // which rows this node reads and writes: its data, or as a fallback its hints
	Slot   object.Slot

	limit   timeLimit // see Deadline
	Delayed bool      // a peer has announced a late reply

	// The nodes that can answer: the replicas in the order of the list, then the fallbacks that stand in for some of them.
	Nodes    []quorum.Node
	IDs      []object.NodeID // of nodes
	Replicas int             // how many of nodes are replicas
	StandIn  []int           // of nodes[replicas+i]: the index of the replica that it stands in for
	Self     int             // this node's index in nodes; -1: it is none of them

	// Tally counts the nodes whose rows were gathered, and once rows were sent the nodes that have acked. Choice is its level.
	Choice quorum.Choice
	Tally  quorum.Tally

	Gather    gather
	Replicate replicate
	Tentative Tentative
	Forward   forward

	Role    Role    // nil unless it is evaluated at this node
	Lock    Lock    // nil unless it has a place in the lock queue
	Watcher Watcher // nil unless a role waits for its rows to reach a majority
}

// NodeSet is a set of an operation's nodes: bit i is nodes[i].
type NodeSet uint64

// Has reports whether node i is in the set.
func (s NodeSet) Has(i int) bool { return s>>i&1 != 0 }

// gather is what an operation has read at other nodes. It holds until the operation ends: late replies are compared with it.
type gather struct {
	Read  *wire.Read    // the question, as sent; nil: this node's own rows were enough, or the operation is blind
	Nodes []quorum.Node // Op.Nodes as Tally counts them, where reads do not count the old owners; else empty

	Asked      NodeSet // the nodes that Read was sent to
	AskedFirst NodeSet // those of them that were asked at AskedAt: their replies are timed
	AskedAt    timing.Time
	Answered   NodeSet // this node, and those that have replied, but for refusals
	NotCopied  NodeSet // those of them that have not begun to copy the partition
	Confirming bool    // the nodes in NotCopied were asked once more, and count now (coord/lagging.go)

	Many      NodeSet       // the nodes in Answered that differ in many elements, and were not asked for them (coord/difference.go)
	ManyKeys  []int         // the keys in which they may differ so, except paged strings
	SyncsWith object.NodeID // the node with which these keys are being brought in sync; 0: the operation waits for no sync

	Summaries       bool // only the summaries of the keys are compared (txn/summaries.go)
	SummariesDiffer bool // a replica has other summaries

	Proofs   []object.ElementRef  // what is compared only to agree on the types of the keys, sorted by key (coord/existence.go)
	Dissents map[int]wire.Dissent // by key: what all replicas with another sum have in common

	Takes int // how many elements of a run the operation may remove (coord/lagging.go)

	HedgeAt    timing.Time // when to ask the nodes that were not asked; 0: never
	OverBudget bool        // it was time to, and the budget did not allow it

	Rows    []object.KeyState // by key: the rows in the replies, merged; nil while no reply differs from this node's rows
	Digests []uint64          // by node, then by key: digests of the rows of the nodes in Answered, but for NotCopied
	Stalls  uint64            // permission.Stalls when the operation began: if it has grown, rows may be too old

	Strings Strings

	// Set by the evaluation:
	Final        []uint64 // by key: digests of the rows that the answer shows
	Changed      bool     // a collection has changed at this node since the nodes were asked
	ExpiredSince bool     // the answer shows a key as expired that was not when the nodes were asked
	Unreachable  bool     // a replica cannot reach its storage tier
}

// replicate is how far the rows of an operation have got. Stamp and Ticks are set by the evaluation, all else once rows are sent.
type replicate struct {
	Stamp    object.Stamp // without a node when the operation changed nothing
	Ticks    int          // how many clock readings the operation uses, from stamp on
	Sent     *wire.Write  // to the replicas; nil: nothing yet
	Covered  NodeSet      // the replicas that have the rows, or for which a hint is kept
	Spared   NodeSet      // the impaired replicas among them that were not sent the rows
	SparedTo timing.Time  // when these are sent the rows, unless enough acks have come
	Renewed  NodeSet      // the replicas that were sent the rows again, because a repair round had overtaken the first message
	Deposits []Deposit
	Expired  bool // the deadline has passed: only deposits are waited for

	// Set when the answer shows rows that the operation did not write: as many nodes must hold them as were read. The operation
	// then needs both tallies.
	CountsShown bool
	ShownChoice quorum.Choice
	Shown       quorum.Tally
}

// Tentative is the state of a blind write that the followers store first (coord/tentative.go). It is zero for any other operation.
type Tentative struct {
	Try   request.Try     // names the write in its recovery
	Keys  []object.KeyRef // locked while the phase is Offering
	Since ring.Epoch      // local.Placement.Since, when it was offered

	Waiting NodeSet     // the followers that were sent the write, and may still give a verdict
	Unknown bool        // a follower has failed without a verdict, so it may have the write
	AgainAt timing.Time // when the write is offered again; 0: not before its deadline
}

// forward is where an operation was forwarded to. It holds in the phase forwarding.
type forward struct {
	Tried  []object.NodeID // the nodes, in order: the last one may still reply
	Epoch  ring.Epoch      // this node's, when it was sent to the last one
	Fenced bool            // that node refused it, since it is in a later epoch: the operation begins again with the next ring

	Sent    object.HLC // this node's clock when it was sent to the last one
	SentAt  timing.Time
	Limit   object.HLC  // wire.Forward.Limit
	LimitAt timing.Time // when limit passes by this node's clock
	Origin  wire.Origin // wire.Forward.Origin
	Unsent  bool        // the link did not take it

	Repeatable bool // Attempt.Repeatable
}

// NoteNode records that the operation is sent to a node.
func (f *forward) NoteNode(to object.NodeID, epoch ring.Epoch) {
	f.Tried, f.Epoch = append(f.Tried, to), epoch
}

// NoteWrite records what the recovery of a forwarded write needs.
func (f *forward) NoteWrite(m *wire.Forward, sentAt, limitAt timing.Time) {
	f.Sent, f.Limit, f.LimitAt, f.Origin, f.Unsent = m.HLC, m.Limit, limitAt, m.Origin, false
	f.SentAt, f.Repeatable = sentAt, m.Try.Born != 0
}

// Awaits reports whether the operation waits for a node's reply.
func (f *forward) Awaits(node object.NodeID) bool {
	return !f.Fenced && f.Tried[len(f.Tried)-1] == node
}

// Emptied returns a gather without content that keeps the room of the slices.
func (g *gather) Emptied() gather {
	return gather{Nodes: g.Nodes[:0], Digests: g.Digests[:0], Final: g.Final[:0]}
}

// Witness returns the sub of the element in Proofs that stands for a key; nil for none.
func (g *gather) Witness(key int) []byte {
	i, found := slices.BinarySearchFunc(g.Proofs, key, func(e object.ElementRef, key int) int { return e.Key - key })
	if !found {
		return nil
	}
	return g.Proofs[i].Sub
}

// AddDissents takes over the dissents of one replica. Different witnesses prove nothing, since each replica may have removed the other's.
func (g *gather) AddDissents(dissents []wire.Dissent) {
	for _, d := range dissents {
		if g.Dissents == nil {
			g.Dissents = make(map[int]wire.Dissent)
		}
		if before, known := g.Dissents[d.Key]; known && (before.Empty != d.Empty || !bytes.Equal(before.Witness, d.Witness)) {
			d = wire.Dissent{Key: d.Key}
		}
		d.Witness = bytes.Clone(d.Witness)
		g.Dissents[d.Key] = d
	}
}

// Deposit is a hint on its way to a fallback.
type Deposit struct {
	Replica int           // that it is for
	Node    object.NodeID // the fallback
	Due     timing.Time   // when this node keeps the hint itself, if the fallback has not acked
}

// Index returns which of the operation's nodes id is, -1 if none.
func (op *Op) Index(id object.NodeID) int { return slices.Index(op.IDs, id) }

// Replica returns for whom node i holds what is sent to it, itself or the replica that it stands in for.
func (op *Op) Replica(i int) int {
	if i < op.Replicas {
		return i
	}
	return op.StandIn[i-op.Replicas]
}

// Ack counts node i for what was sent.
func (op *Op) Ack(i int) quorum.Verdict {
	return op.Verdict(op.Tally.Ack(i), op.Replicate.Shown.Ack(i))
}

// Fail counts node i out.
func (op *Op) Fail(i int) quorum.Verdict {
	return op.Verdict(op.Tally.Fail(i), op.Replicate.Shown.Fail(i))
}

// Verdict combines the verdicts on the written rows and on the rows that the answer only shows.
func (op *Op) Verdict(written, shown quorum.Verdict) quorum.Verdict {
	switch {
	case !op.Replicate.CountsShown || written == quorum.Lost:
		return written
	case shown == quorum.Won:
		return written
	}
	return shown
}

// acks returns how far the level that is furthest from being met is.
func (op *Op) acks() quorum.Count {
	if op.Replicate.CountsShown && op.Tally.Verdict() == quorum.Won {
		return op.Replicate.Shown.Acks()
	}
	return op.Tally.Acks()
}

// Last returns the reading of the operation's last stamp.
func (op *Op) Last() object.HLC {
	return op.Replicate.Stamp.Tick(max(op.Replicate.Ticks, 1) - 1).HLC
}

// Budget returns how long the operation still has, in ms, at least 1.
func (op *Op) Budget(now timing.Time) uint32 {
	return timing.Budget(op.Deadline() - now)
}

// Role decides how an operation goes on once it has gathered: as a plain operation, or as a transaction. Package coord calls it.
type Role interface {
	// Guard returns what the replicas check before their rows count.
	Guard(*Op) (wire.Guard, wire.Ballot)
	// Locked handles a replica at which that check has failed. The operation may be past its gather.
	Locked(timing.Time, *Op)
	// Execute evaluates an operation that may write, or whose replicas differ. After an error, nothing was stored.
	Execute(timing.Time, *Op) error
	// ReadMore ends an operation that has gathered too little, and lets its request gather again.
	ReadMore(timing.Time, *Op)
}

// Lock is the state of a transaction, which only package txn can see. The Table calls it.
type Lock interface {
	// Confirmed reports whether a transaction that has changed nothing may be answered.
	Confirmed(*Op) bool
	// Renumber is called when the operation gets another id.
	Renumber(id uint64)
	// Release is called when the operation is answered or ends.
	Release()
}

// Watcher waits for the rows of an operation to reach a majority, and then removes itself. Until then, acks count even after the answer.
type Watcher interface {
	// Counted follows each ack and failure. It reports whether the answer must wait, even if its level is met.
	Counted(timing.Time, *Op) (waits bool)
	// Abandon is called when the operation expires or ends.
	Abandon()
}

// Ends returns when the operation's time is up, by groups: early while a client waits, late after.
func (op *Op) Ends() timing.Time {
	at := op.Deadline()
	if op.Req != nil && at >= timing.DeadlineGroup {
		return timing.GroupStart(at)
	}
	return at + timing.DeadlineGroup - at%timing.DeadlineGroup
}

// Due returns when the operation has something to do.
func (op *Op) Due() timing.Time {
	at := op.Ends()
	if op.Replicate.Expired {
		at = op.Replicate.Deposits[0].Due
	}
	if op.Gather.HedgeAt != 0 {
		at = min(at, op.Gather.HedgeAt)
	}
	if op.Replicate.Spared != 0 {
		at = min(at, op.Replicate.SparedTo)
	}
	if op.Tentative.AgainAt != 0 {
		at = min(at, op.Tentative.AgainAt)
	}
	for _, d := range op.Replicate.Deposits {
		at = min(at, d.Due)
	}
	return at
}

// TimeoutError returns the error of an operation that ends without meeting its level.
func (op *Op) TimeoutError() *request.TimeoutError {
	if op.Phase == Forwarding {
		e, f := &request.TimeoutError{Acks: quorum.Count{Need: 1, Of: op.Replicas}}, &op.Forward
		switch {
		case f.Unsent, !op.Write:
			e.Progress = request.NotStarted
		case f.Origin.Node != 0:
			e.Progress, e.Attempt = request.Forwarded, request.Attempt{Origin: f.Origin, After: f.Sent, Limit: f.Limit}
			e.Attempt.Transaction, e.Attempt.Repeatable = op.Req.InRegister() || f.Repeatable, f.Repeatable
		}
		return e
	}
	stamp := op.Replicate.Stamp
	if stamp.Node == 0 {
		return &request.TimeoutError{Acks: op.acks(), Progress: request.NotStarted}
	}
	if op.Phase == Proposing {
		a := request.Attempt{Origin: op.Req.Origin, After: stamp.HLC - 1, Transaction: op.Forward.Repeatable, Repeatable: op.Forward.Repeatable}
		return &request.TimeoutError{Acks: op.acks(), Progress: request.Proposed, Attempt: a}
	}
	if sent := op.Replicate.Sent; sent != nil && sent.Commit != nil {
		return &request.TimeoutError{Acks: op.acks()} // it is committed, but has not met its level
	}
	if try := op.Tentative.Try; try.Born != 0 {
		a := request.Attempt{Origin: try.Origin, After: try.Born, Transaction: true, Repeatable: try.Node != 0}
		return &request.TimeoutError{Acks: op.acks(), Progress: request.Proposed, Attempt: a}
	}
	return &request.TimeoutError{Acks: op.acks(), Progress: request.Stored}
}

// HasDeposit reports whether a hint for a replica is on its way to a fallback.
func (op *Op) HasDeposit(replica int) bool {
	return slices.ContainsFunc(op.Replicate.Deposits, func(d Deposit) bool { return d.Replica == replica })
}

// DropDeposit stops waiting for such a hint.
func (op *Op) DropDeposit(replica int) {
	op.Replicate.Deposits = slices.DeleteFunc(op.Replicate.Deposits, func(d Deposit) bool { return d.Replica == replica })
}

// WasAsked reports whether an operation was forwarded to a node, or that is this one and could not run it.
func (op *Op) WasAsked(id object.NodeID) bool { return slices.Contains(op.Forward.Tried, id) }

// ChangedSinceGather reports whether a key in the view differs from the key that the replicas were asked to compare. Locks do not stop a
// hint, a repair or an expiry. REQUIRES: the view was loaded again, and nothing was merged into it.
func (op *Op) ChangedSinceGather(key int, secret object.Secret) bool {
	keys := op.Req.Exec.View.Keys
	return keys[key].Digest(secret) != op.Gather.Digests[op.Self*len(keys)+key]
}

// SendsChangesOnly reports whether the operation has written a key, and the replicas that were asked have the rows on which it was evaluated.
func (op *Op) SendsChangesOnly(key int) bool {
	return op.Gather.Read != nil && op.Gather.Rows == nil && !op.Gather.Changed && op.Req.Exec.Wrote(key)
}

// AppendSent appends the rows that are sent of a key in the view. stored is as encoded in AppendKeyRows.
func (op *Op) AppendSent(dst []wire.Row, key int, ref object.KeyRef, stored []byte) []wire.Row {
	k := &op.Req.Exec.View.Keys[key]
	if s := op.Gather.Strings.Of(key, &k.Row); s != nil && s.Omitted {
		stored = k.Row.AppendWithoutString(nil)
	}
	first := len(dst)
	if op.SendsChangesOnly(key) {
		dst = local.AppendChangedRows(local.AppendKeyRow(dst, ref, k, stored), ref, k, op.Gather.Witness(key))
	} else {
		dst = local.AppendKeyRows(dst, ref, k, stored)
	}
	op.Gather.Strings.omitFields(key, k, dst[first:])
	return dst
}

// Record returns the record that the operation has sent with its rows, or nil.
func (op *Op) Record() *wire.Record {
	if op.Replicate.Sent == nil {
		return nil
	}
	return op.Replicate.Sent.Record
}
