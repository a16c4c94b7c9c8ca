package engine

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/internal/damage"
	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/internal/writebuffer"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/object"
)

// CopyReader reads the data rows, hints and saved state of a copy (see Store.Copy). Unlike a Store it opens only the tables that a call
// needs, so the file system may fetch them on demand. One goroutine uses it.
type CopyReader struct {
	db   *pebble.DB
	view *pebble.Batch // the rows of the write buffer, on top of db
}

// OpenCopy opens the copy in RowsPath(dir). Like Open, it cuts an incomplete record off the last log.
func OpenCopy(fs vfs.FS, dir string) (*CopyReader, error) {
	in := damage.Inspector{FS: fs, Dir: dir, Rows: RowsPath(dir), PebbleOptions: copyOptions, Recovery: new(Recovery)}
	logs, err := layout.ListLogs(fs, in.Rows)
	if err != nil {
		return nil, err
	}
	if len(logs) > 0 {
		in.Last.First = logs[0].Num
	}
	if err := in.Run(); err != nil {
		return nil, err
	}
	db, err := pebble.Open(in.Rows, in.ReadOnly(fs))
	if err != nil {
		return nil, damage.OpenError(in.Rows, err)
	}
	r := &CopyReader{db: db, view: db.NewIndexedBatch()}
	if err := writebuffer.ReplayInto(r.view, db, fs, logs); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

func copyOptions() *pebble.Options {
	return &pebble.Options{
		DisableConsistencyCheck: true, DisableTableStats: true, MaxOpenFiles: 128,
		Logger:        pebbleLog{latch: logfs.NewLatch(func(error) {}), log: func(string) {}},
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}, // the read returns the error
	}
}

// Close frees the reader's memory and files.
func (r *CopyReader) Close() error { return errors.Join(r.view.Close(), r.db.Close()) }

// Each calls fn for the rows of the spans. key and row are valid only during fn. Rows come in the order of their keys, except that long
// rows come last, in the order of their pieces. So no table is needed twice. A string row always follows its key row.
func (r *CopyReader) Each(spans []object.Span, fn func(key, row []byte) error) error {
	order := copyOrder{db: r.db, fn: fn}
	for _, span := range spans {
		if err := r.walk(span, order.add); err != nil {
			return err
		}
	}
	return order.finish()
}

// LoadState is like Store.LoadState.
func (r *CopyReader) LoadState(name string) (value []byte, err error) {
	err = r.eachState(object.Span{Lo: savedKey(name), Hi: append(savedKey(name), 0)}, func(_, v []byte) { value = v })
	return value, err
}

// Lost is like Store.Lost. Each returns the remaining rows of these spans without an error.
func (r *CopyReader) Lost() (spans []object.Span, err error) {
	err = r.eachState(damage.LostNotes(), func(key, hi []byte) {
		spans = append(spans, object.Span{Lo: key[len(damage.LostNotes().Lo):], Hi: hi})
	})
	return spans, err
}

func (r *CopyReader) eachState(span object.Span, fn func(key, value []byte)) error {
	return r.walk(span, func(key, row []byte) error {
		value, ok := layout.CutCRC(row)
		if !ok {
			return fmt.Errorf("engine: state %q: %w", key, object.ErrCorrupt)
		}
		fn(bytes.Clone(key), bytes.Clone(value))
		return nil
	})
}

func (r *CopyReader) walk(span object.Span, fn func(key, v []byte) error) error {
	it, err := r.view.NewIter(&pebble.IterOptions{LowerBound: span.Lo, UpperBound: span.Hi})
	if err != nil {
		return err
	}
	return layout.Walk(it, fn)
}
