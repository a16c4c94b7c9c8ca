package inventory

import (
	"encoding/binary"
	"errors"
	"iter"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/datatype/object"
)

// Host is the node of a Partition.
type Host interface {
	// Reader's Scan shows deferred rows as they are stored.
	rows.Reader
	// Deferral returns the deferred row of a key row, with the former row. The rows may use the capacity of buf, which is empty.
	Deferral(buf, key []byte) (object.Deferral, error)
	// Totals returns the latest Update of a place that Open or a committed Batch had.
	Totals(Place) Totals
	// Tombstone returns the tombstone of a place's database. It includes the Change that is being prepared.
	Tombstone(Place) object.Stamp
}

// Options are the parameters of a Partition.
type Options struct {
	Host       Host
	First, End object.Slot
	// Latest is at or above the stamps of all stored rows.
	Latest object.HLC
	// StepRows limits the rows that one step reads.
	StepRows int
	// ListedBytes limits the memory for the list of keys with deferred rows.
	ListedBytes int
	// Empty says that the store has no data rows.
	Empty bool
}

// Partition is the inventory of one partition. Its calls must not overlap with each other, or with writes to the partition.
type Partition struct {
	// A usual batch reads only the fields up to o.Latest.
	state   state
	unsaved bool // the store lacks the state and the totals
	damaged bool // the store may have other totals
	o       Options

	// used has a bit for each slot that has had totals. In a large partition, several slots share a bit.
	used [4]uint64

	sinceCheck Prefixes // of the counters that were written since BeginCheck

	backlog   backlog
	tidyFrom  Entry
	tidyAgain bool // fields were removed since the pass began
}

// Open reads the inventory of a partition, and returns its totals. If it is missing or unreadable, the partition begins a scan. The error only
// says why.
func Open(o Options) (p *Partition, totals []Update, err error) {
	p = &Partition{o: o, unsaved: true}
	var bad error
	span := object.SideSpan(object.SpaceCounts, o.First, o.End)
	err = o.Host.Scan(span.Lo, span.Hi, func(key, row []byte) bool {
		if string(key) == string(span.Lo) {
			p.state, bad = parseState(row)
			p.unsaved = false
		} else {
			var u Update
			u, bad = parseUpdate(key, row)
			totals = append(totals, u)
		}
		return bad == nil
	})
	if p.unsaved && len(totals) > 0 {
		bad = errRow
	}
	switch err = errors.Join(err, bad); {
	case err != nil:
		p.state, p.unsaved, p.damaged = state{flags: keysExpire}, true, true
	case !p.unsaved, o.Empty || !hasRows(o.Host, p.span()):
		for _, u := range totals {
			p.use(u.Slot)
		}
		p.backlog.unlisted = p.state.deferred > 0
		return p, totals, nil
	}
	p.state.widen(p.All())
	return p, nil, err
}

// hasRows reports whether a span may have rows.
func hasRows(r rows.Reader, span object.Span) (some bool) {
	err := r.Scan(span.Lo, span.Hi, func(_, _ []byte) bool {
		some = true
		return false
	})
	return some || err != nil
}

func (p *Partition) span() object.Span {
	return object.Span{Lo: object.AppendSlotKey(nil, uint16(p.o.First)), Hi: object.AppendSlotKey(nil, uint16(p.o.End))}
}

// All returns the range that rebuilds the whole inventory.
func (p *Partition) All() Range { return Range{p.o.First, p.o.End, object.AllDBs(), true} }

func (p *Partition) use(slot object.Slot) {
	word, bit := p.usedBit(slot)
	*word |= bit
}

func (p *Partition) usedBit(slot object.Slot) (word *uint64, bit uint64) {
	return &p.used[int(slot/64)%len(p.used)], 1 << (slot % 64)
}

// usedPlaces returns the places of a range that may have totals, at the Host or in a Batch.
func (p *Partition) usedPlaces(r Range) iter.Seq[Place] {
	return func(yield func(Place) bool) {
		for slot := r.First; slot < r.End; slot++ {
			if word, bit := p.usedBit(slot); *word&bit == 0 {
				continue
			}
			for db := range r.DBs.All() {
				if !yield(Place{slot, db}) {
					return
				}
			}
		}
	}
}

// Counting reports whether the totals lack keys.
func (p *Partition) Counting() bool { return !p.state.dbs.Empty() }

// Scanning reports whether Scan has work.
func (p *Partition) Scanning() bool { return p.state.next != "" }

// Untidy reports whether Tidy has work.
func (p *Partition) Untidy() bool { return p.state.flags&untidy != 0 }

// Unsized reports whether a collection lacks its size. Change.Sized ends that.
func (p *Partition) Unsized() bool { return p.state.flags&unsized != 0 }

