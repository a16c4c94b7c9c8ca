package leftover

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/internal/inventory"
	"github.com/rondokv/rondo/cluster/internal/view"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// SearchTick is the time between two passes.
	SearchTick = 2 * time.Second
	// SearchDelay is how long a new primary waits with its search, so that the restart of another node causes none.
	SearchDelay = time.Minute
	// searchInterval is how often each replica searches a partition, which also deletes the entries of keys without leftovers.
	searchInterval = 10 * time.Minute
	// scanKeys is how many keys one scan reads.
	scanKeys = 512
)

// Store is the part of cluster.Store that a Search uses.
type Store interface {
	object.Rows
	ApplyFreeing(ws []object.Write) (object.Commit, error)
	Background() (yield func())
}

// Options are the parameters of a Search.
type Options struct {
	View   *view.View
	Store  Store
	Logger *slog.Logger
	List   *List
	// Mutex returns the mutex that excludes writes to a partition.
	Mutex func(partition int) *sync.Mutex
}

// Search reads the keys for which package inventory has an entry, and lists the keys whose purge was interrupted.
// A primary searches a partition after its start, when it has become the primary, and when the list has skipped one of its keys.
type Search struct {
	Options
	yield func()
	due   []time.Time // by partition, if the node is its primary
	swept time.Time   // when all partitions were searched
}

// NewSearch returns a search for which all partitions are due.
func NewSearch(o Options) *Search {
	return &Search{Options: o, yield: o.Store.Background(), due: make([]time.Time, o.View.Ring().Partitions()), swept: time.Now()}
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
			s.Logger.Error("the search for trimmed entries has failed, and will be repeated", "error", err)
		}
	}
}

// Pass searches the partitions that are due, and returns the last error.
func (s *Search) Pass(ctx context.Context, now time.Time) (failed error) {
	soon := now.Add(SearchDelay)
	for slot := range s.List.takeSkipped() {
		if due := &s.due[s.View.Ring().PartitionOf(ring.Slot(slot))]; due.After(soon) {
			*due = soon
		}
	}
	all := now.Sub(s.swept) >= searchInterval
	if all {
		s.swept = now
	}
	for i := range s.due {
		primary := s.View.IsPrimary(s.firstSlot(i))
		if all || primary && !s.due[i].After(now) {
			s.due[i] = now.Add(searchInterval)
			err := s.search(ctx, i)
			if err != nil {
				s.due[i], failed = soon, err
			}
		}
		if !primary {
			s.due[i] = soon
		}
	}
	return failed
}

// search lists the keys of one partition. Its scans are short, because an open scan keeps replaced tables on the disk.
func (s *Search) search(ctx context.Context, partition int) (failed error) {
	prefix := inventory.AppendLeftoversKey(nil, s.firstSlot(partition), nil)
	next, end := prefix, append(bytes.Clone(prefix), 0xff)
	for ctx.Err() == nil {
		var entries [][]byte
		err := s.Store.Scan(next, end, func(key, _ []byte) bool {
			entries = append(entries, bytes.Clone(key))
			return len(entries) < scanKeys
		})
		for _, entry := range entries {
			s.yield()
			failed = cmp.Or(failed, s.visit(partition, entry, entry[len(prefix):]))
		}
		if err != nil || len(entries) < scanKeys {
			return cmp.Or(failed, err)
		}
		next = append(entries[scanKeys-1], 0)
	}
	return failed
}

// visit lists a key, or deletes its entry. It reads the elements without the mutex, and keeps the entry of a key that is written meanwhile.
func (s *Search) visit(partition int, entry, key []byte) error {
	mu := s.Mutex(partition)
	mu.Lock()
	row, err := s.Store.Get(nil, key)
	mu.Unlock()
	of := object.TypeNone
	if row != nil && err == nil {
		of, err = rows.StoredLeftovers(s.Store, key, row)
	}
	if err != nil {
		return err
	}
	if of != object.TypeNone {
		s.List.Add(Key{string(key), of})
		return nil
	}
	mu.Lock()
	defer mu.Unlock()
	now, err := s.Store.Get(nil, key)
	if err == nil && bytes.Equal(now, row) {
		_, err = s.Store.ApplyFreeing([]object.Write{{Key: entry}})
	}
	return err
}

func (s *Search) firstSlot(partition int) object.Slot {
	return object.Slot(partition * s.View.Ring().SlotsPerPartition())
}
