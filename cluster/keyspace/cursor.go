package keyspace

import "github.com/rondokv/rondo/datatype/object"

// A scan's position is slot << 38 | key hash. Lua and JSON keep only 14 digits of a number, so a client gets a short cursor, without the
// last bits of the hash. The cursor of a broader scan has a flag above the slot, and its breadth in place of 8 more bits:
//
//	long     flag 1 | slot 14 | hash 31 | 0 7       or    1 | slot 14 | hash 23 | 0 7 | breadth 8
//	short    flag 1 | slot 14 | hash 31             or    1 | slot 14 | hash 23 | breadth 8
const (
	broadCursor = object.SlotCount << object.HashBits
	breadthMask = 0xff
	cutBits     = object.CursorCutBits
)

// ShortCursor returns the form that a client gets of a cursor that Reader.Scan has returned. It is below 2^46.
func ShortCursor(cursor uint64) uint64 {
	position, b := splitCursor(cursor)
	return (cursor&broadCursor|position)>>cutBits | uint64(b)
}

// LongCursor undoes ShortCursor. Any other number that could be a position begins the scan again, because a scan may repeat keys, but
// must not miss any. A number beyond all positions ends the scan.
func LongCursor(short uint64) uint64 {
	switch short / (broadCursor >> cutBits) {
	case 0:
		return short << cutBits
	case 1:
		return breadth(short & breadthMask).cursor(short << cutBits % broadCursor)
	}
	if short < 2*broadCursor {
		return 0
	}
	return short
}

func splitCursor(cursor uint64) (position uint64, b breadth) {
	if b = breadth(cursor & breadthMask); cursor/broadCursor != 1 || b == ownSlots {
		return cursor, ownSlots
	}
	return cursor % broadCursor &^ breadthMask, b
}

// cursor returns the cursor for a position. A broader scan may go on a little before the position.
func (b breadth) cursor(position uint64) uint64 {
	if b == ownSlots {
		return position
	}
	return broadCursor | object.PageStart(position)&^(breadthMask<<cutBits) | uint64(b)
}
