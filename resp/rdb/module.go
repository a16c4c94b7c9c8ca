package rdb

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/rondokv/rondo/datatype/jsonvalue"
)

// The bytes of a module's value:
//
//	value = length: the id | (length: a tag | item)... | length 0
//	id    = nine characters of 6 bits: the name of the type | 10 bits: the version of its encoding
//
// A JSON document is one string with its text, as RedisJSON 2 saves it (redis_json/src/redisjson.rs in github.com/RedisJSON/RedisJSON).
// In version 2 of that encoding, the name of a search index follows. In version 4, which Redis 8.8 and 8.10 write, the string is CBOR.
//
// A Bloom filter is one string with the dump of package bloom.
// Its type has a name of its own, because its bits mean something else than those of RedisBloom.
const (
	tagEnd = iota
	tagSigned
	tagUnsigned
	tagFloat
	tagDouble
	tagText
)

// The replies of TYPE, in Rondo and in Redis.
const (
	JSONName  = "ReJSON-RL"
	BloomName = "MBbloom--"
)

const (
	moduleAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	versionBits    = 10
	cborVersion    = 4 // of a JSON document

	moduleType = "the module type " // begins an UnsupportedError

	// skippedNote is the AUX field that names a key which the Format has left out.
	skippedNote = "rondo-skipped"
)

// moduleID names a module's type and its encoding.
type moduleID struct {
	name    string
	version uint64
}

// moduleTypes has the encodings that are read. The first of each type is written.
var moduleTypes = [...]struct {
	id moduleID
	as Type
}{
	{moduleID{JSONName, 3}, TypeJSON},
	{moduleID{JSONName, 2}, TypeJSON},
	{moduleID{JSONName, cborVersion}, TypeJSON},
	{moduleID{"RondoBF--", 1}, TypeBloom},
}

// OfModule reports whether Redis keeps the type in a module. Such a value is in Value.String, and never comes in parts.
func (t Type) OfModule() bool { return t == TypeJSON || t == TypeBloom }

func (r *Reader) moduleID() moduleID {
	bits := r.length()
	var name [9]byte
	for i := range name {
		name[i] = moduleAlphabet[bits>>(58-6*i)&63]
	}
	return moduleID{string(name[:]), bits & (1<<versionBits - 1)}
}

func (id moduleID) append(dst []byte) []byte {
	var bits uint64
	for _, c := range id.name {
		bits = bits<<6 | uint64(strings.IndexRune(moduleAlphabet, c))
	}
	return appendLength(dst, bits<<versionBits|id.version)
}

func (id moduleID) known() (Type, bool) {
	for _, m := range moduleTypes {
		if m.id == id {
			return m.as, true
		}
	}
	return 0, false
}

func (id moduleID) unsupported() error {
	what := moduleType + id.name
	switch id.name {
	case JSONName:
		what += fmt.Sprintf(" in version %d of its encoding", id.version)
	case BloomName:
		what += " (a Bloom filter of Redis)"
	}
	return UnsupportedError(what)
}

// PeekModule returns the name of the module type in a payload, or "" for any other payload. known says that Decode reads its encoding.
// It looks only at the first bytes.
func PeekModule(payload []byte) (name string, known bool) {
	p, kind := peek(payload)
	if kind != module {
		return "", false
	}
	id := p.moduleID()
	_, known = id.known()
	return id.name, known
}

// moduleValue reads the items that follow an id.
func (r *Reader) moduleValue(id moduleID) Value {
	t, known := id.known()
	if !known {
		r.in.Fail(id.unsupported())
	}
	r.in.Require(r.length() == tagText)
	v := Value{Type: t, String: r.Text()}
	if id == (moduleID{JSONName, cborVersion}) && !r.measuring && r.Err() == nil {
		v.String = r.documentText(v.String)
	}
	r.skipModuleData()
	return v
}

// documentText converts CBOR. The text can be longer than its CBOR, so it counts towards the limit too.
func (r *Reader) documentText(cbor []byte) []byte {
	text, err := jsonvalue.TextOfCBOR(cbor, min(r.left, MaxElement))
	switch {
	case errors.Is(err, jsonvalue.ErrTextLimit):
		r.in.Fail(ErrTooLarge)
	case err != nil:
		r.in.Fail(fmt.Errorf("%w: %w", ErrMalformed, err))
	}
	r.charge(len(text))
	return text
}

// moduleKey reads or skips the value of a key that holds a module's type.
func (f *File) moduleKey() {
	p := &f.p
	id := p.moduleID()
	_, known := id.known()
	if !known && p.Err() == nil && f.skip != nil && f.skip(f.db, p.record.Key, id.name) {
		p.skipModuleData()
		return
	}
	p.left = math.MaxInt
	whole := p.record
	whole.Value, whole.First, whole.Last = new(p.moduleValue(id)), true, true
	p.send(whole)
}

// skipModuleData reads a module's items up to their end.
func (r *Reader) skipModuleData() {
	for tag := r.length(); tag != tagEnd && r.Err() == nil; tag = r.length() {
		switch {
		case tag == tagSigned, tag == tagUnsigned:
			r.length()
		case tag == tagFloat:
			r.in.borrow(4)
		case tag == tagDouble:
			r.in.borrow(8)
		case tag != tagText:
			r.in.Fail(ErrMalformed)
		case r.inParts():
			r.skipText()
		default:
			r.Text()
		}
	}
}

// appendModule appends the bytes that follow the type byte. REQUIRES: v.Type.OfModule().
func (v *Value) appendModule(dst []byte) []byte {
	for _, m := range moduleTypes {
		if m.as == v.Type {
			dst = m.id.append(dst)
			break
		}
	}
	return append(AppendText(append(dst, tagText), v.String), tagEnd)
}

// ErrFilter says that a Bloom filter was to go to Redis or Valkey.
var ErrFilter = errors.New("it is a Bloom filter, which only Rondo can load")

// Module writes a key that holds a JSON document or a Bloom filter.
func (w *FileWriter) Module(k Key, v *Value) error {
	switch {
	case v.Type == TypeJSON && w.format.SkipDocuments:
		return w.skip("JSON document", k)
	case v.Type == TypeJSON:
		w.Documents++
	case w.format.SkipFilters:
		return w.skip("Bloom filter", k)
	case w.format.Target != TargetAny && w.format.Target != TargetRondo:
		return ErrFilter
	default:
		w.Filters++
	}
	w.begin(k, module)
	w.buf = v.appendModule(w.buf)
	return w.end()
}

// skip writes a note in place of a key.
func (w *FileWriter) skip(what string, k Key) error {
	return w.Note(skippedNote, fmt.Sprintf("The export has left out the %s %+q of database %d.", what, k.Name, k.DB))
}
