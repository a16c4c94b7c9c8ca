package rdb

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"strconv"
)

// Type is the data type of a value, whatever its encoding.
type Type uint8

// The data types.
const (
	TypeString Type = iota
	TypeList
	TypeSet
	TypeSortedSet
	TypeHash
	TypeStream
	TypeJSON
	TypeBloom
)

// Value is the value of one key.
type Value struct {
	Type   Type
	String []byte // also of a type of a module: see module.go
	// Elements are those of a list in its order. Decode sorts the elements of a set, a sorted set or a hash by name.
	Elements []Element
	Stream   *Stream
}

// Element is one element of a list, a set, a sorted set or a hash.
type Element struct {
	Name     []byte // of a member or a field
	Value    []byte // of a field or a list's element
	Score    float64
	ExpireAt int64 // of a field, in ms since the Unix epoch; 0 for never
}

// The type bytes, and what follows them. n is a length, and says how often the rest repeats.
const (
	plainString      = 0  // string
	plainList        = 1  // n | string
	plainSet         = 2  // n | string
	textSortedSet    = 3  // n | string | score as u8 length and text
	plainHash        = 4  // n | string | string
	plainSortedSet   = 5  // n | string | f64
	firstModule      = 6  // length: the module's name and version
	module           = 7  // the same
	zipmapHash       = 9  // zipmap of field, value. Only in files
	ziplistList      = 10 // ziplist
	intset           = 11 // intset
	ziplistSortedSet = 12 // ziplist of member, score
	ziplistHash      = 13 // ziplist of field, value
	quicklist1       = 14 // n | ziplist
	stream1          = 15 // Redis 5
	listpackHash     = 16 // listpack of field, value
	listpackSorted   = 17 // listpack of member, score
	quicklist2       = 18 // n | length 1 and string, or length 2 and listpack
	stream2          = 19 // Redis 7.0
	listpackSet      = 20 // listpack
	stream3          = 21 // Redis 7.2
	valkeyHash       = 22 // n | string | string | expiry i64, -1 for none. Only in Valkey's version
	earlyHash        = 22 // n | length: expiry, 0 for none | string | string. Release candidates of Redis 7.4
	earlyListpack    = 23 // listpack of field, value, expiry or 0. The same releases
	expiringHash     = 24 // first expiry i64 | n | length: 1 + ms after the first expiry, 0 for none | string | string
	expiringListpack = 25 // first expiry i64 | listpack of field, value, expiry or 0
	stream4          = 26 // Redis 8.6
	stream5          = 27 // Redis 8.8
	templateListpack = 29 // names | listpack of an unused id and the values. Redis 8.10: see template.go
	sharedListpack   = 30 // listpack of a template's id and the values. Only in files
	templateHash     = 31 // names | a string for each name
	sharedHash       = 32 // length: a template's id | a string for each name. Only in files
)

// The type bytes that can only be skipped.
const (
	array               = 28 // see skipArray. Redis 8.8
	bitmap              = 33 // length: its bytes | string: a Roaring bitmap. Redis 8.12
	expiringListpackSet = 34 // first expiry i64 | listpack of member, expiry or 0. Redis 8.12
	expiringPlainSet    = 35 // first expiry i64 | n | length: 1 + ms after the first expiry, 0 for none | string. Redis 8.12
	rateLimiter         = 36 // length: a time. Redis 8.12
	pathHash            = 23 // n | string: a path | (n | string | string). Valkey 9.2
	valkeySet           = 24 // n | string | expiry i64. Valkey's version 82
)

// Decode returns the value of a payload, which may point into the payload. limit is the most bytes that the value may have, with
// ElementCost for each element. The errors are ErrFooter, ErrMalformed, ErrTooLarge and UnsupportedError.
func Decode(payload []byte, limit int) (*Value, error) {
	r, err := Open(payload, limit)
	if err != nil {
		return nil, err
	}
	return r.Value(r.Byte())
}

// Value reads the value that follows a type byte.
func (r *Reader) Value(kind byte) (*Value, error) {
	trial := *r
	trial.measuring = true
	measured := valueReader{Reader: &trial}
	if trial.in.Require(measured.read(kind)); trial.Err() != nil {
		r.in.Fail(trial.Err())
		return nil, r.Err()
	}
	v := valueReader{Reader: r}
	v.Elements = slices.Grow(v.Elements, measured.count)
	v.read(kind)
	if v.finish(); r.Err() != nil {
		return nil, r.Err()
	}
	return &v.Value, nil
}

