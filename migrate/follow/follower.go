package follow

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/migrate/bulkload"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/selection"
)

const (
	// limitStep is how far ahead of the replay the limit is saved. After a crash, the keys of so many bytes of commands are copied again.
	limitStep = 1 << 20
	// saveEvery is the shortest time between two saves of the position, unless the replay reaches the limit.
	saveEvery = time.Second
	idleTick  = 20 * time.Millisecond
)

// Options are the surroundings of a Follower.
type Options struct {
	Source, Target endpoint.Shard
	BeforeRedis7   bool // the source lacks PEXPIRETIME
	Stream         Stream
	HistoryID      func() string        // the replication id of Stream
	Save           func(Position) error // returns when the position is durable
	Status         *Status

	// Load is for the copies of stale keys. Its Selection, Ledger and Notice apply to the commands too. Notice must be set.
	Load bulkload.Options
	// Clear deletes the source's keys from a database of the target, or from AllDatabases.
	Clear func(ctx context.Context, db int) error
	// Skip, if set, gets the keys of unsupported types, maybe many times. Otherwise such a key is an error.
	Skip func(selection.Unsupported)
	// Skipped reports whether a key was skipped, also in the snapshot or in an earlier run. It must be set if Skip is.
	Skipped func(db int, key string) bool
}

// Status is the progress of a Follower. Any goroutine may read it.
type Status struct {
	Applied  atomic.Int64 // the offset of the replay
	Settled  atomic.Int64 // the target has every change up to this offset
	Commands atomic.Int64 // writes of the source that were handled
	Updates  atomic.Int64 // those of them that are not deletions, which expiry causes too
	Stale    atomic.Int64 // keys that wait for their copies
	Copied   atomic.Int64 // stale keys that were copied
}

// Follower applies one stream.
type Follower struct {
	Options
	at         Position // without Stale
	doubtUntil int64    // an earlier run may have sent the commands up to here
	stale      staleKeys
	copier     copier
	nextSave   time.Time
	saved      int64 // the settled offset at the last save
}

// New returns a Follower that goes on from a position. sourceOffset is the source's present offset: no earlier run can have sent more.
func New(o Options, from Position, sourceOffset int64) *Follower {
	f := &Follower{Options: o, at: from, doubtUntil: min(from.Limit, sourceOffset)}
	f.copier = copier{source: o.Source, target: o.Target, historyID: o.HistoryID, beforeRedis7: o.BeforeRedis7, load: o.Load, skip: o.Skip}
	for _, k := range from.Stale {
		f.stale.add(Key{k.DB, string(k.Name)}, -1)
	}
	f.at.Stale = nil
	f.publish()
	return f
}

// Run follows the stream until the context ends, and then returns nil. After any error, the saved position is still right.
func (f *Follower) Run(ctx context.Context) error {
	reading, stopReading := context.WithCancel(ctx)
	batches, failed := make(chan []change), make(chan error, 1)
	from := f.at
	var reader sync.WaitGroup
	reader.Go(func() { failed <- readBatches(reading, f.Stream, from, f.Load.Selection, batches) })
	defer reader.Wait()
	defer stopReading()
	tick := time.NewTicker(idleTick)
	defer tick.Stop()
	for ctx.Err() == nil {
		var err error
		select {
		case batch := <-batches:
			err = f.apply(ctx, batch)
		case err = <-failed:
		case <-tick.C:
		}
		if err == nil {
			err = f.maintain(ctx)
		}
		if err != nil && ctx.Err() == nil {
			return err
		}
	}
	return f.save(f.at.Offset)
}

// maintain copies stale keys, and saves the position from time to time.
func (f *Follower) maintain(ctx context.Context) error {
	defer f.publish()
	if err := f.copier.fetch(ctx, &f.stale); err != nil {
		return err
	}
	if err := f.writeCopies(ctx); err != nil {
		return err
	}
	if f.stale.settled(f.at.Offset) == f.saved && f.stale.len() == 0 || time.Now().Before(f.nextSave) {
		return nil
	}
	return f.save(f.at.Offset + limitStep)
}

func (f *Follower) writeCopies(ctx context.Context) error {
	written, err := f.copier.writeDue(ctx, f.at.Offset)
	for _, k := range written {
		f.stale.remove(k)
	}
	f.Status.Copied.Add(int64(len(written)))
	return err
}

// apply applies a batch in runs. A run ends where a copy is due.
func (f *Follower) apply(ctx context.Context, batch []change) error {
	for len(batch) > 0 {
		n := 1
		for n < len(batch) && !batch[0].alone() && !batch[n].alone() && !f.copier.due(batch[n].start) {
			n++
		}
		last := batch[n-1]
		if last.end > f.at.Limit {
			if err := f.save(last.end + limitStep); err != nil {
				return err
			}
		}
		if err := f.replay(ctx, batch[:n]); err != nil {
			f.doubtUntil = max(f.doubtUntil, last.end)
			return fmt.Errorf("apply the source's changes: %w", err)
		}
		f.at.Offset, f.at.DB, batch = last.end, last.db, batch[n:]
		if err := f.writeCopies(ctx); err != nil {
			return err
		}
	}
	return nil
}

// save makes the position durable with a new limit. With many stale keys that takes time, so saves get a tenth of the time at most.
func (f *Follower) save(limit int64) error {
	began := time.Now()
	at := f.at
	at.Limit = max(limit, f.doubtUntil)
	for _, k := range f.stale.oldest(f.stale.len()) {
		at.Stale = append(at.Stale, SavedKey{k.DB, []byte(k.Name)})
	}
	if err := f.Save(at); err != nil {
		return fmt.Errorf("save the position: %w", err)
	}
	f.at.Limit, f.saved = at.Limit, f.stale.settled(at.Offset)
	f.nextSave = time.Now().Add(max(saveEvery, 10*time.Since(began)))
	return nil
}

func (f *Follower) publish() {
	f.Status.Applied.Store(f.at.Offset)
	f.Status.Settled.Store(f.stale.settled(f.at.Offset))
	f.Status.Stale.Store(int64(f.stale.len()))
}

// Position is what a Follower needs to go on after a break.
type Position struct {
	Offset int64 `json:"offset"` // the commands up to here are applied
	DB     int   `json:"db"`     // selected in the stream at Offset
	// Limit is the offset up to which commands may have been sent. It is saved before the replay passes it.
	Limit int64      `json:"limit"`
	Stale []SavedKey `json:"stale,omitempty"`
}

// SavedKey is a Key whose name JSON keeps unchanged, whatever its bytes.
type SavedKey struct {
	DB   int    `json:"db"`
	Name []byte `json:"name"`
}
