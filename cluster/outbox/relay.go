package outbox

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Host is the node of a Relay. Its methods may block, and are called without a mutex.
type Host interface {
	// Skim scans [lo, hi) over one snapshot. It may pass nil for a long row. key and row are valid during fn.
	Skim(lo, hi []byte, fn func(key, row []byte, size int) bool) error
	Get(dst, key []byte) ([]byte, error)
	// Apply stores one batch, also on a full disk. A crash may undo it.
	Apply(ws []object.Write) error
	// Ask returns the result of Outbox.Answer at another node.
	Ask(owner object.NodeID, question []byte) ([]byte, error)
	Now() object.HLC
	// OldestEntry is that of the dynamo.Partition of a slot.
	OldestEntry(object.Slot) object.HLC
}

// Sink is a reader of the outbox. Its methods may block, and may be called by two goroutines at once.
type Sink interface {
	// Confirm tries to make quorum reads see the writes of some records. It returns, by record, whether the delivery has to wait.
	Confirm(records []Record) (waits []bool)
	// Deliver returns nil once the records are safe without the outbox.
	Deliver(records []Record) error
}

// Limits are the sizes and times of a Relay.
type Limits struct {
	// A page ends after so many records or bytes. It is the unit of a delivery and of a question.
	PageRecords, PageBytes int
	// PatienceMillis is how long an owner may be silent about a record, or a write may replicate.
	PatienceMillis int64
}

// Relay empties a section. After Load, a driver calls DeliverOwn, CheckSpares and DeliverOrphans again and again. These three may run at
// the same time, but none beside itself. Each reports whether it should be called again at once.
type Relay struct {
	Section *Section
	Host    Host
	Sink    Sink
	Limits  Limits

	doubts map[object.NodeID]object.HLC // of CheckSpares: since when an owner has failed to account for a record
	held   object.HLC                   // of DeliverOwn: the latest result of heldFrom
}

// AtBarrier reports whether the latest DeliverOwn has met a barrier. Only the caller of DeliverOwn may call it.
func (r *Relay) AtBarrier() bool { return r.held != 0 && r.held != never }

// Load counts the records of earlier lives.
func (r *Relay) Load() error {
	s, all := r.Section, spanOf(r.Section.reader)
	err := r.Host.Skim(all.Lo, all.Hi, func(key, _ []byte, size int) bool {
		s.stored(key, size)
		return true
	})
	if err != nil {
		return fmt.Errorf("count the outbox: %w", err)
	}
	s.setLoaded()
	return nil
}

// fate is what becomes of a scanned record.
type fate uint8

const (
	keep fate = iota
	remove
	orphan
)

// page is some neighbouring records of a queue.
type page struct {
	owner     object.NodeID
	from      ID // where its scan began
	records   []Record
	fates     []fate
	discarded []Record
	next      ID // the first record behind the page; its HLC is never if there is none
}

// DeliverOwn delivers a page of this node's own records. It stops before a write that is still replicating, and at a barrier.
func (r *Relay) DeliverOwn() (more bool, err error) {
	s := r.Section
	p, err := r.firstPage(s.self)
	// A transaction is stored later than it is stamped. The page may lack it, and yet have the next write of its key.
	for err == nil && s.storedBefore(p.from.HLC) {
		p, err = r.firstPage(s.self)
	}
	if err != nil {
		return false, err
	}
	var due, doubted []int
	r.held = r.heldFrom(p)
	now := r.Host.Now()
	for i, record := range p.records {
		if record.HLC >= r.held {
			break
		}
		progress, delivered := s.inspect(record.ID)
		if (progress == replicating || r.flushWaits(record)) && now.Sub(record.HLC) < r.Limits.PatienceMillis {
			break
		}
		if p.fates[i] = remove; delivered {
			continue
		}
		if due = append(due, i); progress != replicated {
			doubted = append(doubted, i)
		}
	}
	if err := r.deliver(p, due, doubted, orphan); err != nil {
		return false, err
	}
	return r.finish(p)
}