// valueReader is one pass over a value.
type valueReader struct {
	*Reader
	Value
	count int         // of the elements
	out   *partReader // gets the parts; nil if the value is read whole
}

// finish orders a whole value, and makes the checks that need all of it.
func (v *valueReader) finish() {
	switch v.Type {
	case TypeStream:
		v.in.Require(v.Stream.assignPending())
	case TypeSet, TypeSortedSet, TypeHash:
		slices.SortFunc(v.Elements, func(a, b Element) int { return bytes.Compare(a.Name, b.Name) })
		for i := 1; i < len(v.Elements); i++ {
			v.in.Require(!bytes.Equal(v.Elements[i-1].Name, v.Elements[i].Name))
		}
	}
}

// read returns false for a collection without elements.
func (v *valueReader) read(kind byte) bool {
	if v.version.valkey() && kind > valkeyHash {
		v.refuse(kind)
		return false
	}
	switch kind {
	case plainString:
		v.text()
		return true
	case stream1, stream2, stream3, stream4, stream5:
		r := streamReader{Reader: v.Reader, out: v.out, kind: kind}
		v.Type, v.Stream = TypeStream, r.stream()
		return true
	case plainList, ziplistList, quicklist1, quicklist2:
		v.Type = TypeList
		v.list(kind)
	case plainSet, intset, listpackSet:
		v.Type = TypeSet
		v.set(kind)
	case textSortedSet, plainSortedSet, ziplistSortedSet, listpackSorted:
		v.Type = TypeSortedSet
		v.sortedSet(kind)
	case zipmapHash, ziplistHash, listpackHash, earlyListpack, expiringListpack:
		v.Type = TypeHash
		v.packedHash(kind)
	case plainHash, valkeyHash, expiringHash: // and earlyHash, which has the number of valkeyHash
		v.Type = TypeHash
		v.hash(kind)
	case templateListpack, sharedListpack, templateHash, sharedHash:
		v.Type = TypeHash
		v.templateHash(kind)
	case opNoEvict:
		v.in.Require(v.version > versionRedis810)
		v.in.Fail(UnsupportedError("a key that is protected from eviction"))
	case firstModule:
		v.in.Fail(v.moduleID().unsupported())
	case module:
		v.Value = v.moduleValue(v.moduleID())
		return true
	default:
		v.refuse(kind)
	}
	return v.count > 0
}

// refuse fails at a type that is not read. All types of the older versions are known, so a payload with another type is malformed, as it is
// for Redis.
func (v *valueReader) refuse(kind byte) {
	v.in.Require(v.in.file != nil || v.version >= versionRedis88)
	if t := v.version.foreign(kind); t != nil {
		v.in.Fail(t.what)
		return
	}
	v.in.Fail(UnsupportedError("the unknown RDB type " + strconv.Itoa(int(kind))))
}

func (v *valueReader) text() {
	if v.out == nil {
		v.String = v.Text()
		return
	}
	v.String = v.pieces(v.parts.text, func(piece []byte) { v.out.part(Value{String: piece}) })
}

func (v *valueReader) add(e Element) {
	v.in.Require(!math.IsNaN(e.Score) && e.ExpireAt >= 0)
	if v.count++; v.charge(ElementCost) && !v.measuring {
		if v.out != nil && v.out.full() {
			v.out.part(v.Value)
			v.Elements = make([]Element, 0, len(v.Elements))
		}
		v.Elements = append(v.Elements, e)
	}
}

func (v *valueReader) list(kind byte) {
	const plainNode, packedNode = 1, 2
	addAll := func(p packed) {
		for p.more() {
			v.add(Element{Value: p.text()})
		}
	}
	if kind == ziplistList {
		addAll(v.ziplist())
		return
	}
	for range v.repeat() {
		node := uint64(plainNode)
		if kind == quicklist2 {
			node = v.length()
		}
		switch {
		case kind == quicklist1:
			addAll(v.ziplist())
		case node == packedNode:
			addAll(v.listpack())
		default:
			v.in.Require(node == plainNode)
			v.add(Element{Value: v.Text()})
		}
	}
}

func (v *valueReader) set(kind byte) {
	if kind == plainSet {
		for range v.repeat() {
			v.add(Element{Name: v.Text()})
		}
		return
	}
	for p := v.packed(kind); p.more(); {
		v.add(Element{Name: p.text()})
	}
}

