package rdb

// SkipUnsupported sets a function that Next calls for each key that holds an unknown module type or an array.
// typeName is the reply to TYPE.
// If the function returns true, the key is passed over without a record. Otherwise it ends the file with an UnsupportedError.
func (f *File) SkipUnsupported(skip func(db int, key []byte, typeName string) bool) { f.skip = skip }

// passOver reports whether it has handled the value that follows a type byte.
func (f *File) passOver(kind byte) bool {
	p := &f.p
	switch {
	case kind == module:
		f.moduleKey()
	case kind == array && !p.version.valkey() && f.skip != nil && f.skip(f.db, p.record.Key, "array"):
		p.skipArray()
	default:
		return false
	}
	return true
}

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
			r.pieces(r.parts.text, func([]byte) {})
		}
	}
}