// flushWaits reports whether a record is the event of a flush that may cover a transaction which the page lacks. A flush takes no locks, so
// it can be stored before an earlier transaction.
func (r *Relay) flushWaits(record Record) bool {
	if r.Section.reader != Feed {
		return false
	}
	first, _, _ := cutEvent(record.Payload) // the sink reports an error
	slot, _, flush := first.Flushed()
	if !flush {
		return false
	}
	oldest := r.Host.OldestEntry(slot)
	return oldest != 0 && oldest < record.HLC || r.Section.storedBefore(record.HLC)
}

// DeliverOrphans tries to deliver all orphans.
func (r *Relay) DeliverOrphans() (more bool, err error) {
	kept := tally{first: never}
	for from := (ID{HLC: r.Section.beginScan(nobody)}); from.HLC != never; {
		p, err := r.scan(nobody, from)
		if err != nil {
			return false, err
		}
		all := make([]int, len(p.records))
		for i := range all {
			all[i], p.fates[i] = i, remove
		}
		if err := r.deliver(p, all, all, keep); err != nil {
			return false, err
		}
		if err := r.apply(p, &kept); err != nil {
			return false, err
		}
		from = p.next
	}
	return false, nil
}

// deliver gives the due records of a page to the sink. The doubted records among them get the fate waiting unless the sink confirms them.
func (r *Relay) deliver(p *page, due, doubted []int, waiting fate) error {
	pick := func(indexes []int) []Record {
		records := make([]Record, 0, len(indexes))
		for _, i := range indexes {
			if p.fates[i] == remove {
				records = append(records, p.records[i])
			}
		}
		return records
	}
	for _, i := range due {
		if err := r.loadPayload(p.owner, &p.records[i]); err != nil {
			return err
		}
	}
	for i, waits := range r.Sink.Confirm(pick(doubted)) {
		if waits {
			p.fates[doubted[i]] = waiting
		}
	}
	records := pick(due)
	if len(records) == 0 {
		return nil
	}
	if err := r.Sink.Deliver(records); err != nil {
		return err
	}
	r.Section.noteDelivered(records)
	return nil
}

// CheckSpares asks each owner about a page of its records.
func (r *Relay) CheckSpares() (more bool, err error) {
	for _, owner := range r.Section.peers() {
		again, failed := r.checkSpare(owner)
		more, err = more || again, errors.Join(err, failed)
	}
	return more, err
}

// checkSpare deletes the records that an owner has delivered. A follower can store a transaction before its leader, so an unknown record
// becomes an orphan only after a while.
func (r *Relay) checkSpare(owner object.NodeID) (more bool, err error) {
	p, err := r.firstPage(owner)
	if err != nil {
		return false, err
	}
	states := r.statesOf(p)
	now := r.Host.Now()
	since, doubting := r.doubts[owner]
	if !doubting {
		since = now
	}
	delete(r.doubts, owner)
	for i, state := range states {
		switch {
		case state == stateDelivered:
			p.fates[i] = remove
		case state == stateUnknown && p.records[i].HLC <= since:
			if r.doubts == nil {
				r.doubts = make(map[object.NodeID]object.HLC)
			}
			if r.doubts[owner] = since; now.Sub(since) >= r.Limits.PatienceMillis {
				p.fates[i] = orphan
			}
		}
	}
	return r.finish(p)
}

// statesOf returns the states of a page's records. An owner that does not answer knows none of them.
func (r *Relay) statesOf(p *page) []byte {
	if len(p.records) == 0 {
		return nil
	}
	ids := make([]ID, len(p.records))
	for i := range p.records {
		ids[i] = p.records[i].ID
	}
	states, position := r.ask(p.owner, ids)
	if states == nil {
		return bytes.Repeat([]byte{stateUnknown}, len(ids))
	}
	r.Section.SetPosition(p.owner, position)
	return states
}

