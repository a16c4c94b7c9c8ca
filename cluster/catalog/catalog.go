package catalog

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// MaxBytes limits the names and values of all records, tombstones included. Change refuses to grow a catalog beyond it. Records from
// other nodes are always accepted.
const MaxBytes = 64 << 20

// ErrFull is returned for a change that would exceed MaxBytes.
var ErrFull = errors.New("catalog: full")

// QuorumError reports that too few members took part in a change.
type QuorumError struct {
	Have, Need, Of int
	// Stored means that some members have the change. It will reach the others, unless all of these members are lost first. Otherwise
	// nothing was changed.
	Stored bool
}

func (e *QuorumError) Error() string {
	return fmt.Sprintf("catalog: need %d of %d members, %d answered", e.Need, e.Of, e.Have)
}

// Options are the parameters of a catalog.
type Options struct {
	// Save replaces the stored catalog and returns once it is durable. Calls do not overlap. nil: the catalog is kept in memory only.
	Save func(stored []byte) error
	// Now is the wall clock; nil for time.Now.
	Now func() time.Time
}

// Catalog is one node's copy of the records. It is a standalone catalog until Replicate is called. Its methods may be called concurrently.
type Catalog struct {
	opt        Options
	current    atomic.Pointer[Snapshot]
	replicator atomic.Pointer[Replicator]

	changing sync.Mutex // held from planning a change until it is stored, so that each change at this node sees the one before it
	storing  sync.Mutex // held from reading current until its successor is saved
}

// New returns an empty catalog.
func New(o Options) *Catalog {
	if o.Now == nil {
		o.Now = time.Now
	}
	c := &Catalog{opt: o}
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

// Snapshot returns this node's records. It never waits.
func (c *Catalog) Snapshot() *Snapshot { return c.current.Load() }

// Refresh gets in sync with all reachable members. If they are a majority, the next Snapshot has every change that was acknowledged before.
func (c *Catalog) Refresh() { _ = c.sync() } // a reader uses this node's records if there is no majority

// sync is Refresh, and reports a missing majority.
func (c *Catalog) sync() *QuorumError {
	if r := c.replicator.Load(); r != nil {
		return r.round()
	}
	return nil
}

// Change reads the latest records of the cluster, applies the edit that plan returns, and sends it to all reachable members. An error of
// plan is returned unchanged. The other errors are *QuorumError, ErrFull and those of Options.Save.
func (c *Catalog) Change(kind Kind, plan func(*Snapshot) (Edit, error)) error {
	if short := c.sync(); short != nil {
		return short
	}
	if err := c.apply(kind, plan); err != nil {
		return err
	}
	if short := c.sync(); short != nil {
		short.Stored = true
		return short
	}
	return nil
}

func (c *Catalog) apply(kind Kind, plan func(*Snapshot) (Edit, error)) error {
	c.changing.Lock()
	defer c.changing.Unlock()
	seen := c.Snapshot()
	edit, err := plan(seen)
	if err != nil {
		return err
	}
	records := edit.records(kind, max(seen.Latest(kind)+1, Stamp(c.opt.Now().UnixNano())))
	if size := seen.merge(records).size(); size > MaxBytes && size > seen.size() {
		return ErrFull
	}
	return c.store(records)
}

// Import replaces all records of a kind with those of a source outside the catalog, as of the source's stamp. It does nothing if this
// node knows a change that is as late. Nodes that import the same source get the same records.
func (c *Catalog) Import(kind Kind, at Stamp, values map[string]string) error {
	if at <= c.Snapshot().Latest(kind) {
		return nil
	}
	return c.store(Edit{Clear: true, Put: values}.records(kind, at))
}

// store merges records into the catalog, and returns once they are durable.
func (c *Catalog) store(records []record) error {
	if len(records) == 0 {
		return nil
	}
	c.storing.Lock()
	defer c.storing.Unlock()
	before := c.Snapshot()
	next := before.merge(records)
	if next != before && c.opt.Save != nil {
		stored := append(make([]byte, 0, next.size()+8*len(next.records)+16), storedFormat)
		if err := c.opt.Save(appendRecords(stored, next.records)); err != nil {
			return fmt.Errorf("catalog: save: %w", err)
		}
	}
	c.current.Store(next)
	return nil
}
