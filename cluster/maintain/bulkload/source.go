package bulkload

import (
	"bytes"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

var errSnapshotGone = errors.New("bulkload: the source no longer has the snapshot of the key")

// Origin is the partition of an old owner. A Source calls it with no lock held.
type Origin interface {
	// Offer calls dynamo.Loading.Offer.
	Offer(epoch ring.Epoch, rows, bytes int) (transfer.LoadOffer, error)
	// Snapshot returns a snapshot of a slot, between two steps of the partition.
	Snapshot(object.Slot) object.Snapshot
	// Yield may sleep while commands wait. It is called between rows.
	Yield()
}

// Source answers the questions of one Loader. The zero value is ready. It is not safe for concurrent use.
type Source struct {
	snapshot object.Snapshot // nil unless a page has ended inside a key
	name     uint64          // Question.Snapshot
	key      []byte          // that key
	version  uint32          // transfer.LoadOffer.Version, before the snapshot was taken
}

// Holds reports whether the Source keeps a snapshot for the next question. Its driver calls Close if none comes.
func (s *Source) Holds() bool { return s.snapshot != nil }

// Close gives up the snapshot.
func (s *Source) Close() {
	if s.snapshot != nil {
		_ = s.snapshot.Close() // it was only read
		s.snapshot = nil
	}
}

// Answer returns the page for a question. The driver sends it once the partition's present batches are durable.
func (s *Source) Answer(o Origin, q *Question) ([]byte, error) {
	offer, err := o.Offer(q.Epoch, 0, 0)
	if err != nil {
		return nil, err
	}
	if len(q.From) < slotKeyLen || !offer.Span.Has(q.From) {
		return nil, ErrMalformed
	}
	w := pageWriter{b: make([]byte, rowsAt), limit: int(min(q.Limit, MaxPage)), next: q.From, yield: o.Yield}
	if insideKey(q.From) {
		err = s.continueKey(&w, q)
	} else {
		s.name, s.version = q.Snapshot, offer.Version
		err = s.readSlots(&w, o, offer.Span.Hi)
	}
	if err != nil {
		return nil, err
	}
	// The head is read last, so its clock and tombstones are not behind the rows.
	offer, err = o.Offer(q.Epoch, w.rows, len(w.b)-rowsAt)
	if err != nil {
		return nil, err
	}
	if offer.Version != s.version {
		return nil, errSnapshotGone
	}
	return finishPage(w.b, w.next, &offer.Head), nil
}

// readSlots fills a page from new snapshots.
func (s *Source) readSlots(w *pageWriter, o Origin, end []byte) (err error) {
	for err == nil && !w.full() && bytes.Compare(w.next, end) < 0 {
		s.Close()
		s.snapshot = o.Snapshot(object.Slot(slotOf(w.next)))
		err = w.read(s.snapshot, nil)
	}
	s.key = keyOf(w.next)
	if err != nil || !insideKey(w.next) {
		s.Close()
	}
	return err
}

// continueKey fills a page with further elements of the key in which the last page ended.
func (s *Source) continueKey(w *pageWriter, q *Question) error {
	if s.snapshot == nil || s.name != q.Snapshot || !bytes.HasPrefix(q.From, s.key) {
		return errSnapshotGone
	}
	err := w.read(s.snapshot, s.key)
	if !insideKey(w.next) {
		s.Close()
	}
	return err
}

// pageWriter collects the rows of a page.
type pageWriter struct {
	b     []byte
	rows  int
	limit int
	next  []byte
	yield func()
}

func (w *pageWriter) full() bool { return w.rows > 0 && len(w.b) >= w.limit }

// read adds the next rows of a slot, as long as their keys have a prefix.
func (w *pageWriter) read(snapshot object.Snapshot, prefix []byte) error {
	from, end := w.next, object.AppendSlotKey(nil, slotOf(w.next)+1)
	w.next = end
	var last []byte
	var bad error
	err := snapshot.Scan(from, end, func(key, row []byte) bool {
		switch {
		case len(key) < object.ScanKeyLen: // the head has the rows of databases
			return true
		case object.IsStringRow(key): // it stays in the page of its key row
		case w.full() && bytes.Equal(keyOf(key), last):
			w.next = bytes.Clone(key)
			return false
		case w.full() || !bytes.HasPrefix(key, prefix):
			w.next = bytes.Clone(keyOf(key))
			return false
		}
		row, bad = object.WithoutOwn(row)
		if cap(w.b)-len(w.b) < len(key)+len(row)+16 { // append would grow by a quarter, and copy each row five times
			w.b = slices.Grow(w.b, min(3*len(w.b), max(w.limit-len(w.b), 0))+len(key)+len(row)+1<<10)
		}
		w.b, last = appendBytes(appendBytes(w.b, key), row), append(last[:0], keyOf(key)...)
		w.rows++
		w.yield()
		return bad == nil
	})
	return errors.Join(err, bad)
}