// ask returns the states of some records, and their owner's position. The states are nil if the owner does not answer.
func (r *Relay) ask(owner object.NodeID, ids []ID) (states []byte, position uint64) {
	question := append(make([]byte, 0, 1+idLen*len(ids)), byte(r.Section.reader))
	for _, id := range ids {
		question = appendID(question, id)
	}
	answer, err := r.Host.Ask(owner, question)
	if err != nil || len(answer) != len(ids)+positionLen {
		return nil, 0
	}
	return answer[:len(ids)], binary.BigEndian.Uint64(answer[len(ids):])
}

func (r *Relay) firstPage(owner object.NodeID) (*page, error) {
	return r.scan(owner, ID{HLC: r.Section.beginScan(owner)})
}

// scan reads a page. It leaves out long payloads, and those of spare records.
func (r *Relay) scan(owner object.NodeID, from ID) (*page, error) {
	p, size := &page{owner: owner, from: from, next: ID{HLC: never}}, 0
	if from.HLC == never {
		return p, nil
	}
	var damage error
	firstDiscarded, lastDiscarded := r.Section.discards()
	err := r.Host.Skim(r.key(owner, from), r.key(owner, ID{HLC: never}), func(key, row []byte, rowBytes int) bool {
		_, _, id := ParseKey(key)
		if len(p.records) >= r.Limits.PageRecords || size >= r.Limits.PageBytes {
			p.next = id
			return false
		}
		record := Record{ID: id, size: len(key) + rowBytes}
		if size += record.size; firstDiscarded <= id.HLC && id.HLC <= lastDiscarded {
			p.discarded = append(p.discarded, record)
			return true
		}
		if len(p.discarded) > 0 { // a failed delivery must not hold up their deletion
			p.next = id
			return false
		}
		if row != nil && (owner == r.Section.self || owner == nobody) {
			record.Payload, damage = payloadOf(bytes.Clone(row))
		}
		p.records = append(p.records, record)
		return damage == nil
	})
	if err = errors.Join(err, damage); err != nil {
		return nil, fmt.Errorf("scan the outbox: %w", err)
	}
	p.fates = make([]fate, len(p.records))
	return p, nil
}

func (r *Relay) key(owner object.NodeID, id ID) []byte {
	return appendKey(make([]byte, 0, keyLen), r.Section.reader, owner, id)
}

func (r *Relay) loadPayload(owner object.NodeID, record *Record) error {
	if record.Payload != nil {
		return nil
	}
	row, err := r.Host.Get(nil, r.key(owner, record.ID))
	if err != nil {
		return fmt.Errorf("read a record of the outbox: %w", err)
	}
	record.Payload, err = payloadOf(row)
	return err
}

// finish ends a scan that has had one page.
func (r *Relay) finish(p *page) (more bool, err error) {
	err = r.apply(p, &tally{first: never})
	return err == nil && p.next.HLC != never && !slices.Contains(p.fates, keep), err
}

// apply carries out the fates of a page. kept sums up the records that the whole scan has kept.
func (r *Relay) apply(p *page, kept *tally) error {
	var removed tally
	var deletions, orphans []object.Write
	for _, record := range p.discarded {
		p.records, p.fates = append(p.records, record), append(p.fates, remove)
	}
	for i := range p.records {
		record := &p.records[i]
		one := tally{records: 1, bytes: int64(record.size), first: record.HLC}
		if p.fates[i] == keep {
			kept.add(one)
			continue
		}
		if p.fates[i] == orphan {
			if err := r.loadPayload(p.owner, record); err != nil {
				return err
			}
			orphans = append(orphans, Write(r.Section.reader, nobody, record.ID, record.Payload))
		}
		removed.add(one)
		deletions = append(deletions, object.Write{Key: r.key(p.owner, record.ID)})
	}
	if len(deletions) > 0 {
		if err := r.Host.Apply(append(deletions, orphans...)); err != nil {
			return fmt.Errorf("remove records from the outbox: %w", err)
		}
	}
	for _, w := range orphans {
		r.Section.stored(w.Key, len(w.Row))
	}
	r.Section.endScan(p.owner, *kept, removed, p.next.HLC)
	return nil
}
