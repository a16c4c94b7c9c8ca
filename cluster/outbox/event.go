package outbox

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// Class is a set of classes of keyspace events, with the bits of command.EventClass.
type Class uint16

// The classes of the events that a node causes by itself.
const (
	ClassGeneric Class = 1 << 0
	ClassHash    Class = 1 << 4
	ClassExpired Class = 1 << 7
	ClassEvicted Class = 1 << 10
	// ClassUnpublished counts as ClassGeneric in the feed. No letter names it, so subscribers never get it.
	ClassUnpublished Class = 1 << 15
)

// StreamPrefix and a number make the key of a stream of the feed.
const StreamPrefix = "rondo:feed:"

// IsStream reports whether a name is reserved for the feed's streams.
func IsStream[S string | []byte](name S) bool {
	return len(name) >= len(StreamPrefix) && string(name[:len(StreamPrefix)]) == StreamPrefix
}

// Filter chooses the events of the feed.
type Filter struct {
	DB       uint8 // has the feed's streams, and causes no events
	Classes  Class
	Prefixes []string // empty: all keys
	// ValueBytes is the size up to which an expired key's event has its last value; 0: never.
	ValueBytes int
}

// LastValueLimit implements object.LastValues.
func (f *Filter) LastValueLimit(key object.KeyRef) int {
	if !f.covers(ClassExpired, key) {
		return 0
	}
	return f.ValueBytes
}

func (f *Filter) covers(class Class, key object.KeyRef) bool {
	begins := func(prefix string) bool {
		return len(key.Name) >= len(prefix) && string(key.Name[:len(prefix)]) == prefix
	}
	if class == ClassUnpublished {
		class = ClassGeneric
	}
	return f.Classes&class != 0 && key.DB != f.DB && (len(f.Prefixes) == 0 || slices.ContainsFunc(f.Prefixes, begins))
}

// Event is a keyspace event. A flush has its slots in place of the key's name.
type Event struct {
	Name  []byte
	Key   object.KeyRef
	Value Value
}

const flushName = "flush"

// Flushed returns the first and the last slot of a flush; false for any other event.
func (e *Event) Flushed() (first, last object.Slot, ok bool) {
	if string(e.Name) != flushName || len(e.Key.Name) != 4 {
		return 0, 0, false
	}
	return object.Slot(binary.BigEndian.Uint16(e.Key.Name)), object.Slot(binary.BigEndian.Uint16(e.Key.Name[2:])), true
}

// Append adds the event to a payload.
func (e *Event) Append(payload []byte) []byte { return appendEvent(payload, e.Name, e.Key, e.Value) }

// hasValue is a bit in the byte of an event's database.
const hasValue = 0x80

func appendEvent[S string | []byte](dst []byte, name S, key object.KeyRef, value Value) []byte {
	dst = appendBytes(slices.Grow(dst, len(name)+len(key.Name)+2+binary.MaxVarintLen32), name)
	if len(value) == 0 {
		return appendBytes(append(dst, key.DB), key.Name)
	}
	return appendBytes(appendBytes(append(dst, key.DB|hasValue), key.Name), value)
}

func appendBytes[S ~string | ~[]byte](dst []byte, b S) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

var errEvents = errors.New("outbox: the events of a record are malformed")

// ParseEvents appends the events of a payload to dst. They point into the payload.
func ParseEvents(dst []Event, payload []byte) ([]Event, error) {
	for len(payload) > 0 {
		e, rest, err := cutEvent(payload)
		if err != nil {
			return dst, err
		}
		dst, payload = append(dst, e), rest
	}
	return dst, nil
}

func cutEvent(payload []byte) (e Event, rest []byte, _ error) {
	r := codec.NewReader(payload, errEvents)
	e = Event{Name: r.Bytes(), Key: object.KeyRef{DB: r.Uint8(), Name: r.Bytes()}}
	if e.Key.DB&hasValue != 0 {
		e.Key.DB, e.Value = e.Key.DB&^hasValue, r.Bytes()
	}
	rest = r.Rest()
	return e, rest, r.Err()
}

// Events collects the events of one write that pass a filter.
type Events struct {
	Filter  *Filter
	Payload []byte
}

// maxEventBytes limits the payload of one write. Each event repeats the name of its key, so a script's events can be far larger than its rows.
const maxEventBytes = 32 << 20

// ErrManyEvents refuses a write whose events exceed that limit. Nothing was stored.
var ErrManyEvents = errors.New("outbox: a write has too many events")

// Err returns ErrManyEvents if the payload is incomplete.
func (e *Events) Err() error {
	if len(e.Payload) > maxEventBytes {
		return ErrManyEvents
	}
	return nil
}

// Add adds an event of a key.
func (e *Events) Add(class Class, name string, key object.KeyRef) {
	e.AddWithValue(class, name, key, nil)
}

// maxValueBytes is the size of a payload from which it gets no more values. So values leave room for the other events of a write.
const maxValueBytes = maxEventBytes / 4

// AddWithValue is Add for an event that may have a value.
func (e *Events) AddWithValue(class Class, name string, key object.KeyRef, value Value) {
	if len(e.Payload) >= maxValueBytes {
		value = nil
	}
	if e.Filter.covers(class, key) && e.Err() == nil {
		e.Payload = appendEvent(e.Payload, name, key, value)
	}
}

// AddExpiredFields adds the events of a hash whose fields have expired. last says that the key is gone.
func (e *Events) AddExpiredFields(key object.KeyRef, last bool) {
	if e.Add(ClassHash, "hexpired", key); last {
		e.Add(ClassGeneric, "del", key)
	}
}

// AddFlush adds an event for each flushed database. It has the class of del, and may concern any prefix.
func (e *Events) AddFlush(dbs object.DBSet, first, last object.Slot) {
	for db := range dbs.All() {
		if db != e.Filter.DB && e.Filter.Classes&ClassGeneric != 0 {
			slots := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(nil, uint16(first)), uint16(last))
			e.Payload = appendEvent(e.Payload, flushName, object.KeyRef{DB: db, Name: slots}, nil)
		}
	}
}
