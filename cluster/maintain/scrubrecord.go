package maintain

import (
	"context"
	"encoding/json"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	// scrubAfter is the longest wait for the first scrub of a store.
	scrubAfter = time.Hour
	// scrubSettle is the pause before a scrub that is already due. It lets a starting node catch up first.
	scrubSettle = time.Minute
	// scrubSaveEvery is how often the position of a scrub is saved.
	scrubSaveEvery = time.Minute
)

// ResumableFiles are files whose scrub can continue after a restart. All methods may block.
type ResumableFiles interface {
	// ScrubFrom is Files.ScrubSuspects for all files, at most rate bytes a second; 0 for no limit. progress is called now and then with how
	// many bytes of all were read, and with a position from which a later call can continue. Position 0 begins a pass.
	// The damage before a position is passed to found before that position is reported.
	ScrubFrom(ctx context.Context, rate int64, position uint64, progress func(done, all int64, position uint64), found func(object.Span)) error
	// LoadRecord returns the bytes of the last SaveRecord, or nil.
	LoadRecord() ([]byte, error)
	SaveRecord(record []byte) error
}

// scrubRecord is the schedule of a store's scrubs. It is saved as JSON.
type scrubRecord struct {
	// Node tells a restored store, which has a new id, from its original.
	Node object.NodeID `json:"node"`
	// SinceMs is the Unix time at which the last pass ended or, unless Scrubbed, at which the record was made.
	SinceMs  int64 `json:"since_ms"`
	Scrubbed bool  `json:"scrubbed"`
	// Unfinished says that a pass has begun, and has reached Position.
	Unfinished bool   `json:"unfinished"`
	Position   uint64 `json:"position"`
	// Damaged says that the node stopped with unrepaired damage, which only a new pass is sure to find again.
	Damaged bool `json:"damaged"`
}

// wait returns the time until the next scrub.
func (r scrubRecord) wait(now time.Time, interval time.Duration) time.Duration {
	soon := min(interval, scrubSettle)
	if r.Unfinished || r.Damaged {
		return soon
	}
	if !r.Scrubbed {
		interval = min(interval, scrubAfter)
	}
	return max(soon, interval-max(now.Sub(time.UnixMilli(r.SinceMs)), 0))
}

// scrubRecorder loads and saves a scrubRecord. Its calls must not overlap.
type scrubRecorder struct {
	o     *ScrubOptions
	saved scrubRecord // zero if unknown
}

// load returns the saved record, or a new record if the store has no valid one.
func (k *scrubRecorder) load(now time.Time) scrubRecord {
	var r scrubRecord
	b, err := k.o.Resumable.LoadRecord()
	if err == nil && b != nil {
		err = json.Unmarshal(b, &r)
	}
	if err != nil {
		k.o.Logger.Warn("the time of the last scrub is unreadable, so a scrub is due", "error", err)
	}
	if err != nil || b == nil || r.Node != k.o.Self || r.SinceMs > now.UnixMilli() {
		return scrubRecord{Node: k.o.Self, SinceMs: now.UnixMilli()}
	}
	k.saved = r
	return r
}

// save stores a record if it has changed.
func (k *scrubRecorder) save(r scrubRecord) {
	if r == k.saved {
		return
	}
	b, err := json.Marshal(r)
	if err == nil {
		err = k.o.Resumable.SaveRecord(b)
	}
	k.saved = r
	if err != nil {
		k.saved = scrubRecord{}
		k.o.Logger.Warn("the progress of the scrub was not saved", "error", err)
	}
}

// run saves the current record regularly and when urgent receives, until ctx ends.
func (k *scrubRecorder) run(ctx context.Context, urgent signal, current func() scrubRecord) {
	t := time.NewTicker(scrubSaveEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-urgent:
		case <-t.C:
		}
		k.save(current())
	}
}
