package dynamo

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/internal/journal"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

// purgeIfDue begins a purge without a round: see Partition.BeginPurge.
func (tr *transfers) purgeIfDue() {
	if tr.needsSpace() {
		tr.active = &transfer{role: TransferPurge, sweeps: tr.out.applied + 1, byJournal: newJournalPurge(tr.env, true), walks: !tr.journal.namesAllDead()}
	}
	if tr.active != nil || tr.place.self < 0 {
		return
	}
	late := tr.windowAt(tr.host.Now().Millis() - 2*int64(tr.opts.Limits.CacheGrace/Millisecond))
	switch {
	case tr.alone && tr.leftover != 0:
		tr.beginPurge(&flushes{tr.leftover, tr.tombstones.all()})
	case !tr.alone && tr.opts.HasCache() && tr.purged() < late && !tr.place.changes(): // a new owner may have loaded what the tombstones cover
		tr.beginPurge(nil)
	}
}

// needsSpace reports whether a purge for disk space is due. It takes the place of a repair that has failed, perhaps for lack of space.
func (tr *transfers) needsSpace() bool {
	if t := tr.active; t != nil && (t.role != TransferRepair || t.last == 0) {
		return false
	}
	return !tr.alone && tr.place.self >= 0 && tr.swept <= tr.out.applied && tr.opts.Disks != nil && tr.opts.Disks.RecentlyFull()
}

// beginPurge starts to remove dead rows, in place of any other transfer. only is nil for all databases. An unaudited node reads all
// rows, since its journal is incomplete.
func (tr *transfers) beginPurge(only *flushes) {
	tr.active = &transfer{role: TransferPurge, flushes: only, walks: !tr.record.Audited}
	if !tr.alone {
		tr.active.byJournal = newJournalPurge(tr.env, false)
	}
}

