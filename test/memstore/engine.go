package memstore

import (
	"context"
	"slices"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// Rows is the part of a cluster.Store that an Engine works with.
type Rows interface {
	Scan(lo, hi []byte, fn func(key, row []byte) bool) error
	Apply(ws []object.Write) (object.Commit, error)
	Sync() error
	ScrubSuspects(ctx context.Context, found func(object.Span)) error
}

// Engine is the cluster.Engine of a store that has all rows in memory, and no long rows. It reads and writes through Rows, so it meets the
// faults that a test has put there.
type Engine struct{ Rows Rows }

// Misses returns 0.
func (Engine) Misses() int64 { return 0 }

// Fetch returns false.
func (Engine) Fetch([]byte) (pending bool) { return false }

// Warm returns false.
func (Engine) Warm([]byte) (waited bool) { return false }

// WatchScan runs the scan.
func (Engine) WatchScan(scan func()) { scan() }

// WaitsForTier returns false.
func (Engine) WaitsForTier() bool { return false }

// UseHeads does nothing. A row in memory is always read whole.
func (Engine) UseHeads(func(at int64) bool) {}

// PackedHead returns no head.
func (Engine) PackedHead([]byte) (head object.KeyRow, packBytes int) { return head, 0 }

// StringHead returns no head.
func (Engine) StringHead(_, _ []byte) []byte { return nil }

// LongRowVersion returns false.
func (Engine) LongRowVersion([]byte) (version [16]byte, long bool) { return version, false }

// Skim is Rows.Scan with the size of each row.
func (e Engine) Skim(lo, hi []byte, fn func(key, row []byte, size int) bool) error {
	return e.Rows.Scan(lo, hi, func(key, row []byte) bool { return fn(key, row, len(row)) })
}

// ReadRange calls read with Rows.
func (e Engine) ReadRange(_, _ []byte, read func(object.Scanner) error) error { return read(e.Rows) }

// Writable returns nil.
func (Engine) Writable() error { return nil }

// WriteStall returns 0.
func (Engine) WriteStall() time.Duration { return 0 }

// ScrubFrom treats all rows as suspects, whatever the position.
func (e Engine) ScrubFrom(ctx context.Context, _ int64, _ uint64, progress func(done, all int64, position uint64), found func(object.Span)) error {
	defer progress(1, 1, 0)
	return e.Rows.ScrubSuspects(ctx, found)
}

// LoadRecord returns no record.
func (Engine) LoadRecord() ([]byte, error) { return nil, nil }

// SaveRecord discards the record.
func (Engine) SaveRecord([]byte) error { return nil }

// NewTable begins a table that is ingested as one batch.
func (e Engine) NewTable() (object.Table, error) { return &batchTable{to: e.Rows}, nil }

type batchTable struct {
	tableRows
	to Rows
}

func (t *batchTable) Finish() error { return t.to.Sync() }

func (t *batchTable) Ingest() error {
	if _, err := t.to.Apply(t.rows); err != nil {
		return err
	}
	return t.to.Sync()
}

// Unbundled returns a batch with the writes of each bundle in place of the bundle. It does not change ws.
func Unbundled(ws []object.Write) []object.Write {
	if !slices.ContainsFunc(ws, object.IsBundle) {
		return ws
	}
	var all []object.Write
	for _, w := range ws {
		if !object.IsBundle(w) {
			all = append(all, w)
			continue
		}
		inside, err := new(object.Unbundler).Writes(w.Row)
		if err != nil {
			panic(err)
		}
		all = append(all, inside...)
	}
	return all
}

// Tier is a cluster.Tier that reports no outage.
type Tier struct{}

// Outage returns nil.
func (Tier) Outage() error { return nil }

// Probe does nothing.
func (Tier) Probe() {}
