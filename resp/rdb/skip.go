package rdb

import (
	"slices"
	"strings"
)

// ExpiringSetName stands for a set whose members have TTLs. TYPE does not tell it from any other set.
const ExpiringSetName = "set with member TTLs"

// BitmapName is the reply to TYPE for a native bitmap of Redis, and for a string that SETBIT has made in Kvrocks.
const BitmapName = "bitmap"

// foreignType is a type of Redis or Valkey that a Value cannot hold, but whose end can be found.
type foreignType struct {
	valkey bool
	kind   byte
	name   string // for a list of skipped keys
	what   UnsupportedError
	skip   func(*Reader)
}

const expiringSet UnsupportedError = "a set whose members have TTLs"

// foreignTypes has the types of Redis 8.12 and Valkey 9.2 that a Value cannot hold, except those of modules.
//
// The layouts of Redis 8.12 are those that github.com/tair-opensource/RedisShake reads. Valkey's are from its src/rdb.c.
var foreignTypes = [...]foreignType{
	{false, array, "array", "an array", (*Reader).skipArray},
	{false, bitmap, BitmapName, "a native bitmap", (*Reader).skipBitmap},
	{false, expiringListpackSet, ExpiringSetName, expiringSet, (*Reader).skipListpackSet},
	{false, expiringPlainSet, ExpiringSetName, expiringSet, (*Reader).skipPlainSet},
	{false, rateLimiter, "gcra", "a rate limiter of GCRA", func(r *Reader) { r.length() }},
	{true, pathHash, "pathhash", "a path hash", (*Reader).skipPathHash},
	{true, valkeySet, ExpiringSetName, expiringSet, (*Reader).skipValkeySet},
}

// foreign returns nil for a type that is read, or unknown.
func (v Version) foreign(kind byte) *foreignType {
	for i := range foreignTypes {
		if t := &foreignTypes[i]; t.kind == kind && t.valkey == v.valkey() {
			return t
		}
	}
	return nil
}

// Skippable reports whether File.SkipUnsupported offers the keys that cause this error.
func (e UnsupportedError) Skippable() bool {
	return strings.HasPrefix(string(e), moduleType) || slices.ContainsFunc(foreignTypes[:], func(t foreignType) bool { return t.what == e })
}

// ForeignType returns the name that File.SkipUnsupported would give the type of a payload. It returns "" for a type that is read, for an
// unknown type, and for the type of a module. It checks nothing.
func ForeignType(payload []byte) string {
	p, kind := peek(payload)
	if t := p.version.foreign(kind); t != nil {
		return t.name
	}
	return ""
}

// SkipUnsupported sets a function that Next calls for each key that holds an unknown module type, or a type of Redis or Valkey that Rondo
// lacks. If the function returns true, the key is passed over without a record. Otherwise it ends the file with an UnsupportedError.
func (f *File) SkipUnsupported(skip func(db int, key []byte, typeName string) bool) { f.skip = skip }

// passOver reports whether it has handled the value that follows a type byte.
func (f *File) passOver(kind byte) bool {
	p := &f.p
	switch t := p.version.foreign(kind); {
	case kind == module:
		f.moduleKey()
	case t != nil && f.skip != nil && f.skip(f.db, p.record.Key, t.name):
		t.skip(p.Reader)
	default:
		return false
	}
	return true
}

func (r *Reader) skipText() { r.pieces(r.parts.text, func([]byte) {}) }

// skipArray reads n | 0, or 1 and the index of the last insert | (index | tag | string, i64 or f64)...
func (r *Reader) skipArray() {
	const text, integer, float, shortText = 0, 1, 2, 3
	n := r.length()
	if r.length() != 0 {
		r.length()
	}
	for ; n > 0 && r.Err() == nil; n-- {
		r.length()
		switch tag := r.length(); tag {
		case integer, float:
			r.in.borrow(8)
		default:
			r.in.Require(tag == text || tag == shortText)
			r.skipText()
		}
	}
}

func (r *Reader) skipBitmap() {
	r.length()
	r.skipText()
}

func (r *Reader) skipListpackSet() {
	r.int64()
	r.skipText()
}

func (r *Reader) skipPlainSet() {
	r.int64()
	for range r.repeat() {
		r.length()
		r.skipText()
	}
}

func (r *Reader) skipValkeySet() {
	for range r.repeat() {
		r.skipText()
		r.int64()
	}
}

func (r *Reader) skipPathHash() {
	for range r.repeat() {
		r.skipText()
		for range r.repeat() {
			r.skipText()
			r.skipText()
		}
	}
}
