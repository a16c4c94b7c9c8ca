package corecmd

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// Bit 0 of a string is the most significant bit of its first byte.

const (
	errBitOffset   resp.Error = "ERR bit offset is not an integer or out of range"
	errBitValue    resp.Error = "ERR bit is not an integer or out of range"
	errBitArgument resp.Error = "ERR The bit argument must be 1 or 0."
)

// parseBitOffset reads an offset that counts in units of some bits, and returns it in bits. As in Redis, the product wraps around.
func (l settings) parseBitOffset(arg []byte, unit int) (int, bool) {
	n, ok := resp.ParseInt(arg)
	n *= int64(unit)
	return int(n), ok && n >= 0 && n/8 < l.maxBitmap()
}

// maxBitmap returns the greatest length of a bitmap in bytes. Rondo's default of proto-max-bulk-len is below Redis's, because an argument
// is held in memory. A bitmap is stored as pages, so it gets Redis's limit unless the operator has lowered the setting.
func (l settings) maxBitmap() int64 {
	const defaultMaxString = 64 << 20
	limit := l.maxString()
	if limit < defaultMaxString {
		return limit
	}
	return max(limit, command.DefaultLimits().MaxString)
}

// parseGetBit parses GETBIT: https://redis.io/commands/getbit
func (l settings) parseGetBit(args [][]byte, db uint8) (command.Op, resp.Value) {
	at, ok := l.parseBitOffset(args[2], 1)
	if !ok {
		return nil, errBitOffset.Value()
	}
	return onBits(args[1], db, func(s *editor) resp.Value { return resp.Int(int64(readBits(s, at, 1))) })
}

// parseSetBit parses SETBIT: https://redis.io/commands/setbit. It writes nothing if the string has the bit already.
func (l settings) parseSetBit(args [][]byte, db uint8) (command.Op, resp.Value) {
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
	if len(rest) == 0 || command.IsWord(rest[0], "byte") {
		return 8, true
	}
	return 1, command.IsWord(rest[0], "bit")
}

