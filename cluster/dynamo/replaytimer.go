package dynamo

import "slices"

// replayTimer adapts the timeout of a batch of hints to a slow link. With a fixed timeout, every ack could come too late, and the same
// batch would be sent for ever. Only a late ack raises the timeout, so a lost batch is still sent again soon.
type replayTimer struct {
	expired   []sentBatch // the latest batches that timed out, oldest first
	roundTrip Time        // of the latest acked batch; 0 until an ack was late
}

type sentBatch struct {
	id   uint64
	sent Time
}

// timeout returns how long to wait for a batch that gets the usual time on a fast link.
func (t *replayTimer) timeout(usual Time) Time {
	return min(max(usual, 2*t.roundTrip), usual<<mostPatience)
}

func (t *replayTimer) timedOut(b *replay) {
	if len(t.expired) == 1<<mostPatience {
		t.expired = slices.Delete(t.expired, 0, 1)
	}
	t.expired = append(t.expired, sentBatch{b.id, b.sent})
}

func (t *replayTimer) ackedInTime(now Time, b *replay) {
	t.expired, t.roundTrip = nil, min(t.roundTrip, now-b.sent)
}

// ackedLate ignores an id that belongs to no expired batch.
func (t *replayTimer) ackedLate(now Time, id uint64) {
	if i := slices.IndexFunc(t.expired, func(b sentBatch) bool { return b.id == id }); i >= 0 {
		t.roundTrip = now - t.expired[i].sent
	}
}
