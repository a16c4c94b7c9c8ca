package object

import "fmt"

// DatabaseRow is a partition's row for a whole database. FLUSHDB and FLUSHALL write it.
//
// Its bytes are those of a key row with the two fields tombstone and own. The presence of own means Leftover; its value is the
// tombstone again.
type DatabaseRow struct {
	// Tombstone is the stamp up to which every key of the database is dead.
	Tombstone Stamp
	// Leftover says that rows covered by the tombstone may still be stored. It is local: not sent, not hashed.
	Leftover bool
}

// AppendRow appends the encoded row as it is stored. REQUIRES: the tombstone is not zero.
func (r *DatabaseRow) AppendRow(dst []byte) []byte {
	k := KeyRow{Tombstone: r.Tombstone}
	if r.Leftover {
		k.Own = r.Tombstone
	}
	return k.AppendRow(dst)
}

// AppendWireRow appends the encoded row as it is sent.
func (r *DatabaseRow) AppendWireRow(dst []byte) []byte {
	sent := DatabaseRow{Tombstone: r.Tombstone}
	return sent.AppendRow(dst)
}

// AppendCanonical appends what is hashed of the row: see KeyRow.AppendCanonical.
func (r *DatabaseRow) AppendCanonical(dst []byte) []byte {
	k := KeyRow{Tombstone: r.Tombstone}
	return k.AppendCanonical(dst)
}

// DecodeRow fills r from an encoded row whose checksum was verified before (CheckRow).
func (r *DatabaseRow) DecodeRow(row []byte) error {
	var k KeyRow
	if err := k.DecodeRow(row); err != nil {
		return err
	}
	other := k
	other.Tombstone, other.Own = Stamp{}, Stamp{}
	if k.Tombstone.IsZero() || !other.IsZero() || other.HasElements {
		return fmt.Errorf("%w: the row of a database has fields of a key", ErrCorrupt)
	}
	*r = DatabaseRow{Tombstone: k.Tombstone, Leftover: !k.Own.IsZero()}
	return nil
}
