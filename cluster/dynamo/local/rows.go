package local

import (
	"errors"
	"fmt"
	"slices"
	"unsafe"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/cluster/rows/journal"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/prefetch"
)

// rowHost is the partition as its rows.Store sees it.
type rowHost struct {
	Host
	*Env
}

func (h *rowHost) Database(db uint8) object.Stamp { return h.Tombstones.Of(db) }

func (h *rowHost) Contended(ref object.KeyRef) int { return h.hooks.Contended(ref) }

func (h *rowHost) Standalone() bool { return h.Alone }

func (h *rowHost) OnlyReplica() bool { return h.Single }

func (h *rowHost) Pending() bool { return h.Out.Step.rows }

func (h *rowHost) Count(c rows.Count) { h.Ready.Counts = append(h.Ready.Counts, c) }

func (h *rowHost) Purged(name []byte) (object.HLC, uint8) {
	if h.Alone {
		return 0, h.Opts.Limits.DeadWindow
	}
	return h.PurgedOf(name), h.Opts.Limits.DeadWindow
}

func (h *rowHost) Put(w object.Write) {
	h.Out.PutRange(w)
	if w.End != nil {
		h.Opts.Elements.Forget(h.Ready.Writes[len(h.Ready.Writes)-1:])
	}
}

// BeginBundles implements rows.Bundling.
func (h *rowHost) BeginBundles(f *object.Fill) (end func(), copies bool) {
	size := f.Size()
	h.Opts.Working(h.Place.Number, timing.Work{Rows: size.Elements, Bytes: size.Bytes})
	h.bundler = new(object.Bundler)
	return func() { h.Ready.Writes, h.bundler = h.bundler.Flush(h.Ready.Writes), nil }, true
}

func (h *rowHost) Corrupt(ref object.KeyRef, err error) {
	if !errors.Is(err, object.ErrCorrupt) { // the rows will be readable again
		h.Out.Undo.Unread = err
	}
	h.Out.Event(Event{Kind: EventCorrupt, Ref: ref, Err: err})
}

// KeyChanged implements rows.Journal.
func (h *rowHost) KeyChanged(key []byte, k *object.KeyState, cleared bool) {
	j := &h.Journal
	j.add(key, j.Entries.KeyVersion(key, &k.Row, k.Database))
	if cleared {
		j.Visit(j.Entries.DeadSection(key), journal.AllElements(key), k.Row.Tombstone.HLC)
	}
}

// ElementChanged implements rows.Journal.
func (h *rowHost) ElementChanged(key []byte, e *object.ElementRow) {
	h.Journal.add(key, h.Journal.Entries.ElementVersion(key, e))
}

// Load reads the database rows, the register and the mark.
func (en *Env) Load() error {
	var key []byte
	for db := range object.DBCount {
		key = en.AppendDatabaseKey(key[:0], uint8(db))
		row, err := en.Host.Get(nil, key)
		var r object.DatabaseRow
		if err == nil && row != nil {
			err = r.DecodeRow(row)
		}
		if err != nil {
			// What was cleared is not known, so nothing of the partition may be shown or written.
			return fmt.Errorf("read the row of database %d: %w", db, err)
		}
		en.SetDatabaseRow(uint8(db), r)
	}
	en.hooks.LoadRegister()
	if err := en.Loaded.read(en); err != nil {
		return err
	}
	return en.loadMark()
}

// AppendDatabaseKey appends the engine key of a database's row.
func (en *Env) AppendDatabaseKey(dst []byte, db uint8) []byte {
	return object.AppendDatabaseKey(dst, en.Place.FirstSlot, db)
}

// Source is where rows of a key are read from.
type Source uint8

// The sources of rows.
const (
	FromData  Source = iota // this node's own rows
	FromHints               // what the node keeps for replicas, as one
)

// LoadView reads the keys of an operation.
func (en *Env) LoadView(x *request.Execution, s *rows.Scratch, slot object.Slot, rs *object.ReadSet, from Source) error {
	x.Begin(len(rs.Keys))
	if from == FromHints {
		return en.Store.LoadHints(x.View.Keys, s, slot, rs, rows.Hints{Replicas: en.Place.IDs, FirstSlot: en.Place.FirstSlot})
	}
	if en.HalfLoaded { // a recovery has made this node an owner, or the plan has gone on without its load
		return errHalfLoaded
	}
	return en.Store.Load(x.View.Keys, s, slot, rs)
}

