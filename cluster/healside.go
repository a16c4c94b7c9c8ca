package cluster

import (
	"errors"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/internal/inventory"
	"github.com/rondokv/rondo/engine/object"
)

// isSide reports whether a damaged span has only side rows.
func isSide(span object.Span) bool {
	return within(span, object.Span{Lo: []byte{object.SpaceExpiry}, Hi: []byte{object.SpaceJournal + 1, 0}})
}

// healSide replaces damaged side rows, which needs no other node. It cuts out whole partitions of each space.
func (h *healer) healSide(span object.Span) (done bool, err error) {
	for space := byte(object.SpaceExpiry); space <= object.SpaceJournal; space++ {
		failed := h.cutPartitions(space, span)
		if errors.Is(failed, object.ErrCorrupt) { // the cut would end in other damage, whose cut may in turn end in this damage
			failed = h.cutPartitions(space, object.SideSpan(space, 0, endOfHeads))
		}
		err = errors.Join(err, failed)
	}
	if err == nil {
		h.log.Warn("damaged counts, expiry entries or journal entries were dropped, and are rebuilt from the data")
	}
	return err == nil, err
}

// cutPartitions cuts out one space of the partitions that have rows in a span.
func (h *healer) cutPartitions(space byte, span object.Span) error {
	first, end := len(h.partitions), 0
	for i := range h.partitions {
		if _, some := span.Clip(object.SideSpan(space, h.partitions.firstSlot(i), h.partitions.firstSlot(i+1))); some {
			first, end = min(first, i), i+1
		}
	}
	if heads, some := span.Clip(headsSpan()); some && space == object.SpaceExpiry {
		return h.cutHeads(heads, first)
	}
	if first >= end {
		return nil
	}
	return h.cutSide(object.SideSpan(space, h.partitions.firstSlot(first), h.partitions.firstSlot(end)), h.partitions[first:end])
}

const endOfHeads = object.SlotCount + 2

// headsSpan is where a store keeps both kinds of heads. Every partition writes there, and none relies on them.
func headsSpan() object.Span {
	return object.SideSpan(object.SpaceExpiry, object.SlotCount, endOfHeads)
}

// cutHeads cuts out some heads, and the expiry index of the partitions from first on. That takes one cut, because a block can have both.
func (h *healer) cutHeads(span object.Span, first int) error {
	defer lockAll(h.partitions[:first])()
	if first < len(h.partitions) {
		span.Lo = object.AppendSideKey(nil, object.SpaceExpiry, h.partitions.firstSlot(first))
	}
	return h.cutSide(span, h.partitions[first:])
}

// cutSide cuts out one space of some partitions. They stop relying on it first, since the rows may be gone after an error too. The span stays
// lost until the end, so a crash in between leads here again.
func (h *healer) cutSide(span object.Span, parts []partition) error {
	defer lockAll(parts)()
	for i := range parts {
		if err := h.distrustLocked(&parts[i], span.Lo[0]); err != nil {
			return err
		}
	}
	if err := h.store.Lose(span, nil); err != nil {
		return err
	}
	for i := range parts {
		if _, err := parts[i].storeLocked(inventory.Change{Save: true}, true); err != nil {
			return err
		}
	}
	_, err := h.store.Regain(span)
	return err
}

var errJournalKept = errors.New("the store refuses to drop a damaged journal: free some disk space")

func (h *healer) distrustLocked(p *partition, space byte) (err error) {
	switch {
	case space == object.SpaceExpiry:
		index := p.inventory.All()
		index.DBs = 0
		_, err = p.storeLocked(inventory.Change{Recount: index}, true)
	case space == object.SpaceCounts:
		p.inventory.Unsave() // the counts in memory are intact
	case p.open.Load():
		batches := p.stepLocked(h.view.Time(), nil, func(dynamo.Time) { p.core.Audit.DropJournal() })
		if len(batches) == 0 {
			return errJournalKept
		}
		p.node.commitWaiters.hand(batches)
	}
	return err
}
