package ordered

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
)

// A node that does not know the outcome of its client's write sends the write again. The leader has been handed every committed entry, and
// has kept their receipts. So it needs no other replica to tell whether an earlier try has run.

// isFresh reports whether no other try of a request can have an entry.
func (o *Role) isFresh(r *request.Call) bool {
	try := r.Try()
	return try.Born == 0 || try.Number == 0 && !o.Receipts.Searched(try.Born)
}

// verdict says what became of the earlier tries of a request.
type verdict uint8

const (
	noneRan verdict = iota
	ran             // the turn has the receipt
	running         // an entry with the receipt is not committed yet
)

// search looks for the receipt of a request. It returns an error if this node may have lost or missed that receipt.
func (o *Role) search(t *turn) (verdict, error) {
	r := t.op.Req
	if o.isFresh(r) {
		return noneRan, nil
	}
	try := r.Try()
	if slices.ContainsFunc(o.turns, func(other *turn) bool { return other.stage == appended && hasReceipt(other.data, try.Origin) }) {
		return running, nil
	}
	found := o.Recall(&wire.Recall{Header: o.Out.Header(0, 0), Origin: try.Origin, Born: try.Born})
	switch {
	case found.Found && exceedsMajority(o.Env, r.WriteLevel.Level): // a replica may have skipped the entry
		return ran, request.ErrUnanswerable
	case found.Found:
		t.receipt, t.repeated = found.Body, true
		return ran, nil
	case max(found.Horizon, o.view.Horizon) > try.Born:
		return noneRan, request.ErrOtherTry
	}
	return noneRan, nil
}

func hasReceipt(data []byte, origin wire.Origin) bool {
	e, err := wire.DecodeEntry(data)
	return err == nil && slices.ContainsFunc(e.Receipts, func(r wire.Receipt) bool { return r.Origin == origin })
}
