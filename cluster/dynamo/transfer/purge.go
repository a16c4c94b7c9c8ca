package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/journal"
	"github.com/rondokv/rondo/datatype/object"
)

// PurgeIfDue begins a purge without a round: see Partition.BeginPurge.
func (tr *Transfers) PurgeIfDue() {
	if tr.needsSpace() {
		tr.active = &transfer{role: Purge, sweeps: tr.Out.Applied + 1, byJournal: newJournalPurge(tr.Env, true), walks: !tr.Journal.NamesAllDead()}
	}
	if tr.active != nil || tr.Place.Self < 0 {
		return
	}
	late := tr.WindowBefore(2 * tr.Opts.Limits.CacheGrace)
	switch {
	case tr.Alone && !tr.Tombstones.Leftover().Empty():
		tr.beginPurge(&flushes{tr.Tombstones.Leftover(), tr.Tombstones.All()})
	case !tr.Alone && tr.Opts.HasCache() && tr.Purged() < late && !tr.Place.Changes(): // a new owner may have loaded what the tombstones cover
		tr.beginPurge(nil)
	}
}

// needsSpace reports whether a purge for disk space is due. It takes the place of a repair that has failed, perhaps for lack of space.
func (tr *Transfers) needsSpace() bool {
	if t := tr.active; t != nil && (t.role != Repair || t.last == 0) {
		return false
	}
	hasPeers := !tr.Alone && tr.Place.Self >= 0
	return hasPeers && tr.swept <= tr.Out.Applied && tr.Opts.Disks.RecentlyFull()
}

// beginPurge starts to remove dead rows, in place of any other transfer. only is nil for all databases. An unaudited node reads all
// rows, since its journal is incomplete.
func (tr *Transfers) beginPurge(only *flushes) {
	tr.active = &transfer{role: Purge, flushes: only, walks: !tr.Record.Audited}
	if !tr.Alone {
		tr.active.byJournal = newJournalPurge(tr.Env, false)
	}
}

// PurgeAll starts to remove the dead rows of all databases, in place of any other transfer.
func (tr *Transfers) PurgeAll() { tr.beginPurge(nil) }

// PurgeRefused ends a purge whose batch the store has refused. The next purge finds these rows again.
func (tr *Transfers) PurgeRefused() { tr.active, tr.swept = nil, 0 }

// SweepSpan purges the first rows of a span, whether or not the journal names them. It returns where to continue, which is nil after the
// last row, and how many bytes it has read.
func (tr *Transfers) SweepSpan(span object.Span) (next []byte, read int, err error) {
	s, b := sweep{leftovers: leftovers{env: tr.Env}}, budget{rows: tr.Opts.Limits.AuditRows, bytes: stepBytes}
	next, err = s.purgeSpan(span, &b)
	return next, stepBytes - b.bytes, err
}

// NextPurged returns the engine keys of the key rows that the journal names for the next step of a purge. It leaves errors to that step.
func (tr *Transfers) NextPurged() (keys [][]byte) {
	if tr.active == nil || tr.active.byJournal == nil {
		return nil
	}
	ahead := *tr.active.byJournal
	due, _ := ahead.due()
	if len(due) == 0 && ahead.section == journal.Dead {
		ahead.enter(journal.DeadCache)
		due, _ = ahead.due()
	}
	for _, e := range due {
		if key := journal.RowKey(e.key); !e.row.Database {
			keys = append(keys, key[:len(key)-len(e.row.Sub)])
		}
	}
	return slices.CompactFunc(keys, bytes.Equal)
}

// NextDrops reads the rows of NextPurged, and returns the keys whose elements the step scans to drop them. It leaves errors to that step.
func (tr *Transfers) NextDrops(keys [][]byte) (drops [][]byte) {
	named, left := namedRows{en: tr.Env}, stepRows
	for _, key := range keys {
		at, err := named.parse(key)
		if err == nil {
			_, err = named.get(key, &at)
		}
		if err != nil || left <= 0 {
			break
		}
		k := object.KeyState{Row: named.decoded, Database: tr.Tombstones.Of(at.Ref.DB), Secret: &tr.Opts.Secret}
		tr.TellWindows(&k, at.Ref.Name)
		k.Look(0)
		if rows.DropScans(&k) && dropsElements(&k) {
			drops = append(drops, key)
			for _, s := range k.Row.Summaries {
				left -= int(s.Count)
			}
		}
	}
	return drops
}

// flushes are the flushed databases to which a purge is limited, with their tombstones at its beginning.
type flushes struct {
	dbs        object.DBSet
	tombstones object.DBStamps
}

