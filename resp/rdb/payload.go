package rdb

import (
	"encoding/binary"
	"errors"
	"hash/crc64"
	"iter"
	"math"
	"strconv"

	"github.com/rondokv/rondo/internal/codec"
)

// Errors of reading.
var (
	ErrFooter    = errors.New("rdb: the version is unknown or the checksum is wrong")
	ErrMalformed = errors.New("rdb: the value is malformed")
	ErrTooLarge  = errors.New("rdb: the value is over the limit")
)

// UnsupportedError names something in a valid payload that a Value cannot hold.
type UnsupportedError string

func (e UnsupportedError) Error() string { return "rdb: the payload holds " + string(e) }

// ElementCost is how many bytes an element counts towards the limit of a Reader, beside its own.
const ElementCost = 64

// Version is the version of the format. A server refuses a payload with a higher version than its own.
type Version uint16

// The versions, named after the first server that wrote them.
const (
	versionRedis5   Version = 9
	VersionRedis70  Version = 10
	versionRedis74  Version = 12
	versionRedis88  Version = 14
	versionRedis810 Version = 15
	versionRedis812 Version = 17
	versionValkey9  Version = 80
	versionValkey92 Version = 81

	// maxVersion leaves Valkey many years. A higher number is taken for garbage.
	maxVersion Version = 127
)

// valkey reports whether the version is one of Valkey's own, in which the newer types and opcodes have other meanings than in Redis's.
func (v Version) valkey() bool { return v >= versionValkey9 }

// later reports whether the version is newer than this package. It is still read, because a new layout has always got a new type or opcode.
func (v Version) later() bool { return v > versionRedis812 && !v.valkey() || v > versionValkey92 }

const footerLen = 2 + 8

//lint:global a table that never changes
var jones = crc64.MakeTable(0x95ac9329ac4bc9b5)

// checksum is the CRC-64 of Jones, without the inversions of package crc64.
func checksum(b []byte) uint64 { return ^crc64.Update(^uint64(0), jones, b) }

// AppendFooter ends the payload that begins at dst[start].
func AppendFooter(dst []byte, start int, v Version) []byte {
	dst = binary.LittleEndian.AppendUint16(dst, uint16(v))
	return binary.LittleEndian.AppendUint64(dst, checksum(dst[start:]))
}

// AppendText appends a string.
func AppendText[T string | []byte](dst []byte, text T) []byte {
	return append(appendLength(dst, uint64(len(text))), text...)
}

func appendLength(dst []byte, n uint64) []byte {
	switch {
	case n < 1<<6:
		return append(dst, byte(n))
	case n < 1<<14:
		return append(dst, 0x40|byte(n>>8), byte(n))
	case n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(dst, 0x80), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(dst, 0x81), n)
}

// Reader reads the contents of a payload. After the first error its methods return zero values.
type Reader struct {
	in      input
	version Version
	limit   int
	left    int // of the limit
	// measuring: the pass keeps nothing, so Text need not return the bytes.
	measuring bool
	scratch   []byte // the packed structure that is being measured
	// parts, if set, makes the Reader read once, and copy all that it returns. left then measures the current part.
	parts partSizes
}

// Open checks the footer of a payload, and returns a Reader of the rest or ErrFooter. limit is the most bytes that the Reader returns in all.
func Open(payload []byte, limit int) (*Reader, error) {
	end := len(payload) - footerLen
	if end < 0 {
		return nil, ErrFooter
	}
	v := Version(binary.LittleEndian.Uint16(payload[end:]))
	sum := binary.LittleEndian.Uint64(payload[end+2:])
	omitted := sum == 0 && v >= versionRedis88 && !v.valkey() // as in the RESTORE with which Redis replicates HIMPORT
	if v > maxVersion || !omitted && sum != checksum(payload[:end+2]) {
		return nil, ErrFooter
	}
	return &Reader{in: input{Reader: codec.NewReader(payload[:end], ErrMalformed)}, version: v, limit: limit, left: limit}, nil
}

// peek returns the type byte of a payload, and a reader of what follows it. It reads only the first bytes and the version.
func peek(payload []byte) (p *partReader, kind byte) {
	r := &Reader{in: input{Reader: codec.NewReader(payload, ErrMalformed)}, parts: partSizes{PartSize, StringPartSize}}
	if end := len(payload) - footerLen; end >= 0 {
		r.version = Version(binary.LittleEndian.Uint16(payload[end:]))
	}
	p = &partReader{Reader: r}
	return p, p.typeByte()
}

