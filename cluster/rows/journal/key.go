package journal

import (
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Section is one of the three sorted lists of a journal.
type Section uint8

const (
	// Changes names the rows that another owner may lack. Only this section is compared.
	Changes Section = iota + 1
	// Dead names the rows that a purge has to visit.
	Dead
	// DeadCache is Dead for cache keys, which are also purged without a round.
	DeadCache
)

const (
	sectionLen = object.SideKeyLen + 1
	headLen    = sectionLen + 6
	hashLen    = 8
)

// Keys makes the keys of one partition's journal.
type Keys struct{ first object.Slot }

// Of returns the keys of the partition that begins with a slot.
func Of(first object.Slot) Keys { return Keys{first} }

func (k Keys) appendHead(dst []byte, section Section, at object.HLC) []byte {
	ms := uint64(at.Millis())
	dst = append(object.AppendSideKey(dst, object.SpaceJournal, k.first), byte(section), byte(ms>>40), byte(ms>>32))
	return binary.BigEndian.AppendUint32(dst, uint32(ms))
}

// Span returns all keys of a section.
func (k Keys) Span(section Section) object.Span {
	return object.Span{Lo: k.appendHead(nil, section, 0), Hi: k.appendHead(nil, section+1, 0)}
}

// All returns the keys of all sections. The partition's side key itself is no entry.
func (k Keys) All() object.Span { return object.Span{Lo: k.Span(Changes).Lo, Hi: k.Span(DeadCache).Hi} }

// Before returns the keys of a section that are filed before the millisecond of end.
func (k Keys) Before(section Section, end object.HLC) object.Span {
	return object.Span{Lo: k.appendHead(nil, section, 0), Hi: k.appendHead(nil, section, end)}
}

// RowKey returns the engine key that an entry's key names. It is empty if the key is too short.
func RowKey(entry []byte) []byte { return entry[min(headLen, len(entry)):] }

// Time returns the time under which an entry is filed. REQUIRES: RowKey is not empty.
func Time(entry []byte) object.HLC {
	return object.HLCOf(int64(binary.BigEndian.Uint16(entry[sectionLen:]))<<32 | int64(binary.BigEndian.Uint32(entry[sectionLen+2:])))
}

// After returns the least key that is greater than key.
func After(key []byte) []byte { return slices.Concat(key, []byte{0}) }

// AllElements returns the name by which an entry for the purge stands for all elements of a key. No element has this engine key.
func AllElements(key []byte) []byte { return After(key) }

// IsAllElements reports whether a parsed name was made by AllElements.
func IsAllElements(k *object.RowKey) bool { return len(k.Sub) == 1 && k.Sub[0] == 0 }

// Position returns where the walk for an entry of the purge continues. It is empty if the walk has not begun.
func Position(value []byte) []byte { return value[min(1, len(value)):] }

// WithPosition returns the value of an entry whose walk continues at a row.
func WithPosition(next []byte) []byte { return slices.Concat([]byte{0}, next) }
