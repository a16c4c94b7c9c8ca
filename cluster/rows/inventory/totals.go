package inventory

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/datatype/object"
)

// Totals describe a set of keys: their number, how many have an expiry, their size, and the sum of their key hashes.
type Totals struct {
	Keys, Expires, Bytes int64
	Digest               uint64
}

// Place is a database in a slot.
type Place struct {
	Slot object.Slot
	DB   uint8
}

// Update gives a Place new totals.
type Update struct {
	Place
	Totals
}

// placeOf returns the place of a data row.
func placeOf(key []byte) Place { return Place{object.Slot(binary.BigEndian.Uint16(key[1:])), key[3]} }

func (at Place) span() object.Span {
	return object.Span{Lo: object.AppendScanKey(nil, at.Slot, at.DB, 0), Hi: object.AppendDatabaseKey(nil, at.Slot, at.DB+1)}
}

func (t Totals) plus(u Totals) Totals {
	return Totals{t.Keys + u.Keys, t.Expires + u.Expires, t.Bytes + u.Bytes, t.Digest + u.Digest}
}

func (t Totals) minus(u Totals) Totals {
	return t.plus(Totals{-u.Keys, -u.Expires, -u.Bytes, -u.Digest})
}

// totalsOf returns the totals of one key.
func totalsOf(key []byte, p rows.Presence) Totals {
	if !p.Stored {
		return Totals{}
	}
	_, _, hash := object.ParseScanKey(key)
	t := Totals{Keys: 1, Bytes: p.Size.Total(len(key)), Digest: hash}
	if p.Expires {
		t.Expires = 1
	}
	return t
}

func (t Totals) appendRow(dst []byte) []byte {
	start := len(dst)
	for _, n := range [...]int64{t.Keys, t.Expires, t.Bytes} {
		dst = binary.AppendVarint(dst, n)
	}
	return seal(binary.BigEndian.AppendUint64(dst, t.Digest), start)
}

var errRow = fmt.Errorf("%w: a row of the counts or of the expiry index", object.ErrCorrupt)

func parseUpdate(key, row []byte) (u Update, err error) {
	body := unseal(row)
	for _, field := range [...]*int64{&u.Keys, &u.Expires, &u.Bytes} {
		n, width := binary.Varint(body)
		if width <= 0 || n < 0 {
			return u, errRow
		}
		*field, body = n, body[width:]
	}
	if len(body) != 8 || len(key) != object.SideKeyLen+1 || key[object.SideKeyLen] >= object.DBCount {
		return u, errRow
	}
	u.Place, u.Digest = placeOf(key), binary.BigEndian.Uint64(body)
	return u, nil
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// seal appends the checksum of b[start:].
func seal(b []byte, start int) []byte { return binary.BigEndian.AppendUint32(b, checksum(b[start:])) }

// unseal returns a row without its checksum, or nil if that is wrong.
func unseal(row []byte) []byte {
	n := len(row) - crc32.Size
	if n < 0 || checksum(row[:n]) != binary.BigEndian.Uint32(row[n:]) {
		return nil
	}
	return row[:n]
}
