package local

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// Mark holds the purge watermarks of a partition, which deletion rounds raise (repair/round.go). Every node stores it, also if it is no owner.
type Mark struct {
	// Agreed is the time up to which every replica has all writes. No node issues such a stamp any more.
	Agreed object.HLC
	// Used is the watermark in force. Rows that were deleted up to this time count as absent, and may be purged.
	Used object.HLC
	// Before is the previous value of used, which slower replicas may still have in force. It is not stored.
	Before object.HLC
	// Floor rejects the rows of messages that were sent up to this time. They could bring back a purged key.
	Floor object.HLC
	// Epoch is the round's epoch. Requests of earlier epochs are refused: a node that was removed since took no part in the round.
	Epoch ring.Epoch
	// Drained is the epoch of the last round that has purged. Only the participants of that epoch kept anything of the partition then.
	Drained ring.Epoch
}

// AppendMarkKey appends the engine's key of a partition's mark. It is in the space of the node's own state, since a node that is no owner
// stores no data of the partition.
func AppendMarkKey(dst []byte, first object.Slot) []byte {
	return append(dst, object.SpaceState, 'r', byte(first>>8), byte(first))
}

// AppendRow appends the mark as it is stored: a key row, because the store accepts only valid rows. Its stamps merely carry
// numbers, so the node id and the incarnation name no node.
func (m *Mark) AppendRow(dst []byte) []byte {
	r := object.KeyRow{
		Tombstone: object.Stamp{HLC: m.Agreed, Node: object.NodeID(m.Epoch), Inc: object.Incarnation(m.Floor)},
		Expiry:    object.Expiry{Stamp: object.Stamp{HLC: m.Used, Node: object.NodeID(m.Drained), Inc: 1}},
	}
	return r.AppendRow(dst)
}

// loadMark reads what was stored of earlier rounds.
func (en *Env) loadMark() error {
	row, err := en.Host.Get(nil, AppendMarkKey(nil, en.Place.FirstSlot))
	var r object.KeyRow
	if err == nil && row != nil {
		err = r.DecodeRow(row)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrMarkUnreadable, err)
	}
	// The floor may have been promised and not stored.
	en.Mark = Mark{
		Agreed: r.Tombstone.HLC, Used: r.Expiry.Stamp.HLC, Floor: max(en.Mark.Floor, object.HLC(r.Tombstone.Inc)), Epoch: ring.Epoch(r.Tombstone.Node),
		Drained: ring.Epoch(r.Expiry.Stamp.Node),
	}
	en.Place.Since = max(en.Place.Since, en.Mark.Epoch)
	en.Place.confirmFirst(en.Mark.Drained)
	return nil
}

// PutMark adds the mark to the batch.
func (en *Env) PutMark(m Mark) {
	en.Mark = m
	en.Place.confirmFirst(m.Drained)
	en.Out.Put(AppendMarkKey(nil, en.Place.FirstSlot), m.AppendRow(nil))
}

// Purged returns up to where what is dead counts as absent here. A node that is no owner hands over all that it has.
func (en *Env) Purged() object.HLC {
	if en.Place.Self < 0 {
		return 0
	}
	return en.Mark.Used
}

// TellWindows sets what the digests of a key have to know of deletion rounds.
func (en *Env) TellWindows(k *object.KeyState, name []byte) {
	if !en.Alone {
		k.Forgotten, k.Window = en.PurgedOf(name), en.Opts.Limits.DeadWindow
	}
}

// OutdatedRows reports whether a message may carry rows from before the last deletion round.
func (en *Env) OutdatedRows(sent object.HLC) bool {
	return sent <= en.Mark.Floor
}

// ErrMarkUnreadable reports that a partition cannot be opened without its purge watermark, which no other node can send.
var ErrMarkUnreadable = errors.New("the purge watermark cannot be read")

// Some keys are a cache (KeyRules.Lifetime). All of them expire, and what is dead among them is purged after a while, whether or not all members have agreed:
// a replica that was down for longer may show such a key again, until it expires.

// PurgedOf is purged for one key.
func (en *Env) PurgedOf(name []byte) object.HLC {
	if en.Opts.Lifetime(name) == 0 {
		return en.Purged()
	}
	return en.purgedCache()
}

// purgedCache is purged for cache keys.
func (en *Env) purgedCache() object.HLC {
	f := en.Purged()
	if en.Place.Self < 0 || en.Alone {
		return f
	}
	return max(f, en.WindowBefore(en.Opts.Limits.CacheGrace))
}

// WindowBefore returns the end of the last window that had ended some time ago. It is 0 while the node's time is a guess.
func (en *Env) WindowBefore(ago timing.Time) object.HLC {
	if en.Opts.GuessesTime() {
		return 0
	}
	return en.windowAt(en.Host.Now().Add(-int64(ago / timing.Millisecond)).Millis())
}

// windowAt returns the end of the last window that had ended at a value of HLC.Millis.
func (en *Env) windowAt(millis int64) object.HLC {
	return object.WindowEnd(object.HLCOf(millis), en.Opts.Limits.DeadWindow)
}

// Around returns up to where other replicas may have purged a key that is purged here up to used: further, and less far.
func (en *Env) Around(used object.HLC) (more, less object.HLC) {
	if used <= en.Mark.Used {
		return en.Mark.Agreed, en.Mark.Before
	}
	window := int64(1) << en.Opts.Limits.DeadWindow
	return en.windowAt(used.Millis() + 1 + window), en.windowAt(used.Millis() + 1 - window)
}
