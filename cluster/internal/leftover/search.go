package leftover

import (
	"bytes"
	"context"
	"log/slog"
	"time"

	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// SearchTick is the time between two passes.
	SearchTick = 2 * time.Second
	// SearchDelay is how long a new primary waits with its search, so that the restart of another node causes none.
	SearchDelay = time.Minute
	// searchInterval is for the writes that another primary has taken while this node took itself for the primary.
	searchInterval = 24 * time.Hour
	// scanKeys is how many keys one scan reads.
	scanKeys = 512
)

// Store is the part of cluster.Store that a Search reads.
type Store interface {
	object.Rows
	Background() (yield func())
}

// Search reads the key rows of the partitions of which the node is the primary, and lists the keys whose purge was interrupted.
// It searches a partition after the node's start, when the node has become its primary, and when the list has skipped one of its keys.
type Search struct {
	view  *view.View
	store Store
	log   *slog.Logger
	list  *List
	yield func()
	due   []time.Time // by partition
}

// NewSearch returns a search for which all partitions are due.
func NewSearch(v *view.View, store Store, log *slog.Logger, list *List) *Search {
	return &Search{view: v, store: store, log: log, list: list, yield: store.Background(), due: make([]time.Time, v.Ring().Partitions())}
}

// Run searches until ctx ends.
func (s *Search) Run(ctx context.Context) {
	tick := time.NewTicker(SearchTick)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		err := s.Pass(ctx, time.Now())
		if err != nil && ctx.Err() == nil {
			s.log.Error("the search for trimmed entries has failed, and will be repeated", "error", err)
		}
	}
}

// Pass searches the partitions that are due, and returns the last error.
func (s *Search) Pass(ctx context.Context, now time.Time) (failed error) {
	soon := now.Add(SearchDelay)
	for slot := range s.list.takeSkipped() {
		if due := &s.due[s.view.Ring().PartitionOf(ring.Slot(slot))]; due.After(soon) {
			*due = soon
		}
	}
	for i := range s.due {
		switch {
		case !s.view.IsPrimary(object.Slot(s.firstSlot(i))):
			s.due[i] = soon
		case !s.due[i].After(now):
			s.due[i] = now.Add(searchInterval)
			err := s.search(ctx, i)
			if err != nil {
				s.due[i], failed = soon, err
			}
		}
	}
	return failed
}

// search lists the keys of one partition. Its scans are short, because an open scan keeps replaced tables on the disk.
func (s *Search) search(ctx context.Context, partition int) (err error) {
	next, end := object.AppendSlotKey(nil, s.firstSlot(partition)), object.AppendSlotKey(nil, s.firstSlot(partition+1))
	for next != nil && err == nil && ctx.Err() == nil {
		s.yield()
		next, err = s.searchSome(next, end)
	}
	return err
}

// searchSome lists the first keys of [lo, hi), and returns where the rest begins; nil at the end.
func (s *Search) searchSome(lo, hi []byte) (next []byte, err error) {
	seen := 0
	err = keyspace.ScanKeyRows(s.store, lo, hi, func(_ object.RowKey, key, row []byte) (bool, error) {
		if seen == scanKeys {
			next = bytes.Clone(key)
			return false, nil
		}
		seen++
		of, err := rows.StoredLeftovers(s.store, key, row)
		if of != object.TypeNone {
			s.list.Add(Key{string(key), of})
		}
		return true, err
	})
	return next, err
}

func (s *Search) firstSlot(partition int) uint16 {
	return uint16(partition * s.view.Ring().SlotsPerPartition())
}
