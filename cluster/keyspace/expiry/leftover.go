package expiry

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/datatype/object"
)

// Leftovers lists the keys with live rows that no longer show, such as the trimmed entries of a stream. Only a key's primary purges these rows.
//
// Writes add their keys to the list, which is in memory only. A LeftoverSearch finds the keys that are missing from it.
// The zero value is empty. Any goroutine may use it.
type Leftovers struct {
	mu      sync.Mutex // taken with the mutexes of partitions held
	queue   []Leftover
	queued  map[Leftover]bool
	skipped map[object.Slot]bool // slots with keys that the list has refused or dropped
}

// Leftover is a key on the list.
type Leftover struct {
	Row  string // the engine key of its key row
	Type object.Type
}

const (
	// maxLeftovers limits the list. Further keys are left to the search.
	maxLeftovers = 1 << 14
	// purgeSteps is how many operations one pass of the sweep runs.
	purgeSteps = 8
)

// Add puts a key at the end of the list, unless it is there.
func (l *Leftovers) Add(key Leftover) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.queued[key] {
		return
	}
	if len(l.queue) == maxLeftovers {
		l.skipLocked(key)
		return
	}
	if l.queued == nil {
		l.queued = make(map[Leftover]bool)
	}
	l.queue, l.queued[key] = append(l.queue, key), true
}

// skip leaves a key to the search.
func (l *Leftovers) skip(key Leftover) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.skipLocked(key)
}

func (l *Leftovers) skipLocked(key Leftover) {
	if l.skipped == nil {
		l.skipped = make(map[object.Slot]bool)
	}
	slot, _, _ := object.ParseScanKey([]byte(key.Row))
	l.skipped[slot] = true
}

// takeSkipped returns the slots of the keys that were skipped since the last call.
func (l *Leftovers) takeSkipped() (slots map[object.Slot]bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	slots, l.skipped = l.skipped, nil
	return slots
}

// Take removes the first key from the list; false if there is none.
func (l *Leftovers) Take() (key Leftover, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.queue) == 0 {
		return key, false
	}
	key = l.queue[0]
	l.queue = slices.Delete(l.queue, 0, 1)
	delete(l.queued, key)
	return key, true
}

// purge runs the steps of one pass, for the keys of which this node is the primary.
// It reports whether the next pass should come soon.
func (l *Leftovers) purge(ctx context.Context, o *Options) (hurry bool) {
	for steps := 0; steps < purgeSteps; {
		next, ok := l.Take()
		if !ok || ctx.Err() != nil {
			return false
		}
		key, err := object.ParseRowKey([]byte(next.Row))
		if err != nil || !o.View.IsPrimary(key.Slot) {
			l.skip(next)
			continue
		}
		op, w := rows.NewPurge(next.Type, key.Ref), o.NewWriter()
		w.Start(key.Slot, purgeOp{op}, quorum.Quorum)
		w.Finish(func(_ int, failed error) { err = failed })
		if err != nil { // the next pass tries again
			l.Add(next)
			return false
		}
		steps++
		if op.More() {
			l.Add(next)
		}
	}
	return true
}

const (
	// SearchTick is the time between two passes of a LeftoverSearch.
	SearchTick = 2 * time.Second
	// SearchDelay is how long a new primary waits with its search, so that the restart of another node causes none.
	SearchDelay = time.Minute
	// searchInterval is how often each replica searches a partition, which also deletes the entries of keys without leftovers.
	searchInterval = 10 * time.Minute
	// scanKeys is how many keys one scan reads.
	scanKeys = 512
)

// LeftoverSearch reads the keys for which package inventory has an entry, and lists the keys whose purge was interrupted.
// A primary searches a partition after its start, when it has become the primary, and when the list has skipped one of its keys.
type LeftoverSearch struct {
	*Options
	list  *Leftovers
	yield func()
	due   []time.Time // by partition, if the node is its primary
	swept time.Time   // when all partitions were searched
}

// NewLeftoverSearch returns a search for which all partitions are due.
func NewLeftoverSearch(o *Options, list *Leftovers) *LeftoverSearch {
	return &LeftoverSearch{Options: o, list: list, yield: o.Store.Background(), due: make([]time.Time, o.View.Ring().Partitions()), swept: time.Now()}
}

// Run searches until ctx ends.
func (s *LeftoverSearch) Run(ctx context.Context) {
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
func (s *LeftoverSearch) Pass(ctx context.Context, now time.Time) (failed error) {
	soon := now.Add(SearchDelay)
	for slot := range s.list.takeSkipped() {
		if due := &s.due[s.View.PartitionOf(slot)]; due.After(soon) {
			*due = soon
		}
	}
	all := now.Sub(s.swept) >= searchInterval
	if all {
		s.swept = now
	}
	for i := range s.due {
		primary := s.View.IsPrimary(s.View.FirstSlot(i))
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
func (s *LeftoverSearch) search(ctx context.Context, partition int) (failed error) {
	prefix := inventory.AppendLeftoversKey(nil, s.View.FirstSlot(partition), nil)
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
func (s *LeftoverSearch) visit(partition int, entry, key []byte) error {
	mu := s.Partition(partition).Mutex()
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
		s.list.Add(Leftover{string(key), of})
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

// purgeOp runs a purge on this node.
type purgeOp struct{ rows.Purge }

func (purgeOp) Needs() request.Needs     { return request.Needs{} }
func (purgeOp) Outcome() request.Outcome { return request.Outcome{} }
