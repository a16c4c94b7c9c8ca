package catalog

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/internal/stdx"
)

// MaxBytes limits the names and values of all records, tombstones included. Change refuses to grow a catalog beyond it. Records from
// other nodes are always accepted.
const MaxBytes = 64 << 20

// ErrFull is returned for a change that would exceed MaxBytes.
var ErrFull = errors.New("catalog: full")

// QuorumError reports that too few members took part in a change.
type QuorumError struct {
	Have, Need, Of int
	// Stored means that some members have the change. It will reach the others, unless all of these members are lost first or a
	// change that has not seen it replaces it. Otherwise nothing was changed.
	Stored bool
}

func (e *QuorumError) Error() string {
	return fmt.Sprintf("catalog: need %d of %d members, %d answered", e.Need, e.Of, e.Have)
}

// Options are the parameters of a catalog.
type Options struct {
	// Save replaces the stored catalog and returns once it is durable. Calls do not overlap. nil: the catalog is kept in memory only.
	Save func(stored []byte) error
	// SaveGranted saves the latest stamp for which this node has granted its lock, and returns once it is durable; nil: it is not saved.
	// Granted is the stamp that it got last.
	SaveGranted func(Stamp) error
	Granted     Stamp
	// Now is the wall clock; nil for time.Now.
	Now func() time.Time
}

// Catalog is one node's copy of the records. It is a standalone catalog until Replicate is called. Its methods may be called concurrently.
type Catalog struct {
	opt        Options
	current    atomic.Pointer[Snapshot]
	replicator atomic.Pointer[Replicator]
	lock       lock
	deletions  deletions

	changing stdx.LongMutex // held during a change, so that this node has one turn at a time

	storing  sync.Mutex // held from reading current until its successor is saved and applied
	watchers []func(*Snapshot)
}

// New returns an empty catalog.
func New(o Options) *Catalog {
	if o.Now == nil {
		o.Now = time.Now
	}
	c := &Catalog{
		opt:       o,
		lock:      lock{save: o.SaveGranted, last: ticket{stamp: o.Granted}},
		deletions: deletions{markers: map[Kind]marker{}},
	}
	c.current.Store(newSnapshot(nil))
	return c
}

// Load reads the bytes that Options.Save got last, if any. REQUIRES: it is called before all other methods.
func (c *Catalog) Load(stored []byte) error {
	if len(stored) == 0 {
		return nil
	}
	if stored[0] != storedFormat {
		return fmt.Errorf("%w: unknown format %d", ErrMalformed, stored[0])
	}
	d := newDecoder(stored[1:])
	all := d.records()
	if err := d.End(); err != nil {
		return err
	}
	c.current.Store(newSnapshot(all))
	return nil
}

// MergeStored returns the stored form of a catalog with the records of two stored catalogs. Either may be empty.
func MergeStored(a, b []byte) ([]byte, error) {
	merged := a
	into, from := New(Options{Save: func(stored []byte) error { merged = stored; return nil }}), New(Options{})
	if err := errors.Join(into.Load(a), from.Load(b)); err != nil {
		return nil, err
	}
	err := into.store(from.Snapshot().records)
	return merged, err
}

// Snapshot returns this node's records. It never waits.
func (c *Catalog) Snapshot() *Snapshot { return c.current.Load() }

// Watch calls apply with the present records, and later with each new snapshot before any other node can learn that this node has it.
// Calls do not overlap. apply must not change the catalog or wait for other nodes.
func (c *Catalog) Watch(apply func(*Snapshot)) {
	c.storing.Lock()
	defer c.storing.Unlock()
	c.watchers = append(c.watchers, apply)
	apply(c.Snapshot())
}

// Informed reports whether this node has had all acknowledged changes at some time since its start.
func (c *Catalog) Informed() bool {
	r := c.replicator.Load()
	return r == nil || r.informed.Load()
}

// Refresh gets in sync with all reachable members. If they are a majority, the next Snapshot has every change that was acknowledged before.
func (c *Catalog) Refresh() {
	if r := c.replicator.Load(); r != nil {
		_ = r.round() // a reader uses this node's records if there is no majority
	}
}

// Import replaces all records of a kind with those of a source outside the catalog, as of the source's stamp. It does nothing if this
// node knows a change that is as late. Nodes that import the same source get the same records.
func (c *Catalog) Import(kind Kind, at Stamp, values map[string]string) error {
	if at <= c.Snapshot().Latest(kind) {
		return nil
	}
	return c.store(Edit{Clear: true, Put: values}.records(kind, at))
}

// Offer stores a record without a majority. It has the earliest stamp, so every change of its name wins, also an earlier change.
func (c *Catalog) Offer(kind Kind, name, value string) error {
	return c.store(Edit{Put: map[string]string{name: value}}.records(kind, 1))
}

// Drop forgets all records of some kinds, without tombstones. REQUIRES: no other member has got these records.
func (c *Catalog) Drop(kinds ...Kind) error {
	return c.replace(func(before *Snapshot) *Snapshot {
		return newSnapshot(slices.DeleteFunc(slices.Clone(before.records), func(r record) bool { return slices.Contains(kinds, r.kind) }))
	})
}

// store merges records into the catalog, and returns once they are durable.
func (c *Catalog) store(records []record) error {
	if len(records) == 0 {
		return nil
	}
	return c.replace(func(before *Snapshot) *Snapshot { return before.merge(records) })
}

// replace saves, applies and shows the successor of the present snapshot.
func (c *Catalog) replace(successor func(*Snapshot) *Snapshot) error {
	c.storing.Lock()
	defer c.storing.Unlock()
	before := c.Snapshot()
	next := successor(before)
	if next.digest == before.digest {
		return nil
	}
	if c.opt.Save != nil {
		if err := c.opt.Save(next.Stored()); err != nil {
			return fmt.Errorf("catalog: save: %w", err)
		}
	}
	for _, apply := range c.watchers {
		apply(next)
	}
	c.current.Store(next)
	return nil
}
