package resp

import (
	"encoding/binary"
	"unsafe"
)

// The compact form of a reply, for the way from one node to another:
//
//	value = kind u8 | body
//	body  = nothing                      Nil NilArray None OK
//	      = zigzag varint                Int Bool
//	      = 8 bytes, big-endian          Double Decimal
//	      = uvarint length | bytes       Simple Error Bulk BigNumber Verbatim LongDouble
//	      = uvarint count | values       Array Map Set Push Pairs Keyed Versioned
//
// The kinds' numbers here are of this form alone and never change.
const (
	compactNil = iota + 1
	compactNilArray
	compactNone
	compactOK
	compactInt
	compactBool
	compactDouble
	compactSimple
	compactError
	compactBulk
	compactBigNumber
	compactVerbatim
	compactArray
	compactMap
	compactSet
	compactPush
	compactPairs
	compactKeyed
	compactDecimal
	compactLongDouble
	compactVersioned
)

// compactKinds has the Kind of each number.
var compactKinds = [...]Kind{
	compactNil: KindNil, compactNilArray: KindNilArray, compactNone: KindNone, compactOK: KindSimple, compactInt: KindInt,
	compactBool: KindBool, compactDouble: KindDouble, compactSimple: KindSimple, compactError: KindError, compactBulk: KindBulk,
	compactBigNumber: KindBigNumber, compactVerbatim: KindVerbatim, compactArray: KindArray, compactMap: KindMap,
	compactSet: KindSet, compactPush: KindPush, compactPairs: KindPairs, compactKeyed: KindKeyed,
	compactDecimal: KindDecimal, compactLongDouble: KindLongDouble, compactVersioned: KindVersioned,
}

// compactNumbers has the number of each Kind, 0 for a kind that cannot travel.
var compactNumbers = func() (numbers [256]byte) {
	for n, kind := range compactKinds {
		numbers[kind] = byte(n)
	}
	numbers[KindSimple], numbers[KindBulks] = compactSimple, compactArray
	return numbers
}()

// AppendCompact appends v in the compact form. What was never a reply, and what
// is encoded for one client already, becomes an error that says so.
func AppendCompact(dst []byte, v *Value) []byte {
	n := compactNumbers[v.Kind]
	if n == compactSimple && v.Str == "OK" {
		n = compactOK
	}
	switch n {
	case 0:
		bad := Value{Kind: KindError, Str: unsetText}
		return AppendCompact(dst, &bad)
	case compactNil, compactNilArray, compactNone, compactOK:
		return append(dst, n)
	case compactInt, compactBool:
		return binary.AppendVarint(append(dst, n), v.Int)
	case compactDouble, compactDecimal:
		return binary.BigEndian.AppendUint64(append(dst, n), uint64(v.Int))
	case compactArray, compactMap, compactSet, compactPush, compactPairs, compactKeyed, compactVersioned:
		if v.Kind == KindBulks {
			return appendCompactBulks(dst, v)
		}
		dst = binary.AppendUvarint(append(dst, n), uint64(len(v.Elems)))
		for i := range v.Elems {
			dst = AppendCompact(dst, &v.Elems[i])
		}
		return dst
	}
	dst = binary.AppendUvarint(append(dst, n), uint64(len(v.Str)))
	return append(dst, v.Str...)
}

// appendCompactBulks appends a KindBulks as an array like any other, which nodes of all versions read.
func appendCompactBulks(dst []byte, v *Value) []byte {
	dst = binary.AppendUvarint(append(dst, compactArray), uint64(v.Int))
	for _, s := range v.Strings() {
		dst = append(binary.AppendUvarint(append(dst, compactBulk), uint64(len(s))), s...)
	}
	return dst
}

// ParseCompact reads a value that fills b. The value shares b's bytes; its size
// in memory follows those that are there, never a count that they declare. The
// error wraps ErrMalformed.
//
// REQUIRES: b never changes after the call.
func ParseCompact(b []byte) (Value, error) {
	d := compactReader{buf: b}
	v, err := d.value(0)
	if err != nil {
		return Value{}, err
	}
	if len(d.buf) > 0 {
		return Value{}, malformed("%d bytes behind the reply", len(d.buf))
	}
	return v, nil
}

type compactReader struct{ buf []byte }

func (d *compactReader) value(depth int) (v Value, err error) {
	if depth > maxDecodeDepth {
		return v, malformed("nested deeper than %d", maxDecodeDepth)
	}
	if len(d.buf) == 0 {
		return v, malformed("a reply is missing")
	}
	n := d.buf[0]
	if n == 0 || int(n) >= len(compactKinds) {
		return v, malformed("kind %d", n)
	}
	d.buf = d.buf[1:]
	v.Kind = compactKinds[n]
	switch n {
	case compactNil, compactNilArray, compactNone:
	case compactOK:
		v.Str = "OK"
	case compactInt, compactBool:
		i, size := binary.Varint(d.buf)
		if size <= 0 || n == compactBool && i != 0 && i != 1 {
			return v, malformed("integer")
		}
		v.Int, d.buf = i, d.buf[size:]
	case compactDouble, compactDecimal:
		if len(d.buf) < 8 {
			return v, malformed("double")
		}
		v.Int, d.buf = int64(binary.BigEndian.Uint64(d.buf)), d.buf[8:]
	case compactArray, compactMap, compactSet, compactPush, compactPairs, compactKeyed:
		v.Elems, err = d.elems(depth, n == compactMap || n == compactPairs || n == compactKeyed)
	case compactVersioned:
		v.Elems, err = d.elems(depth, false)
		if err == nil && len(v.Elems) != 2 {
			err = malformed("%d versions of a reply", len(v.Elems))
		}
	default:
		v.Str, err = d.text()
	}
	return v, err
}

// length reads a count of what takes at least one byte each.
func (d *compactReader) length() (int, error) {
	n, size := binary.Uvarint(d.buf)
	if size <= 0 || n > uint64(len(d.buf)-size) {
		return 0, malformed("length")
	}
	d.buf = d.buf[size:]
	return int(n), nil
}

func (d *compactReader) text() (string, error) {
	n, err := d.length()
	if err != nil || n == 0 {
		return "", err
	}
	s := unsafe.String(unsafe.SliceData(d.buf), n)
	d.buf = d.buf[n:]
	return s, nil
}

func (d *compactReader) elems(depth int, pairs bool) ([]Value, error) {
	n, err := d.length()
	if err != nil {
		return nil, err
	}
	if pairs && n%2 != 0 {
		return nil, malformed("a name that has no value")
	}
	// Grown as values come: what is declared must be there first.
	elems := make([]Value, 0, min(n, 64))
	for range n {
		v, err := d.value(depth + 1)
		if err != nil {
			return nil, err
		}
		elems = append(elems, v)
	}
	return elems, nil
}
