package request

import (
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/rows/draft"
	"github.com/rondokv/rondo/datatype/object"
)

// MaxExpiryFields is how many fields one ExpiryOp should name. It bounds for how long the operation holds its partition.
const MaxExpiryFields = 128

// ExpiryOp replaces expiries that have passed with tombstones: that of a key, or those of some of its fields. It is an ordinary write at the
// key's primary, so at QUORUM it has seen every acknowledged PERSIST and EXPIRE, and it leaves alone what these have kept alive.
type ExpiryOp struct {
	Key    [1]object.KeyRef
	Fields [][]byte // subs, no two equal; empty for the key's own expiry
	// Continued says that another operation removes more fields. Only the last operation reports that the hash is gone.
	Continued bool

	// Expired is set by Eval if the key's own expiry hid something.
	Expired bool

	counts bool             // it reads the number of the live fields
	hash   *object.KeyState // in the view, if the hash may end with this operation
	value  outbox.Value     // of the expired key
}

func (o *ExpiryOp) wholeKey() bool { return len(o.Fields) == 0 }

// Needs implements Op.
func (o *ExpiryOp) Needs() Needs { return Needs{RemovesKey: o.wholeKey()} }

// Outcome implements Op.
func (*ExpiryOp) Outcome() Outcome { return Outcome{} }

// Reads implements Op.
func (o *ExpiryOp) Reads() object.ReadSet {
	reads := object.ReadSet{Keys: o.Key[:], Heads: o.wholeKey()}
	for _, sub := range o.Fields {
		reads.Elements = append(reads.Elements, object.ElementRef{Sub: sub})
	}
	if o.counts {
		reads.Elements = append(reads.Elements, object.ElementRef{Count: true})
	}
	return reads
}

// Eval implements Op.
func (o *ExpiryOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	k, alone := &v.Keys[0], in != nil && in.Alone
	// A standalone node counts a small hash when it stores it, and drops all its rows if no field is alive. No operation would follow.
	if left := k.Count(object.SubHashField) - len(o.Fields); alone && !o.wholeKey() && !o.counts && k.Stale() && left <= draft.WalkAlong {
		o.counts = true
		m.ReadMore()
		return
	}
	if o.hash = nil; alone || !o.Continued {
		o.hash = k
	}
	if len(o.Fields) == 0 && k.ExpiryPassed() {
		// The key may have been written since it expired, or have been empty before. Its expiry would stay in the row for ever then.
		if o.Expired = k.HidesExpired(); o.Expired {
			o.value = outbox.LastValue(in, o.Key[0], k)
		}
		m.Expire(0, 0)
	}
	for _, sub := range o.Fields {
		if k.ElementExpiryPassed(sub) {
			m.EndElementExpiry(0, sub)
		}
	}
}

// AddEvents implements EventSource. It looks at the changed view, because expired fields may count until their removal.
func (o *ExpiryOp) AddEvents(to *outbox.Events) {
	if len(o.Fields) > 0 {
		to.AddExpiredFields(o.Key[0], o.hash != nil && len(o.hash.Row.Summaries) > 0 && !o.hash.Exists())
	} else if o.Expired {
		to.AddWithValue(outbox.ClassExpired, "expired", o.Key[0], o.value)
	}
}