// Overwritten returns rows.Scratch.Overwritten for an operation that is evaluated and stored in this step.
func (en *Env) Overwritten(rs *object.ReadSet) object.HLC {
	if rs.OnlyOverwrites() {
		return en.Host.Now()
	}
	return 0
}

// OverwrittenBy returns rows.Scratch.Superseded for a merge of the rows of a write. states are these rows.
func OverwrittenBy(m *wire.Write, states []object.KeyState) object.HLC {
	if !m.OnlyOverwrites() {
		return 0
	}
	first := states[0].Row.Value.Stamp.HLC
	for i := range states {
		first = min(first, states[i].Row.Value.Stamp.HLC)
	}
	return max(first, 1) - 1
}

// PrefetchForLoad prefetches the fields that LoadView touches, and the placement.
func (en *Env) PrefetchForLoad() {
	prefetch.At(en, int(unsafe.Offsetof(en.Out)+unsafe.Offsetof(en.Out.Memory)))
	prefetch.Of(&en.Place)
	prefetch.Of(&en.Mark)
	prefetch.Of(&en.rowHost)
	prefetch.Of(&en.Tombstones)
}

// PutDatabase raises the tombstone of a database to what a peer knows.
func (en *Env) PutDatabase(db uint8, tombstone object.Stamp) {
	if !en.Tombstones.Of(db).Before(tombstone) {
		return
	}
	en.Out.Ready.Clears = en.Out.Ready.Clears.With(db)
	row := object.DatabaseRow{Tombstone: tombstone, Leftover: true}
	en.SetDatabaseRow(db, row)
	key := en.AppendDatabaseKey(nil, db)
	en.Out.Put(key, row.AppendRow(nil))
	en.Journal.flushed(key, tombstone)
}

// PutPurged stores the tombstone of a database that has no rows left which the tombstone covers.
func (en *Env) PutPurged(db uint8, tombstone object.Stamp) {
	row := object.DatabaseRow{Tombstone: tombstone}
	en.SetDatabaseRow(db, row)
	en.Out.Put(en.AppendDatabaseKey(nil, db), row.AppendRow(nil))
}

// DatabaseTombstones are the tombstones of a partition's databases. They take no memory until the first flush.
type DatabaseTombstones struct {
	flushed *flushedDatabases
}

type flushedDatabases struct {
	stamps   object.DBStamps
	leftover object.DBSet // DatabaseRow.Leftover of each database
}

// Of returns the tombstone of a database; zero for none.
func (d *DatabaseTombstones) Of(db uint8) object.Stamp {
	if d.flushed == nil {
		return object.Stamp{}
	}
	return d.flushed.stamps.Of(db)
}

// All returns a copy of the tombstones.
func (d *DatabaseTombstones) All() object.DBStamps {
	if d.flushed == nil {
		return nil
	}
	return slices.Clone(d.flushed.stamps)
}

// Flushed returns the databases that have a tombstone.
func (d *DatabaseTombstones) Flushed() (dbs object.DBSet) {
	if d.flushed == nil {
		return dbs
	}
	for db, tombstone := range d.flushed.stamps {
		if !tombstone.IsZero() {
			dbs = dbs.With(uint8(db))
		}
	}
	return dbs
}

// Leftover returns the databases that may still have rows which their tombstones cover.
func (d *DatabaseTombstones) Leftover() object.DBSet {
	if d.flushed == nil {
		return object.DBSet{}
	}
	return d.flushed.leftover
}

func (d *DatabaseTombstones) set(db uint8, row object.DatabaseRow) {
	if d.flushed == nil {
		if row == (object.DatabaseRow{}) {
			return
		}
		d.flushed = new(flushedDatabases)
	}
	f := d.flushed
	f.stamps.Set(db, row.Tombstone)
	f.leftover = f.leftover.Minus(object.DBSetOf(db))
	if row.Leftover {
		f.leftover = f.leftover.With(db)
	}
}

