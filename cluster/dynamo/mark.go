package dynamo

import (
	"fmt"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
)

// mark is what a node has stored of the deletion rounds of a partition (round.go), whether it is an owner or not.
type mark struct {
	// agreed: every replica has all that is stamped up to here, and nobody stamps anything so any more.
	agreed object.HLC
	// used: what is dead because of something stamped up to here counts as absent, and may go.
	used object.HLC
	// before is what used was before, in memory only: some replicas may be as far.
	before object.HLC
	// floor: rows in messages that were sent up to here are refused. They may be from before the round.
	floor object.HLC
	// epoch is that of the round: requests of earlier ones are refused, for a node that was removed since had no part in it.
	epoch ring.Epoch
}

// appendMarkKey appends the engine's key of a partition's mark. It is in the space of the node's own state, since a node that is no owner
// stores no data of the partition.
func appendMarkKey(dst []byte, first object.Slot) []byte {
	return append(dst, object.SpaceState, 'r', byte(first>>8), byte(first))
}

// appendRow appends the mark as it is stored: a key row with a tombstone and an expiry, for the store checks all rows.
func (m *mark) appendRow(dst []byte) []byte {
	r := object.KeyRow{
		Tombstone: object.Stamp{HLC: m.agreed, Node: object.NodeID(m.epoch), Inc: object.Incarnation(m.floor)},
		Expiry:    object.Expiry{Stamp: object.Stamp{HLC: m.used, Inc: 1}},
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
		return fmt.Errorf("read up to where the partition has forgotten: %w", err)
	}
	// The floor may have been promised and not stored.
	en.mark = mark{
		agreed: r.Tombstone.HLC, used: r.Expiry.Stamp.HLC, floor: max(en.mark.floor, object.HLC(r.Tombstone.Inc)), epoch: ring.Epoch(r.Tombstone.Node),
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
func (p *Partition) Purged() object.HLC { return p.purged() }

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
