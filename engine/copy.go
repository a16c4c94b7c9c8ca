package engine

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/damage"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/engine/writebuffer"
	"github.com/rondokv/rondo/internal/disk"
)

// BackupsDir is where a data directory keeps copies of itself. The store leaves it alone.
const BackupsDir = "backups"

// Copy makes dir, which must not exist, a consistent copy of all rows and saved state: whatever was applied before the call is in it, of
// later writes some may be. Tables are hard links where dir is on the store's file system, so it takes little time, and room only once the
// store has replaced a table that the copy keeps. Writes go on meanwhile. It returns a clock ceiling above every stamp of this node in the copy.
//
// The copy has no identity: Adopt makes it a store.
func (s *Store) Copy(dir string) (object.HLC, error) {
	return s.CopyNotifying(dir, func() error { return nil })
}

// CopyNotifying is like Copy, and calls fixed as soon as no later write can enter the copy. No file has been copied by then, so the time
// until that call does not depend on the size of the store. The copy waits for fixed, and fails with its error.
func (s *Store) CopyNotifying(dir string, fixed func() error) (object.HLC, error) {
	if err := s.refuse(); err != nil {
		return 0, err
	}
	s.bundled.unpacking.Lock()
	resumeSaves := s.buffer.PauseSaves()
	resume := sync.OnceFunc(func() {
		resumeSaves()
		s.bundled.unpacking.Unlock()
	})
	defer resume()
	defer s.fs.Kept().Pin()()
	s.copying.RLock()
	defer s.copying.RUnlock()
	since := s.id.get().First // before the checkpoint: its tables have all rows of earlier logs
	if err := s.buffer.LogPending(); err != nil {
		return 0, err
	}
	// fixed runs on this goroutine, because the goroutine of Guard outlives the call if the store fails.
	reached, verdict, done := make(chan struct{}), make(chan error, 1), make(chan error, 1)
	defer close(verdict)
	defer s.fs.WatchCheckpoint(dir, func() error { close(reached); return <-verdict })()
	go func() {
		done <- s.latch.Guard("copy", func() error { return s.db.Checkpoint(dir, pebble.WithFlushedWAL()) })
	}()
	var err error
	select {
	case err = <-done:
	case <-reached:
		resume()
		refusal := fixed()
		verdict <- refusal
		err = <-done
		if refusal != nil {
			return 0, refusal
		}
	}
	if err == nil {
		if err = copyKept(s.opts.FS, s.rowsPath(), dir, since); err != nil {
			err = errors.Join(err, s.opts.FS.RemoveAll(dir))
		}
	}
	if err != nil {
		return 0, fmt.Errorf("engine: copy to %s: %w", dir, err)
	}
	return s.id.get().Ceiling, nil // the ceiling was raised before any stamp below it was issued
}

// copyKept adds the logs from number since on that the checkpoint lacks: Pebble does not need them, but the write buffer does.
func copyKept(fs vfs.FS, rows, dir string, since uint64) error {
	copied, err := layout.ListLogs(fs, dir)
	if err != nil {
		return err
	}
	logs, err := layout.ListLogs(fs, rows)
	if err != nil {
		return err
	}
	for _, l := range logs {
		if l.Num >= since && len(copied) > 0 && l.Num < copied[0].Num {
			if err := vfs.Copy(fs, l.Name, fs.PathJoin(dir, fs.PathBase(l.Name))); err != nil {
				return err
			}
		}
	}
	return disk.SyncDirIn(fs.OpenDir, dir)
}

// Adoption says what becomes of a copy.
type Adoption struct {
	Node    object.NodeID // a new one: of two nodes of one id both would issue the same stamps
	Secret  object.Secret // of the store that was copied: the order of the rows depends on it
	Ceiling object.HLC    // as Copy returned it: the clock begins above all stamps of the rows
	// Change may change what the copy holds before it is first used as a store.
	Change func(*Store) error
}

// RowsPath returns where in the data directory dir a copy must be for Adopt.
func RowsPath(dir string) string { return Options{}.withDefaults().FS.PathJoin(dir, rowsDir) }

// Adopt makes dir, in which there is nothing but a copy, the directory of a store. State that is only valid after a clean stop is not
// valid in it.
func Adopt(dir string, a Adoption, o Options) (err error) {
	o = o.withDefaults()
	l := logfs.NewLatch(o.OnFatal)
	logs, err := layout.ListLogs(o.FS, o.FS.PathJoin(dir, rowsDir))
	if err != nil {
		return err
	}
	start := identity{Node: a.Node, Secret: a.Secret, Ceiling: a.Ceiling, Flags: flagStoreMade}
	if len(logs) > 0 {
		start.First = logs[0].Num // the write buffer may need all of them
	}
	id, err := createIdentity(o.FS, dir, start, l)
	if err != nil {
		return err
	}
	if err := id.close(); err != nil {
		return fmt.Errorf("engine: close identity: %w", err)
	}
	s, err := Open(dir, o)
	if err != nil {
		return err
	}
	if err := errors.Join(a.Change(s), s.CloseAt(a.Ceiling)); err != nil {
		return err
	}
	id, _, err = readIdentity(o.FS, dir, l)
	if err != nil {
		return err
	}
	return errors.Join(id.update(func(id *identity) { id.Flags &^= flagClean }), id.close())
}

// Replacement puts one closed store in the place of another. All three directories are on one file system.
type Replacement struct {
	Dir   string // the data directory
	With  string // the store that moves into Dir
	Aside string // receives the store that was in Dir
	FS    vfs.FS // nil: the operating system's
}