// skip returns where a purge continues if it does not cover a row; else nil.
func (f *flushes) skip(k *object.RowKey) []byte {
	if f == nil || f.dbs.Has(k.Ref.DB) {
		return nil
	}
	for db := range f.dbs.All() {
		if db > k.Ref.DB {
			return object.AppendDatabaseKey(nil, k.Slot, db)
		}
	}
	return object.AppendSlotKey(nil, uint16(k.Slot)+1)
}

// purgeSome purges the next rows: keys of which nothing is alive, and the tombstones of elements.
func (tr *Transfers) purgeSome(t *transfer) {
	tr.Out.Ready.Purge = true
	ended, err := t.purgeNext(tr.Env)
	if err != nil {
		tr.RollBack()
		tr.Out.Event(local.Event{Kind: local.EventCorrupt, Err: fmt.Errorf("remove dead rows: %w", err)})
		tr.active = nil // the next purge tries again
		return
	}
	if !ended {
		return
	}
	if tr.active, tr.swept = nil, t.sweeps; t.flushes == nil {
		return
	}
	for db := range t.flushes.dbs.All() {
		if tr.Tombstones.Of(db) == t.flushes.tombstones.Of(db) { // else it was flushed again meanwhile
			tr.PutPurged(db, tr.Tombstones.Of(db))
		}
	}
}

// purgeNext does one step of a purge, and reports whether the purge has ended.
func (t *transfer) purgeNext(en *local.Env) (ended bool, err error) {
	if t.byJournal != nil {
		ended, err = t.byJournal.step()
		if ended {
			t.byJournal = nil
		}
		return ended && !t.walks, err
	}
	span := en.Place.Span()
	if t.next != nil {
		span.Lo = t.next
	}
	s := sweep{leftovers: leftovers{env: en}, only: t.flushes}
	t.next, err = s.purgeSpan(span, &budget{rows: stepRows, bytes: stepBytes})
	return t.next == nil, err
}

// sweep is a walk over rows that removes what may go.
type sweep struct {
	leftovers
	dropped  []byte   // the key whose elements all go in this batch
	only     *flushes // nil for all databases
	revisits bool     // a dead key that has to stay gets an entry for a later purge
}

// purgeSpan purges rows until the budget is used up, and returns where to continue; nil after the span's last row.
func (s *sweep) purgeSpan(span object.Span, b *budget) (next []byte, err error) {
	var bad error
	err = object.ScanWithoutStrings(s.env.Host, span.Lo, span.Hi, func(key, row []byte) bool {
		key = bytes.Clone(key)
		if !b.left() {
			next = key
			return false
		}
		b.rows--
		b.bytes -= len(key) + len(row)
		var k object.RowKey
		if k, bad = object.ParseRowKey(key); bad != nil || k.Database {
			return bad == nil
		}
		if next = s.only.skip(&k); next != nil {
			return false
		}
		bad = s.purge(key, &k, row)
		return bad == nil
	})
	return next, errors.Join(err, bad)
}

func (s *sweep) purge(key []byte, k *object.RowKey, row []byte) error {
	if len(k.Sub) == 0 {
		return s.purgeKey(key, k, row)
	}
	en, owner := s.env, key[:len(key)-len(k.Sub)]
	if bytes.Equal(owner, s.dropped) || en.Alone { // a standalone node removes dead elements when it writes their key
		return nil
	}
	if err := s.pass(owner, en.Tombstones.Of(k.Ref.DB)); err != nil {
		return err
	}
	var e object.ElementRow
	if err := e.DecodeRow(row); err != nil {
		return err
	}
	if e.Forgotten(s.clear, en.PurgedOf(k.Ref.Name)) {
		en.Out.Put(key, nil)
		en.Stats.Forgotten++
	}
	return nil
}

