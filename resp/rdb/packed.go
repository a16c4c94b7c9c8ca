package rdb

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/rondokv/rondo/internal/codec"
)

// A packed structure is one string that holds many items, each a text or an integer:
//
//	intset   = width u32 | count u32 | integers of that width, ascending
//	ziplist  = size u32 | offset of the last item u32 | count u16 | (size of the previous item | item)* | 0xff
//	listpack = size u32 | count u16 | (item | its size, to be read backward)* | 0xff
//	zipmap   = pairs u8 | (length | field | length | unused u8 | value | unused bytes)* | 0xff      length = u8, or 254 and u32
//
// A count of 65535 means that many or more, and so do 254 pairs.
const (
	packedEnd    = 0xff
	countUnknown = math.MaxUint16
	zipmapLong   = 254
)

type layout uint8

const (
	layoutListpack layout = iota
	layoutZiplist
	layoutIntset
	layoutZipmap
)

// packed reads the items of a packed structure. Its errors are those of the Reader.
type packed struct {
	r      *Reader
	in     codec.Reader
	layout layout
	count  int // as the header says; -1 if it does not
	taken  int
	width  int // of an intset's integers
}

// item is a text or an integer.
type item struct {
	text      []byte
	n         int64
	isInteger bool
}

// packed opens the structure that follows a type byte.
func (r *Reader) packed(kind byte) packed {
	switch kind {
	case intset:
		return r.intset()
	case zipmapHash:
		return r.zipmap()
	case ziplistSortedSet, ziplistHash:
		return r.ziplist()
	}
	return r.listpack()
}

func (r *Reader) intset() packed {
	p := packed{r: r, in: codec.NewReader(r.structure(), ErrMalformed), layout: layoutIntset}
	p.width, p.count = int(signed(&p.in, 4)), int(signed(&p.in, 4))
	r.in.Require(p.count > 0 && (p.width == 2 || p.width == 4 || p.width == 8))
	return p
}

// zipmap opens a hash of Redis 2.4 or earlier. These servers had no DUMP, so Decode refuses it.
func (r *Reader) zipmap() packed {
	r.in.Require(r.inParts())
	p, b := packed{r: r, layout: layoutZipmap, count: -1}, r.structure()
	if r.in.Require(len(b) >= 2 && b[len(b)-1] == packedEnd); r.Err() != nil {
		return p
	}
	if p.in = codec.NewReader(b[1:len(b)-1], ErrMalformed); b[0] < zipmapLong {
		p.count = 2 * int(b[0])
	}
	return p
}

func (r *Reader) ziplist() packed  { return r.framed(layoutZiplist, 10) }
func (r *Reader) listpack() packed { return r.framed(layoutListpack, 6) }

// framed opens a structure whose header begins with its size and ends with its count.
func (r *Reader) framed(l layout, header int) packed {
	p, b := packed{r: r, layout: l}, r.structure()
	r.in.Require(len(b) > header && uint64(binary.LittleEndian.Uint32(b)) == uint64(len(b)) && b[len(b)-1] == packedEnd)
	if r.Err() != nil {
		return p
	}
	p.in = codec.NewReader(b[header:len(b)-1], ErrMalformed)
	if p.count = int(binary.LittleEndian.Uint16(b[header-2:])); p.count == countUnknown {
		p.count = -1
	}
	return p
}

// more reports whether an item is left. At the end it checks the count.
func (p *packed) more() bool {
	if p.in.Len() == 0 {
		p.r.in.Require(p.count < 0 || p.count == p.taken)
	}
	return p.in.Len() > 0 && p.r.Err() == nil
}

func (p *packed) next() (it item) {
	switch p.layout {
	case layoutListpack:
		it = listpackItem(&p.in)
	case layoutZiplist:
		it = ziplistItem(&p.in)
	case layoutIntset:
		it = integer(signed(&p.in, p.width))
	case layoutZipmap:
		it = zipmapItem(&p.in, p.taken%2 == 1)
	}
	p.taken++
	p.r.in.Require(p.in.Err() == nil)
	return it
}

func (p *packed) text() []byte { return p.r.textOf(p.next()) }

// textOf charges an item and returns its text.
func (r *Reader) textOf(it item) []byte {
	if it.isInteger {
		return r.decimal(it.n)
	}
	r.charge(len(it.text))
	return it.text
}

func (p *packed) integer() int64 {
	it := p.next()
	p.r.in.Require(it.isInteger)
	return it.n
}

func (p *packed) score() float64 {
	it := p.next()
	if it.isInteger {
		return float64(it.n)
	}
	return parseScore(it.text)
}

func integer(n int64) item { return item{n: n, isInteger: true} }

