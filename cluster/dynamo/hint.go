package dynamo

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// hintStore keeps rows for owners that have missed writes, and replays them when these owners are back.
type hintStore struct {
	*env
	targets    []hintTarget // the nodes that hints may be kept for, in the order of their ids
	replays    []*replay    // batches of hints on their way to their nodes
	nextReplay Time         // when hints may be sent next
}

// Hints are rows under 'h' | node u64 | the row's engine key, merged by key: a thousand writes of one key are one hint.

// merge merges the rows of a Write into the hints for a node.
func (hs *hintStore) merge(target object.NodeID, m *wire.Write) error {
	for i := range m.Rows {
		r := &m.Rows[i]
		key := object.AppendHintPrefix(nil, target)
		if r.Database {
			key = hs.appendDatabaseKey(key, r.Ref.DB)
		} else {
			key = object.AppendRowKey(key, hs.opts.Secret, m.Slot, r.Ref, r.Sub)
		}
		have, err := hs.host.Get(nil, key)
		if err != nil {
			return fmt.Errorf("read hint: %w", err)
		}
		row, err := mergeRow(have, r)
		if err != nil {
			return fmt.Errorf("merge hint: %w", err)
		}
		if have == nil || !bytes.Equal(have, row) {
			hs.put(key, have, row)
			hs.stats.HintsStored++
		}
	}
	if hs.target(target) == nil {
		since := m.Stamp.HLC
		if since == 0 {
			since = hs.host.Now()
		}
		hs.addTarget(target, since)
	}
	if !hs.host.Alive(target) || hs.sickness(target).Impaired() {
		hs.target(target).outage = true
	}
	return nil
}

// mergeRow merges a row on the wire into the encoded row that is there, if any.
func mergeRow(have []byte, in *wire.Row) ([]byte, error) {
	if have == nil {
		return in.Bytes, nil
	}
	switch {
	case len(in.Sub) > 0:
		a, b := hintedElement{kind: in.Sub[0]}, hintedElement{}
		return mergeEncoded(&a, &b, have, in.Bytes)
	case in.Database:
		later, err := laterTombstone(in.Bytes, have)
		if later {
			return in.Bytes, nil
		}
		return have, err
	}
	var a, b object.KeyRow
	return mergeEncoded(&a, &b, have, in.Bytes)
}

// hintedElement is an element row that knows the rule of its merge.
type hintedElement struct {
	object.ElementRow
	kind byte
}

// Merge implements encodedRow.
func (e *hintedElement) Merge(in *hintedElement) (lost bool, err error) {
	return e.MergeAs(e.kind, &in.ElementRow)
}

// encodedRow is a row of one kind, T itself behind its pointer.
type encodedRow[T any] interface {
	DecodeRow([]byte) error
	Merge(T) (lost bool, err error)
	AppendRow([]byte) []byte
}

// mergeEncoded merges two encoded rows of one kind. a and b are room to decode them.
func mergeEncoded[T encodedRow[T]](a, b T, have, in []byte) ([]byte, error) {
	if err := a.DecodeRow(have); err != nil {
		return nil, err
	}
	if err := b.DecodeRow(in); err != nil {
		return nil, err
	}
	if _, err := a.Merge(b); err != nil {
		return nil, err
	}
	return a.AppendRow(nil), nil
}

// replay is a batch of hints being delivered.
type replay struct {
	id     uint64
	target object.NodeID
	sent   Time
	due    Time
	keys   [][]byte // of the hints
	rows   [][]byte // as they were sent
}

// takeCursor returns the key from which the next batch of hints is read, nil for the first.
func (h *hintTarget) takeCursor() (key []byte) {
	key, h.cursor = h.cursor, nil
	return key
}

// advanceCursor lets the hints come next that are behind a batch. What is left in the store of hints that have gone would have to be walked over each
// time otherwise, and a node may not be able to take one of a batch for long.
func (hs *hintStore) advanceCursor(b *replay) {
	if h := hs.target(b.target); h != nil {
		h.cursor = append(bytes.Clone(b.keys[len(b.keys)-1]), 0)
	}
}

// replayAt returns when hints are looked at next; 0 if all targets are owners and down.
func (hs *hintStore) replayAt() (at Time) {
	for i := range hs.targets {
		h := &hs.targets[i]
		if due := max(1, hs.nextReplay, hs.restEnd(h)); (at == 0 || due < at) && (hs.host.Alive(h.node) || !hs.place.owns(h.node)) {
			at = due
		}
	}
	return at
}