// purgeKey removes what may go of a key row, and of packed elements.
func (s *sweep) purgeKey(key []byte, at *object.RowKey, row []byte) error {
	en := s.env
	k := object.KeyState{Database: en.Tombstones.Of(at.Ref.DB), Secret: &en.Opts.Secret}
	if err := k.Row.DecodeRow(row); err != nil {
		return err
	}
	s.key, s.clear = append(s.key[:0], key...), object.MaxOf(k.Database, k.Row.Tombstone)
	en.TellWindows(&k, at.Ref.Name)
	k.Look(0) // no expiry has passed: that is for operations to decide
	before, changed := rows.PresenceOf(&k), false
	if k.Row.HasElements {
		var err error
		if changed, err = s.purgeElements(key, at, &k); err != nil {
			return err
		}
	}
	if en.Alone {
		k.Forgotten = en.Host.Now() // no other replica can bring anything back
	}
	left := k.Row.Left(k.Database, k.Forgotten)
	if s.revisits && !left.IsZero() && journal.IsDead(&k.Row, k.Database) {
		en.Journal.Visit(en.Journal.Entries.DeadSection(key), key, k.Latest().HLC)
	}
	switch {
	case left.IsZero() && !k.Row.HasElements:
		en.Out.Put(key, nil)
		if k.Row.Value.Unloaded != 0 {
			en.Out.Put(object.AppendStringSub(bytes.Clone(key)), nil)
		}
	case changed:
		en.Out.Put(key, k.Row.AppendRow(nil))
	default:
		return nil
	}
	if after := rows.PresenceOf(&k); after != before {
		en.Out.Ready.Counts = append(en.Out.Ready.Counts, rows.Count{Slot: at.Slot, DB: at.Ref.DB, Key: key, Before: before, After: after})
	}
	en.Stats.Forgotten++
	return nil
}

// purgeElements removes what may go of a key's elements as far as its row tells. It reports whether the row has changed.
func (s *sweep) purgeElements(key []byte, at *object.RowKey, k *object.KeyState) (changed bool, err error) {
	en := s.env
	stored := en.Store.Key(k, at.Slot, at.Ref)
	if k.Uncounted() || k.Row.Packed == nil && k.Row.Dead == nil && !en.Alone { // from before the node told tombstones apart
		err := stored.Recount()
		if err == nil {
			err = stored.Reindex()
		}
		if err != nil {
			return false, err
		}
		changed = true
	}
	switch {
	case dropsElements(k):
		if k.Row.Packed == nil {
			stored.DropElements()
			s.dropped = key
		}
		k.ForgetElements()
		return true, nil
	case en.Alone:
		return changed, nil
	case k.Row.Packed != nil:
		k.Elements, k.AllElements = k.Row.Packed.AppendElements(nil), true
		if !k.Forget(k.Forgotten) {
			return changed, nil
		}
		var room []byte
		return k.Pack(max(en.Opts.Limits.PackBytes, len(k.Row.Packed)), &room), nil
	}
	_, less := en.Around(k.Forgotten)
	return k.DropWindows(less) || changed, nil
}

// dropsElements reports whether a purge removes all elements of a key.
func dropsElements(k *object.KeyState) bool {
	return k.OnlyForgotten() || !object.MaxOf(k.Database, k.Row.Tombstone).Before(k.Row.LatestElement())
}

// removeEvery is after how many visits a purge deletes their entries. An interrupted purge repeats the visits since.
const removeEvery = 16 << 10

// journalPurge visits the dead rows that the journal names, up to the watermark of each section, and deletes their entries.
type journalPurge struct {
	en *local.Env
	// early is set on a full disk. The purge then visits all entries and keeps them, since it can only remove the rows that tombstones cover.
	early bool

	section  journal.Section
	left     object.Span // of the section's entries
	removed  []byte      // the entries before this key are deleted
	visits   int         // since then
	position []byte      // in the walk for the first entry that is left
}

// purgeEntry is an entry of the journal that is due.
type purgeEntry struct {
	key, position []byte
	row           object.RowKey
}

func newJournalPurge(en *local.Env, early bool) *journalPurge {
	p := &journalPurge{en: en, early: early}
	en.Journal.Purging = true
	p.enter(journal.Dead)
	return p
}

func (p *journalPurge) enter(section journal.Section) {
	j := &p.en.Journal
	p.section, p.left = section, j.Entries.Before(section, j.Watermark(section)+1)
	if p.early {
		p.left = j.Entries.Span(section)
	}
	p.removed = p.left.Lo
}

// step purges the next rows, and reports whether the purge has ended.
func (p *journalPurge) step() (ended bool, err error) {
	due, err := p.due()
	if err != nil {
		return false, fmt.Errorf("read the journal: %w", err)
	}
	v := purgeVisit{sweep: sweep{leftovers: leftovers{env: p.en}}, named: namedRows{en: p.en}, budget: budget{rows: stepRows, bytes: stepBytes}}
	for i := 0; i < len(due) && v.budget.left(); i++ {
		if err := p.visit(&v, &due[i]); err != nil {
			return false, err
		}
	}
	if !p.early && p.visits > 0 && (len(due) == 0 || p.visits >= removeEvery) {
		p.en.Journal.Remove(object.Span{Lo: p.removed, Hi: p.left.Lo})
		p.removed, p.visits = p.left.Lo, 0
	}
	if len(due) == 0 && p.section == journal.Dead {
		p.enter(journal.DeadCache)
		return p.step()
	}
	p.en.Journal.Purging = len(due) > 0
	return len(due) == 0, nil
}

