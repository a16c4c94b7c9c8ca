package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
)

var (
	errTableRow   = errors.New("engine: a table takes only rows of keys and elements")
	errTableRange = errors.New("engine: the range of a table is in use")
)

// admittedBytes is how much of a table one check of the free disk space covers.
const admittedBytes = 256 << 10

// Ingester makes the tables that a store ingests. A store needs only one. See "Ingested tables" in docs/design/storage.md.
type Ingester struct {
	store    *Store
	files    atomic.Uint64
	flushing sync.Mutex
}

// NewIngester returns the Ingester of a store.
func NewIngester(s *Store) *Ingester { return &Ingester{store: s} }

// NewTable begins a table. It must be closed before the store.
func (in *Ingester) NewTable() (object.Table, error) {
	s := in.store
	if err := s.refuse(); err != nil {
		return nil, err
	}
	// Pebble removes files with such names when it opens, and uses only small numbers itself.
	name := s.opts.FS.PathJoin(s.rowsPath(), fmt.Sprintf("temporary.%d.dbtmp", 1<<40+in.files.Add(1)))
	f, err := s.opts.FS.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, fmt.Errorf("engine: create a table: %w", err)
	}
	o := s.pebbleOptions()
	o.EnsureDefaults()
	file := objstorageprovider.NewFileWritable(vfs.NewSyncingFile(f, vfs.SyncingFileOptions{BytesPerSync: o.BytesPerSync}))
	return &newTable{in: in, name: name, writer: sstable.NewWriter(file, o.MakeWriterOptions(len(o.Levels)-1, s.db.TableFormat()))}, nil
}

// flush returns when neither the write buffer nor a log that a start would replay has a write to the slots of a span. Such a write, even a
// removal, would hide ingested rows. One flush serves all slots.
func (in *Ingester) flush(span object.Span) error {
	in.flushing.Lock()
	defer in.flushing.Unlock()
	s, w := in.store, in.store.buffer
	if !w.Wrote(span) {
		return nil
	}
	w.SetWritten(false)
	err := s.buffer.LogPending()
	for log := s.fs.CurrentLog(); err == nil && s.id.get().First <= log; { // writes during the first flush still need that log
		err = s.flush(layout.AllStripes)
	}
	poke(s.released)
	s.copying.Lock() // a copy of the store that began earlier takes the old logs along
	defer s.copying.Unlock()
	if err != nil {
		w.SetWritten(true)
	}
	return err
}

// newTable implements object.Table.
type newTable struct {
	in          *Ingester
	name        string
	writer      *sstable.Writer // nil once it is closed
	first, last []byte
	heads       []object.Write
	admitted    int // bytes that may be added before the free disk space is checked again
}

func (t *newTable) span() object.Span {
	return object.Span{Lo: t.first, Hi: append(bytes.Clone(t.last), 0)}
}

func (t *newTable) Add(key, row []byte) (err error) {
	if !layout.IsKeyOrElement(key) {
		return errTableRow
	}
	size := len(key) + len(row)
	if size > t.admitted {
		t.admitted = max(size, admittedBytes)
		err = t.in.store.admit(t.admitted, false)
	}
	t.admitted -= size
	if head, ok := t.in.store.heads.derive(nil, key, row); ok {
		t.heads = append(t.heads, head)
	}
	if err == nil && len(row) > longRow {
		row, err = t.storeLong(key, row)
	}
	if err != nil {
		return err
	}
	if t.first == nil {
		t.first = bytes.Clone(key)
	}
	t.last = append(t.last[:0], key...)
	return t.writer.Set(key, row)
}

// storeLong stores the pieces of a long row, and returns its stub. The pieces belong to the key at once, so no crash leaves a stub without them.
func (t *newTable) storeLong(key, row []byte) ([]byte, error) {
	s := t.in.store
	if err := s.buffer.LogPending(); err != nil {
		return nil, err
	}
	if err := s.damage.EachStored(layout.LongKey(key), append(layout.LongKey(key), 0), func(_, _ []byte) error { return errTableRange }); err != nil {
		return nil, err
	}
	p, err := s.writePieces(key, row, nil)
	if err != nil {
		return nil, err
	}
	s.long.add(key, 1)
	stored, b := p.Append(nil), s.db.NewBatch()
	return stored, errors.Join(b.Delete(layout.PendingKey(p.Number), nil), b.Set(layout.LongKey(key), stored, nil), s.buffer.ApplyBatch(b), b.Close())
}

func (t *newTable) Finish() error {
	s, span := t.in.store, t.span()
	err := t.writer.Close()
	t.writer = nil
	if err != nil || t.first == nil {
		return err
	}
	if err := t.in.flush(span); err != nil {
		return err
	}
	if s.cache != nil {
		s.cache.DropRange(span.Lo, span.Hi) // it remembers deleted rows as absent
	}
	err = s.damage.EachStored(span.Lo, span.Hi, func(key, _ []byte) error {
		if layout.IsKeyOrElement(key) {
			return errTableRange
		}
		return nil
	})
	if err != nil {
		return err
	}
	s.unmarked.Store(true)
	return s.Sync()
}

func (t *newTable) Ingest() error {
	s, span := t.in.store, t.span()
	if err := errors.Join(s.refuse(), s.fs.CanCreate()); err != nil || t.first == nil {
		return err
	}
	if s.buffer.Wrote(span) {
		return errTableRange
	}
	err := s.latch.Guard("ingest", func() error { return s.db.Ingest(context.Background(), []string{t.name}) })
	s.points.Refresh()
	poke(s.points.changed)
	if err != nil {
		return fmt.Errorf("engine: ingest a table: %w", err)
	}
	const headsAtOnce = 1024
	for some := range slices.Chunk(t.heads, headsAtOnce) {
		_, _ = s.Apply(some) // the rows are stored, and a missing head only costs a read
	}
	return nil
}

func (t *newTable) Close() {
	if t.writer != nil {
		_ = t.writer.Close() // the file is removed
		t.writer = nil
	}
	_ = t.in.store.opts.FS.Remove(t.name) // Pebble has taken it, or the next start removes it
}
