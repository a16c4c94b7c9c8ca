package structlib

import (
	"math"
	"slices"
	"strings"

	"github.com/rondokv/rondo/server/lua"
)

// kind is what an option of a format stands for.
type kind uint8

const (
	unknown    kind = iota
	directive       // has no data
	filler          // x
	signed          // b h l i
	unsigned        // B H L T I
	float           // f d
	fixedText       // cn
	sizedText       // c0
	zeroedText      // s
)

const (
	maxIntegerSize = 32
	optionSteps    = 6
)

// An option is one item of a format.
type option struct {
	kind   kind
	letter byte
	size   int // in bytes; 0 if the data decides
}

// format reads the options of the first argument, and keeps what its directives have set.
type format struct {
	s         *lua.State
	rest      string
	bigEndian bool
	alignment int
}

func newFormat(s *lua.State) format {
	text := s.CheckString(1)
	if end := strings.IndexByte(text, 0); end >= 0 {
		text = text[:end]
	}
	s.Meter.StepBytes(len(text))
	return format{s: s, rest: text, alignment: 1}
}

func (f *format) more() bool { return f.rest != "" }

// next reads an option. REQUIRES: more.
func (f *format) next() option {
	f.s.Meter.Step(optionSteps)
	letter := f.rest[0]
	f.rest = f.rest[1:]
	integer := signed
	if letter < 'a' {
		integer = unsigned
	}
	switch letter {
	case 'b', 'B':
		return option{integer, letter, 1}
	case 'h', 'H':
		return option{integer, letter, 2}
	case 'l', 'L', 'T':
		return option{integer, letter, 8}
	case 'i', 'I':
		size := f.count(4)
		if size > maxIntegerSize {
			f.s.Errorf("integral size %d is larger than limit of %d", size, maxIntegerSize)
		}
		return option{integer, letter, size}
	case 'f':
		return option{float, letter, 4}
	case 'd':
		return option{float, letter, 8}
	case 'x':
		return option{filler, letter, 1}
	case 's':
		return option{zeroedText, letter, 0}
	case 'c':
		if size := f.count(1); size > 0 {
			return option{fixedText, letter, size}
		}
		return option{sizedText, letter, 0}
	case '<', '>':
		f.bigEndian = letter == '>'
	case '!':
		f.alignment = f.count(8)
		if f.alignment == 0 || f.alignment&(f.alignment-1) != 0 {
			f.s.Errorf("alignment %d is not a power of 2", f.alignment)
		}
	case ' ':
	default:
		return option{unknown, letter, 0}
	}
	return option{directive, letter, 0}
}

// count reads the number behind a letter.
func (f *format) count(otherwise int) int {
	var n int64
	digits := 0
	for ; digits < len(f.rest) && isDigit(f.rest[digits]); digits++ {
		f.s.Meter.Step(1)
		if n = n*10 + int64(f.rest[digits]-'0'); n > math.MaxInt32 {
			f.s.Errorf("integral size overflow")
		}
	}
	if digits == 0 {
		return otherwise
	}
	f.rest = f.rest[digits:]
	return int(n)
}

// padding returns the number of bytes to skip before o, which would begin at offset.
func (f *format) padding(o option, offset int) int {
	if f.alignment == 1 || o.size == 0 || o.kind == fixedText {
		return 0
	}
	// For a size such as 3 this is no real alignment, but it is the layout that redis-server writes.
	unit := min(o.size, f.alignment)
	return (unit - offset&(unit-1)) & (unit - 1)
}

func (f *format) refuse(o option) {
	f.s.ArgError(1, "invalid format option '"+string([]byte{o.letter})+"'")
}

// store fills dst with the lowest bytes of bits.
func (f *format) store(dst []byte, bits uint64) {
	for i := range dst {
		dst[i] = byte(bits)
		bits >>= 8
	}
	if f.bigEndian {
		slices.Reverse(dst)
	}
}

// load returns the lowest 8 bytes of the number in src.
func (f *format) load(src string) (bits uint64) {
	if f.bigEndian {
		for i := range len(src) {
			bits = bits<<8 | uint64(src[i])
		}
		return bits
	}
	for i := len(src) - 1; i >= 0; i-- {
		bits = bits<<8 | uint64(src[i])
	}
	return bits
}

func isDigit(c byte) bool  { return c-'0' < 10 }
func isLetter(c byte) bool { return (c|0x20)-'a' < 26 }
