package rdb

import (
	"errors"
	"fmt"
	"iter"
	"math"
	"strconv"
	"strings"
)

// The limits of records, in bytes.
const (
	// PartSize is the most that a part of a collection holds, with ElementCost for each element. A larger element is a part by itself.
	PartSize = 256 << 10
	// StringPartSize is the size of the parts of a string. Those of a compressed string may be 263 bytes longer.
	StringPartSize = 4 << 20
	// MaxElement is the most that is read in one piece: a key's name, an element, or a packed structure such as a listpack.
	MaxElement = 1 << 30
)

// Kind says what a Record holds.
type Kind uint8

// The kinds of records.
const (
	KindKey     Kind = iota // a key, or a part of one
	KindLibrary             // a library of functions
	KindScript              // a script of the cache
	KindNotice              // only a notice
)

// Record is one item of a file. It owns its bytes.
//
// A small value is one record with both First and Last, and its Value is what Decode returns. A large value is a run of records with the same
// DB, Key and ExpiresAt. Each has the next bytes of the string, or the next elements in the file's order, which is not sorted.
type Record struct {
	Kind        Kind
	DB          int
	Key         []byte
	ExpiresAt   int64 // ms since the Unix epoch; 0 for never
	Value       *Value
	First, Last bool
	Source      []byte // of a library or a script
	// Notice, if set, is a sentence about data that no record holds. It does not name the key. Of a key's parts only the last has one.
	Notice string
}

var errStopped = errors.New("rdb: the caller has stopped reading")

// Parts returns the value of a DUMP payload as records, and leaves their DB, Key and ExpiresAt to the caller. An error ends the sequence, also
// after some parts. The errors are those of Decode, but only one element has a limit.
func Parts(payload []byte) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		r, err := Open(payload, math.MaxInt)
		if err == nil {
			r.parts = partSizes{PartSize, StringPartSize}
			p := partReader{Reader: r, yield: func(part Record) bool { return yield(part, nil) }}
			p.value(p.typeByte())
			err = r.Err()
		}
		if err != nil && !errors.Is(err, errStopped) {
			yield(Record{}, err)
		}
	}
}

// partSizes are the sizes at which a Reader cuts values. They are zero if it returns values whole.
type partSizes struct{ collection, text int }

func (r *Reader) inParts() bool { return r.parts.text > 0 }

// partReader turns values into records.
type partReader struct {
	*Reader
	yield  func(Record) bool
	record Record // of the value that is being read
	mark   int    // Reader.left after the previous element

	templates templates
}

// send yields a record, unless the reading has failed.
func (p *partReader) send(r Record) {
	if p.Err() == nil && !p.yield(r) {
		p.in.Fail(errStopped)
	}
}

// value reads the value that follows a type byte, and yields its parts.
func (p *partReader) value(kind byte) {
	p.record.First, p.left, p.mark = true, math.MaxInt, math.MaxInt
	v := valueReader{Reader: p.Reader, out: p}
	if !v.read(kind) { // bugs of Redis have left such keys in files, and Redis skips them too
		p.record.Kind, p.record.First, p.record.Notice = KindNotice, false, "An empty collection was left out."
		p.send(p.record)
		return
	}
	if p.record.First {
		v.finish()
	}
	last := p.record
	last.Value, last.Last = new(v.Value), true
	p.send(last)
}

// full is called for each element once it was charged. It reports whether the element begins the next part.
func (p *partReader) full() bool {
	full := math.MaxInt-p.left > p.parts.collection && p.mark != math.MaxInt
	if full {
		p.left += math.MaxInt - p.mark
	}
	p.mark = p.left
	return full
}

// part yields a part that is not the last.
func (p *partReader) part(v Value) {
	r := p.record
	r.Value, r.Notice, p.record.First = &v, "", false
	p.send(r)
}

// notice adds a sentence to the notice of the value that is being read.
func (p *partReader) notice(text string) {
	if strings.Contains(p.record.Notice, text) {
		return
	}
	if p.record.Notice != "" {
		text = p.record.Notice + " " + text
	}
	p.record.Notice = text
}

// typeByte reads the start of a payload. Each attribute of the key can come once before the type.
func (p *partReader) typeByte() byte {
	const attributes = 2
	op := p.Byte()
	for i := 0; i < attributes && p.skipAttribute(op); i++ {
		op = p.Byte()
	}
	return op
}

// skipAttribute reports whether an opcode says something about the next key that Rondo cannot keep, and then leaves it out.
func (p *partReader) skipAttribute(op byte) bool {
	switch {
	case p.version.valkey():
		return false
	case op == opKeyMetadata:
		p.skipKeyMetadata()
	case op == opNoEvict && p.version > versionRedis810:
		p.notice("The key's protection from eviction, which BLESS had set, was left out.")
	default:
		return false
	}
	return true
}

// skipKeyMetadata reads what modules have attached to the next key: n | (class u32 | module data)...
func (p *partReader) skipKeyMetadata() {
	for range p.repeat() {
		p.in.borrow(4)
		p.skipModuleData()
	}
	p.notice("The metadata that a module had attached to the key was left out.")
}

// pieces reads a string of any length into new memory. It passes each piece of about size bytes to each, except the last, which it returns.
// With a nil each the string must fit one piece.
func (r *Reader) pieces(size int, each func([]byte)) []byte {
	first := r.Byte()
	if first >= firstInteger && first < compressed {
		return strconv.AppendInt(nil, r.in.signed(1<<(first-firstInteger)), 10)
	}
	var packed uint64
	if first == compressed {
		packed = r.length()
		r.in.Require(packed > 0)
		first = r.Byte()
	}
	n := r.lengthFrom(first)
	if each == nil && n > uint64(size) {
		r.in.Fail(fmt.Errorf("%w: it claims an element of %d bytes, and at most %d can be read", ErrTooLarge, n, size))
	}
	if packed > 0 {
		return r.expandPieces(lzfLengths{packed, n}, size, each)
	}
	for ; n > uint64(size) && r.Err() == nil; n -= uint64(size) {
		each(r.in.copy(uint64(size)))
	}
	return r.in.copy(n)
}
