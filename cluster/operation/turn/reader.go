package turn

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/rondokv/rondo/datatype/object"
)

// For is what a waiter waits for at each of its keys. A waiter for a type that is not Popped is a reader: it leaves the elements in the key.
type For struct {
	Type object.Type
	// Grouped says that a reader shares the new elements with the others in Group.
	Grouped bool
	Group   string
	// Local says that the waiter runs at LOCAL_ONE or LOCAL_QUORUM. That decides which node has its queue, and is no part of the queue's name.
	Local bool
}

// The name of a queue of readers begins with a byte that begins no row key:
//
//	readerMark | length u32 | row key
//	groupMark  | length u32 | row key | group
const (
	readerMark = "\xfe"
	groupMark  = "\xff"
	headLen    = 1 + 4
)

// Queue names the waiter's queue at the key with this row.
func (f For) Queue(rowKey []byte) string {
	if f.Type.Popped() {
		return NameOf(rowKey, f.Type)
	}
	mark := readerMark
	if f.Grouped {
		mark = groupMark
	}
	return string(binary.BigEndian.AppendUint32([]byte(mark), uint32(len(rowKey)))) + string(rowKey) + f.Group
}

// shared reports whether a write wakes all waiters of a queue.
func shared(name string) bool { return strings.HasPrefix(name, readerMark) }

// keyOfReaders returns the row key in the name of a queue of readers; empty for any other name.
func keyOfReaders(name string) string {
	if len(name) < headLen || !shared(name) && !strings.HasPrefix(name, groupMark) {
		return ""
	}
	n := binary.BigEndian.Uint32([]byte(name[1:headLen]))
	if uint64(n) > uint64(len(name)-headLen) {
		return ""
	}
	return name[headLen:][:n]
}

// TakenFrom returns the row key from which the waiters of a queue take elements; a type byte may follow it. The result is empty for plain
// readers, which take nothing.
func TakenFrom(name string) string {
	switch {
	case shared(name):
		return ""
	case strings.HasPrefix(name, groupMark):
		return keyOfReaders(name)
	}
	return name
}

// forgetReaders is called when a queue has become empty.
func (q *Queues) forgetReaders(name string) {
	key := keyOfReaders(name)
	if rest := slices.DeleteFunc(q.readers[key], func(o string) bool { return o == name }); len(rest) > 0 {
		q.readers[key] = rest
	} else {
		delete(q.readers, key)
	}
}

// WakeReaders wakes all plain readers of a key, and the first waiter of each of its groups. Call it in place of Written for a key that was
// deleted: the groups are gone with it.
func (q *Queues) WakeReaders(rowKey []byte) {
	for _, name := range slices.Clone(q.readers[string(rowKey)]) { // a waiter that cannot be told is removed
		if !shared(name) {
			q.wake(name)
			continue
		}
		for _, p := range slices.Clone(q.byName[name]) {
			q.tell(p)
		}
	}
}

// WakeReadersOf is WakeReaders for each row key for which deleted returns true.
func (q *Queues) WakeReadersOf(deleted func(rowKey string) bool) {
	var keys []string
	for key := range q.readers { //lint:sorted the keys are sorted below
		if deleted(key) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	for _, key := range keys {
		q.WakeReaders([]byte(key))
	}
}
