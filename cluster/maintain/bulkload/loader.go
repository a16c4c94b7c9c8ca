package bulkload

import (
	"bytes"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/cluster/rows/journal"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// Target is the partition of a new owner. A Loader calls it with no lock held.
type Target interface {
	// Step calls fn with the partition locked, and carries out the step that fn makes.
	Step(fn func(*dynamo.Loading, timing.Time) error) error
	Scan(lo, hi []byte, fn func(key, row []byte) bool) error
	NewTable() (object.Table, error)
	// Observe is local.Host.Observe, but may wait for the disk.
	Observe(object.HLC) error
	// Counting reports whether a scan is counting the keys of the partition.
	Counting() bool
	Alive(object.NodeID) bool
	Random() uint64
	// Yield may sleep while commands wait. Take calls it between rows and between batches.
	Yield()
}

// Limits are the sizes in bytes by which a Loader stores rows.
type Limits struct {
	MinTable int // fewer rows are stored by ordinary writes
	MaxTable int
	Batch    int // of ordinary writes
}

// DefaultLimits returns the limits of a real node.
func DefaultLimits() Limits { return Limits{MinTable: 4 << 20, MaxTable: 64 << 20, Batch: 64 << 10} }

// Loader is one attempt to load a partition. After an error it must be closed, and a new Loader resumes at the stored position. It is not safe for
// concurrent use.
type Loader struct {
	target  Target
	limits  Limits
	attempt transfer.LoadAttempt
	first   object.Slot

	sources  []ring.NodeID // the first is asked
	snapshot uint64        // Question.Snapshot
	silences int           // questions in a row without an answer
	next     []byte
	chunk    chunk
}

// Begin begins an attempt on node self.
func Begin(target Target, self object.NodeID, limits Limits) (*Loader, error) {
	l := &Loader{target: target, limits: limits}
	err := target.Step(func(core *dynamo.Loading, now timing.Time) (err error) {
		l.attempt, err = core.Begin(now)
		return err
	})
	if err != nil {
		return nil, err
	}
	r, p := l.attempt.Ring, l.attempt.Partition
	l.first, l.next = object.Slot(int(p)*r.SlotsPerPartition()), l.attempt.Rest.Lo
	l.chunk.counted.First = l.first

	// The old owners share the work, but those in other datacenters come last.
	owners := r.PreferenceList(p)
	at := target.Random() % uint64(len(owners))
	for _, local := range []bool{true, false} {
		for _, id := range slices.Concat(owners[at:], owners[:at]) {
			if local == (r.DC(id) == r.DC(ring.NodeID(self))) {
				l.sources = append(l.sources, id)
			}
		}
	}
	err = l.dropEntries()
	if err == nil && l.attempt.Resumes {
		err = l.dropRows()
	}
	if err != nil {
		return nil, err
	}
	return l, nil
}

// dropRows deletes the rows that an earlier attempt has stored behind its position. Some of them may be counted.
func (l *Loader) dropRows() error {
	rest := l.attempt.Rest
	b := transfer.LoadBatch{Writes: []object.Write{{Key: rest.Lo, End: rest.Hi}}}
	for db, tombstone := range l.attempt.Databases {
		if key := object.AppendDatabaseKey(nil, l.first, uint8(db)); rest.Has(key) && !tombstone.IsZero() {
			row := object.DatabaseRow{Tombstone: tombstone, Leftover: true}
			b.Writes = append(b.Writes, object.Write{Key: key, Row: row.AppendRow(nil)})
		}
	}
	err := l.target.Scan(rest.Lo, rest.Hi, func(_, _ []byte) bool {
		b.Recount = l.recountFrom(object.Slot(slotOf(rest.Lo)))
		return false
	})
	if err != nil {
		return err
	}
	return l.store(&b)
}

func (l *Loader) recountFrom(first object.Slot) inventory.Range {
	return inventory.Range{First: first, End: object.Slot(slotOf(l.attempt.Rest.Hi)), DBs: object.AllDBs(), Index: true}
}

// dropEntries deletes the journal entries of the rows behind the position. They would prove versions that the next source may lack.
func (l *Loader) dropEntries() error {
	for span := journal.Of(l.first).Span(journal.Changes); span.Lo != nil; {
		var b transfer.LoadBatch
		from, size := span.Lo, 0
		span.Lo = nil
		err := l.target.Scan(from, span.Hi, func(key, _ []byte) bool {
			if size >= l.limits.Batch {
				span.Lo = bytes.Clone(key)
			} else if row := journal.RowKey(key); len(row) >= object.ScanKeyLen && l.attempt.Rest.Has(row) {
				b.Writes, size = append(b.Writes, object.Write{Key: bytes.Clone(key)}), size+len(key)
			}
			return span.Lo == nil
		})
		if err == nil && size > 0 {
			err = l.store(&b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (l *Loader) store(b *transfer.LoadBatch) error {
	return l.target.Step(func(core *dynamo.Loading, now timing.Time) error { return core.Store(now, &l.attempt, b) })
}

// Done reports whether the last page was taken.
func (l *Loader) Done() bool { return bytes.Equal(l.next, l.attempt.Rest.Hi) }

// Close frees the rows that were not stored.
func (l *Loader) Close() { l.chunk.reset() }

// Question returns the question for a page of about limit bytes, and the node to ask. Take or Unanswered must follow.
func (l *Loader) Question(limit int) (object.NodeID, Question) {
	if !insideKey(l.next) {
		l.snapshot = l.target.Random()
		for i := 0; i < len(l.sources) && !l.target.Alive(object.NodeID(l.sources[0])); i++ {
			l.nextSource()
		}
	}
	return object.NodeID(l.sources[0]), Question{
		Partition: l.attempt.Partition, Epoch: l.attempt.Ring.Epoch(), Snapshot: l.snapshot, Limit: uint32(limit), From: l.next,
	}
}

func (l *Loader) nextSource() { l.sources = append(l.sources[1:], l.sources[0]) }

// maxSilences is how often a source is asked for the rest of a key, which no other source can send.
const maxSilences = 4

// Unanswered reports that the question was refused or lost. Another source is asked next, if the position allows it.
func (l *Loader) Unanswered() error {
	l.silences++
	switch {
	case !insideKey(l.next):
		l.nextSource()
	case l.silences >= maxSilences || !l.target.Alive(object.NodeID(l.sources[0])):
		return errSnapshotGone
	}
	return nil
}

// Take takes the answer to the last Question, and keeps its bytes. It may wait for the disk.
func (l *Loader) Take(answer []byte) error {
	p, err := decodePage(answer)
	if err != nil {
		return err
	}
	if bytes.Compare(p.next, l.next) <= 0 || bytes.Compare(p.next, l.attempt.Rest.Hi) > 0 {
		return ErrMalformed
	}
	err = l.target.Observe(p.head.Clock)
	if err == nil && l.flushes(&p.head) { // the chunk's keys were counted under the former tombstones
		err = l.commit()
	}
	if err != nil {
		return err
	}
	if err := l.store(&transfer.LoadBatch{Head: &p.head}); err != nil {
		return err
	}
	rows, err := l.addRows(p)
	if err != nil {
		return err
	}
	l.next, l.silences = p.next, 0
	err = l.store(&transfer.LoadBatch{Rows: rows, Bytes: len(p.rows)})
	if err == nil && (l.Done() || l.chunk.full(l.limits)) {
		err = l.commit()
	}
	return err
}

// flushes reports whether a source has a later tombstone of a database.
func (l *Loader) flushes(h *transfer.LoadHead) bool {
	for db, theirs := range h.Databases {
		if l.attempt.Databases.Of(uint8(db)).Before(theirs) {
			return true
		}
	}
	return false
}

// addRows checks the rows of a page, and adds them to the chunk.
func (l *Loader) addRows(p *page) (rows int, err error) {
	c, last := &l.chunk, l.next
	for r := codec.NewReader(p.rows, ErrMalformed); r.Len() > 0; rows++ {
		key, row := r.Bytes(), r.Bytes()
		k, err := object.ParseRowKey(key)
		r.Require(!k.Database && k.Ref.DB < object.DBCount && bytes.Compare(key, last) >= min(rows, 1) && bytes.Compare(key, p.next) < 0)
		if err := errors.Join(r.Err(), err, object.CheckRow(row)); err != nil {
			return 0, err
		}
		tombstone := l.attempt.Databases.Of(k.Ref.DB)
		c.journal, err = l.attempt.Journal.AppendStored(c.journal, key, row, tombstone, p.head.Purged)
		if err := errors.Join(err, c.counted.Add(key, row, tombstone), c.add(key, row)); err != nil {
			return 0, err
		}
		last = key
		l.target.Yield()
	}
	if c.table == nil && c.bytes >= l.limits.MinTable {
		err = c.beginTable(l.target)
	}
	return rows, err
}

// commit stores the chunk: first its rows, then their entries, and last their counts with the position.
func (l *Loader) commit() error {
	c := &l.chunk
	defer c.reset()
	last := transfer.LoadBatch{Counted: &c.counted, Position: keyOf(l.next)}
	if l.target.Counting() { // the scan may count some of these rows too
		last.Recount = l.recountFrom(l.first)
	}
	writes := append(c.rows, c.journal...) // the inventory makes the expiry entries of ordinary writes
	if c.table != nil {
		if err := l.ingest(c.table); err != nil {
			return err
		}
		writes = append(writes, c.counted.Entries...)
	}
	for {
		n := 0
		for size := 0; n < len(writes) && (size < l.limits.Batch || object.IsStringRow(writes[n].Key)); n++ {
			size += len(writes[n].Key) + len(writes[n].Row)
		}
		if n == len(writes) {
			last.Writes = writes
			return l.store(&last)
		}
		if err := l.store(&transfer.LoadBatch{Writes: writes[:n]}); err != nil {
			return err
		}
		writes = writes[n:]
		l.target.Yield()
	}
}

func (l *Loader) ingest(table object.Table) error {
	if err := table.Finish(); err != nil {
		return err
	}
	return l.store(&transfer.LoadBatch{Table: table})
}

// maxEntryBytes limits the memory of a chunk's journal and expiry entries.
const maxEntryBytes = 12 << 20

// chunk has the rows that were received since the position was stored.
type chunk struct {
	rows    []object.Write // until there are enough for a table
	table   object.Table
	journal []object.Write
	counted inventory.Load

	count, bytes, keyBytes int
}

func (c *chunk) add(key, row []byte) error {
	c.count, c.bytes, c.keyBytes = c.count+1, c.bytes+len(key)+len(row), c.keyBytes+len(key)
	if c.table != nil {
		return c.table.Add(key, row)
	}
	c.rows = append(c.rows, object.Write{Key: key, Row: row})
	return nil
}

func (c *chunk) beginTable(target Target) (err error) {
	c.table, err = target.NewTable()
	for i := 0; i < len(c.rows) && err == nil; i++ {
		err = c.table.Add(c.rows[i].Key, c.rows[i].Row)
		target.Yield()
	}
	c.rows = nil
	return err
}

func (c *chunk) full(l Limits) bool {
	const entryOverhead = 96
	entries := len(c.journal) + len(c.counted.Entries)
	return c.bytes >= l.MaxTable || entries*(entryOverhead+c.keyBytes/max(c.count, 1)) >= maxEntryBytes
}

func (c *chunk) reset() {
	if c.table != nil {
		c.table.Close()
	}
	*c = chunk{counted: inventory.Load{First: c.counted.First}}
}