// Run moves the files. After a crash, Dir may hold parts of both stores: call Run again before Open. Once it has succeeded, calling it
// again changes nothing.
func (r Replacement) Run() (err error) {
	fs := Options{FS: r.FS}.withDefaults().FS
	lock, err := fs.Lock(fs.PathJoin(r.Dir, lockName))
	if err != nil {
		return fmt.Errorf("%w: %s: %w", ErrLocked, r.Dir, err)
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if err := layout.MakeDir(fs, r.Aside); err != nil {
		return err
	}
	// Invariant: the new rows move in only after all of the old store has moved out. So while With has rows, everything in Dir is old.
	switch _, err := fs.Stat(fs.PathJoin(r.With, rowsDir)); {
	case err == nil:
		if err := moveEntries(fs, r.Dir, r.Aside, rowsDir, identityName, damage.TornDir); err != nil {
			return err
		}
	case !errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("engine: %w", err)
	}
	return moveEntries(fs, r.With, r.Dir, rowsDir, identityName)
}

// moveEntries moves the named entries that exist to another directory. Each move is durable before the next begins.
func moveEntries(fs vfs.FS, from, to string, names ...string) error {
	for _, name := range names {
		if _, err := fs.Stat(fs.PathJoin(from, name)); errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err := fs.Rename(fs.PathJoin(from, name), fs.PathJoin(to, name)); err != nil {
			return fmt.Errorf("engine: move %s to %s: %w", name, to, err)
		}
		if err := errors.Join(disk.SyncDirIn(fs.OpenDir, to), disk.SyncDirIn(fs.OpenDir, from)); err != nil {
			return err
		}
	}
	return nil
}

// CopyReader reads the data rows, hints and saved state of a copy (see Store.Copy). Unlike a Store it opens only the tables that a call
// needs, so the file system may fetch them on demand. One goroutine uses it.
type CopyReader struct {
	db   *pebble.DB
	view *pebble.Batch // the rows of the write buffer, on top of db
}

// OpenCopy opens the copy in RowsPath(dir). Like Open, it cuts an incomplete record off the last log.
func OpenCopy(fs vfs.FS, dir string) (*CopyReader, error) {
	in := damage.Inspector{FS: fs, Dir: dir, Rows: RowsPath(dir), PebbleOptions: copyOptions, Recovery: new(damage.Recovery)}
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
		if err := r.walkResolved(span, order.add); err != nil {
			return err
		}
	}
	return order.finish()
}

// walkResolved is walk with deferred rows in place of their key rows.
func (r *CopyReader) walkResolved(span object.Span, fn func(key, v []byte) error) error {
	var refused error
	resolver := object.NewResolver(span.Lo, func(key, v []byte) bool {
		refused = fn(key, v)
		return refused == nil
	})
	err := r.walk(object.Span{Lo: span.Lo, Hi: object.ResolvedEnd(span.Hi)}, func(key, v []byte) (err error) {
		if wanted, _ := resolver.Reach(key); !wanted {
			return refused
		}
		if _, deferred := object.CutDeferredKey(key); deferred {
			err = resolver.ReplaceHeld(r.wholeRow)
		}
		if err == nil {
			_, err = resolver.Add(key, v)
		}
		return cmp.Or(err, refused)
	})
	if err == nil {
		resolver.End()
	}
	return cmp.Or(err, refused)
}

// wholeRow returns the checked row that a stored value is or stands for.
func (r *CopyReader) wholeRow(v []byte) (row []byte, err error) {
	if p, long := layout.ParseStub(v); long {
		if v, err = appendLong(nil, r.db, &p); err != nil {
			return nil, err
		}
	}
	return v, object.CheckRow(v)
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

// copyOrder takes stored values in the order of their keys, and passes on checked rows in the order of CopyReader.Each.
type copyOrder struct {
	db        *pebble.DB
	fn        func(key, row []byte) error
	open      rowGroup // may still get a string row
	postponed []rowGroup
}

// rowGroup is a long row, or a key row and its string row.
type rowGroup struct {
	stored []object.Write // rows or stubs
	pieces []byte         // the number of a long row's pieces; nil if no row is long
}

func (o *copyOrder) add(key, value []byte) error {
	if !object.IsStringRow(key) {
		if err := o.closeGroup(); err != nil {
			return err
		}
	}
	p, long := layout.ParseStub(value)
	if long {
		o.open.pieces = bytes.Clone(p.Number[:])
	} else if o.open.stored == nil && object.PeekDetached(value) == 0 {
		return o.pass(key, value)
	}
	o.open.stored = append(o.open.stored, object.Write{Key: bytes.Clone(key), Row: bytes.Clone(value)})
	return nil
}

func (o *copyOrder) closeGroup() error {
	g := o.open
	o.open = rowGroup{}
	if g.pieces == nil {
		return o.passGroup(g)
	}
	o.postponed = append(o.postponed, g)
	return nil
}

func (o *copyOrder) finish() error {
	if err := o.closeGroup(); err != nil {
		return err
	}
	slices.SortFunc(o.postponed, func(a, b rowGroup) int { return bytes.Compare(a.pieces, b.pieces) })
	for _, g := range o.postponed {
		if err := o.passGroup(g); err != nil {
			return err
		}
	}
	return nil
}

func (o *copyOrder) passGroup(g rowGroup) (err error) {
	for _, w := range g.stored {
		if p, long := layout.ParseStub(w.Row); long {
			w.Row, err = appendLong(nil, o.db, &p)
		}
		if err == nil {
			err = o.pass(w.Key, w.Row)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (o *copyOrder) pass(key, row []byte) error {
	if err := object.CheckRow(row); err != nil {
		return fmt.Errorf("engine: row %q: %w", key, err)
	}
	return o.fn(key, row)
}
