package request

import (
	"errors"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Recoverable is the type of Needs.Recovery: the operation of a client. When another node fails, the driver tries it again as far as that is
// safe: see docs/design/replication.md#recovery. The driver calls one method at a time, and none may block.
type Recoverable interface {
	ForwardedOp
	// Abandoned reports whether the client has gone.
	Abandoned() bool
	// Pops reports whether the operation takes elements from lists or sorted sets, and has a Renewal. Such a write leaves a receipt if it is
	// forwarded, as a transaction does.
	Pops() bool
	// Renewal returns the write that saves the elements which a pop may have removed on a dead node. The pop has no stamp up to after.
	// REQUIRES: it Pops.
	Renewal(after object.HLC) ForwardedOp
}

// NoRenewal is embedded by a Recoverable that is never a pop.
type NoRenewal struct{}

// Pops implements Recoverable.
func (NoRenewal) Pops() bool { return false }

// Renewal implements Recoverable.
func (NoRenewal) Renewal(object.HLC) ForwardedOp { return nil }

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
	// Origin names the receipt of a forwarded write.
	Origin wire.Origin
	// The first stamp of a forwarded write is above After, and not above Limit.
	After, Limit object.HLC
	// Transaction says that the write ran as a transaction.
	Transaction bool
	// Repeatable says that the transaction may be sent again at once, with Origin, and with After as its birth. Limit does not hold then.
	Repeatable bool
}

// StartsAgain reports whether a forwarded write has failed before it started, for a reason that is likely to pass.
func StartsAgain(err error) bool {
	var timeout *TimeoutError
	return errors.Is(err, ErrPastLimit) || errors.As(err, &timeout) && timeout.Progress == NotStarted
}

// Try returns the name of a request. It is zero if no other try can exist, as for the first try of this node's own client.
func (r *Call) Try() Try {
	switch {
	case r.Repeat != nil:
		return *r.Repeat
	case r.From.Try.Born != 0:
		return Try{r.From.Origin, r.From.Try}
	}
	return Try{}
}

// Repeats reports whether an earlier try of the transaction was sent.
func (r *Call) Repeats() bool { return r.Repeat != nil || r.From.Try.Number > 0 }

// Receipt returns the receipt of a request that was evaluated; nil if none is wanted.
func (r *Call) Receipt() *wire.Receipt {
	if r.From.Origin.Node == 0 {
		return nil
	}
	return &wire.Receipt{Origin: r.From.Origin, Reply: r.Op.Needs().Forward.AppendReply(nil)}
}

// TakeReceipt makes the reply in a receipt the request's reply. The reply is empty if the client's own node has evaluated the transaction,
// since the operation still holds it there. That try may have ended before this node stored it, so Needs.Stored is called again.
func (r *Call) TakeReceipt(reply []byte) {
	switch {
	case r.From.Node != 0:
		r.From.Receipt = &wire.Receipt{Reply: reply}
	case len(reply) > 0:
		r.Op.Needs().Forward.TakeReply(reply)
	case r.Op.Needs().Stored != nil:
		if order := r.Op.Needs().Order; order != nil {
			order.Contested = true // earlier writes of its batch may be recovered later
		}
		r.Op.Needs().Stored.Stored()
	}
}

// PastLimit reports whether a forwarded write must not take a stamp, since its node counts on the limit.
func (r *Call) PastLimit(stamp object.Stamp) bool {
	return r.From.Origin.Node != 0 && r.From.Try.Born == 0 && stamp.HLC > r.From.Limit
}

// NeedsEntry reports whether a transaction that was evaluated must be committed even if it has changed no row. Without a receipt, the node that
// forwarded it could run it again, and repeat its effects outside the data. And a late try could run after a repeat has been answered.
func (r *Call) NeedsEntry() bool {
	if !r.InRegister() {
		return false
	}
	for member := range r.Each {
		if member.Repeats() {
			return true
		}
		if effects := member.Op.Needs().Effects; effects != nil && member.From.Origin.Node != 0 && effects.Concludes() {
			return true
		}
	}
	return false
}
