package corecmd

import (
	"bytes"
	"crypto/subtle"
	"encoding/binary"
	"math"
	"math/bits"
	"strings"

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

const errBitOpNot resp.Error = "ERR BITOP NOT must be called with a single source key."

// bitOp is BITOP: https://redis.io/commands/bitop. Key 0 is the destination. Shorter sources count as padded with zeros.
type bitOp struct {
	command.KeyList
	command.Tally
	// combine adds a source to the result, which starts as the first source. nil for NOT.
	combine func(result, source []byte)
	// finish, if set, makes the result of one byte of the first source and one byte of the other sources, which alone are combined.
	finish func(first, others byte) byte
	once   bool // ONE: a bit that several sources have is cleared
}

func parseBitOp(args [][]byte, db uint8) (command.Op, resp.Value) {
	o := new(bitOp)
	switch {
	case command.IsWord(args[1], "and"):
		o.combine = andBytes
	case command.IsWord(args[1], "or"):
		o.combine = orBytes
	case command.IsWord(args[1], "xor"):
		o.combine = func(result, source []byte) { subtle.XORBytes(result, result, source) }
	case command.IsWord(args[1], "one"):
		o.combine, o.once = orBytes, true
	case command.IsWord(args[1], "diff"):
		o.combine, o.finish = orBytes, func(first, others byte) byte { return first &^ others }
	case command.IsWord(args[1], "diff1"):
		o.combine, o.finish = orBytes, func(first, others byte) byte { return others &^ first }
	case command.IsWord(args[1], "andor"):
		o.combine, o.finish = orBytes, func(first, others byte) byte { return first & others }
	case !command.IsWord(args[1], "not"):
		return nil, resp.ErrSyntax.Value()
	case len(args) != 4:
		return nil, errBitOpNot.Value()
	}
	if o.finish != nil && len(args) < 5 {
		return nil, resp.Error("ERR BITOP " + strings.ToUpper(string(args[1])) + " must be called with at least two source keys.").Value()
	}
	o.Fill(args[2:], 1, db)
	return o, resp.Value{}
}

// padded appends zeros to b until it has at least n bytes.
func padded(b []byte, n int) []byte { return append(b, make([]byte, max(n-len(b), 0))...) }

func andBytes(result, source []byte) {
	for i, c := range source {
		result[i] &= c
	}
	clear(result[len(source):])
}

func orBytes(result, source []byte) {
	for i, c := range source {
		result[i] |= c
	}
}

// Eval implements Op.
func (o *bitOp) Eval(_ *object.Input, v *object.View, m *object.Mutation) resp.Value {
	o.BeginLookups()
	var result, first, repeated []byte
	for i := 1; i < o.Named(); i++ {
		k := &v.Keys[o.At(i)]
		o.AddLookup(k)
		t, _, err := textOf(k)
		if err != "" {
			return err.Value()
		}
		source := t.Slice()
		if !m.Fits(len(source)) {
			return resp.Value{}
		}
		if result = padded(result, len(source)); o.once {
			repeated = padded(repeated, len(source))
			for j, c := range source {
				repeated[j] |= result[j] & c
			}
		}
		switch {
		case i > 1:
			o.combine(result, source)
		case o.finish != nil:
			first = append(first, source...)
		default:
			copy(result, source)
		}
	}
	for i, c := range repeated {
		result[i] &^= c
	}
	if o.finish != nil {
		for i, c := range padded(first, len(result)) {
			result[i] = o.finish(c, result[i])
		}
	}
	if o.combine == nil {
		for i := range result {
			result[i] ^= 0xff
		}
	}
	switch {
	case len(result) > 0:
		m.Set(0, result, 0)
	case v.Keys[0].Exists():
		m.Delete(0)
	}
	return resp.Int(int64(len(result)))
}