func (v *valueReader) sortedSet(kind byte) {
	switch kind {
	case plainSortedSet:
		for range v.repeat() {
			v.add(Element{Name: v.Text(), Score: math.Float64frombits(uint64(v.int64()))})
		}
	case textSortedSet:
		for range v.repeat() {
			v.add(Element{Name: v.Text(), Score: v.textScore()})
		}
	default:
		for p := v.packed(kind); p.more(); {
			v.add(Element{Name: p.text(), Score: p.score()})
		}
	}
}

func (v *valueReader) textScore() float64 {
	switch n := v.Byte(); n {
	case 253:
		return math.NaN()
	case 254:
		return math.Inf(1)
	case 255:
		return math.Inf(-1)
	default:
		return parseScore(v.in.borrow(uint64(n)))
	}
}

// parseScore returns NaN for a text that is no score.
func parseScore(text []byte) float64 {
	if len(text) > math.MaxUint8 {
		return math.NaN()
	}
	f, err := strconv.ParseFloat(string(text), 64)
	if err != nil {
		return math.NaN()
	}
	return f
}

func (v *valueReader) packedHash(kind byte) {
	if kind == expiringListpack {
		v.int64()
	}
	for p := v.packed(kind); p.more(); {
		e := Element{Name: p.text(), Value: p.text()}
		if kind == earlyListpack || kind == expiringListpack {
			e.ExpireAt = p.integer()
		}
		v.add(e)
	}
}

func (v *valueReader) hash(kind byte) {
	var first int64
	if kind == expiringHash {
		first = v.int64()
	}
	for range v.repeat() {
		var e Element
		if kind == expiringHash {
			if after := v.length(); after != 0 {
				v.in.Require(first >= 0 && after-1 <= uint64(math.MaxInt64-first))
				e.ExpireAt = max(first+int64(after-1), 1)
			}
		}
		if kind == earlyHash && !v.version.valkey() {
			e.ExpireAt = int64(v.length())
		}
		e.Name, e.Value = v.Text(), v.Text()
		if kind == valkeyHash && v.version.valkey() {
			if at := v.int64(); at != -1 {
				v.in.Require(at >= 0)
				e.ExpireAt = max(at, 1)
			}
		}
		v.add(e)
	}
}

// AppendPayload appends the value as DUMP returns it. Redis 5 accepts the payload, except that a stream needs Redis 7.0, and a hash with a
// field that expires needs Redis 7.4. Nothing is compressed.
func (v *Value) AppendPayload(dst []byte) []byte {
	start, version := len(dst), versionRedis5
	switch first := v.firstExpiry(); {
	case v.Type == TypeString:
		dst = AppendText(append(dst, plainString), v.String)
	case v.Type.OfModule():
		dst = v.appendModule(append(dst, module))
	case v.Type == TypeStream:
		dst, version = v.Stream.append(append(dst, stream2)), VersionRedis70
	case first != 0:
		dst = binary.LittleEndian.AppendUint64(append(dst, expiringHash), uint64(first))
		dst, version = v.appendElements(dst, first), versionRedis74
	default:
		dst = v.appendElements(append(dst, plainKind(v.Type)), 0)
	}
	return AppendFooter(dst, start, version)
}

// firstExpiry returns the earliest expiry of a field, or 0 if no field expires.
func (v *Value) firstExpiry() (first int64) {
	for i := range v.Elements {
		if at := v.Elements[i].ExpireAt; at != 0 && (first == 0 || at < first) {
			first = at
		}
	}
	return first
}

func (v *Value) appendElements(dst []byte, firstExpiry int64) []byte {
	dst = appendLength(dst, uint64(len(v.Elements)))
	for i := range v.Elements {
		dst = v.Elements[i].append(dst, v.Type, firstExpiry)
	}
	return dst
}

// append appends an element of a collection. Its expiry is left out if firstExpiry is 0.
func (e *Element) append(dst []byte, t Type, firstExpiry int64) []byte {
	switch {
	case firstExpiry == 0:
	case e.ExpireAt != 0:
		dst = appendLength(dst, uint64(e.ExpireAt-firstExpiry)+1)
	default:
		dst = appendLength(dst, 0)
	}
	if t != TypeList {
		dst = AppendText(dst, e.Name)
	}
	switch t {
	case TypeList, TypeHash:
		dst = AppendText(dst, e.Value)
	case TypeSortedSet:
		dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(e.Score))
	}
	return dst
}

// plainKind returns the type byte of the oldest encoding of a list, a set, a sorted set or a hash.
func plainKind(t Type) byte {
	return [...]byte{TypeList: plainList, TypeSet: plainSet, TypeSortedSet: plainSortedSet, TypeHash: plainHash}[t]
}
