package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Progress is how far a write had got when it timed out. The driver decides from it whether the write may run again: see
// docs/design/replication.md#recovery.
type Progress uint8

// The kinds of progress.
const (
	// Unknown means that the write may take effect, and that nobody can be asked about it.
	Unknown Progress = iota
	// NotStarted means that the operation has changed nothing, and never will.
	NotStarted
	// Stored means that this node has stored the write, and that the operation holds its reply. Too few replicas have acked.
	Stored
	// Forwarded means that another node was to run the write. If it did, the replicas that got the rows have a receipt.
	Forwarded
	// Proposed means that this node has proposed the write as a transaction, and that the operation holds its reply. If it is committed, the
	// replicas that get the rows have a receipt.
	Proposed
)

// Attempt describes a write that timed out.
type Attempt struct {
	// Node has stored the write, or is the node that it was forwarded to.
	Node object.NodeID
	// Origin names the receipt of a forwarded write.
	Origin wire.Origin
	// The first stamp of a forwarded write is above After, and not above Limit. A stored write has exactly the stamps above After and up to Limit.
	After, Limit object.HLC
	// Ring is set if the write ran as a transaction. It is the ring of that time.
	Ring *ring.Ring
	// Repeatable says that the transaction may be sent again at once, with Origin, and with After as its birth. Limit does not hold then.
	Repeatable bool
}

// maxEpochsSince is for how many epochs the lists of two rings name all owners that there have been in between. A plan takes three.
const maxEpochsSince = 3

func (a *Attempt) lists(current *ring.Ring, p ring.Partition) [][]ring.NodeID {
	return [][]ring.NodeID{a.Ring.PreferenceList(p), a.Ring.Moving(p), current.PreferenceList(p), current.Moving(p)}
}