func zipmapItem(in *codec.Reader, isValue bool) item {
	n := uint32(in.Uint8())
	if in.Require(n != packedEnd); n == zipmapLong {
		n = bits.ReverseBytes32(in.Uint32())
	}
	unused := 0
	if isValue {
		unused = int(in.Uint8())
	}
	text := take(in, uint64(n))
	in.Take(unused)
	return item{text: text}
}

func ziplistItem(in *codec.Reader) item {
	if previous := in.Uint8(); previous >= 0xfe {
		in.Require(previous != packedEnd)
		in.Take(4)
	}
	switch first := in.Uint8(); {
	case first < 0x40:
		return item{text: in.Take(int(first))}
	case first < 0x80:
		return item{text: in.Take(int(first&63)<<8 | int(in.Uint8()))}
	case first < 0xc0:
		return item{text: take(in, uint64(in.Uint32()))}
	case first == 0xc0, first == 0xd0, first == 0xe0:
		return integer(signed(in, 2<<(first>>4&3)))
	case first == 0xf0:
		return integer(signed(in, 3))
	case first == 0xfe:
		return integer(signed(in, 1))
	default:
		in.Require(first > 0xf0 && first < 0xfe)
		return integer(int64(first) - 0xf1)
	}
}

func listpackItem(in *codec.Reader) (it item) {
	before := in.Len()
	switch first := in.Uint8(); {
	case first < 0x80:
		it = integer(int64(first))
	case first < 0xc0:
		it.text = in.Take(int(first & 63))
	case first < 0xe0: // 13 bits with a sign
		it = integer((int64(first)<<8 | int64(in.Uint8())) << 51 >> 51)
	case first < 0xf0:
		it.text = in.Take(int(first&15)<<8 | int(in.Uint8()))
	case first == 0xf0:
		it.text = take(in, uint64(bits.ReverseBytes32(in.Uint32())))
	case first < 0xf4:
		it = integer(signed(in, int(first-0xf1)+2))
	default:
		in.Require(first == 0xf4)
		it = integer(signed(in, 8))
	}
	// The size has 7 bits in each byte, and may begin with a zero byte: see appendBackward.
	want := before - in.Len()
	size := int(in.Uint8())
	for size < want && in.Err() == nil {
		size = size<<7 | int(in.Uint8()&0x7f)
	}
	in.Require(size == want)
	return it
}

// listpackWriter makes a listpack.
type listpackWriter struct {
	items []byte
	count int
	exact bool // sizes take no more bytes than they need, as in Redis 8.8 and Valkey 9.1: see appendBackward
}

func (w *listpackWriter) integer(n int64) {
	start := len(w.items)
	switch {
	case n >= 0 && n < 1<<7:
		w.items = append(w.items, byte(n))
	case n >= -1<<12 && n < 1<<12:
		w.items = append(w.items, 0xc0|byte(n>>8)&31, byte(n))
	case n == int64(int32(n)):
		w.items = binary.LittleEndian.AppendUint32(append(w.items, 0xf3), uint32(n))
	default:
		w.items = binary.LittleEndian.AppendUint64(append(w.items, 0xf4), uint64(n))
	}
	w.appendBackward(len(w.items) - start)
}

func (w *listpackWriter) text(b []byte) {
	start := len(w.items)
	switch n := len(b); {
	case n < 1<<6:
		w.items = append(w.items, 0x80|byte(n))
	case n < 1<<12:
		w.items = append(w.items, 0xe0|byte(n>>8), byte(n))
	default:
		w.items = binary.LittleEndian.AppendUint32(append(w.items, 0xf0), uint32(n))
	}
	w.items = append(w.items, b...)
	w.appendBackward(len(w.items) - start)
}

// appendBackward ends an item with its size. Redis 7.0 gives the sizes 2^14-1, 2^21-1 and 2^28-1 one byte more than they need, and expects that.
func (w *listpackWriter) appendBackward(size int) {
	shift := 0
	if w.exact {
		shift = (bits.Len(uint(size)) - 1) / 7 * 7
	} else if size >= 1<<7 {
		shift = (bits.Len(uint(size+1)) - 1) / 7 * 7
	}
	w.items = append(w.items, byte(size>>shift))
	for shift -= 7; shift >= 0; shift -= 7 {
		w.items = append(w.items, 0x80|byte(size>>shift))
	}
	w.count++
}

// flush appends the listpack as a string, and empties the writer.
func (w *listpackWriter) flush(dst []byte) []byte {
	size := 6 + len(w.items) + 1
	dst = binary.LittleEndian.AppendUint32(appendLength(dst, uint64(size)), uint32(size))
	dst = binary.LittleEndian.AppendUint16(dst, uint16(min(w.count, countUnknown)))
	dst = append(append(dst, w.items...), packedEnd)
	w.items, w.count = w.items[:0], 0
	return dst
}
