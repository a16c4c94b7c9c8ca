package command

import (
	"encoding/binary"
	"math/bits"

	"github.com/rondokv/rondo/resp"
)

// Bit 0 of a string is the most significant bit of its first byte.

const (
	errBitOffset   resp.Error = "ERR bit offset is not an integer or out of range"
	errBitValue    resp.Error = "ERR bit is not an integer or out of range"
	errBitArgument resp.Error = "ERR The bit argument must be 1 or 0."
)

// parseBitOffset reads an offset that counts in units of some bits, and returns it in bits. As in Redis, the product wraps around.
func (l Limits) parseBitOffset(arg []byte, unit int) (int, bool) {
	n, ok := resp.ParseInt(arg)
	n *= int64(unit)
	return int(n), ok && n >= 0 && n/8 < l.maxBitmap()
}

// maxBitmap returns the greatest length of a bitmap in bytes. Rondo's default of proto-max-bulk-len is below Redis's, because an argument
// is held in memory. A bitmap is stored as pages, so it gets Redis's limit unless the operator has lowered the setting.
func (l Limits) maxBitmap() int64 {
	const defaultMaxString = 64 << 20
	limit := l.maxString()
	if limit < defaultMaxString {
		return limit
	}
	return max(limit, DefaultLimits().MaxString)
}

// parseGetBit parses GETBIT: https://redis.io/commands/getbit
func (l Limits) parseGetBit(args [][]byte, db uint8) (Op, resp.Value) {
	at, ok := l.parseBitOffset(args[2], 1)
	if !ok {
		return nil, errBitOffset.Value()
	}
	return onBits(args[1], db, func(s *editor) resp.Value { return resp.Int(int64(readBits(s, at, 1))) })
}

// parseSetBit parses SETBIT: https://redis.io/commands/setbit. It writes nothing if the string has the bit already.
func (l Limits) parseSetBit(args [][]byte, db uint8) (Op, resp.Value) {
	at, ok := l.parseBitOffset(args[2], 1)
	if !ok {
		return nil, errBitOffset.Value()
	}
	bit, ok := resp.ParseInt(args[3])
	if !ok || bit&^1 != 0 {
		return nil, errBitValue.Value()
	}
	return onBits(args[1], db, func(s *editor) resp.Value {
		if !s.grow(at/8 + 1) {
			return resp.Value{}
		}
		old := int64(readBits(s, at, 1))
		if old != bit {
			writeBits(s, at, 1, uint64(bit))
		}
		return resp.Int(old)
	})
}

// bitWindow has the bytes that up to 64 bits at any offset can touch.
type bitWindow [9]byte

// readBits returns up to 64 bits from a bit offset on, as an unsigned number. Bits beyond the string's end are 0.
func readBits(s *editor, at, width int) uint64 {
	var w bitWindow
	copy(w[:], s.read(at/8, (at+width+7)/8))
	skip := at % 8
	return (binary.BigEndian.Uint64(w[:])<<skip | uint64(w[8])>>(8-skip)) >> (64 - width)
}

// writeBits writes the lowest bits of n at a bit offset. REQUIRES: the string has these bits.
func writeBits(s *editor, at, width int, n uint64) {
	var w bitWindow
	size := copy(w[:], s.read(at/8, (at+width+7)/8))
	for i := range width {
		p := at%8 + i
		mask := byte(0x80) >> (p % 8)
		if w[p/8] &^= mask; n>>(width-1-i)&1 != 0 {
			w[p/8] |= mask
		}
	}
	s.write(at/8, w[:size])
}

// bitRange is a range of bits, with both ends. It is empty if first is above last.
type bitRange struct{ first, last int }

// bitsBetween returns the bits from start to end of a string of some bytes. unit is the bits that an index counts, and a negative index counts
// from the end.
func bitsBetween(start, end int64, unit, length int) bitRange {
	n := int64(length * 8 / unit)
	if start < 0 {
		start = max(start+n, 0)
	}
	if end < 0 {
		end = max(end+n, 0)
	}
	if end = min(end, n-1); start > end {
		return bitRange{first: 1}
	}
	return bitRange{int(start) * unit, int(end)*unit + unit - 1}
}