// Len returns the number of unread bytes, which is 0 after an error.
func (r *Reader) Len() int { return r.in.Len() }

// Err returns the first error.
func (r *Reader) Err() error { return r.in.Err() }

// Byte reads one byte.
func (r *Reader) Byte() byte { return r.in.byte() }

// charge counts n bytes towards the limit, and reports whether the reading goes on.
func (r *Reader) charge(n int) bool {
	if n > r.left {
		r.in.Fail(ErrTooLarge)
		return false
	}
	r.left -= n
	return r.Err() == nil
}

func (r *Reader) int64() int64 { return r.in.signed(8) }

func (r *Reader) length() uint64 { return r.lengthFrom(r.Byte()) }

func (r *Reader) lengthFrom(first byte) uint64 {
	switch {
	case first < 0x40:
		return uint64(first)
	case first < 0x80:
		return uint64(first&63)<<8 | uint64(r.Byte())
	case first == 0x80:
		return r.in.bigEndian(4)
	}
	r.in.Require(first == 0x81)
	return r.in.bigEndian(8)
}

// repeat reads a length and yields that often, or until an error. REQUIRES: each round reads at least one byte.
func (r *Reader) repeat() iter.Seq[int] {
	return func(yield func(int) bool) {
		n := r.length()
		r.in.Require(r.in.file != nil || n <= uint64(r.Len()))
		for i := 0; uint64(i) < n && r.Err() == nil && yield(i); i++ {
		}
	}
}

func take(in *codec.Reader, n uint64) []byte {
	if in.Require(n <= uint64(in.Len())); in.Err() != nil {
		return nil
	}
	return in.Take(int(n))
}

// signed reads a little-endian integer of 1 to 8 bytes.
func signed(in *codec.Reader, size int) int64 { return littleEndian(in.Take(size), size) }

const (
	firstInteger = 0xc0
	compressed   = 0xc3
)

// Text reads a string, which may point into the payload.
func (r *Reader) Text() []byte {
	if r.inParts() {
		text := r.pieces(MaxElement, nil)
		r.charge(len(text))
		return text
	}
	switch first := r.Byte(); {
	case first == compressed:
		from, n := r.compressed(r.left)
		if !r.charge(n) || r.measuring {
			return nil
		}
		return expand(make([]byte, 0, n), from)
	case first >= firstInteger && first < compressed:
		return r.decimal(r.in.signed(1 << (first - firstInteger)))
	default:
		text := r.in.borrow(r.lengthFrom(first))
		r.charge(len(text))
		return text
	}
}

// decimal returns the text of an integer.
func (r *Reader) decimal(n int64) []byte {
	var buf [20]byte
	text := strconv.AppendInt(buf[:0], n, 10)
	if !r.charge(len(text)) || r.measuring {
		return nil
	}
	return append([]byte(nil), text...)
}

// structure reads a string that holds a packed structure. A measuring pass may use the result until the next call.
func (r *Reader) structure() []byte {
	if r.inParts() {
		return r.Text() // charged, since its elements keep all of it in memory
	}
	first := r.Byte()
	if first != compressed {
		return r.in.borrow(r.lengthFrom(first))
	}
	from, n := r.compressed(r.limit)
	// The elements are charged as they are read. Expanded bytes have a limit of their own, since deleted entries of a stream are no elements.
	if r.limit -= n; r.Err() != nil {
		return nil
	}
	if !r.measuring || cap(r.scratch) < n {
		r.scratch = make([]byte, 0, n)
	}
	return expand(r.scratch, from)
}

// compressed reads LZF and its expanded length, which it has checked.
func (r *Reader) compressed(limit int) (from []byte, n int) {
	size, claimed := r.length(), r.length()
	from = r.in.borrow(size)
	n, ok := expandedLen(from)
	if r.in.Require(ok && n > 0 && uint64(n) == claimed); n > limit {
		r.in.Fail(ErrTooLarge)
	}
	if r.Err() != nil {
		return nil, 0
	}
	return from, n
}
