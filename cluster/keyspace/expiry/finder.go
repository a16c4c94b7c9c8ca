package expiry

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// A search for the next entry has to pass all deleted entries before it. So it looks only leastAhead ms ahead, and further each time
	// that it finds nothing.
	leastAhead = 1000
	mostAhead  = 3600_000
	// An entry that stays is read again after a part of its age. Each such read passes the deleted entries behind it.
	retryShare = 8
	// MaxRetry is the longest time until such an entry is read again, in ms.
	MaxRetry = 30_000
	// replicaPasses: other replicas than the primary read their index in one of so many passes. Usually the tombstones have arrived by then.
	replicaPasses = 10
	// warmAtOnce is how many expired rows are read from the disk or the tier at the same time.
	warmAtOnce = 32
)

// Finder reads the rows that have expired from the indexes of all partitions.
type Finder struct {
	o       *Options
	indexes []dueIndex // by partition

	// With these two fields, a pass without work looks at no index.
	earliest atomic.Int64 // no index has an earlier entry or retry
	counted  atomic.Bool  // an index has counted entries since the last measure

	// Used by Find and measure only:
	turn   int // the partition that is read next
	passes int
	last   int64 // the time of the last pass
	own    int   // entries that the last pass has read as their primary
	stale  int   // entries that the last pass has deleted
}

// dueIndex is the Finder's position in the index of one partition.
type dueIndex struct {
	earliest       atomic.Int64 // no entry is earlier, except from retry on
	added, deleted atomic.Int64 // entries, since the last measure

	// Used by Find only:
	resume         inventory.Entry // so that entries which stay do not hide later entries
	latest         inventory.Entry // the last entry in the index that was due
	ahead          int64
	retry, retryAt int64 // the entries from retry on are read again at retryAt; 0: none
}

func (x *dueIndex) count(added, deleted int64) {
	if added != 0 {
		x.added.Add(added)
	}
	if deleted != 0 {
		x.deleted.Add(deleted)
	}
}

// retryLater has the entries from a time on read again.
func (x *dueIndex) retryLater(from, now int64) {
	if x.retryAt == 0 {
		x.retry, x.retryAt = from, now+min((now-from)/retryShare, MaxRetry)
	}
	x.retry = min(x.retry, from)
}

func newFinder(o *Options) *Finder {
	f := &Finder{o: o, indexes: make([]dueIndex, o.View.Ring().Partitions())}
	for i := range f.indexes {
		f.indexes[i].earliest.Store(inventory.Never)
		f.indexes[i].ahead = 64 * leastAhead
	}
	return f
}

// Lower records that a partition's index has an entry at a time. REQUIRES: the entry is visible already.
func (f *Finder) Lower(partition int, at int64) {
	lowerBound(&f.indexes[partition].earliest, at)
	lowerBound(&f.earliest, at)
}

func lowerBound(bound *atomic.Int64, at int64) {
	for {
		old := bound.Load()
		if old <= at || bound.CompareAndSwap(old, at) {
			return
		}
	}
}

// Count records entries that have entered and left a partition's index.
func (f *Finder) Count(partition int, added, deleted int64) {
	f.indexes[partition].count(added, deleted)
	if added+deleted > 0 && !f.counted.Load() {
		f.counted.Store(true)
	}
}

// measure returns the finder's part of the result of the last pass.
func (f *Finder) measure() passResult {
	pass := passResult{Due: f.own, Removed: f.stale}
	counted := f.counted.Swap(false)
	if !counted && f.earliest.Load() >= f.last {
		return pass
	}
	for i := range f.indexes {
		x := &f.indexes[i]
		added, deleted, earliest := x.added.Load(), x.deleted.Load(), x.earliest.Load()
		x.count(-added, -deleted)
		late := earliest != 0 && earliest < f.last // 0: the index was never read
		if added+deleted == 0 && !late || !isOpen(f.o.Partition(i)) || !f.o.View.IsPrimary(f.o.View.FirstSlot(i)) {
			continue
		}
		pass.Added += added
		pass.Deleted += deleted
		if late {
			pass.Lag = max(pass.Lag, time.Duration(f.last-earliest)*time.Millisecond)
		}
	}
	return pass
}

