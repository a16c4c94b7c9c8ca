package command

import (
	"bytes"

	"github.com/rondokv/rondo/datatype/object"
)

// Slot returns the hash slot of a key as Redis Cluster has it: CRC-16/XMODEM of the key, or of its hash tag, modulo the
// number of slots. The tag is what is between the first '{' and the first '}' after it, unless that is nothing.
func Slot(key []byte) object.Slot {
	if open := bytes.IndexByte(key, '{'); open >= 0 {
		tag := key[open+1:]
		if end := bytes.IndexByte(tag, '}'); end > 0 {
			key = tag[:end]
		}
	}
	return object.Slot(crc16(key) % object.SlotCount)
}

const crcPolynomial = 0x1021

// crcTables[i][b] is what byte b adds to the checksum when i bytes follow it ("slicing by 4").
var crcTables = makeCRCTables()

func makeCRCTables() *[4][256]uint16 {
	t := new([4][256]uint16)
	for b := range 256 {
		c := uint16(b) << 8
		for range 8 {
			top := c&0x8000 != 0
			c <<= 1
			if top {
				c ^= crcPolynomial
			}
		}
		t[0][b] = c
	}
	for i := 1; i < len(t); i++ {
		for b := range 256 {
			c := t[i-1][b]
			t[i][b] = c<<8 ^ t[0][c>>8]
		}
	}
	return t
}

func crc16(b []byte) uint16 {
	t := crcTables
	c := uint16(0)
	for len(b) >= 4 {
		c = t[3][b[0]^byte(c>>8)] ^ t[2][b[1]^byte(c)] ^ t[1][b[2]] ^ t[0][b[3]]
		b = b[4:]
	}
	for _, x := range b {
		c = c<<8 ^ t[0][byte(c>>8)^x]
	}
	return c
}

// Layout says in which slot a key lies: in that of its name. Only the databases of the set keep all their keys in one slot each, so that
// an operation may touch any of them. It is fixed while a database holds keys.
type Layout object.OneSlotDBs

// Slot returns the slot of a key.
func (l Layout) Slot(key object.KeyRef) object.Slot {
	if object.OneSlotDBs(l).Has(key.DB) {
		return databaseSlot(key.DB)
	}
	return Slot(key.Name)
}

// SlotOf returns the slot of some keys; one is false if they are in several.
func (l Layout) SlotOf(keys []object.KeyRef) (slot object.Slot, one bool) {
	if len(keys) == 0 {
		return 0, true
	}
	slot = l.Slot(keys[0])
	for _, k := range keys[1:] {
		if l.Slot(k) != slot {
			return slot, false
		}
	}
	return slot, true
}

// databaseSlot returns the slot of a database that has only one: that of a key named by the database's number. It is on disks, so it never
// changes.
func databaseSlot(db uint8) object.Slot {
	if db < 10 {
		return Slot([]byte{'0' + db})
	}
	return Slot([]byte{'0' + db/10, '0' + db%10})
}