// MergePage merges a page of rows, which is in the order of their keys, key by key into this node's own.
func (en *Env) MergePage(rows []wire.KeyedRow) error {
	en.Bufs.Out = make([]byte, 0, 64<<10)
	x := &en.Local
	defer x.Release()
	var run []wire.Row
	for i := 0; i < len(rows); {
		run = run[:0]
		first := &rows[i]
		for i < len(rows) && rows[i].Slot == first.Slot && rows[i].Database == first.Database && SameRef(rows[i].Ref, first.Ref) {
			run = append(run, rows[i].Row)
			i++
		}
		reads := en.RowRefs(run)
		if _, err := en.MergeKeys(x, first.Slot, &reads, &wire.Write{Rows: run}, nil); err != nil {
			return err
		}
		// What was written is the batch's.
		en.Bufs.Out = en.Bufs.Out[len(en.Bufs.Out):]
	}
	return nil
}

// KeyOf appends the engine key of a row on the wire.
func (en *Env) KeyOf(dst []byte, r *wire.KeyedRow) []byte {
	if r.Database {
		return en.AppendDatabaseKey(dst, r.Ref.DB)
	}
	return object.AppendRowKey(dst, en.Opts.Secret, r.Slot, r.Ref, r.Sub)
}

// MergeRows merges whole rows into this node's own.
func (en *Env) MergeRows(slot object.Slot, rows []wire.Row) error {
	return en.mergeWrite(&wire.Write{Slot: slot, Rows: rows}, nil)
}

// MergeOwnWrite merges the rows of this node's tentative write into its own. An error discards the batch.
func (en *Env) MergeOwnWrite(m *wire.Write) error { return en.mergeWrite(m, nil) }

// MergeEntry merges the rows of a committed entry into this node's own. merged is that of MergeKeys. An error discards the batch.
func (en *Env) MergeEntry(e *wire.Entry, merged func(object.KeyRef, *object.KeyState)) error {
	en.noteEntry(e)
	return en.mergeWrite(WriteOf(wire.Header{}, e), merged)
}

// WriteOf returns the message with the rows of a committed entry.
func WriteOf(h wire.Header, e *wire.Entry) *wire.Write {
	return &wire.Write{Header: h, Slot: e.Slot, Reason: wire.ReasonClient, Stamp: e.Stamp, Last: e.Last, Commit: &e.Commit, Rows: e.Rows, Record: e.Record}
}

func (en *Env) mergeWrite(m *wire.Write, merged func(object.KeyRef, *object.KeyState)) error {
	if en.Place.Self < 0 {
		return nil
	}
	reads := en.RowRefs(m.Rows)
	x := &en.Local
	defer x.Release()
	_, err := en.MergeKeys(x, m.Slot, &reads, m, merged)
	if err != nil {
		en.RollBack()
	}
	return err
}

// ErrShadowed says that a tentative write was not stored, because a later change of another node would hide it or rest on it.
var ErrShadowed = errors.New("dynamo: the tentative write is shadowed")

// MergeKeys loads the keys of rows, merges the rows into them and adds what changed to the batch. It returns the rows as
// states, in the order of the keys. merged is called with each key before it is stored; it may be nil.
func (en *Env) MergeKeys(x *request.Execution, slot object.Slot, reads *object.ReadSet, m *wire.Write, merged func(object.KeyRef, *object.KeyState)) ([]object.KeyState, error) {
	states, err := en.incoming.decode(reads.Keys, m.Rows)
	if err != nil {
		return nil, err
	}
	for i := range m.Rows {
		if r := &m.Rows[i]; r.Database {
			var d object.DatabaseRow
			if err := d.DecodeRow(r.Bytes); err != nil {
				return nil, err
			}
			en.PutDatabase(r.Ref.DB, d.Tombstone)
		}
	}
	if len(states) == 1 && states[0].Fill == nil {
		en.Bufs.Clears = states[0].Row.Tombstone
	}
	en.Bufs.Superseded = OverwrittenBy(m, states)
	err = en.LoadView(x, &en.Bufs, slot, reads, FromData)
	en.Bufs.Clears, en.Bufs.Superseded = object.Stamp{}, 0
	if err != nil {
		return nil, err
	}
	c := Change{Slot: slot, Refs: reads.Keys, Keys: x.View.Keys, Write: rows.Write{Scratch: &en.Bufs, Once: true}}
	for i := range x.View.Keys {
		k := &x.View.Keys[i]
		key := en.Store.Key(k, slot, reads.Keys[i])
		if filler := key.Filler(states[i].Fill); filler != nil {
			if c.Fillers == nil {
				c.Fillers = make([]*rows.Filler, len(states))
			}
			c.Fillers[i] = filler
		}
		// An element may outlive the clear of an operation that must not be shadowed.
		if c := states[i].Row.Tombstone; m.Tell && c.Before(k.Row.LatestElement()) && c.Node == m.Stamp.Node && c.HLC >= m.Stamp.HLC && c.HLC <= m.Last {
			if err := key.LoadAll(); err != nil {
				return nil, err
			}
		}
		if more := len(states[i].Elements) - len(k.Elements); more < timing.LargeRows { // Merge makes its own buffer for many elements
			k.Elements = elementcache.Grow(k.Elements, max(more, 0))
		}
		lost, err := k.Merge(&states[i])
		if err != nil {
			return nil, fmt.Errorf("merge key: %w", err)
		}
		if m.Born != 0 && k.Shadows(&states[i].Row, states[i].Elements, m.Stamp, m.Last) {
			return nil, ErrShadowed
		}
		k.Row.Value.TakeBytes(&states[i].Row.Value) // or a new expiry would need the stored string
		en.Conflict(lost, reads.Keys[i])
		if merged != nil {
			merged(reads.Keys[i], k)
		}
	}
	if en.Bufs.Out, err = en.StoreChange(&c, m, en.Bufs.Out[:0], nil); err != nil {
		return nil, err
	}
	for i, filler := range c.Fillers {
		for j := 0; filler != nil && j < len(filler.Lost); j++ {
			en.Conflict(filler.Lost[j], reads.Keys[i])
		}
	}
	return states, en.Out.Undo.Unread
}