// restEnd returns until when an impaired owner gets no hints, because it has not taken the last batch.
func (hs *hintStore) restEnd(h *hintTarget) Time {
	if h.unackedAt == 0 || !hs.sickness(h.node).Impaired() || !hs.place.owns(h.node) {
		return 0
	}
	return h.unackedAt + sickRest
}

// tick gives up the batches that were not acked in time, and schedules the next replay.
func (hs *hintStore) tick(now Time) {
	for _, r := range hs.replays {
		if h := hs.target(r.target); h != nil && r.due <= now {
			h.timer.timedOut(r)
		}
	}
	hs.replays = slices.DeleteFunc(hs.replays, func(r *replay) bool { return r.due <= now })
	if len(hs.targets) > 0 && hs.nextReplay <= now {
		hs.nextReplay = now + replayPause
		hs.agenda.add(work{kind: workReplay})
	}
}

// wake sets the timer for the batches that are on their way.
func (hs *hintStore) wake() {
	for _, r := range hs.replays {
		hs.agenda.wake(r.due)
	}
}

// peerDown gives up the batch that is on its way to a node.
func (hs *hintStore) peerDown(node object.NodeID) {
	hs.replays = slices.DeleteFunc(hs.replays, func(r *replay) bool { return r.target == node })
}

// replay sends the next hints of every node that is back.
func (hs *hintStore) replay(now Time) {
	if hs.retarget() {
		hs.nextReplay = now + nextBatchPause
		return
	}
	for i := 0; i < len(hs.targets); {
		target := hs.targets[i].node
		sending := slices.ContainsFunc(hs.replays, func(r *replay) bool { return r.target == target })
		if sending || !hs.host.Alive(target) || now < hs.restEnd(&hs.targets[i]) || hs.send(now, target, hs.targets[i].takeCursor()) {
			i++
			continue
		}
		hs.targets = slices.Delete(hs.targets, i, i+1)
	}
}

// read reads a batch of a node's hints, of one slot, from a key on. Where there are none it begins with the first.
func (hs *hintStore) read(target object.NodeID, from []byte) (*replay, *wire.Write, error) {
	lo, hi := hs.place.hintRange(target)
	if from != nil {
		lo = from
	}
	b, m := &replay{target: target}, &wire.Write{Reason: wire.ReasonHint}
	size := 0
	var bad error
	err := hs.host.Scan(lo, hi, func(key, row []byte) bool {
		k, err := object.ParseRowKey(bytes.Clone(key[object.HintPrefixLen:]))
		if err != nil {
			bad = err
			return false
		}
		if len(b.keys) > 0 && (k.Slot != m.Slot || len(b.keys) == hs.opts.Limits.ReplayRows || size > hs.opts.Limits.ReplayBytes) {
			return false
		}
		m.Slot = k.Slot
		row = append(object.Room(len(row)), row...)
		b.keys, b.rows = append(b.keys, bytes.Clone(key)), append(b.rows, row)
		m.Rows = append(m.Rows, wire.Row{Ref: k.Ref, Sub: k.Sub, Database: k.Database, Bytes: row})
		size += len(row)
		return true
	})
	if err = errors.Join(err, bad); err != nil {
		return nil, nil, fmt.Errorf("read hints: %w", err)
	}
	if len(b.keys) == 0 && from != nil {
		return hs.read(target, nil)
	}
	return b, m, nil
}

// send sends a batch of a node's hints, from a key on; false when there are none at all.
func (hs *hintStore) send(now Time, target object.NodeID, from []byte) bool {
	b, m, err := hs.read(target, from)
	if err != nil {
		hs.out.event(localEvent{Kind: EventCorrupt, Peer: target, Err: err})
		return true
	}
	if len(b.keys) == 0 {
		return false
	}
	wait := hs.opts.Limits.ReplayTimeout
	for _, row := range b.rows {
		wait += CarryTime(len(row))
	}
	wait = hs.target(target).timer.timeout(wait)
	hs.target(target).unackedAt = now
	b.id, b.sent, b.due = hs.out.nextID(), now, now+wait
	hs.replays = append(hs.replays, b)
	hs.agenda.wake(b.due)
	m.Header = hs.out.header(b.id, uint32(wait/Millisecond))
	hs.out.send(target, m)
	return true
}