// Find returns the keys of up to limit rows whose entries are due, in ascending order. more says that it has reached the limit. A partition that
// cannot be read does not stop the others.
func (f *Finder) Find(now int64, limit int) (rows [][]byte, more bool, failed error) {
	if now < f.last {
		f.rewind()
	}
	f.last, f.own, f.stale = now, 0, 0
	f.passes++
	if f.earliest.Load() > now {
		return nil, false, nil
	}
	defer f.raise()
	var entries []dueEntry
	for left := len(f.indexes); left > 0 && limit > 0; left-- {
		i, x := f.turn, &f.indexes[f.turn]
		f.turn = (i + 1) % len(f.indexes)
		if x.retryAt != 0 && x.retryAt <= now && x.resume.Row == nil {
			f.Lower(i, x.retry)
			x.retryAt = 0
		}
		if x.earliest.Load() >= now || !isOpen(f.o.Partition(i)) {
			continue
		}
		primary := f.o.View.IsPrimary(f.o.View.FirstSlot(i))
		if !primary && (f.passes+i)%replicaPasses != 0 {
			continue
		}
		due, unread := f.read(i, now, limit)
		limit -= len(due)
		if primary {
			f.own += len(due)
		}
		for _, e := range due {
			first := x.latest.Before(e)
			if first {
				x.latest = e
			}
			entries = append(entries, dueEntry{e, i, first && object.KeyRowLen(e.Row) == 0 && !f.o.Warmer.Tiered()})
		}
		failed = cmp.Or(failed, unread)
	}
	rows, unread := f.confirmAll(entries)
	slices.SortFunc(rows, bytes.Compare)
	return slices.CompactFunc(rows, bytes.Equal), limit == 0, cmp.Or(failed, unread)
}

// raise computes f.earliest from all indexes.
func (f *Finder) raise() {
	f.earliest.Store(inventory.Never) // concurrent writes lower it again
	for i := range f.indexes {
		x := &f.indexes[i]
		lowerBound(&f.earliest, min(x.earliest.Load(), cmp.Or(x.retryAt, inventory.Never)))
	}
}

// rewind forgets the progress of earlier passes, after the time was set back.
func (f *Finder) rewind() {
	for i := range f.indexes {
		x := &f.indexes[i]
		if x.retryAt != 0 {
			f.Lower(i, x.retry)
		}
		x.resume, x.latest, x.retryAt = inventory.Entry{}, inventory.Entry{}, 0
	}
}

// read returns the next due entries of a partition, and raises its bound.
func (f *Finder) read(partition int, now int64, limit int) (due []inventory.Entry, err error) {
	x := &f.indexes[partition]
	old := x.earliest.Swap(inventory.Never) // concurrent writes lower it again
	from, until := x.resume, inventory.Entry{At: now + x.ahead}
	bound := until.At
	if from.Row == nil {
		from.At = old
	} else {
		x.retryLater(old, now)
	}
	x.resume, x.ahead = inventory.Entry{}, min(4*x.ahead, mostAhead)
	err = inventory.Entries(f.o.Store, f.o.View.FirstSlot(partition), from, until, func(e inventory.Entry) bool {
		x.ahead, e.Row = leastAhead, bytes.Clone(e.Row)
		if e.At < now && len(due) < limit {
			due = append(due, e)
			return true
		}
		bound = e.At
		if e.At < now {
			x.resume = e
		}
		return false
	})
	if len(due) > 0 {
		x.retryLater(due[0].At, now)
	}
	if err != nil {
		bound = old
	}
	f.Lower(partition, bound)
	return due, err
}

