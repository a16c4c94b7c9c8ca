package outbox

import (
	"encoding/binary"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	// never is above all stamps.
	never = object.HLC(math.MaxUint64)
	// leastRemembered is how many delivered records an owner remembers. A peer that asks later delivers its copies again.
	leastRemembered = 100_000
	// maxUnreplicated limits Section.progress. Beyond it, all records so far count as doubtful.
	maxUnreplicated = 1 << 16
)

// Section describes the records that a node holds for one reader. Its memory does not grow with their number.
type Section struct {
	reader Reader
	self   object.NodeID
	bytes  atomic.Int64 // of all queues; written under mu

	mu         sync.Mutex
	loaded     bool     // the queues include the records of earlier lives
	queues     []*queue // one for each owner that this life has seen
	progress   map[ID]progress
	doubtUntil object.HLC         // own records up to this stamp are doubtful
	delivered  [2]map[ID]struct{} // own records: the latest, and those before them
	count      int64              // of delivered records
	waiters    []func()           // see NotifyIfEmpty
	discarded  [2]object.HLC      // see Discard
	barriers   []*barrier         // in the own queue
}

// queue describes the records of one owner.
type queue struct {
	owner object.NodeID

	// guarded by Section.mu. A record that is stored twice counts twice, until a scan reaches the end of the queue.
	old, fresh tally  // the records from before the start of the latest scan, and the records since
	position   uint64 // see SetPosition
}

// tally sums up some records.
type tally struct {
	records, bytes int64
	first          object.HLC // no record is earlier; never if there is none
}

func (t *tally) add(u tally) {
	t.records, t.bytes, t.first = t.records+u.records, t.bytes+u.bytes, min(t.first, u.first)
}

func (q *queue) all() tally {
	t := q.old
	t.add(q.fresh)
	return t
}

// progress says whether quorum reads see the write of an own record.
type progress uint8

const (
	replicated progress = iota
	replicating
	doubtful
)

// The states of a record, as its owner reports them. The values are on the wire.
const (
	stateUnknown   = 0 // the owner lacks the record, or has forgotten its delivery
	statePending   = 1 // the owner has not reached its stamp yet
	stateDelivered = 2
)

// Stats are the figures of a section.
type Stats struct {
	Records, Bytes int64
	// Oldest is at most the stamp of the oldest record, and Undelivered is the same without the spare queues. Both are 0 if there is none.
	Oldest, Undelivered object.HLC
	Delivered           int64 // records since the start
	Loaded              bool  // the figures include the records of earlier lives
}

// Stats returns the present figures.
func (s *Section) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	all, due := tally{first: never}, tally{first: never}
	for _, q := range s.queues {
		if all.add(q.all()); q.owner == s.self || q.owner == nobody {
			due.add(q.all())
		}
	}
	orZero := func(h object.HLC) object.HLC { return h % never }
	return Stats{Records: all.records, Bytes: all.bytes, Oldest: orZero(all.first), Undelivered: orZero(due.first), Delivered: s.count, Loaded: s.loaded}
}

func (s *Section) empty() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.emptyLocked()
}

func (s *Section) emptyLocked() bool {
	return s.loaded && !slices.ContainsFunc(s.queues, func(q *queue) bool { return q.all().first != never })
}

// NotifyIfEmpty reports whether the section is empty. If so, the next record calls wake, which must not block.
func (s *Section) NotifyIfEmpty(wake func()) (empty bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if empty = s.emptyLocked(); empty {
		s.waiters = append(s.waiters, wake)
	}
	return empty
}

func (s *Section) setLoaded() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loaded = true
}

func (s *Section) queueLocked(owner object.NodeID) *queue {
	for _, q := range s.queues {
		if q.owner == owner {
			return q
		}
	}
	q := &queue{owner: owner, old: tally{first: never}, fresh: tally{first: never}}
	s.queues = append(s.queues, q)
	return q
}

// peers returns the owners of the spare queues.
func (s *Section) peers() (owners []object.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, q := range s.queues {
		if q.owner != s.self && q.owner != nobody {
			owners = append(owners, q.owner)
		}
	}
	return owners
}

