package cluster

import (
	"bytes"
	"errors"
	"log/slog"
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/cluster/view"
	"github.com/rondokv/rondo/datatype/object"
)

var (
	errOwnState  = errors.New("the node's own state is damaged, and no other node has a copy: replace the node, or restore a standalone node from a backup")
	errRegisters = errors.New("damaged registers wait for intact copies from all other replicas: start the nodes that are down. " +
		"If no such copies are left, restart this node once with --accept-data-loss")
)

// healer replaces damaged rows with the copies of other owners.
type healer struct {
	view       *view.View
	partitions partitionTable
	store      ScrubStore
	outbox     *outbox.Outbox
	log        *slog.Logger
}

// heal gives up the damaged rows of a span, to fetch them from the other owners; false when not all of these can be reached, and where there are none.
// Then the rows stay as they are: unreadable, and not lost for good.
func (h *healer) heal(span object.Span) (done bool, err error) {
	hints := object.Span{Lo: []byte{object.SpaceHint}, Hi: []byte{object.SpaceHint + 1}}
	switch {
	case within(span, dataSpan()):
	case isSide(span):
		return h.healSide(span)
	case within(span, hints):
		return h.healHints(span)
	case within(span, outbox.Span()):
		return h.healOutbox(span)
	case within(span, dynamo.StateSpan()):
		return h.healState(span)
	default:
		return false, errOwnState
	}
	first, last := h.partitions.in(span)
	parts := h.partitions[first : last+1]
	// Clients of these partitions wait until the rows are cut out, for some 10 ms: whoever wrote there meanwhile would lose it.
	defer lockAll(parts)()
	var keep []object.Write
	for i := range parts {
		p := &parts[i]
		if !p.canRegainLocked() {
			return false, nil
		}
		keep = append(keep, p.databaseRowsLocked(span)...)
	}
	err = h.store.Lose(span, keep)
	if err != nil && !slices.ContainsFunc(h.store.Lost(), func(s object.Span) bool { return s.Has(span.Lo) }) {
		return false, err
	} // else the rows are gone, though the damaged block is not: they are fetched, and the next scrub tries again
	for i := range parts {
		parts[i].loseLocked(span)
	}
	h.log.Warn("damaged rows are fetched from the other nodes", "partitions", len(parts))
	return true, err
}

// healHints gives up damaged hints. The next repair brings the nodes that they were for what these lack.
func (h *healer) healHints(span object.Span) (done bool, err error) {
	defer lockAll(h.partitions)()
	if h.view.Alone() {
		return false, nil
	}
	if err := h.store.Lose(span, nil); err != nil {
		return false, err
	}
	if _, err := h.store.Regain(span); err != nil {
		return false, err
	}
	for i := range h.partitions {
		if p := &h.partitions[i]; p.open.Load() {
			p.core.LoseHints()
		}
	}
	h.log.Warn("damaged hints were given up: the next repair brings the other nodes what they lack")
	return true, nil
}

// healOutbox gives up damaged records. In a cluster, the other replicas deliver their copies.
func (h *healer) healOutbox(span object.Span) (done bool, err error) {
	defer lockAll(h.partitions)()
	if err := h.outbox.BeforeLoss(span); err != nil {
		return false, err
	}
	if err := h.store.Lose(span, nil); err != nil {
		return false, err
	}
	if _, err := h.store.Regain(span); err != nil {
		return false, err
	}
	h.log.Error("damaged records of the outbox were dropped; they are lost unless another replica has them")
	return true, nil
}

// healState cuts out damaged registers and purge watermarks, and stores them again from memory. The cores first fetch the registers that they
// could not read. After a crash in between, the span is still lost, so the registers are fetched again.
func (h *healer) healState(span object.Span) (done bool, err error) {
	defer lockAll(h.partitions)()
	var keep []object.Write
	for i := range h.partitions {
		switch core := h.partitions[i].core; {
		case !h.partitions[i].open.Load():
			return false, errOwnState
		case core.RegisterLost():
			return false, errRegisters
		default:
			keep = append(keep, slices.DeleteFunc(core.StateRows(), func(w object.Write) bool { return !span.Has(w.Key) })...)
		}
	}
	if err := h.store.Lose(span, keep); err != nil {
		return false, err
	}
	commit, err := h.store.Regain(span)
	if err != nil {
		return false, err
	}
	h.log.Warn("damaged registers were replaced")
	return true, commit.Wait()
}

// slotsLost reports whether rows of the slots from first up to end are being fetched: they may have keys that are not counted yet.
func (h *healer) slotsLost(first, end object.Slot) bool {
	lost := h.store.Lost()
	if len(lost) == 0 { // as nearly always
		return false
	}
	in := object.Span{Lo: object.AppendSlotKey(nil, uint16(first)), Hi: object.AppendSlotKey(nil, uint16(end))}
	return slices.ContainsFunc(lost, func(s object.Span) bool { _, some := s.Clip(in); return some })
}

// loseAgain tells the cores, before the node runs, what the store has lost in an earlier life. found gets the spans that heal has to finish.
func (h *healer) loseAgain(found func(object.Span)) {
	var once sync.Once
	h.partitions.eachLocked(func(p *partition) {
		h.loseAgainLocked(p, func(registers object.Span) { once.Do(func() { found(registers) }) })
	})
	for _, span := range h.store.Lost() {
		if within(span, dynamo.StateSpan()) || isSide(span) {
			found(span)
		}
	}
}

