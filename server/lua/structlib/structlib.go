package structlib

import (
	"math"
	"strings"

	"github.com/rondokv/rondo/server/lua"
)

// maxResults is the most values that one call unpacks.
const maxResults = 7997

// Open defines the global table struct.
func Open(s *lua.State) {
	s.NewLibrary("struct", []lua.Func{{Name: "pack", Fn: pack}, {Name: "unpack", Fn: unpack}, {Name: "size", Fn: size}})
}

func size(s *lua.State) int {
	total := 0
	for f := newFormat(s); f.more(); {
		o := f.next()
		switch {
		case o.kind == zeroedText:
			s.ArgError(1, "option 's' has no fixed size")
		case o.kind == sizedText:
			s.ArgError(1, "option 'c0' has no fixed size")
		case o.kind == unknown && !isLetter(o.letter) && !isDigit(o.letter): // redis-server refuses those only in pack and unpack
			f.refuse(o)
		}
		total += f.padding(o, total) + o.size
	}
	return s.Return(lua.Int(total))
}

func pack(s *lua.State) int {
	p := packer{format: newFormat(s), out: s.NewBuffer(), arg: 1}
	for p.more() {
		p.write(p.next())
	}
	return s.Return(p.out.Value())
}

type packer struct {
	format
	out lua.Buffer
	arg int // the last argument that was used
}

func (p *packer) write(o option) {
	for range p.padding(o, p.out.Len()) {
		p.out.AddByte(0)
	}
	switch o.kind {
	case unknown:
		p.refuse(o)
	case filler:
		p.out.AddByte(0)
	case signed, unsigned, float:
		bits := toBits(o, p.s.CheckNumber(p.nextArg("number")))
		p.store(p.out.Extend(o.size), bits)
	case fixedText, sizedText, zeroedText:
		text := p.s.CheckString(p.nextArg("string"))
		if len(text) < o.size {
			p.s.ArgError(p.arg+1, "string too short") // redis-server blames the following argument
		}
		if o.kind == fixedText {
			text = text[:o.size]
		}
		p.out.Add(text)
		if o.kind == zeroedText {
			p.out.AddByte(0)
		}
	}
}

// nextArg returns the index of the next argument. Unlike other functions, pack calls a missing argument nil.
func (p *packer) nextArg(want string) int {
	if p.arg++; p.arg > p.s.NArgs() {
		p.s.ArgError(p.arg, want+" expected, got nil")
	}
	return p.arg
}

// toBits converts f to the number type of o. An integer out of range becomes what it does in redis-server on amd64.
func toBits(o option, f float64) uint64 {
	switch {
	case o.kind == float && o.size == 4:
		return uint64(math.Float32bits(float32(f)))
	case o.kind == float:
		return math.Float64bits(f)
	}
	return toUnsigned(f)
}

func toUnsigned(f float64) uint64 {
	switch {
	case f >= 1<<64:
		return 0
	case f >= 1<<63:
		return uint64(f)
	}
	return uint64(lua.Truncate(f))
}

func fromBits(o option, bits uint64) float64 {
	switch {
	case o.kind == float && o.size == 4:
		return float64(math.Float32frombits(uint32(bits)))
	case o.kind == float:
		return math.Float64frombits(bits)
	case o.kind == unsigned:
		return float64(bits)
	}
	unused := 64 - 8*min(o.size, 8)
	return float64(int64(bits<<unused) >> unused)
}

// unpack returns the values, and then the position of the first byte that it has not read.
func unpack(s *lua.State) int {
	u := unpacker{format: newFormat(s), data: s.CheckString(2), offset: s.OptInt(3, 1) - 1}
	if u.offset == -1 {
		s.ArgError(3, "offset must be 1 or greater")
	}
	for u.more() {
		u.read(u.next())
	}
	return u.results + s.Return(lua.Int(u.offset+1))
}

type unpacker struct {
	format
	data    string
	offset  int // at first it may be outside data
	results int // how many values are on the stack
}

func (u *unpacker) read(o option) {
	padding := u.padding(o, u.offset)
	field := u.take(uint64(padding + o.size))[padding:]
	switch o.kind {
	case unknown:
		u.refuse(o)
	case signed, unsigned, float:
		u.push(lua.Number(fromBits(o, u.load(field))))
	case fixedText:
		u.push(u.s.CopyString(field))
	case sizedText:
		u.push(u.s.CopyString(u.take(u.popLength())))
	case zeroedText:
		rest := u.data[u.offset:]
		length := strings.IndexByte(rest, 0)
		if length < 0 {
			u.s.Meter.StepBytes(len(rest))
			u.s.Errorf("unfinished string in data")
		}
		u.offset += length + 1
		u.push(u.s.CopyString(rest[:length]))
	}
}

func (u *unpacker) take(n uint64) string {
	if u.offset < 0 || u.offset > len(u.data) || n > uint64(len(u.data)-u.offset) {
		u.s.ArgError(2, "data string too short")
	}
	start := u.offset
	u.offset += int(n)
	return u.data[start:u.offset]
}

func (u *unpacker) push(v lua.Value) {
	if u.results == maxResults {
		u.s.Errorf("stack overflow (too many results)")
	}
	u.s.Push(v)
	u.results++
}

// popLength removes the last result, which is the length of the string that follows.
func (u *unpacker) popLength() uint64 {
	stack := u.s.Stack()
	length, ok := u.s.ToNumber(stack[len(stack)-1])
	if !ok || u.results == 0 {
		u.s.Errorf("format 'c0' needs a previous size")
	}
	u.s.Pop(1)
	u.results--
	return toUnsigned(length)
}