func (s *Section) stored(key []byte, rowBytes int) {
	_, owner, id := ParseKey(key)
	one := tally{records: 1, bytes: int64(len(key) + rowBytes), first: id.HLC}
	s.mu.Lock()
	s.queueLocked(owner).fresh.add(one)
	s.bytes.Add(one.bytes)
	waiters := s.waiters
	s.waiters = nil
	s.mu.Unlock()
	for _, wake := range waiters {
		wake()
	}
}

// beginScan returns the stamp at which a scan of a queue begins; never if the queue is empty. Pebble would otherwise walk over all deleted records.
func (s *Section) beginScan(owner object.NodeID) object.HLC {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.queueLocked(owner)
	q.old, q.fresh = q.all(), tally{first: never}
	return q.old.first
}

// storedBefore reports whether an own record before a stamp was stored since the start of the latest scan.
func (s *Section) storedBefore(stamp object.HLC) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queueLocked(s.self).fresh.first < stamp
}

// endScan takes the sums of the scanned records. next is the stamp at which the scan has stopped; never at the end of the queue.
func (s *Section) endScan(owner object.NodeID, kept, removed tally, next object.HLC) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.queueLocked(owner)
	if next != never {
		kept = tally{max(q.old.records-removed.records, 1), max(q.old.bytes-removed.bytes, 1), min(kept.first, next)}
	}
	s.bytes.Add(kept.bytes - q.old.bytes)
	q.old = kept
}

func (s *Section) setProgress(id ID, p progress) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch _, known := s.progress[id]; {
	case p == replicated:
		delete(s.progress, id)
	case known:
		s.progress[id] = p
	case p == replicating:
		if s.progress == nil || len(s.progress) >= maxUnreplicated {
			for id := range s.progress {
				s.doubtUntil = max(s.doubtUntil, id.HLC)
			}
			s.progress = make(map[ID]progress)
		}
		s.progress[id] = p
	}
}

// inspect describes an own record. A record can be stored again after its delivery, because an entry may be applied twice.
func (s *Section) inspect(id ID) (p progress, delivered bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p = s.progress[id]; p == replicated && id.HLC <= s.doubtUntil {
		p = doubtful
	}
	return p, s.wasDeliveredLocked(id)
}

func (s *Section) wasDeliveredLocked(id ID) bool {
	_, latest := s.delivered[0][id]
	if latest {
		return true
	}
	_, earlier := s.delivered[1][id]
	return earlier
}

func (s *Section) noteDelivered(records []Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.delivered[0] == nil || len(s.delivered[0]) >= leastRemembered {
		s.delivered = [2]map[ID]struct{}{make(map[ID]struct{}), s.delivered[0]}
	}
	for i := range records {
		s.delivered[0][records[i].ID] = struct{}{}
		delete(s.progress, records[i].ID)
	}
	s.count += int64(len(records))
}

// states answers for the IDs of a question.
func (s *Section) states(ids []byte) []byte {
	answer := make([]byte, len(ids)/idLen, len(ids)/idLen+positionLen)
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.queueLocked(s.self)
	first := own.all().first
	for i := range answer {
		switch id := parseID(ids[i*idLen:]); {
		case s.wasDeliveredLocked(id):
			answer[i] = stateDelivered
		case !s.loaded || id.HLC >= first:
			answer[i] = statePending
		}
	}
	return binary.BigEndian.AppendUint64(answer, own.position)
}

const positionLen = 8

// SetPosition notes how far the deliveries of an owner have got, in a unit of its sink. This node's own position goes into its answers.
func (s *Section) SetPosition(owner object.NodeID, position uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queueLocked(owner).position = position
}

// Positions returns the known positions, by owner. This node has deleted spare records because of the deliveries up to there.
func (s *Section) Positions() map[object.NodeID]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make(map[object.NodeID]uint64)
	for _, q := range s.queues {
		if q.position != 0 {
			all[q.owner] = q.position
		}
	}
	return all
}

// Discard makes the relay delete the records with some stamps, in place of those of the previous call. They do not count as delivered.
func (s *Section) Discard(first, last object.HLC) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.discarded = [2]object.HLC{first, last}
}

func (s *Section) discards() (first, last object.HLC) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.discarded[0], s.discarded[1]
}