// replayed takes the answer to a batch of hints: those that arrived and were not added to since go. It reports whether
// the answer was one.
func (hs *hintStore) replayed(now Time, from object.NodeID, m *wire.WriteReply) bool {
	i := slices.IndexFunc(hs.replays, func(r *replay) bool { return r.id == m.ID && r.target == from })
	if i < 0 {
		if h := hs.target(from); h != nil {
			h.timer.ackedLate(now, m.ID)
		}
		return false
	}
	b := hs.replays[i]
	hs.advanceCursor(b)
	if m.Status != wire.StatusOK {
		return true // it is sent again when it is due
	}
	hs.replays = slices.Delete(hs.replays, i, i+1)
	for j, key := range b.keys {
		row, err := hs.host.Get(nil, key)
		if err == nil && bytes.Equal(row, b.rows[j]) {
			hs.put(key, row, nil)
			hs.stats.HintsReplayed++
		}
	}
	if h := hs.target(from); h != nil {
		h.since, h.unackedAt = hs.host.Now(), 0 // it takes them
		h.timer.ackedInTime(now, b)
	}
	// Clients come first: on a busy machine a batch takes long, and so does the pause.
	hs.nextReplay = now + min(max(nextBatchPause, replayRest*(now-b.sent)), replayPause)
	return true
}

// load fills in for whom hints are kept, after a start.
func (hs *hintStore) load() error {
	hs.targets = hs.targets[:0]
	lo := []byte{object.SpaceHint}
	for {
		var target object.NodeID
		found := false
		err := hs.host.Scan(lo, []byte{object.SpaceHint + 1}, func(key, _ []byte) bool {
			target, found = object.ParseHintPrefix(key)
			return false
		})
		if err != nil {
			return fmt.Errorf("read hints: %w", err)
		}
		if !found {
			return nil
		}
		if err := hs.loadTarget(target); err != nil {
			return err
		}
		if target+1 == 0 {
			return nil
		}
		lo = object.AppendHintPrefix(nil, target+1)
	}
}

// loadTarget looks for hints for a node. Since when it takes none is not known any more: the first hint says about when.
func (hs *hintStore) loadTarget(target object.NodeID) error {
	lo, hi := hs.place.hintRange(target)
	return hs.host.Scan(lo, hi, func(key, row []byte) bool {
		since := hintedAt(key, row)
		if since == 0 {
			since = hs.host.Now()
		}
		hs.addTarget(target, since)
		hs.target(target).outage = true
		return false
	})
}

// retarget makes of hints for a node that is no owner any more rows of this node, if it is one, and hints for all others
// that are. It reports whether it did a batch of it; there may be more.
func (hs *hintStore) retarget() bool {
	i := slices.IndexFunc(hs.targets, func(h hintTarget) bool { return !hs.place.owns(h.node) })
	if i < 0 {
		return false
	}
	b, m, err := hs.read(hs.targets[i].node, hs.targets[i].takeCursor())
	if err != nil {
		hs.out.event(localEvent{Kind: EventCorrupt, Peer: hs.targets[i].node, Err: err})
		return false
	}
	if len(b.keys) == 0 {
		hs.targets = slices.Delete(hs.targets, i, i+1)
		return true
	}
	m.Reason, m.Acks = wire.ReasonTransfer, true // whether an ack counted them is not known
	for _, id := range hs.place.ids {
		if id == hs.opts.ID {
			err = hs.mergeRows(m.Slot, m.Rows)
		} else {
			err = hs.merge(id, m)
		}
		if err != nil {
			hs.rollBack()
			hs.out.event(localEvent{Kind: EventCorrupt, Peer: id, Err: err})
			return false
		}
	}
	for j, key := range b.keys {
		hs.put(key, b.rows[j], nil)
	}
	hs.advanceCursor(b)
	return true
}

// newHintStore returns an empty store. load finds the hints that the node has kept before.
func newHintStore(en *env) hintStore { return hintStore{env: en} }

// empty reports whether no hints are kept.
func (hs *hintStore) empty() bool { return len(hs.targets) == 0 }

// replaying reports whether a batch of hints is on its way.
func (hs *hintStore) replaying() bool { return len(hs.replays) > 0 }

// ringChanged gives up the batches that are on their way, since they name an earlier epoch. They are sent again.
func (hs *hintStore) ringChanged() { hs.replays = nil }

// nodes returns the nodes for which hints may be kept.
func (hs *hintStore) nodes() (ids []object.NodeID) {
	for i := range hs.targets {
		ids = append(ids, hs.targets[i].node)
	}
	return ids
}

// keepsFor reports whether hints may be kept for a node.
func (hs *hintStore) keepsFor(id object.NodeID) bool { return hs.target(id) != nil }

// hasBacklog reports whether hints are kept for any node that was down or impaired.
func (hs *hintStore) hasBacklog() bool {
	return slices.ContainsFunc(hs.targets, func(h hintTarget) bool { return h.outage })
}

// behind reports whether a node lacks writes from a time when it was down or impaired.
func (hs *hintStore) behind(id object.NodeID) bool {
	h := hs.target(id)
	return h != nil && h.outage || slices.Contains(hs.outOfSync.nodes, id)
}
