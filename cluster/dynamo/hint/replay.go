package hint

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// replayPause is how often hints are looked at while there are any and nothing is on its way.
	replayPause = 100 * timing.Millisecond
	// nextBatchPause is how long after a batch of hints arrived the next one goes.
	nextBatchPause = 1 * timing.Millisecond
	// replayRest is how long it is in ratio to the time that the batch took, up to replayPause.
	replayRest = 3
)

// replay is a batch of hints being delivered.
type replay struct {
	id     uint64
	target object.NodeID
	sent   timing.Time
	due    timing.Time
	keys   [][]byte // of the hints
	rows   [][]byte // as they were sent
	more   bool     // there were hints behind the batch
}

// Replaying reports whether a batch of hints is on its way.
func (hs *Store) Replaying() bool { return len(hs.replays) > 0 }

// RingChanged gives up the batches that are on their way, since they name an earlier epoch. They are sent again.
func (hs *Store) RingChanged() { hs.replays = nil }

// takeCursor returns the key from which the next batch of hints is read, nil for the first.
func (h *hintTarget) takeCursor() (key []byte) {
	key, h.cursor = h.cursor, nil
	return key
}

// advanceCursor lets the hints come next that are behind a batch. What is left in the store of hints that have gone would have to be walked over each
// time otherwise, and a node may not be able to take one of a batch for long.
func (hs *Store) advanceCursor(b *replay) {
	if h := hs.target(b.target); h != nil {
		h.cursor = append(bytes.Clone(b.keys[len(b.keys)-1]), 0)
	}
}

// ReplayAt returns when hints are looked at next; 0 if all targets are owners and down.
func (hs *Store) ReplayAt() (at timing.Time) {
	for i := range hs.targets {
		h := &hs.targets[i]
		due := max(1, hs.nextReplay, hs.restEnd(h))
		earliest := at == 0 || due < at
		if earliest && (hs.Alive(h.node) || !hs.Place.Owns(h.node)) {
			at = due
		}
	}
	return at
}

// restEnd returns until when an impaired owner gets no hints, because it has not taken the last batch.
func (hs *Store) restEnd(h *hintTarget) timing.Time {
	if h.unackedAt == 0 || !hs.PeerState(h.node).Sickness.Impaired() || !hs.Place.Owns(h.node) {
		return 0
	}
	return h.unackedAt + timing.SickRest
}

// Tick gives up the batches that were not acked in time, and schedules the next replay.
func (hs *Store) Tick(now timing.Time) {
	for _, r := range hs.replays {
		if h := hs.target(r.target); h != nil && r.due <= now {
			h.timer.timedOut(r)
		}
	}
	hs.replays = slices.DeleteFunc(hs.replays, func(r *replay) bool { return r.due <= now })
	if len(hs.targets) > 0 && hs.nextReplay <= now {
		hs.nextReplay = now + replayPause
		hs.Agenda.Add(local.Work{Kind: local.WorkReplay})
	}
}

// Wake sets the timer for the batches that are on their way.
func (hs *Store) Wake() {
	for _, r := range hs.replays {
		hs.Agenda.Wake(r.due)
	}
}

// PeerDown gives up the batch that is on its way to a node.
func (hs *Store) PeerDown(node object.NodeID) {
	hs.replays = slices.DeleteFunc(hs.replays, func(r *replay) bool { return r.target == node })
}

// Replay sends the next hints of every node that is back.
func (hs *Store) Replay(now timing.Time) {
	if hs.retarget() {
		hs.nextReplay = now + nextBatchPause
		return
	}
	for i := 0; i < len(hs.targets); {
		target := hs.targets[i].node
		sending := slices.ContainsFunc(hs.replays, func(r *replay) bool { return r.target == target })
		waits := sending || !hs.Alive(target) || now < hs.restEnd(&hs.targets[i])
		if waits || hs.send(now, &hs.targets[i]) {
			i++
			continue
		}
		hs.targets = slices.Delete(hs.targets, i, i+1)
	}
}