type dueEntry struct {
	inventory.Entry
	partition int
	// trusted saves a read of the key's value, since its removal checks the row anyway. An entry that stays is not trusted again.
	trusted bool
}

// confirmAll returns the rows that match their entries, or whose entries are trusted. An unreachable row keeps its entry, and is no reason to
// slow down for the other rows.
func (f *Finder) confirmAll(entries []dueEntry) (rows [][]byte, failed error) {
	for some := range slices.Chunk(entries, warmAtOnce) {
		some, rows = f.confirmByHeads(some, rows)
		f.warm(some)
		for _, e := range some {
			if e.trusted {
				rows = append(rows, e.Row)
				continue
			}
			holds, err := f.confirm(e.partition, e.Entry)
			if holds {
				rows = append(rows, e.Row)
			} else if !errors.Is(err, object.ErrUnreachable) {
				failed = cmp.Or(failed, err)
			}
		}
	}
	return rows, failed
}

// confirmByHeads appends the rows whose heads match their entries, and returns the other entries. dropCovered needs the whole row of a flushed key.
func (f *Finder) confirmByHeads(entries []dueEntry, rows [][]byte) ([]dueEntry, [][]byte) {
	left := entries[:0]
	for _, e := range entries {
		if expiry := f.o.Warmer.HeadExpiry(e.Row); expiry.At == e.At && !f.flushed(e, expiry.Stamp) {
			rows = append(rows, e.Row)
		} else {
			left = append(left, e)
		}
	}
	return left, rows
}

// flushed reports whether the tombstone of the entry's database covers a stamp.
func (f *Finder) flushed(e dueEntry, stamp object.Stamp) bool {
	_, db, _ := object.ParseScanKey(e.Row)
	return !tombstoneOf(f.o.Partition(e.partition), db).Before(stamp)
}

func (f *Finder) warm(entries []dueEntry) {
	if !f.o.Warmer.Cold() {
		return
	}
	rows := f.o.Warmer.Rows()
	for _, e := range entries {
		rows.AddKey(e.Row)
	}
	f.o.Warmer.Wait(rows)
}

// confirm reports whether an entry matches its row, and deletes it otherwise.
func (f *Finder) confirm(partition int, e inventory.Entry) (bool, error) {
	mu := f.o.Partition(partition).Mutex()
	mu.Lock()
	defer mu.Unlock()
	stale, err := e.Stale(f.o.Left)
	if stale {
		_, err = f.o.Store.ApplyFreeing([]object.Write{{Key: e.AppendKey(nil, f.o.View.FirstSlot(partition))}})
	}
	if stale && err == nil {
		f.stale++
		f.Count(partition, 0, 1)
	}
	return !stale && err == nil, err
}

// drops returns the candidates whose removal on a standalone node scans their elements.
func (f *Finder) drops(candidates [][]byte, now object.HLC) [][]byte {
	keys := slices.DeleteFunc(slices.Clone(candidates), func(key []byte) bool {
		return object.KeyRowLen(key) != 0 || f.o.Warmer.HeadExpiry(key).At != 0 // a field, or a packed key whose row must not be downloaded
	})
	f.o.Warmer.WaitForKeys(keys)
	return slices.DeleteFunc(keys, func(key []byte) bool { return !f.scansElements(key, now) })
}

// scansElements leaves errors to the removal.
func (f *Finder) scansElements(key []byte, now object.HLC) bool {
	at, err := object.ParseRowKey(key)
	if err != nil {
		return false
	}
	p := f.o.partitionOf(at.Slot)
	p.Mutex().Lock()
	defer p.Mutex().Unlock()
	k, found, _ := p.KeyLocked(key, at.Ref.DB)
	k.Look(now)
	k.Row.Tombstone = k.Clear // as the removal will set it
	return found && k.ExpiryPassed() && !k.ShowsElements() && rows.DropScans(&k)
}
