package object

import (
	"encoding/binary"
	"fmt"
	"iter"
	"math/big"
	"math/bits"
)

const (
	// DBCount is how many numbered databases a key can be in. A record of the feed uses the next bit of the database's byte.
	// Stores and peers accept all these databases, whatever a node's setting allows its clients.
	DBCount = 128
	// DefaultDBs is the default and the least value of the setting databases.
	DefaultDBs = 16
)

// DBSet is a set of databases, a bit each. The zero value is empty.
type DBSet struct{ low, high uint64 }

// DBSetOf returns the set of some databases. REQUIRES: each is below DBCount.
func DBSetOf(dbs ...uint8) (s DBSet) {
	for _, db := range dbs {
		s.low |= 1 << db
		s.high |= 1 << (db - 64) // a shift by 64 or more gives 0
	}
	return s
}

// FirstDBs returns the databases 0 to n-1. REQUIRES: 0 <= n <= DBCount.
func FirstDBs(n int) DBSet { return DBSet{1<<n - 1, 1<<max(n-64, 0) - 1} }

// AllDBs returns every database.
func AllDBs() DBSet { return FirstDBs(DBCount) }

// Has reports whether a database is in the set.
func (s DBSet) Has(db uint8) bool { return (s.low>>db|s.high>>(db-64))&1 != 0 }

// Empty reports whether the set has no database.
func (s DBSet) Empty() bool { return s.low|s.high == 0 }

// Union returns the databases that are in s or in t.
func (s DBSet) Union(t DBSet) DBSet { return DBSet{s.low | t.low, s.high | t.high} }

// Intersect returns the databases that are in both s and t.
func (s DBSet) Intersect(t DBSet) DBSet { return DBSet{s.low & t.low, s.high & t.high} }

// Minus returns the databases of s that are not in t.
func (s DBSet) Minus(t DBSet) DBSet { return DBSet{s.low &^ t.low, s.high &^ t.high} }

// With returns s and one more database.
func (s DBSet) With(db uint8) DBSet { return s.Union(DBSetOf(db)) }

// All yields the databases of the set, ascending.
func (s DBSet) All() iter.Seq[uint8] {
	return func(yield func(uint8) bool) {
		for i, left := range [...]uint64{s.low, s.high} {
			for ; left != 0; left &= left - 1 {
				if !yield(uint8(64*i + bits.TrailingZeros64(left))) {
					return
				}
			}
		}
	}
}

// Words returns the bits of the databases 0 to 63, and of the databases 64 to 127.
func (s DBSet) Words() (low, high uint64) { return s.low, s.high }

// DBSetOfWords is the inverse of Words.
func DBSetOfWords(low, high uint64) DBSet { return DBSet{low, high} }

// MarshalJSON writes the set as one number, in which database n has the value 2^n. Backups store this form.
func (s DBSet) MarshalJSON() ([]byte, error) {
	b := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, s.high), s.low)
	return new(big.Int).SetBytes(b).MarshalJSON()
}

// UnmarshalJSON reads the form of MarshalJSON.
func (s *DBSet) UnmarshalJSON(text []byte) error {
	var n big.Int
	if err := n.UnmarshalJSON(text); err != nil || n.Sign() < 0 || n.BitLen() > DBCount {
		return fmt.Errorf("object: %.50q is not a set of databases", text)
	}
	b := n.FillBytes(make([]byte, DBCount/8))
	*s = DBSet{low: binary.BigEndian.Uint64(b[8:]), high: binary.BigEndian.Uint64(b)}
	return nil
}

// OneSlotDBs is a set of the databases that can keep all their keys in one slot, which are those below DefaultDBs. Stores, backups and
// gossip have it as 16 bits.
type OneSlotDBs uint16

// OneSlotDBsOf returns the set of some databases. REQUIRES: each is below DefaultDBs.
func OneSlotDBsOf(dbs ...uint8) OneSlotDBs { return OneSlotDBs(DBSetOf(dbs...).low) }

// Has reports whether a database is in the set.
func (s OneSlotDBs) Has(db uint8) bool { return s>>db&1 != 0 }

// All yields the databases of the set, ascending.
func (s OneSlotDBs) All() iter.Seq[uint8] { return DBSet{low: uint64(s)}.All() }

// DBStamps has a stamp for each database. It is only as long as its last stamp needs, so unused databases take no memory.
type DBStamps []Stamp

// Of returns the stamp of a database; zero for none.
func (d DBStamps) Of(db uint8) Stamp {
	if int(db) >= len(d) {
		return Stamp{}
	}
	return d[db]
}

// Set changes the stamp of a database.
func (d *DBStamps) Set(db uint8, s Stamp) {
	if d.Of(db) == s {
		return
	}
	if missing := int(db) + 1 - len(*d); missing > 0 {
		*d = append(*d, make(DBStamps, missing)...)
	}
	(*d)[db] = s
}
