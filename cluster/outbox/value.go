package outbox

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// Value is the last value of an expired key, encoded as further fields of its entry. It is empty if the event has no value.
type Value []byte

// The names of these fields. The prefix keeps the fields of a hash apart from those of the entry.
const (
	stringField     = "value"
	hashFieldPrefix = "field:"
)

// LastValue returns the value for the event of an expired key, if the feed wants it. If the view lacks the value, the operation's evaluation
// does not count: see object.LackingPages. in may be nil. REQUIRES: k.HidesExpired.
func LastValue(in *object.Input, key object.KeyRef, k *object.KeyState) Value {
	if in == nil || in.LastValues == nil {
		return nil
	}
	limit := in.LastValues.LastValueLimit(key)
	if limit == 0 {
		return nil
	}
	was := k.BeforeExpiry(limit)
	switch {
	case was == nil:
		return nil
	case was.Type() == object.TypeHash:
		return hashValue(was, limit)
	}
	text, _ := was.Text()
	if text.Len() > limit {
		return nil
	}
	return appendBytes(appendBytes(nil, stringField), text.Slice())
}

func hashValue(k *object.KeyState, limit int) (v Value) {
	var field []byte
	for name, value := range k.Live(object.SubHashField) {
		if limit -= len(name) + len(value); limit < 0 {
			return nil
		}
		field = append(append(field[:0], hashFieldPrefix...), name...)
		v = appendBytes(appendBytes(v, field), value)
	}
	return v
}

// AppendFields appends the names and values of the fields, alternating. They point into v.
func (v Value) AppendFields(dst [][]byte) ([][]byte, error) {
	for len(v) > 0 {
		r := codec.NewReader(v, errEvents)
		dst, v = append(dst, r.Bytes(), r.Bytes()), r.Rest()
		if err := r.Err(); err != nil {
			return dst, err
		}
	}
	return dst, nil
}