// parseBitUnit reads the optional BYTE or BIT that ends a range, and returns how many bits that is.
func parseBitUnit(rest [][]byte) (int, bool) {
	if len(rest) == 0 || isWord(rest[0], "byte") {
		return 8, true
	}
	return 1, isWord(rest[0], "bit")
}

// parseBitCount parses BITCOUNT: https://redis.io/commands/bitcount. As in Redis 7.0, wrong arguments are an error only if the key exists.
func parseBitCount(args [][]byte, db uint8) (Op, resp.Value) {
	return onBits(args[1], db, func(s *editor) resp.Value {
		switch {
		case !s.found:
			return resp.Int(0)
		case len(args) == 2:
			return resp.Int(countBits(s, bitsBetween(0, -1, 8, s.length)))
		case len(args) == 3, len(args) > 5:
			return resp.ErrSyntax.Value()
		}
		start, end, ok := parseTwoInts(args[2], args[3])
		if !ok {
			return resp.ErrNotInteger.Value()
		}
		if start < 0 && start > end {
			return resp.Int(0)
		}
		unit, ok := parseBitUnit(args[4:])
		if !ok {
			return resp.ErrSyntax.Value()
		}
		return resp.Int(countBits(s, bitsBetween(start, end, unit, s.length)))
	})
}

func countBits(s *editor, r bitRange) int64 {
	if r.first > r.last {
		return 0
	}
	n := 0
	for at, b := range s.pieces(r.first/8, r.last/8+1) {
		if at == r.first/8 {
			n -= bits.OnesCount8(b[0] >> (8 - r.first%8))
		}
		if at+len(b) > r.last/8 {
			n -= bits.OnesCount8(b[len(b)-1] << (r.last%8 + 1))
		}
		for ; len(b) >= 8; b = b[8:] {
			n += bits.OnesCount64(binary.LittleEndian.Uint64(b))
		}
		for _, c := range b {
			n += bits.OnesCount8(c)
		}
	}
	return int64(n)
}

// parseBitPos parses BITPOS: https://redis.io/commands/bitpos. As in Redis 7.0, a wrong range is an error only if the key exists.
func parseBitPos(args [][]byte, db uint8) (Op, resp.Value) {
	bit, ok := resp.ParseInt(args[2])
	switch {
	case !ok:
		return nil, resp.ErrNotInteger.Value()
	case bit&^1 != 0:
		return nil, errBitArgument.Value()
	}
	return onBits(args[1], db, func(s *editor) resp.Value {
		if !s.found {
			return resp.Int(-bit) // a missing key is all zeros
		}
		r, err := parseBitPosRange(args[3:], s.length)
		if err != "" {
			return err.Value()
		}
		if r.first > r.last {
			return resp.Int(-1)
		}
		at := findBit(s, r, bit == 1)
		if at < 0 && bit == 0 && len(args) < 5 { // without an end, zeros follow the string
			at = r.last + 1
		}
		return resp.Int(int64(at))
	})
}

func parseBitPosRange(args [][]byte, length int) (bitRange, resp.Error) {
	if len(args) > 3 {
		return bitRange{}, resp.ErrSyntax
	}
	start, end := int64(0), int64(-1)
	if len(args) > 0 {
		var ok bool
		if start, ok = resp.ParseInt(args[0]); !ok {
			return bitRange{}, resp.ErrNotInteger
		}
	}
	unit, ok := parseBitUnit(args[min(2, len(args)):])
	if !ok {
		return bitRange{}, resp.ErrSyntax
	}
	if len(args) > 1 {
		if end, ok = resp.ParseInt(args[1]); !ok {
			return bitRange{}, resp.ErrNotInteger
		}
	}
	return bitsBetween(start, end, unit, length), ""
}

// findBit returns the offset of the first 1 or 0 in a range that is not empty, or -1.
func findBit(s *editor, r bitRange, one bool) int {
	flip := byte(0xff)
	if one {
		flip = 0
	}
	mask := byte(0xff) >> (r.first % 8)
	for from, b := range s.search(r.first/8, r.last/8+1) {
		for i, c := range b {
			if c = (c ^ flip) & mask; c != 0 {
				if at := (from+i)*8 + bits.LeadingZeros8(c); at <= r.last {
					return at
				}
			}
			mask = 0xff
		}
	}
	return -1
}
