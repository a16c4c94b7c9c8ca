package object

import "bytes"

// Loss describes the writes that one merge of a key discarded, although the writers of the winners had not seen them.
type Loss struct {
	Writes int // how many: at most one for the key row, and one for each element

	// The other fields describe the first of these writes.
	Kind          LossKind
	Sub           []byte // of the element; nil for the key row
	Winner, Loser Stamp
	Bytes         int // of the value that was discarded
}

// LossKind says what a discarded write had done.
type LossKind uint8

// The kinds of loss.
const (
	// LostValue is a write of a string or an element.
	LostValue LossKind = iota
	// LostRemoval is the removal of an element.
	LostRemoval
	// LostExpiry is a write that lifted or moved an expiry, which passed on another replica. The winner is that expiry, and has no writer.
	LostExpiry
)

func (k LossKind) String() string { return [...]string{"value", "removal", "expiry"}[k] }

// lossOf describes what a merge of two rows discards. REQUIRES: KeyRow.Merge reports a loss for them.
func lossOf(a, b *KeyRow) *Loss {
	loser, winner := a, b
	if !a.lostTo(b) {
		loser, winner = b, a
	}
	v := &loser.Value
	l := &Loss{Writes: 1, Winner: winner.Value.Stamp, Loser: v.Stamp, Bytes: v.Len()}
	if v.Kind == ValueBase {
		l.Bytes = Text{IsInt: true, Int: v.Int}.Len()
	}
	switch {
	case !l.Loser.Before(l.Winner) || !winner.overrules(l.Loser):
		l.Kind, l.Winner, l.Loser = LostExpiry, winner.Tombstone, loser.Expiry.Stamp
	case v.Kind == ValueNone:
		l.Kind = LostRemoval
	}
	return l
}

// keyLoss is lossOf for the rows of a key. It returns nil if the loser holds no value: an update among siblings writes such a field
// to end a plain value, and the update itself survives as a sibling.
func keyLoss(a, b *KeyRow) *Loss {
	if l := lossOf(a, b); l.Kind != LostRemoval {
		return l
	}
	return nil
}

// elementLoss is lossOf for two versions of an element. REQUIRES: ElementRow.Merge reports a loss for them.
func elementLoss(sub []byte, a, b *ElementRow) *Loss {
	x, y := a.keyed(), b.keyed()
	l := lossOf(&x, &y)
	l.Sub = bytes.Clone(sub)
	return l
}

// plus adds the writes of more to l. Either may be nil.
func (l *Loss) plus(more *Loss) *Loss {
	switch {
	case l == nil:
		return more
	case more != nil:
		l.Writes += more.Writes
	}
	return l
}