// flushes are the flushed databases to which a purge is limited, with their tombstones at its beginning.
type flushes struct {
	dbs        object.DBSet
	tombstones [object.DBCount]object.Stamp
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
func (tr *transfers) purgeSome(t *transfer) {
	tr.out.ready.Purge = true
	ended, err := t.purgeNext(tr.env)
	if err != nil {
		tr.rollBack()
		tr.out.event(localEvent{Kind: EventCorrupt, Err: fmt.Errorf("remove dead rows: %w", err)})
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
		if tr.tombstones.of(db) == t.flushes.tombstones[db] { // else it was flushed again meanwhile
			tr.putPurged(db, tr.tombstones.of(db))
		}
	}
}

// purgeNext does one step of a purge, and reports whether the purge has ended.
func (t *transfer) purgeNext(en *env) (ended bool, err error) {
	if t.byJournal != nil {
		ended, err = t.byJournal.step()
		if ended {
			t.byJournal = nil
		}
		return ended && !t.walks, err
	}
	span := en.place.span()
	if t.next != nil {
		span.Lo = t.next
	}
	s := sweep{leftovers: leftovers{env: en}, only: t.flushes}
	t.next, err = s.purgeSpan(span, &budget{rows: stepRows, bytes: stepBytes})
	return t.next == nil, err
}

// putPurged stores the tombstone of a database that has no rows left which the tombstone covers.
func (en *env) putPurged(db uint8, tombstone object.Stamp) {
	row := object.DatabaseRow{Tombstone: tombstone}
	en.setDatabaseRow(db, row)
	en.out.put(en.appendDatabaseKey(nil, db), row.AppendRow(nil))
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
	err = s.env.host.Scan(span.Lo, span.Hi, func(key, row []byte) bool {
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
	if bytes.Equal(owner, s.dropped) || en.alone { // a standalone node removes dead elements when it writes their key
		return nil
	}
	if err := s.pass(owner, en.tombstones.of(k.Ref.DB)); err != nil {
		return err
	}
	var e object.ElementRow
	if err := e.DecodeRow(row); err != nil {
		return err
	}
	if e.Forgotten(s.clear, en.purgedOf(k.Ref.Name)) {
		en.out.put(key, nil)
		en.stats.Forgotten++
	}
	return nil
}

// purgeKey removes what may go of a key row, and of packed elements.
func (s *sweep) purgeKey(key []byte, at *object.RowKey, row []byte) error {
	en := s.env
	k := object.KeyState{Database: en.tombstones.of(at.Ref.DB), Secret: &en.opts.Secret}
	if err := k.Row.DecodeRow(row); err != nil {
		return err
	}
	s.key, s.clear = append(s.key[:0], key...), object.MaxOf(k.Database, k.Row.Tombstone)
	en.tellWindows(&k, at.Ref.Name)
	k.Look(0) // no expiry has passed: that is for operations to decide
	before, changed := rows.PresenceOf(&k), false
	if k.Row.HasElements {
		var err error
		if changed, err = s.purgeElements(key, at, &k); err != nil {
			return err
		}
	}
	if en.alone {
		k.Forgotten = en.host.Now() // no other replica can bring anything back
	}
	left := k.Row.Left(k.Database, k.Forgotten)
	if s.revisits && !left.IsZero() && journal.IsDead(&k.Row, k.Database) {
		en.journal.visit(en.journal.entries.DeadLane(key), key, k.Latest().HLC)
	}
	switch {
	case left.IsZero() && !k.Row.HasElements:
		en.out.put(key, nil)
	case changed:
		en.out.put(key, k.Row.AppendRow(nil))
	default:
		return nil
	}
	if after := rows.PresenceOf(&k); after != before {
		en.out.ready.Counts = append(en.out.ready.Counts, rows.Count{Slot: at.Slot, DB: at.Ref.DB, Key: key, Before: before, After: after})
	}
	en.stats.Forgotten++
	return nil
}

// purgeElements removes what may go of a key's elements as far as its row tells. It reports whether the row has changed.
func (s *sweep) purgeElements(key []byte, at *object.RowKey, k *object.KeyState) (changed bool, err error) {
	en := s.env
	stored := en.store.Key(k, at.Slot, at.Ref)
	if k.Uncounted() || k.Row.Packed == nil && k.Row.Dead == nil && !en.alone { // from before the node told tombstones apart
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
	case k.OnlyForgotten() || !s.clear.Before(k.Row.LatestElement()):
		if k.Row.Packed == nil {
			stored.DropElements()
			s.dropped = key
		}
		k.ForgetElements()
		return true, nil
	case en.alone:
		return changed, nil
	case k.Row.Packed != nil:
		k.Elements, k.AllElements = k.Row.Packed.AppendElements(nil), true
		if !k.Forget(k.Forgotten) {
			return changed, nil
		}
		var room []byte
		return k.Pack(max(en.opts.Limits.PackBytes, len(k.Row.Packed)), &room), nil
	}
	_, less := en.around(k.Forgotten)
	return k.DropWindows(less) || changed, nil
}

// BeginPurge is the step that begins a purge without a round, if one is due. A standalone node purges the rows of flushed databases. In a cluster
// the dead keys of a cache are purged while rounds are held up, and a full node purges the rows that tombstones cover. Move does the work.
func (p *Partition) BeginPurge() {
	p.beginStep()
	p.transfers.purgeIfDue()
}

// purgeAll starts to remove the dead rows of all databases, in place of any other transfer.
func (tr *transfers) purgeAll() { tr.beginPurge(nil) }

// purgeRefused ends a purge whose batch the store has refused. The next purge finds these rows again.
func (tr *transfers) purgeRefused() { tr.active, tr.swept = nil, 0 }

// sweepSpan purges the first rows of a span, whether or not the journal names them. It returns where to continue, which is nil after the
// last row, and how many bytes it has read.
func (tr *transfers) sweepSpan(span object.Span) (next []byte, read int, err error) {
	s, b := sweep{leftovers: leftovers{env: tr.env}}, budget{rows: tr.opts.Limits.AuditRows, bytes: stepBytes}
	next, err = s.purgeSpan(span, &b)
	return next, stepBytes - b.bytes, err
}