// parseBitCount parses BITCOUNT: https://redis.io/commands/bitcount. As in Redis 7.0, wrong arguments are an error only if the key exists.
func parseBitCount(args [][]byte, db uint8) (command.Op, resp.Value) {
	return onBits(args[1], db, func(s *editor) resp.Value {
		switch {
		case !s.found:
			return resp.Int(0)
		case len(args) == 2:
			return resp.Int(countBits(s, bitsBetween(0, -1, 8, s.length)))
		case len(args) == 3, len(args) > 5:
			return resp.ErrSyntax.Value()
		}
		start, end, ok := command.ParseTwoInts(args[2], args[3])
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

// splitAtPages returns the whole pages in a range of a paged string, and the bits before and behind them. It returns false for a plain
// string, and for a few pages, which are cheaper to read.
func splitAtPages(s *editor, r bitRange) (head bitRange, whole pageSpan, tail bitRange, ok bool) {
	whole = pageSpan{from: (r.first + pageBits - 1) / pageBits, to: (r.last + 1) / pageBits, bitCounts: true}
	head, tail = bitRange{r.first, whole.from*pageBits - 1}, bitRange{whole.to * pageBits, r.last}
	return head, whole, tail, s.paged && whole.to-whole.from > namedPages
}

func countBits(s *editor, r bitRange) int64 {
	head, whole, tail, ok := splitAtPages(s, r)
	if !ok {
		return countInBytes(s, r)
	}
	n := countInBytes(s, head) + countInBytes(s, tail)
	for page := range s.pages.bitCounts(whole) {
		n += int64(page.Ones)
	}
	return n
}

// countInBytes is countBits that reads every byte of the range.
func countInBytes(s *editor, r bitRange) int64 {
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
		n += object.CountOnes(b)
	}
	return int64(n)
}

// parseBitPos parses BITPOS: https://redis.io/commands/bitpos. As in Redis 7.0, a wrong range is an error only if the key exists.
func parseBitPos(args [][]byte, db uint8) (command.Op, resp.Value) {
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

// findBit returns the offset of the first 1 or 0 in a range, or -1. It asks for a few pages first, and for many times more with each
// further pass.
func findBit(s *editor, r bitRange, one bool) int {
	const growth = 16
	for window := namedPages * pageBits; r.first <= r.last && !s.pages.lacks; window *= growth {
		part := bitRange{r.first, min(r.first-r.first%pageBits+window-1, r.last)}
		if at := findInWindow(s, part, one); at >= 0 {
			return at
		}
		r.first = part.last + 1
	}
	return -1
}

func findInWindow(s *editor, r bitRange, one bool) int {
	head, whole, tail, ok := splitAtPages(s, r)
	if !ok {
		return findInBytes(s, r, one)
	}
	at := findInBytes(s, head, one)
	if at < 0 {
		at = findInPages(s, whole, one)
	}
	if at < 0 {
		at = findInBytes(s, tail, one)
	}
	return at
}

// findInPages is findBit for the result of splitAtPages.
func findInPages(s *editor, whole pageSpan, one bool) int {
	next := whole.from
	for page := range s.pages.bitCounts(whole) {
		index, first := int(page.Index), int(page.FirstZero)
		if one {
			first = int(page.FirstOne)
		} else if index > next {
			break
		}
		if first < pageBits {
			return index*pageBits + first
		}
		next = index + 1
	}
	if !one && next < whole.to { // an absent page is zeros
		return next * pageBits
	}
	return -1
}

// findInBytes is findBit that reads every byte up to the bit.
func findInBytes(s *editor, r bitRange, one bool) int {
	if r.first > r.last {
		return -1
	}
	for from, b := range s.pieces(r.first/8, r.last/8+1) {
		at := 8 * from
		for ; at < 8*from+8; at++ { // the first byte may begin before the range
			if at >= r.first && at <= r.last && (b[0]<<(at%8) >= 0x80) == one {
				return at
			}
		}
		if at += object.FirstBit(b[1:], one); at < 8*(from+len(b)) && at <= r.last {
			return at
		}
	}
	return -1
}

const (
	errFieldType     resp.Error = "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is."
	errOverflowType  resp.Error = "ERR Invalid OVERFLOW type specified"
	errFieldReadOnly resp.Error = "ERR BITFIELD_RO only supports the GET subcommand"
)

// overflowRule says what a write does with a number that its bit field cannot hold.
type overflowRule uint8

const (
	overflowWrap overflowRule = iota
	overflowSaturate
	overflowFail
)

type bitFieldVerb uint8

const (
	bitFieldGet bitFieldVerb = iota
	bitFieldSet
	bitFieldIncrBy
)

// bitField is one GET, SET or INCRBY of BITFIELD.
type bitField struct {
	verb      bitFieldVerb
	overflow  overflowRule
	signed    bool
	at, width int // in bits
	operand   int64
}

// bitFields parses BITFIELD and BITFIELD_RO: https://redis.io/commands/bitfield. As in Redis, the string grows to hold every field that is
// to be written, even if the write then fails.
func (l settings) bitFields(readOnly bool) command.Parser {
	return func(args [][]byte, db uint8) (command.Op, resp.Value) {
		fields, err := l.parseBitFields(args[2:])
		if err != "" {
			return nil, err.Value()
		}
		size := 0
		for _, f := range fields {
			if f.verb != bitFieldGet {
				size = max(size, (f.at+f.width+7)/8)
			}
		}
		if readOnly && size > 0 {
			return nil, errFieldReadOnly.Value()
		}
		return onBits(args[1], db, func(s *editor) resp.Value {
			if !s.grow(size) {
				return resp.Value{}
			}
			replies := make([]resp.Value, len(fields))
			for i := range fields {
				replies[i] = fields[i].run(s)
			}
			return resp.Array(replies...)
		})
	}
}

func (l settings) parseBitFields(args [][]byte) (fields []bitField, err resp.Error) {
	overflow := overflowWrap
	for len(args) > 0 {
		f, used := bitField{overflow: overflow}, 4
		switch {
		case command.IsWord(args[0], "overflow") && len(args) >= 2:
			if overflow, err = parseOverflow(args[1]); err != "" {
				return nil, err
			}
			args = args[2:]
			continue
		case command.IsWord(args[0], "get") && len(args) >= 3:
			used = 3
		case command.IsWord(args[0], "set") && len(args) >= 4:
			f.verb = bitFieldSet
		case command.IsWord(args[0], "incrby") && len(args) >= 4:
			f.verb = bitFieldIncrBy
		default:
			return nil, resp.ErrSyntax
		}
		if err = f.parse(l, args[1:used]); err != "" {
			return nil, err
		}
		fields, args = append(fields, f), args[used:]
	}
	return fields, ""
}

func parseOverflow(arg []byte) (overflowRule, resp.Error) {
	switch {
	case command.IsWord(arg, "wrap"):
		return overflowWrap, ""
	case command.IsWord(arg, "sat"):
		return overflowSaturate, ""
	case command.IsWord(arg, "fail"):
		return overflowFail, ""
	}
	return 0, errOverflowType
}

// parse reads a type such as i8, an offset such as 16 or #2, and the operand if there is one.
func (f *bitField) parse(l settings, args [][]byte) resp.Error {
	name, _, _ := bytes.Cut(args[0], []byte{0})
	if len(name) == 0 || name[0] != 'i' && name[0] != 'u' {
		return errFieldType
	}
	f.signed = name[0] == 'i'
	width, ok := resp.ParseInt(name[1:])
	if !ok || width < 1 || width > 64 || width == 64 && !f.signed {
		return errFieldType
	}
	f.width = int(width)
	offset, inFields := bytes.CutPrefix(args[1], []byte("#"))
	unit := 1
	if inFields {
		unit = f.width
	}
	if f.at, ok = l.parseBitOffset(offset, unit); !ok {
		return errBitOffset
	}
	if len(args) > 2 {
		if f.operand, ok = resp.ParseInt(args[2]); !ok {
			return resp.ErrNotInteger
		}
	}
	return ""
}

func (f *bitField) run(s *editor) resp.Value {
	old := f.wrap(int64(readBits(s, f.at, f.width)))
	if f.verb == bitFieldGet {
		return resp.Int(old)
	}
	n, ok := f.next(old)
	if !ok {
		return resp.Nil()
	}
	if n != old {
		writeBits(s, f.at, f.width, uint64(n))
	}
	if f.verb == bitFieldSet {
		return resp.Int(old)
	}
	return resp.Int(n)
}

// wrap returns the number that the lowest bits of n are in the field's type.
func (f *bitField) wrap(n int64) int64 {
	spare := 64 - f.width
	if f.signed {
		return n << spare >> spare
	}
	return int64(uint64(n) << spare >> spare)
}

// next returns the number that SET or INCRBY writes, and false if the write fails.
func (f *bitField) next(old int64) (int64, bool) {
	if f.verb == bitFieldSet {
		old = 0
	}
	n := old + f.operand
	if !overflows(old, f.operand) && f.wrap(n) == n || f.overflow == overflowWrap {
		return f.wrap(n), true
	}
	lowest, highest := int64(0), f.wrap(-1)
	if f.signed {
		highest = math.MaxInt64 >> (64 - f.width)
		lowest = -highest - 1
	}
	// Redis takes the operand of an unsigned SET for a uint64, so a negative operand is too high.
	if f.operand > 0 || f.verb == bitFieldSet && !f.signed {
		return highest, f.overflow == overflowSaturate
	}
	return lowest, f.overflow == overflowSaturate
}
