package damage

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rondokv/rondo/engine/internal/layout"
	"github.com/rondokv/rondo/engine/object"
)

// Tracker is what an open store knows about its damage. Its methods may be called concurrently.
type Tracker struct {
	Quarantined   atomic.Int64 // reads that have failed because of damage
	DamagedBlocks atomic.Int64
	Sectors       BadSectors

	tables   *layout.Tables
	complain func(string)
	excised  func()

	lost     atomic.Pointer[[]object.Span] // nil: none
	suspects suspects
	edges    cutEdges
}

// NewTracker returns a Tracker without damage. It logs through complain, and calls excised after each cut out of the tables.
func NewTracker(tables *layout.Tables, complain func(string), excised func()) *Tracker {
	return &Tracker{
		tables: tables, complain: complain, excised: excised, suspects: suspects{found: make(chan struct{}, 1), scrubbed: make(map[string]bool)},
	}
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
	if err != nil {
		return tr.ReadError(lo, err)
	}
	if err := layout.Walk(it, fn); err != nil {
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

// Suspect returns a channel that receives when a table has become a suspect.
func (tr *Tracker) Suspect() <-chan struct{} { return tr.suspects.found }

// suspects are tables in which Pebble has met damaged blocks.
type suspects struct {
	found chan struct{} // capacity 1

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

// SetLost replaces the lost spans. The caller serializes changes, and stores their notes.
func (tr *Tracker) SetLost(all []object.Span) {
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