// read reads a batch of a node's hints, of one slot, from a key on. Where there are none it begins with the first.
func (hs *Store) read(target object.NodeID, from []byte) (*replay, *wire.Write, error) {
	lo, hi := hs.Place.HintRange(target)
	if from != nil {
		lo = from
	}
	b, m := &replay{target: target}, &wire.Write{Reason: wire.ReasonHint}
	size := 0
	var bad error
	err := hs.Host.Scan(lo, hi, func(key, row []byte) bool {
		k, err := object.ParseRowKey(bytes.Clone(key[object.HintPrefixLen:]))
		if err != nil {
			bad = err
			return false
		}
		if len(b.keys) > 0 && (k.Slot != m.Slot || len(b.keys) == hs.Opts.Limits.ReplayRows || size > hs.Opts.Limits.ReplayBytes) {
			b.more = true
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
	return b, m, hs.addAnchors(b, m)
}

// addAnchors adds the anchors that lie behind a batch to its message. They stay hints until their own batch is acked.
func (hs *Store) addAnchors(b *replay, m *wire.Write) error {
	seen := map[string]bool{}
	for i, hint := range b.keys {
		r := m.Rows[i]
		sub := rows.AnchorOf(r.Sub, r.Bytes)
		if sub == nil {
			continue
		}
		key := slices.Concat(hint[:len(hint)-len(r.Sub)], sub)
		if seen[string(key)] || bytes.Compare(key, b.keys[len(b.keys)-1]) <= 0 {
			continue
		}
		seen[string(key)] = true
		row, err := hs.Host.Get(nil, key)
		if err != nil {
			return fmt.Errorf("read the anchor of a hint: %w", err)
		}
		if row != nil { // else it was delivered before
			m.Rows = append(m.Rows, wire.Row{Ref: r.Ref, Sub: sub, Bytes: row})
		}
	}
	return nil
}

// send sends the next batch of a node's hints, if the rate allows that. It returns false when there are no hints at all. Finding that out
// does not wait for the rate, since the node cannot become the primary before.
func (hs *Store) send(now timing.Time, h *hintTarget) bool {
	target, pacer := h.node, hs.Opts.HintPacer
	waits := !pacer.MaySendHints()
	if waits && !h.mayBeDone {
		return true
	}
	h.mayBeDone = false
	b, m, err := hs.read(target, h.takeCursor())
	if err != nil {
		hs.Out.Event(local.Event{Kind: local.EventCorrupt, Peer: target, Err: err})
		return true
	}
	if len(b.keys) == 0 {
		return false
	}
	if waits {
		return true
	}
	wait, size := hs.Opts.Limits.ReplayTimeout, 0
	for i, row := range b.rows {
		wait, size = wait+timing.CarryTime(len(row)), size+len(b.keys[i])+len(row)
	}
	pacer.SentHints(size)
	wait, h.unackedAt = h.timer.timeout(wait), now
	b.id, b.sent, b.due = hs.Out.NextID(), now, now+wait
	hs.replays = append(hs.replays, b)
	hs.Agenda.Wake(b.due)
	m.Header = hs.Out.Header(b.id, uint32(wait/timing.Millisecond))
	if h.storedIn > hs.Out.Durable { // the batch may have a part of a write, whose other hints a crash would lose
		hs.Out.SendDurable(target, m)
	} else {
		hs.Out.Send(target, m)
	}
	return true
}

// Replayed takes the answer to a batch of hints: those that arrived and were not added to since go. It reports whether
// the answer was one.
func (hs *Store) Replayed(now timing.Time, from object.NodeID, m *wire.WriteReply) bool {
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
		row, err := hs.Host.Get(nil, key)
		if err == nil && bytes.Equal(row, b.rows[j]) {
			hs.put(key, row, nil)
			hs.Stats.HintsReplayed++
		}
	}
	if h := hs.target(from); h != nil {
		h.since, h.unackedAt = hs.Host.Now(), 0 // it takes them
		h.mayBeDone = !b.more
		h.timer.ackedInTime(now, b)
	}
	// Clients come first: on a busy machine a batch takes long, and so does the pause.
	hs.nextReplay = now + min(max(nextBatchPause, replayRest*(now-b.sent)), replayPause)
	return true
}

// retarget makes of hints for a node that is no owner any more rows of this node, if it is one, and hints for all others
// that are. It reports whether it did a batch of it; there may be more.
func (hs *Store) retarget() bool {
	i := slices.IndexFunc(hs.targets, func(h hintTarget) bool { return !hs.Place.Owns(h.node) })
	if i < 0 {
		return false
	}
	b, m, err := hs.read(hs.targets[i].node, hs.targets[i].takeCursor())
	if err != nil {
		hs.Out.Event(local.Event{Kind: local.EventCorrupt, Peer: hs.targets[i].node, Err: err})
		return false
	}
	if len(b.keys) == 0 {
		hs.targets = slices.Delete(hs.targets, i, i+1)
		return true
	}
	m.Reason, m.Acks = wire.ReasonTransfer, true // whether an ack counted them is not known
	for _, id := range hs.Place.IDs {
		if id == hs.Opts.ID {
			err = hs.MergeRows(m.Slot, m.Rows)
		} else {
			err = hs.Merge(id, m)
		}
		if err != nil {
			hs.RollBack()
			hs.Out.Event(local.Event{Kind: local.EventCorrupt, Peer: id, Err: err})
			return false
		}
	}
	for j, key := range b.keys {
		hs.put(key, b.rows[j], nil)
	}
	hs.advanceCursor(b)
	return true
}

// replayTimer adapts the timeout of a batch of hints to a slow link. With a fixed timeout, every ack could come too late, and the same
// batch would be sent for ever. Only a late ack raises the timeout, so a lost batch is still sent again soon.
type replayTimer struct {
	expired   []sentBatch // the latest batches that timed out, oldest first
	roundTrip timing.Time // of the latest acked batch; 0 until an ack was late
}

type sentBatch struct {
	id   uint64
	sent timing.Time
}

// timeout returns how long to wait for a batch that gets the usual time on a fast link.
func (t *replayTimer) timeout(usual timing.Time) timing.Time {
	return min(max(usual, 2*t.roundTrip), usual<<timing.MostPatience)
}

func (t *replayTimer) timedOut(b *replay) {
	if len(t.expired) == 1<<timing.MostPatience {
		t.expired = slices.Delete(t.expired, 0, 1)
	}
	t.expired = append(t.expired, sentBatch{b.id, b.sent})
}

func (t *replayTimer) ackedInTime(now timing.Time, b *replay) {
	t.expired, t.roundTrip = nil, min(t.roundTrip, now-b.sent)
}

// ackedLate ignores an id that belongs to no expired batch.
func (t *replayTimer) ackedLate(now timing.Time, id uint64) {
	if i := slices.IndexFunc(t.expired, func(b sentBatch) bool { return b.id == id }); i >= 0 {
		t.roundTrip = now - t.expired[i].sent
	}
}