// due returns the entries for one step. A step cannot read its own batch, so it must not return to a key: its entries have one time, and the
// entry of a database comes alone.
func (p *journalPurge) due() (due []purgeEntry, err error) {
	if bytes.Compare(p.left.Lo, p.left.Hi) >= 0 {
		return nil, nil
	}
	named, size := namedRows{en: p.en}, 0
	var bad error
	err = p.en.Host.Scan(p.left.Lo, p.left.Hi, func(key, value []byte) bool {
		e := purgeEntry{key: bytes.Clone(key), position: bytes.Clone(journal.Position(value))}
		e.row, bad = named.parse(journal.RowKey(e.key))
		if bad != nil || len(due) > 0 && (e.row.Database || journal.Time(key) != journal.Time(due[0].key)) {
			return false
		}
		due, size = append(due, e), size+len(key)
		return !e.row.Database && len(due) < 2*rowsInQuestion && size < stepBytes
	})
	if err == nil {
		err = bad
	}
	return due, err
}

// visit purges the rows of an entry. If it leaves some for the next step, it uses up the budget.
func (p *journalPurge) visit(v *purgeVisit, e *purgeEntry) (err error) {
	j, key := &p.en.Journal, journal.RowKey(e.key)
	if p.position != nil {
		e.position = p.position
	}
	switch {
	case e.row.Database:
		v.sweep.revisits = !p.early // the flush may have killed a key that has a later stamp too
		p.position, err = v.database(e.row.Ref.DB, e.position)
	case !p.early && p.en.PurgedOf(e.row.Ref.Name) < journal.Time(e.key): // it is no cache key any more
		j.Visit(journal.Dead, key, journal.Time(e.key))
		p.position = nil
	default:
		p.position, err = v.key(e, p.early)
	}
	if p.position == nil {
		p.left.Lo, p.visits = journal.After(e.key), p.visits+1
		return err
	}
	p.left.Lo, v.budget = e.key, budget{}
	if !p.early { // a walk over millions of rows outlasts rounds and restarts
		p.en.Out.Put(e.key, journal.WithPosition(p.position))
	}
	return err
}

// purgeVisit is one step of a journalPurge.
type purgeVisit struct {
	sweep  sweep
	named  namedRows
	budget budget
}

// database purges the rows of a flushed database from a position on, and returns the next position; nil at the end.
func (v *purgeVisit) database(db uint8, from []byte) (next []byte, err error) {
	span := v.named.en.Place.Span()
	if len(from) > 0 {
		span.Lo = from
	}
	v.sweep.only = &flushes{dbs: object.DBSetOf(db)}
	return v.sweep.purgeSpan(span, &v.budget)
}

// key purges a key row, and then the elements that the entry names. It returns the next position; nil at the end.
func (v *purgeVisit) key(e *purgeEntry, early bool) (next []byte, err error) {
	key := journal.RowKey(e.key)
	owner := key[:len(key)-len(e.row.Sub)]
	if !bytes.Equal(owner, v.named.owner) {
		err = v.keyRow(owner, e.row, early)
	}
	r := &v.named.decoded
	switch {
	case err != nil, early, len(e.row.Sub) == 0, !r.HasElements, r.Packed != nil, bytes.Equal(owner, v.sweep.dropped):
		return nil, err
	case journal.IsAllElements(&e.row):
		lo, hi := object.ElementRange(owner)
		if len(e.position) > 0 {
			lo = e.position
		}
		v.budget.bytes = max(v.budget.bytes, 1) // a long key row must not keep the walk from advancing
		return v.sweep.purgeSpan(object.Span{Lo: lo, Hi: hi}, &v.budget)
	}
	row, err := v.named.en.Peek(key)
	if err != nil || row == nil {
		return nil, err
	}
	v.budget.bytes -= len(row)
	return nil, v.sweep.purge(key, &e.row, row)
}

func (v *purgeVisit) keyRow(key []byte, at object.RowKey, early bool) error {
	at.Sub = nil
	row, err := v.named.get(key, &at)
	if err != nil || row == nil {
		return err
	}
	en := v.named.en
	before := len(en.Out.Ready.Writes)
	err = v.sweep.purge(key, &at, row)
	v.budget.rows, v.budget.bytes = v.budget.rows-(len(en.Out.Ready.Writes)-before), v.budget.bytes-len(row)
	if !early && len(v.named.decoded.Dead) > 0 && !bytes.Equal(key, v.sweep.dropped) {
		en.Journal.Visit(en.Journal.Entries.DeadSection(key), key, 0) // its digests keep purged tombstones for one more watermark
	}
	return err
}
