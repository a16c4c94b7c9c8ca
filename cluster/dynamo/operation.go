package dynamo

import (
	"math"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// phase is what an operation waits for.
type phase uint8

const (
	gathering    phase = iota + 1 // the rows of other replicas, to be evaluated on
	claiming                      // the decision which node runs it (claim.go)
	awaiting                      // the acks that its level needs
	forwarding                    // the reply of the node that it was forwarded to
	queued                        // a ballot, and the locks of its keys (transaction.go)
	coordinating                  // the driver, which runs it over several slots (home.go)
	proposing                     // the commit of its entry
	confirming                    // a round of the register
	lingering                     // nothing: it was answered. Late replies still show which replicas need a repair or a hint
)

// operation is a request under way with other nodes. It outlives the answer, which is given as soon as the level is met:
// replicas that have not acked by the deadline get a hint.
//
//	             gather? ──> gathering ──Won──┐
//	Begin ──┤                                 ├─> evaluate, store, send ──> awaiting ──Won──> answer, lingering ──> gone
//	             blind ───────────────────────┘                               │  ^ └─Lost──> TIMEOUT, lingering
//	                                                                          └──┘ shadowed: stamped again above what shadows it
type operation struct {
	id     uint64         // names it in messages
	req    *call          // nil once it was answered
	reads  object.ReadSet // of the request; empty once it was answered
	phase  phase
	listed bool   // it is in operations.table
	write  bool   // Request.Write
	blind  bool   // it writes what it has not read, and may still be stamped again
	from   source // which rows this node reads and writes: its data, or as a fallback its hints
	slot   object.Slot

	bypassesLock bool // it is a weak write of a locked key (weak.go)

	deadline Time
	busyWait Time // how far the deadline has moved for busy nodes
	delayed  bool // a peer has announced a late reply

	// The nodes that can answer: the replicas in the order of the list, then the fallbacks that stand in for some of them.
	nodes    []quorum.Node
	ids      []object.NodeID // of nodes
	replicas int             // how many of nodes are replicas
	standIn  []int           // of nodes[replicas+i]: the index of the replica that it stands in for
	self     int             // this node's index in nodes; -1: it is none of them

	// tally counts the nodes whose rows were gathered, and once rows were sent the nodes that have acked. choice is its level.
	choice quorum.Choice
	tally  quorum.Tally

	gather    gather
	replicate replicate
	reissue   reissue
	forward   forward
	txn       transaction
	committed committed
}

// nodeSet is a set of an operation's nodes: bit i is nodes[i].
type nodeSet uint64

// has reports whether node i is in the set.
func (s nodeSet) has(i int) bool { return s>>i&1 != 0 }

// gather is what an operation has read at other nodes. It holds until the operation ends: late replies are compared with it.
type gather struct {
	read  *wire.Read    // the question, as sent; nil: this node's own rows were enough, or the operation is blind
	nodes []quorum.Node // operation.nodes as tally counts them, where reads do not count the old owners; else empty

	asked      nodeSet // the nodes that read was sent to
	askedFirst nodeSet // those of them that were asked at askedAt: their replies are timed
	askedAt    Time
	answered   nodeSet // this node, and those that have replied, but for refusals
	notCopied  nodeSet // those of them that have not begun to copy the partition
	confirming bool    // the nodes in notCopied were asked once more, and count now (confirm.go)

	many nodeSet // the nodes in answered that differ in many elements, and were not asked for them (many.go)

	summaries bool // only the summaries of the keys are compared (summary.go)

	takes int // how many elements of a run the operation may remove (run.go)

	speculateAt Time // when to ask the nodes that were not asked; 0: never
	overBudget  bool // it was time to, and the budget did not allow it

	rows     []object.KeyState // by key: the rows in the replies, merged; nil while no reply differs from this node's rows
	digests  []uint64          // by node, then by key: digests of the rows of the nodes in answered, but for notCopied
	bypasses uint64            // claim.bypasses when the operation began: if it has grown, rows may be too old

	// Set by the evaluation:
	final        []uint64 // by key: digests of the rows that the answer shows
	expiredSince bool     // the answer shows a key as expired that was not when the nodes were asked
	unreachable  bool     // a replica cannot reach its storage tier
}

// replicate is how far the rows of an operation have got. stamp and ticks are set by the evaluation, all else once rows are sent.
type replicate struct {
	stamp    object.Stamp // of the latest attempt; without a node when the operation changed nothing
	ticks    int          // how many clock readings the operation uses, from stamp on
	attempt  uint8        // acks of an earlier attempt do not count
	sent     *wire.Write  // to the replicas; nil: nothing yet
	covered  nodeSet      // the replicas that have the rows, or for which a hint is kept
	spared   nodeSet      // the impaired replicas among them that were not sent the rows
	sparedTo Time         // when these are sent the rows, unless enough acks have come
	deposits []deposit
	expired  bool // the deadline has passed: only deposits are waited for

	// Set when the answer shows rows that the operation did not write: as many nodes must hold them as were read. The operation
	// then needs both tallies.
	countsShown bool
	shownChoice quorum.Choice
	shown       quorum.Tally
}

// reissue is what it takes to stamp a blind write again (reissue.go). It holds while the client waits.
type reissue struct {
	first object.Stamp      // of the first attempt
	times int               // how often it was stamped again
	above []object.KeyState // by key: what shadows it at replicas, merged; nil: nothing does
	// overtaken names, by key, the later operation of this primary that wrote the key; 0: none. It is nil while there is none
	// for any key.
	overtaken []uint64
	waits     bool            // until a later operation was stamped again
	at        Time            // when to look whether it was
	owners    []object.NodeID // the list whose acks say that nothing shadows it; nil: the one that it began with (countsAnew)
}

// forward is where an operation was forwarded to. It holds in the phase forwarding.
type forward struct {
	tried  []object.NodeID // the nodes, in order: the last one may still reply
	epoch  ring.Epoch      // this node's, when it was sent to the last one
	fenced bool            // that node refused it, since it is in a later epoch: the operation begins again with the next ring

	sent    object.HLC // this node's clock when it was sent to the last one
	sentAt  Time
	limit   object.HLC  // wire.Forward.Limit
	limitAt Time        // when limit passes by this node's clock
	origin  wire.Origin // wire.Forward.Origin
	ring    *ring.Ring  // by which it was sent, or by which its entry was proposed
	unsent  bool        // the link did not take it

	repeatable bool // Attempt.Repeatable
}

// awaits reports whether the operation waits for a node's reply.
func (f *forward) awaits(node object.NodeID) bool {
	return !f.fenced && f.tried[len(f.tried)-1] == node
}

// emptied returns a gather without content that keeps the room of the slices.
func (g *gather) emptied() gather {
	return gather{nodes: g.nodes[:0], digests: g.digests[:0], final: g.final[:0]}
}

// deposit is a hint on its way to a fallback.
type deposit struct {
	replica int           // that it is for
	node    object.NodeID // the fallback
	due     Time          // when this node keeps the hint itself, if the fallback has not acked
}

// index returns which of the operation's nodes id is, -1 if none.
func (op *operation) index(id object.NodeID) int { return slices.Index(op.ids, id) }

// replica returns for whom node i holds what is sent to it, itself or the replica that it stands in for.
func (op *operation) replica(i int) int {
	if i < op.replicas {
		return i
	}
	return op.standIn[i-op.replicas]
}

// require starts the tally for a level of who is to hold rows, with the nodes that are dead as failed.
func (ot *opTable) require(op *operation, choice quorum.Choice, write bool) error {
	return ot.requireOf(op, choice, write, op.nodes)
}

// requireLook is require for who is to be asked: while a partition moves and reads have left its old owners, not those.
func (co *coordinator) requireLook(op *operation, choice quorum.Choice) error {
	nodes := op.nodes
	if co.place.ring.Stage() == ring.Reading {
		op.gather.nodes = append(op.gather.nodes[:0], nodes...)
		for i := range op.gather.nodes {
			op.gather.nodes[i].Of &= quorum.Before
		}
		nodes = op.gather.nodes
	}
	return co.ops.requireOf(op, choice, false, nodes)
}

// requireOf is require over other nodes than those of the operation.
func (ot *opTable) requireOf(op *operation, choice quorum.Choice, write bool, nodes []quorum.Node) error {
	op.choice = choice
	err := op.tally.Start(quorum.Requirement{Choice: choice, Write: write, Local: ot.localDC(op.req), Nodes: nodes})
	if err != nil {
		return err
	}
	for i, id := range op.ids {
		if i != op.self && !ot.host.Alive(id) {
			op.tally.Fail(i)
		}
	}
	if op.self < 0 || (op.self >= op.replicas) != (op.from == fromHints) {
		panic("dynamo: an operation at a node that has no part in it")
	}
	return nil
}

// addFallbacks lets the next live nodes off the list stand in for the dead replicas.
func (co *coordinator) addFallbacks(op *operation) {
	var it *ring.FallbackIter // made when a replica is down
	for replica := range op.replicas {
		if replica == co.place.self || co.host.Alive(op.ids[replica]) && op.from == fromData {
			continue
		}
		if it == nil {
			it = new(co.place.ring.Fallbacks(co.place.number))
		}
		// A fallback that coordinates is the first, whoever stands before it in the views of others.
		id, ok := co.opts.ID, true
		if op.from == fromData || len(op.standIn) > 0 {
			id, ok = co.nextFallback(it, op)
		}
		if !ok {
			return
		}
		co.addFallback(op, id, replica)
	}
}

// addFallback lets a node off the list stand in for a replica.
func (co *coordinator) addFallback(op *operation, id object.NodeID, replica int) {
	op.nodes = append(op.nodes, quorum.Node{DC: co.place.ring.DC(ring.NodeID(id)), Of: op.nodes[replica].Of, Fallback: true})
	op.ids = append(op.ids, id)
	op.standIn = append(op.standIn, replica)
}

// ack counts node i for what was sent.
func (op *operation) ack(i int) quorum.Verdict {
	return op.verdict(op.tally.Ack(i), op.replicate.shown.Ack(i))
}

// fail counts node i out.
func (op *operation) fail(i int) quorum.Verdict {
	return op.verdict(op.tally.Fail(i), op.replicate.shown.Fail(i))
}

// verdict combines the verdicts on the written rows and on the rows that the answer only shows.
func (op *operation) verdict(written, shown quorum.Verdict) quorum.Verdict {
	switch {
	case !op.replicate.countsShown || written == quorum.Lost:
		return written
	case shown == quorum.Won:
		return written
	}
	return shown
}

// acks returns how far the level that is furthest from being met is.
func (op *operation) acks() quorum.Count {
	if op.replicate.countsShown && op.tally.Verdict() == quorum.Won {
		return op.replicate.shown.Acks()
	}
	return op.tally.Acks()
}

// last returns the reading of the operation's last stamp.
func (op *operation) last() object.HLC {
	return op.replicate.stamp.Tick(max(op.replicate.ticks, 1) - 1).HLC
}

// budget returns how long the operation still has, in ms, at least 1.
func (op *operation) budget(now Time) uint32 {
	return uint32(min(math.MaxUint32, max(1, (op.deadline-now)/Millisecond)))
}