// loseAgainLocked is loseAgain for a partition that has just opened.
func (h *healer) loseAgainLocked(p *partition, found func(object.Span)) {
	if p.core.RegisterLost() {
		found(register.Span()) // as a whole, which also removes the entries of the damaged registers
	}
	if !p.dark {
		for _, span := range h.store.Lost() {
			p.loseLocked(span)
		}
	}
}

// partitionsLost returns how many partitions have rows that are being fetched.
func (h *healer) partitionsLost() (count uint64) {
	for _, span := range h.store.Lost() {
		first, last := h.partitions.in(span)
		count += uint64(last - first + 1)
	}
	return count
}

// dataSpan has the data rows of all slots.
func dataSpan() object.Span {
	return object.Span{Lo: object.AppendSlotKey(nil, 0), Hi: object.AppendSlotKey(nil, object.SlotCount)}
}

// within reports whether a span is part of another.
func within(span, of object.Span) bool {
	return bytes.Compare(of.Lo, span.Lo) <= 0 && bytes.Compare(span.Hi, of.Hi) <= 0
}

// lockAll locks partitions in their order, like a joint operation, and returns what unlocks them.
func lockAll(parts []partition) (unlock func()) {
	for i := range parts {
		parts[i].mu.Lock()
	}
	return func() {
		for i := range parts {
			parts[i].mu.Unlock()
		}
	}
}

// canRegainLocked reports whether the other owners of a partition have its rows and can all be reached.
func (p *partition) canRegainLocked() bool { return p.open.Load() && !p.alone && p.core.CanRegain() }

// darken is for a partition that cannot be opened because of a damaged row. If that says what was cleared of a database, nothing of the partition may be
// shown or written, but other owners have all of it: so it is quarantined as a whole until it can be fetched. It reports whether that is so.
func (p *partition) darken(why error) bool {
	n := p.node
	if !errors.Is(why, object.ErrCorrupt) || errors.Is(why, local.ErrMarkUnreadable) || len(n.Ring().Owners(ring.Partition(p.number))) < 2 {
		return false
	}
	span := n.partitions.span(p.number)
	if err := n.store.Quarantine(span); err != nil {
		n.log.Error("a partition cannot be quarantined", "partition", p.number, "error", err)
		return false
	}
	p.dark = true
	n.scrubber.Found(span)
	return true
}

func isDatabase(key []byte) bool {
	k, err := object.ParseRowKey(key)
	return err == nil && k.Database
}

// databaseRowsLocked returns the rows of databases in a span.
func (p *partition) databaseRowsLocked(span object.Span) (ws []object.Write) {
	for db := range uint8(object.DBCount) {
		key := object.AppendDatabaseKey(nil, p.node.partitions.firstSlot(p.number), db)
		if row := p.core.DatabaseRow(db); row != (object.DatabaseRow{}) && span.Has(key) {
			ws = append(ws, object.Write{Key: key, Row: row.AppendRow(nil)})
		}
	}
	return ws
}

// loseLocked tells the core what the store has lost of the partition.
func (p *partition) loseLocked(span object.Span) {
	part, some := span.Clip(p.node.partitions.span(p.number))
	if !some {
		return
	}
	p.dark = false
	p.present = p.node.clock.Physical()
	now := p.node.Time()
	p.core.Lose(now, []object.Span{part})
	p.node.commitWaiters.hand(p.readyLocked(now, nil))
	p.node.mover.Rescan() // what a new owner had copied may be gone
}

// regainLocked lets the store read again what the core has found to be complete.
func (p *partition) regainLocked() {
	for _, span := range p.core.Regained() {
		err := p.recountLocked(span) // first, so that no crash leaves the old counts
		if err == nil {
			_, err = p.node.store.Regain(span)
		}
		if err != nil {
			p.node.log.Error("rows that were replaced are not read yet", "error", err)
			now := p.node.Time()
			p.core.Lose(now, []object.Span{span})
			p.node.commitWaiters.hand(p.readyLocked(now, nil))
			continue
		}
		p.node.scrubber.Healed()
	}
}

// recountLocked counts the keys of a span's slots anew. While rows were lost the counts told of them as before.
func (p *partition) recountLocked(span object.Span) error {
	all := p.inventory.All()
	again := inventory.Range{First: all.End, End: all.First, DBs: all.DBs}
	for slot := all.First; slot < all.End; slot++ {
		in := object.Span{Lo: object.AppendSlotKey(nil, uint16(slot)), Hi: object.AppendSlotKey(nil, uint16(slot)+1)}
		if _, some := span.Clip(in); some {
			again.First, again.End = min(again.First, slot), slot+1
		}
	}
	_, err := p.storeLocked(inventory.Change{Recount: again}, true)
	return err
}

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
		index.DBs = object.DBSet{}
		_, err = p.storeLocked(inventory.Change{Recount: index}, true)
	case space == object.SpaceCounts:
		p.inventory.Unsave() // the counts in memory are intact
	case p.open.Load():
		batches := p.stepLocked(h.view.Time(), nil, func(timing.Time) { p.core.Audit.DropJournal() })
		if len(batches) == 0 {
			return errJournalKept
		}
		p.node.commitWaiters.hand(batches)
	}
	return err
}
