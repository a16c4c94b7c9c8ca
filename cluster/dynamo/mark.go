package dynamo

import (
	"fmt"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// mark holds the purge watermarks of a partition, which deletion rounds raise (round.go). Every node stores it, also if it is no owner.
type mark struct {
	// agreed is the time up to which every replica has all writes. No node issues such a stamp any more.
	agreed object.HLC
	// used is the watermark in force. Rows that were deleted up to this time count as absent, and may be purged.
	used object.HLC
	// before is the previous value of used, which slower replicas may still have in force. It is not stored.
	before object.HLC
	// floor rejects the rows of messages that were sent up to this time. They could bring back a purged key.
	floor object.HLC
	// epoch is the round's epoch. Requests of earlier epochs are refused: a node that was removed since took no part in the round.
	epoch ring.Epoch
	// drained is the epoch of the last round that has purged. Only the participants of that epoch kept anything of the partition then.
	drained ring.Epoch
}

// appendMarkKey appends the engine's key of a partition's mark. It is in the space of the node's own state, since a node that is no owner
// stores no data of the partition.
func appendMarkKey(dst []byte, first object.Slot) []byte {
	return append(dst, object.SpaceState, 'r', byte(first>>8), byte(first))
}

// appendRow appends the mark as it is stored: a key row, because the store accepts only valid rows. Its stamps merely carry
// numbers, so the node id and the incarnation name no node.
func (m *mark) appendRow(dst []byte) []byte {
	r := object.KeyRow{
		Tombstone: object.Stamp{HLC: m.agreed, Node: object.NodeID(m.epoch), Inc: object.Incarnation(m.floor)},
		Expiry:    object.Expiry{Stamp: object.Stamp{HLC: m.used, Node: object.NodeID(m.drained), Inc: 1}},
	}
	return r.AppendRow(dst)
}

// loadMark reads what was stored of earlier rounds.
func (en *env) loadMark() error {
	row, err := en.host.Get(nil, appendMarkKey(nil, en.place.firstSlot))
	var r object.KeyRow
	if err == nil && row != nil {
		err = r.DecodeRow(row)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrMarkUnreadable, err)
	}
	// The floor may have been promised and not stored.
	en.mark = mark{
		agreed: r.Tombstone.HLC, used: r.Expiry.Stamp.HLC, floor: max(en.mark.floor, object.HLC(r.Tombstone.Inc)), epoch: ring.Epoch(r.Tombstone.Node),
		drained: ring.Epoch(r.Expiry.Stamp.Node),
	}
	en.place.since = max(en.place.since, en.mark.epoch)
	return nil
}

// putMark adds the mark to the batch.
func (en *env) putMark(m mark) {
	en.mark = m
	en.out.put(appendMarkKey(nil, en.place.firstSlot), m.appendRow(nil))
}

// purged returns up to where what is dead counts as absent here. A node that is no owner hands over all that it has.
func (en *env) purged() object.HLC {
	if en.place.self < 0 {
		return 0
	}
	return en.mark.used
}

// Purged returns up to where the node has purged dead rows of the partition.
func (p *Partition) Purged() object.HLC { return p.en.purged() }

// tellWindows sets what the digests of a key have to know of deletion rounds.
func (en *env) tellWindows(k *object.KeyState, name []byte) {
	if !en.alone {
		k.Forgotten, k.Window = en.purgedOf(name), en.opts.Limits.DeadWindow
	}
}

// outdatedRows reports whether a message may carry rows from before the last deletion round.
func (en *env) outdatedRows(sent object.HLC) bool {
	return sent <= en.mark.floor
}
