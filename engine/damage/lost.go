package damage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/tier"
)

// Tracker is what an open store knows about its damage. Its methods may be called concurrently.
type Tracker struct {
	Quarantined   atomic.Int64 // reads that have failed because of damage
	DamagedBlocks atomic.Int64
	Sectors       BadSectors
	Suspect       <-chan struct{} // receives when a table has become a suspect

	tables   *layout.Tables
	complain func(string)
	excised  func()
	changes  atomic.Uint64 // of the lost spans

	lost     atomic.Pointer[[]object.Span] // nil: none
	suspects suspects
	edges    cutEdges
}

// NewTracker returns a Tracker without damage. It logs through complain, and calls excised after each cut out of the tables.
func NewTracker(tables *layout.Tables, complain func(string), excised func()) *Tracker {
	found := make(chan struct{}, 1)
	return &Tracker{Suspect: found, tables: tables, complain: complain, excised: excised, suspects: suspects{found: found, scrubbed: map[string]bool{}}}
}

// ReadError returns the error of a failed read: a QuarantinedError if the cause is damage.
func (tr *Tracker) ReadError(key []byte, err error) error {
	if pebble.IsCorruptionError(err) || errors.Is(err, object.ErrCorrupt) || errors.Is(err, object.ErrRowFormat) {
		return tr.Quarantine(key, err)
	}
	return fmt.Errorf("engine: read %x: %w", key, err)
}

// Quarantine counts a damaged row, and returns its QuarantinedError.
func (tr *Tracker) Quarantine(key []byte, err error) error {
	tr.Quarantined.Add(1)
	return &QuarantinedError{Key: append([]byte(nil), key...), Err: err}
}

// EachStored calls fn for the values that Pebble has in [lo, hi), until fn fails. Errors pass through ReadError.
func (tr *Tracker) EachStored(lo, hi []byte, fn func(key, v []byte) error) error {
	it, err := tr.tables.DB.NewIter(&pebble.IterOptions{LowerBound: lo, UpperBound: hi})
	if err == nil {
		err = layout.Walk(it, fn)
	}
	if err != nil {
		return tr.ReadError(lo, err)
	}
	return nil
}

// damagedBlock counts a block that cannot be read.
func (tr *Tracker) damagedBlock(path string, err error) {
	tr.DamagedBlocks.Add(1)
	tr.tables.Distrust(path, err)
	tr.complain(fmt.Sprintf("damaged block in %s: %v", path, err))
}

// NoteCorruption is for Pebble's EventListener.DataCorruption.
func (tr *Tracker) NoteCorruption(info pebble.DataCorruptionInfo) {
	tr.damagedBlock(info.Path, info.Details)
	tr.suspects.add(tr.tables.FS.PathBase(info.Path))
}

// suspects are tables in which Pebble has met damaged blocks.
type suspects struct {
	found chan<- struct{}

	mu sync.Mutex
	// scrubbed says of each whether it was checked. Such a table is not reported again, although each read of a damaged row meets it.
	scrubbed map[string]bool
}

func (u *suspects) add(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.scrubbed[name] {
		u.scrubbed[name] = false
		select {
		case u.found <- struct{}{}:
		default:
		}
	}
}

// forget lets a table be reported again, because its check has failed or is out of date.
func (u *suspects) forget(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.scrubbed, name)
}

// renew adds a table even if it was checked before.
func (u *suspects) renew(name string) {
	u.forget(name)
	u.add(name)
}

// take returns the tables that are to be looked at.
func (u *suspects) take() map[string]bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	names := make(map[string]bool)
	for name, done := range u.scrubbed { //lint:sorted the order does not matter
		names[name], u.scrubbed[name] = !done, true
	}
	return names
}

// ErrLost is why rows of a lost span cannot be read.
var ErrLost = errors.New("its block was damaged, and other nodes have not sent it yet")

func lostKey(lo []byte) []byte { return append([]byte{object.SpaceState, layout.StateLost}, lo...) }

// LostNotes returns the range of the rows that note the lost spans: 'm' 03 lo -> hi | crc32c u32.
func LostNotes() object.Span {
	return object.Span{Lo: lostKey(nil), Hi: []byte{object.SpaceState, layout.StateLost + 1}}
}

// Lost returns the lost spans, in ascending order.
func (tr *Tracker) Lost() []object.Span {
	if all := tr.lost.Load(); all != nil {
		return *all
	}
	return nil
}

// LostList is like Lost, but returns another pointer after each change, and nil for no spans.
func (tr *Tracker) LostList() *[]object.Span { return tr.lost.Load() }