// RefIndex finds keys in a list that only grows at its end.
type RefIndex struct {
	last   int             // the previous result
	byName map[refName]int // only for a long list
}

// searchedRefs is up to how many keys a RefIndex searches one by one.
const searchedRefs = 64

type refName struct {
	db   uint8
	name string
}

// Find returns the position of ref in refs, which has no key twice; -1 if it is not there.
func (x *RefIndex) Find(refs []object.KeyRef, ref object.KeyRef) int {
	for i := max(x.last, 0); i < min(x.last+2, len(refs)); i++ { // rows usually come in the order of their keys
		if SameRef(refs[i], ref) {
			x.last = i
			return i
		}
	}
	x.last = x.search(refs, ref)
	return x.last
}

func (x *RefIndex) search(refs []object.KeyRef, ref object.KeyRef) int {
	if len(refs) <= searchedRefs {
		return slices.IndexFunc(refs, func(r object.KeyRef) bool { return SameRef(r, ref) })
	}
	if x.byName == nil {
		x.byName = make(map[refName]int)
	}
	for i := len(x.byName); i < len(refs); i++ {
		x.byName[refName{refs[i].DB, string(refs[i].Name)}] = i
	}
	if i, ok := x.byName[refName{ref.DB, string(ref.Name)}]; ok {
		return i
	}
	return -1
}

// RowRefs returns what to read of the keys of rows on the wire. It is good until the next call.
func (en *Env) RowRefs(rows []wire.Row) object.ReadSet {
	reads := &en.incoming.reads
	clear(reads.Keys)
	clear(reads.Elements)
	reads.Keys, reads.Elements = reads.Keys[:0], reads.Elements[:0]
	reads.Heads = !wire.HasElements(rows)
	var index RefIndex
	for i := range rows {
		r := &rows[i]
		if r.Database {
			continue
		}
		at := index.Find(reads.Keys, r.Ref)
		if at < 0 {
			at = len(reads.Keys)
			reads.Keys = append(reads.Keys, r.Ref)
		}
		if len(r.Sub) > 0 && !object.IsPiece(r.Sub) {
			reads.Elements = slices.Grow(reads.Elements, len(rows)-i)
			reads.Elements = append(reads.Elements, object.ElementRef{Key: at, Sub: r.Sub})
		}
	}
	return *reads
}

// LaterTombstone reports whether one encoded row of a database has a later tombstone than another, which may be nil.
func LaterTombstone(own, its []byte) (bool, error) {
	var mine, theirs object.DatabaseRow
	if its != nil {
		if err := theirs.DecodeRow(its); err != nil {
			return false, err
		}
	}
	if err := mine.DecodeRow(own); err != nil {
		return false, err
	}
	return theirs.Tombstone.Before(mine.Tombstone), nil
}
