package dynamo

import (
	"bytes"
	"fmt"

	"github.com/rondokv/rondo/cluster/internal/journal"
	"github.com/rondokv/rondo/engine/object"
)

// removeEvery is after how many visits a purge deletes their entries. An interrupted purge repeats the visits since.
const removeEvery = 16 << 10

// journalPurge visits the dead rows that the journal names, up to the watermark of each lane, and deletes their entries.
type journalPurge struct {
	en *env
	// early is set on a full disk. The purge then visits all entries and keeps them, since it can only remove the rows that tombstones cover.
	early bool

	lane     journal.Lane
	left     object.Span // of the lane's entries
	removed  []byte      // the entries before this key are deleted
	visits   int         // since then
	position []byte      // in the walk for the first entry that is left
}

// purgeEntry is an entry of the journal that is due.
type purgeEntry struct {
	key, position []byte
	row           object.RowKey
}

func newJournalPurge(en *env, early bool) *journalPurge {
	p := &journalPurge{en: en, early: early}
	en.journal.purging = true
	p.enter(journal.Dead)
	return p
}

func (p *journalPurge) enter(lane journal.Lane) {
	j := &p.en.journal
	p.lane, p.left = lane, j.entries.Before(lane, j.watermark(lane)+1)
	if p.early {
		p.left = j.entries.Span(lane)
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
		p.en.journal.remove(object.Span{Lo: p.removed, Hi: p.left.Lo})
		p.removed, p.visits = p.left.Lo, 0
	}
	if len(due) == 0 && p.lane == journal.Dead {
		p.enter(journal.DeadCache)
		return p.step()
	}
	p.en.journal.purging = len(due) > 0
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
	err = p.en.host.Scan(p.left.Lo, p.left.Hi, func(key, value []byte) bool {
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
	j, key := &p.en.journal, journal.RowKey(e.key)
	if p.position != nil {
		e.position = p.position
	}
	switch {
	case e.row.Database:
		v.sweep.revisits = !p.early // the flush may have killed a key that has a later stamp too
		p.position, err = v.database(e.row.Ref.DB, e.position)
	case !p.early && p.en.purgedOf(e.row.Ref.Name) < journal.Time(e.key): // it is no cache key any more
		j.visit(journal.Dead, key, journal.Time(e.key))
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
		p.en.out.put(e.key, journal.WithPosition(p.position))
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
	span := v.named.en.place.span()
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
	row, err := v.named.en.peek(key)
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
	before := len(en.out.ready.Writes)
	err = v.sweep.purge(key, &at, row)
	v.budget.rows, v.budget.bytes = v.budget.rows-(len(en.out.ready.Writes)-before), v.budget.bytes-len(row)
	if !early && len(v.named.decoded.Dead) > 0 && !bytes.Equal(key, v.sweep.dropped) {
		en.journal.visit(en.journal.entries.DeadLane(key), key, 0) // its digests keep purged tombstones for one more watermark
	}
	return err
}
