package inventory

import (
	"encoding/binary"

	"github.com/rondokv/rondo/engine/object"
)

// Range says which rows are to be scanned again.
type Range struct {
	First, End object.Slot
	DBs        object.DBSet // are counted
	Index      bool         // the rows of all databases get their entries
}

// AllDBs has every database.
const AllDBs = object.DBSet(1<<object.DBCount - 1)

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
)

// state is the row that says that a partition has an inventory, and what is missing from it.
type state struct {
	flags flags
	dbs   object.DBSet // their keys from next up to end are not counted
	end   object.Slot
	next  string // where the scan continues; empty if there is no scan
}

// lacks reports whether a key is left to the scan.
func (s *state) lacks(at Place, key []byte) bool {
	return s.dbs.Has(at.DB) && at.Slot < s.end && string(key) >= s.next
}

// widen adds a range to the scan, and returns the whole range. The scan begins its current slot again.
func (s *state) widen(r Range) Range {
	if s.next != "" {
		r.First, r.End, r.DBs = min(r.First, placeOf([]byte(s.next)).Slot), max(r.End, s.end), r.DBs|s.dbs
	}
	s.next, s.end, s.dbs = string(object.AppendDatabaseKey(nil, r.First, 0)), r.End, r.DBs
	if r.Index {
		s.flags |= indexing
	}
	return r
}

func (s *state) row() []byte {
	b := binary.BigEndian.AppendUint16([]byte{byte(s.flags)}, uint16(s.dbs))
	return seal(append(binary.BigEndian.AppendUint16(b, uint16(s.end)), s.next...), 0)
}

func parseState(row []byte) (state, error) {
	const fixed = 5
	b := unseal(row)
	if len(b) < fixed {
		return state{}, errRow
	}
	return state{flags(b[0]), object.DBSet(binary.BigEndian.Uint16(b[1:])), object.Slot(binary.BigEndian.Uint16(b[3:])), string(b[fixed:])}, nil
}