// Witnesses returns the nodes that may have the receipt of a transaction. The primary comes late, since it is most likely not to answer.
func (a *Attempt) Witnesses(current *ring.Ring, p ring.Partition) (ids []ring.NodeID) {
	for _, id := range slices.Backward(slices.Concat(a.lists(current, p)...)) {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// Unseen reports whether so many witnesses lack the receipt of a transaction that its rows have not reached a majority. After a barrier
// that proves that the transaction is aborted.
func (a *Attempt) Unseen(current *ring.Ring, p ring.Partition, lacks map[ring.NodeID]bool) bool {
	// The only replica of a partition uses no register, and keeps no receipts.
	provable := len(a.Ring.Owners(p)) > 1 && len(current.Owners(p)) > 1 &&
		(current.Since(p) <= a.Ring.Epoch() || current.Epoch() <= a.Ring.Epoch()+maxEpochsSince)
	return provable && !slices.ContainsFunc(a.lists(current, p), func(list []ring.NodeID) bool {
		absent := 0
		for _, id := range list {
			if lacks[id] {
				absent++
			}
		}
		return len(list) > 0 && 2*absent <= len(list)
	})
}

// errPastLimit says that a forwarded write would have got a stamp above its limit. Nothing was stored.
var errPastLimit = errors.New("dynamo: the limit of a forwarded write has passed")

// setLimit names a write that is being forwarded, and sets its limit. If its node would wait for the limit after a failure, the write has half
// of its time to get a stamp: storing it and replying take as many messages as forwarding and gathering do.
func (op *operation) setLimit(now Time, m *wire.Forward, en *env) {
	r := op.req
	ms, own := int64(m.Budget), wire.Origin{Node: en.opts.ID, Inc: m.Asker, ID: m.ID}
	switch o := NeedsOf(r.Op).Recovery; {
	case r.from.node != 0: // this node passes on another node's write
		m.Origin, m.Try = r.from.origin, r.from.try
	case r.Repeat != nil:
		m.Origin, m.Try = r.Repeat.Origin, r.Repeat.Try
	case r.inRegister() && en.repeatable():
		m.Origin, m.Try.Born, ms = own, m.HLC, ms+int64(r.slack/Millisecond)
	case r.inRegister() || o != nil && o.WantsReceipt():
		m.Origin, ms = own, ms/2+int64(r.slack/Millisecond)
	}
	m.Limit = object.LastOf(m.HLC.Millis() + ms)
	if r.from.origin.Node != 0 {
		m.Limit = min(m.Limit, r.from.limit)
	}
	f := &op.forward
	f.sent, f.limit, f.limitAt, f.origin, f.unsent = m.HLC, m.Limit, now+Time(ms)*Millisecond, m.Origin, false
	f.sentAt, f.repeatable = now, m.Try.Born != 0
}

// Unsent says that a link did not take a forwarded operation. A driver calls it while it carries out Ready.
func (p *Partition) Unsent(m *wire.Forward) {
	if op := p.coord.ops.find(m.ID); op != nil && op.phase == forwarding {
		op.forward.unsent = true
	}
}

// timeoutError returns the error of an operation that ends without meeting its level.
func (op *operation) timeoutError() *TimeoutError {
	if op.phase == forwarding {
		e, f := &TimeoutError{Acks: quorum.Count{Need: 1, Of: op.replicas}}, &op.forward
		switch {
		case f.unsent, !op.write:
			e.Progress = NotStarted
		case f.origin.Node != 0:
			e.Progress, e.Attempt = Forwarded, Attempt{Node: f.tried[len(f.tried)-1], Origin: f.origin, After: f.sent, Limit: f.limit}
			if op.req.inRegister() {
				e.Attempt.Ring, e.Attempt.Repeatable = f.ring, f.repeatable
			}
		}
		return e
	}
	stamp := op.replicate.stamp
	if stamp.Node == 0 {
		return &TimeoutError{Acks: op.acks(), Progress: NotStarted}
	}
	if op.phase == proposing {
		a := Attempt{Node: stamp.Node, Origin: op.req.origin, After: stamp.HLC - 1, Limit: op.last(), Ring: op.forward.ring, Repeatable: op.forward.repeatable}
		return &TimeoutError{Acks: op.acks(), Progress: Proposed, Attempt: a}
	}
	if op.committed.entry != nil {
		return &TimeoutError{Acks: op.acks()} // it is committed, but has not met its level
	}
	return &TimeoutError{Acks: op.acks(), Progress: Stored, Attempt: Attempt{Node: stamp.Node, After: stamp.HLC - 1, Limit: op.last()}}
}

// startsAgain reports whether a forwarded write has failed before it started, for a reason that is likely to pass.
func startsAgain(err error) bool {
	var timeout *TimeoutError
	return errors.Is(err, errPastLimit) || errors.As(err, &timeout) && timeout.Progress == NotStarted
}

// receipt returns the receipt of a request that was evaluated; nil if none is wanted.
func (r *call) receipt() *wire.Receipt {
	if r.from.origin.Node == 0 {
		return nil
	}
	return &wire.Receipt{Origin: r.from.origin, Reply: NeedsOf(r.Op).Forward.AppendReply(nil)}
}

// pastLimit reports whether a forwarded write must not take a stamp, since its node counts on the limit.
func (r *call) pastLimit(stamp object.Stamp) bool {
	return r.from.origin.Node != 0 && r.from.try.Born == 0 && stamp.HLC > r.from.limit
}

// addReceipts gives an entry the receipts of a request, or of its members. Call it in the step that stages the entry. After an error the
// entry must not be staged.
func (r *call) addReceipts(tx *transactions, e *wire.Entry) error {
	for member := range r.each {
		e.Linear = e.Linear || member.linear()
		switch {
		case !member.Write:
		case member.pastLimit(e.Stamp):
			return errPastLimit
		case !tx.tries.permits(member):
			return errOtherTry
		case member.from.origin.Node != 0:
			e.Receipts = append(e.Receipts, *member.receipt())
		case member.from.node == 0: // the reply is in the member's Op
			member.origin = member.try().Origin
			if member.Repeat == nil {
				member.origin = wire.Origin{Node: tx.opts.ID, Inc: tx.opts.Inc, ID: tx.out.nextID()}
			}
			e.Receipts = append(e.Receipts, wire.Receipt{Origin: member.origin})
		}
	}
	return nil
}

// needsEntry reports whether a transaction that was evaluated must be committed even if it has changed no row. Without a receipt, the node that
// forwarded it could run it again, and repeat its effects outside the data. And a late try could run after a repeat has been answered.
func (r *call) needsEntry() bool {
	if !r.inRegister() {
		return false
	}
	for member := range r.each {
		if member.repeats() {
			return true
		}
		if effects := NeedsOf(member.Op).Effects; effects != nil && member.from.origin.Node != 0 && effects.Concludes() {
			return true
		}
	}
	return false
}

// keepReceipt passes a Write to the driver if it has receipts.
func (en *env) keepReceipt(m *wire.Write) {
	if (m.Receipt != nil || m.Commit != nil) && en.opts.KeepReceipt != nil {
		en.opts.KeepReceipt(m)
	}
}