// IsLost reports whether a row is in a lost span. The rows of databases are kept when a span is lost.
func (tr *Tracker) IsLost(key []byte) bool {
	return !layout.IsDatabaseKey(key) && slices.ContainsFunc(tr.Lost(), func(span object.Span) bool { return span.Has(key) })
}

// Changes returns how often SetLost was called.
func (tr *Tracker) Changes() uint64 { return tr.changes.Load() }

// SetLost replaces the lost spans. The caller serializes changes, and stores their notes.
func (tr *Tracker) SetLost(all []object.Span) {
	tr.changes.Add(1)
	if all = object.JoinSpans(all); len(all) == 0 {
		tr.lost.Store(nil)
		return
	}
	tr.lost.Store(&all)
}

// ReadLost reads the notes of lost spans.
func (tr *Tracker) ReadLost() (all []object.Span, err error) {
	notes := LostNotes()
	err = tr.EachStored(notes.Lo, notes.Hi, func(key, v []byte) error {
		hi, ok := layout.CutCRC(v)
		if !ok {
			return tr.Quarantine(key, errors.New("bad checksum"))
		}
		all = append(all, object.Span{Lo: bytes.Clone(key[2:]), Hi: bytes.Clone(hi)})
		return nil
	})
	return all, err
}

// NoteLost returns the writes that replace the notes of some spans by those of others.
func NoteLost(before, after []object.Span) (ws []object.Write) {
	for _, s := range before {
		ws = append(ws, object.Write{Key: lostKey(s.Lo)})
	}
	for _, s := range after {
		ws = append(ws, object.Write{Key: lostKey(s.Lo), Row: layout.AppendCRC(bytes.Clone(s.Hi))})
	}
	return ws
}

// PrepareCut checks that a span can be cut out, and returns the pieces of its long rows. Damage next to pieces is no obstacle: see CutOutDeleted.
func (tr *Tracker) PrepareCut(span object.Span) (all []object.Span, _ error) {
	var edge *damagedEdgeError
	failed := tr.cuttable(tr.tables.FS, span)
	if errors.As(failed, &edge) {
		tr.suspects.add(edge.table) // a scrub reports the damage, so that the caller can widen the span
	}
	err := tr.eachLong(layout.LongKey(span.Lo), layout.LongKey(span.Hi), func(_ []byte, pieces object.Span) error {
		all = append(all, pieces)
		if err := tr.cuttable(tr.tables.FS, pieces); !errors.As(err, &edge) {
			failed = cmp.Or(failed, err)
		}
		return nil
	})
	return all, errors.Join(failed, err)
}

// CutOut takes a span out of all tables.
func (tr *Tracker) CutOut(span object.Span) error {
	tr.edges.cutting.Lock()
	defer tr.edges.cutting.Unlock()
	defer tr.edges.blocks.Clear()
	err := tr.cuttable(edgeFS{FS: tr.tables.FS, edges: &tr.edges, records: true}, span)
	if err != nil {
		return err
	}
	defer tr.excised()
	if err := tr.tables.DB.Excise(context.Background(), pebble.KeyRange{Start: span.Lo, End: span.Hi}); err != nil {
		return fmt.Errorf("engine: cut out rows: %w", err)
	}
	return nil
}