// Expires reports whether the expiry index may have entries.
func (p *Partition) Expires() bool { return p.state.flags&(keysExpire|fieldsExpire) != 0 }

// Unsave records that the store has lost the state and the totals. The next batch with a data row or Change.Save stores them again.
func (p *Partition) Unsave() { p.unsaved = true }

// Unsaved reports whether the store lacks the state, as it does until the partition's first write. Open then has to look for data rows.
func (p *Partition) Unsaved() bool { return p.unsaved }

// Commit records that a batch is stored. The Host takes over its Updates.
func (p *Partition) Commit(b *Batch) {
	p.state = b.state
	if b.counters != 0 {
		p.sinceCheck |= b.counters
	}
	if len(b.deferred) > 0 || b.found > 0 {
		p.commitBacklog(b)
	}
	if b.saves {
		p.unsaved, p.damaged = false, false
	}
}

// Range says which rows are to be scanned again.
type Range struct {
	First, End object.Slot
	DBs        object.DBSet // are counted
	Index      bool         // the rows of all databases get their entries
}

func (r Range) places(yield func(Place) bool) {
	for slot := r.First; slot < r.End; slot++ {
		for db := range r.DBs.All() {
			if !yield(Place{slot, db}) {
				return
			}
		}
	}
}

type flags uint8

const (
	keysExpire   flags = 1 << iota // the index may have entries of key rows
	fieldsExpire                   // likewise, of hash fields
	untidy                         // fields were removed without their entries
	unsized                        // a collection of store formats 1 to 3 lacks its size
	indexing                       // the scan adds entries
	defers                         // the row of the state has the number of deferred rows. It is set only there
	filters                        // likewise, for the filter of counters
	manyDBs                        // likewise, for the databases from 16 on
)

// state is the row that says that a partition has an inventory, and what is missing from it.
type state struct {
	flags flags
	dbs   object.DBSet // their keys from next up to end are not counted
	end   object.Slot
	next  string // where the scan continues; empty if there is no scan

	deferred int64    // see Partition.Deferred
	counters Prefixes // see Partition.Counters
}

// lacks reports whether a key is left to the scan.
func (s *state) lacks(at Place, key []byte) bool {
	return s.dbs.Has(at.DB) && at.Slot < s.end && string(key) >= s.next
}

// widen adds a range to the scan, and returns the whole range. The scan begins its current slot again.
func (s *state) widen(r Range) Range {
	if s.next != "" {
		r.First, r.End = min(r.First, placeOf([]byte(s.next)).Slot), max(r.End, s.end)
		r.DBs = r.DBs.Union(s.dbs)
	}
	s.next, s.end, s.dbs = string(object.AppendDatabaseKey(nil, r.First, 0)), r.End, r.DBs
	if r.Index {
		s.flags |= indexing
	}
	return r
}

func (s *state) row() []byte {
	low, high := s.dbs.Words()
	b := binary.BigEndian.AppendUint16([]byte{byte(s.flags | filters)}, uint16(low))
	b = binary.BigEndian.AppendUint16(b, uint16(s.end))
	if s.deferred > 0 {
		b[0] |= byte(defers)
		b = binary.AppendVarint(b, s.deferred)
	}
	b = binary.AppendUvarint(b, uint64(s.counters))
	if low>>16|high != 0 {
		b[0] |= byte(manyDBs)
		b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, low), high)
	}
	return seal(append(b, s.next...), 0)
}

func parseState(row []byte) (state, error) {
	const fixed = 5
	b := unseal(row)
	if len(b) < fixed {
		return state{}, errRow
	}
	s := state{flags: flags(b[0]) &^ (defers | filters | manyDBs), end: object.Slot(binary.BigEndian.Uint16(b[3:]))}
	s.dbs = object.DBSetOfWords(uint64(binary.BigEndian.Uint16(b[1:])), 0)
	width := 0
	if flags(b[0])&defers != 0 {
		if s.deferred, width = binary.Varint(b[fixed:]); s.deferred <= 0 {
			return state{}, errRow
		}
	}
	rest := b[fixed+width:]
	s.counters = anyPrefix // a row from before store format 17 says nothing about counters
	if flags(b[0])&filters != 0 {
		counters, n := binary.Uvarint(rest)
		if n <= 0 {
			return state{}, errRow
		}
		s.counters, rest = Prefixes(counters), rest[n:]
	}
	if flags(b[0])&manyDBs != 0 {
		if len(rest) < 16 {
			return state{}, errRow
		}
		s.dbs, rest = object.DBSetOfWords(binary.BigEndian.Uint64(rest), binary.BigEndian.Uint64(rest[8:])), rest[16:]
	}
	s.next = string(rest)
	return s, nil
}