// CutOutDeleted cuts out the pieces of deleted rows. No cut can end in a damaged block, so damage at the edge of a row's pieces is left to
// a scrub, which is requested here. The scrub cuts around the damage once the neighbouring row is deleted too.
func (tr *Tracker) CutOutDeleted(all []object.Span) error {
	for _, pieces := range all {
		var edge *damagedEdgeError
		err := tr.CutOut(pieces)
		if errors.As(err, &edge) {
			tr.suspects.renew(edge.table)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// cutOutDead removes pieces that no row refers to, unless some of them belong to a row that is being written.
func (tr *Tracker) cutOutDead(span object.Span) error {
	written := errors.New("a long row is being written")
	err := tr.EachStored([]byte{layout.SpacePending}, []byte{layout.SpacePending + 1}, func(key, _ []byte) error {
		var n layout.PiecesNumber
		copy(n[:], key[1:])
		if _, some := layout.PiecesOf(n).Clip(span); some {
			return written
		}
		return nil
	})
	if errors.Is(err, written) {
		return nil
	}
	if err != nil {
		return err
	}
	return tr.CutOut(span)
}

// eachLong calls fn with the keys of long rows that are stored in [lo, hi), and where their pieces are.
func (tr *Tracker) eachLong(lo, hi []byte, fn func(key []byte, pieces object.Span) error) error {
	return tr.EachStored(lo, hi, func(key, v []byte) error {
		p, ok := layout.ParseStub(v)
		if !ok {
			return object.ErrCorrupt
		}
		return fn(key[1:], layout.PiecesOf(p.Number))
	})
}

// straddles reports whether part has keys both inside and outside of span.
func straddles(part, span object.Span) bool {
	_, some := part.Clip(span)
	return some && !(span.Has(part.Lo) && bytes.Compare(part.Hi, span.Hi) <= 0)
}

// cuttable reports an error where a table is damaged next to a span. Pebble looks for the rows there when it cuts, and takes a block that it cannot read
// for the end of the table: all rows on that side would go.
func (tr *Tracker) cuttable(fs vfs.FS, span object.Span) error {
	tables, err := tr.tables.List()
	if err != nil {
		return err
	}
	for _, t := range tables {
		for _, part := range t.Spans {
			if !straddles(part, span) {
				continue // it stays as it is, or goes as a whole
			}
			err := tr.readableAround(fs, t.Name, part, span)
			if errors.Is(err, tier.ErrMissing) { // a scrub reports all of the table, which can be cut out
				tr.suspects.renew(tr.tables.FS.PathBase(t.Name))
			}
			if errors.Is(err, tier.ErrMissing) || pebble.IsCorruptionError(err) || isMediaError(err) {
				err = &damagedEdgeError{tr.tables.FS.PathBase(t.Name), err}
			}
			if err != nil {
				return fmt.Errorf("engine: %s cannot be read next to the rows that are cut out: %w", t.Name, err)
			}
		}
	}
	return nil
}

// damagedEdgeError means that a cut would end in a damaged part of a table. A wider cut may succeed. It matches object.ErrCorrupt.
type damagedEdgeError struct {
	table string // without the directory
	cause error
}

func (e *damagedEdgeError) Error() string   { return e.cause.Error() }
func (e *damagedEdgeError) Unwrap() []error { return []error{object.ErrCorrupt, e.cause} }

// readableAround reports an error when the rows cannot be read that a part of a table keeps next to a span.
func (tr *Tracker) readableAround(fs vfs.FS, name string, part, span object.Span) (err error) {
	f, err := OpenTable(fs, name, tr.tables.Options)
	if errors.Is(err, os.ErrNotExist) && !tr.tables.Names()[name] {
		return nil // a compaction has read all of it
	}
	if err != nil {
		return err
	}
	defer f.Close()
	if bytes.Compare(part.Lo, span.Lo) < 0 {
		_, err = f.Nearest(span.Lo, true)
	}
	if err == nil && bytes.Compare(span.Hi, part.Hi) < 0 {
		_, err = f.Nearest(span.Hi, false)
	}
	return err
}

// HoldCuts waits for a running cut, and keeps further cuts waiting until release is called.
func (tr *Tracker) HoldCuts() (release func(), err error) {
	const poll = 10 * time.Millisecond // after a failed write, a cut may never end
	for !tr.edges.cutting.TryLock() {
		if err := tr.tables.Usable(); err != nil {
			return nil, err
		}
		time.Sleep(poll)
	}
	return tr.edges.cutting.Unlock, nil
}

// WrapFS returns the file system through which Pebble must read tables, so that a failed read during a cut loses no rows.
func (tr *Tracker) WrapFS(fs vfs.FS) vfs.FS { return edgeFS{FS: fs, edges: &tr.edges} }

// cutEdges keeps copies of the blocks next to a span while Pebble cuts the span out. Pebble takes a failed read of such a block for the end
// of the table, and drops all rows on that side. So a read that fails is answered from the copies.
type cutEdges struct {
	cutting sync.Mutex // one cut at a time
	blocks  sync.Map   // fileRange -> []byte
}

type fileRange struct {
	name   string
	offset int64
	length int
}

// edgeFS is a file system whose tables fall back on the copies.
type edgeFS struct {
	vfs.FS
	edges   *cutEdges
	records bool // its reads make the copies
}

// Open implements vfs.FS.
func (fs edgeFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, opts...)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return f, err
	}
	return &edgeFile{f, fs, name}, nil
}

// Unwrap implements vfs.FS.
func (fs edgeFS) Unwrap() vfs.FS { return fs.FS }

type edgeFile struct {
	vfs.File
	fs   edgeFS
	name string
}

func (f *edgeFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	switch at := (fileRange{f.name, offset, len(p)}); {
	case err != nil:
		if kept, ok := f.fs.edges.blocks.Load(at); ok {
			return copy(p, kept.([]byte)), nil
		}
	case f.fs.records:
		f.fs.edges.blocks.Store(at, bytes.Clone(p))
	}
	return n, err
}
