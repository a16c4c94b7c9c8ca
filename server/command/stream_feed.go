package command

import (
	"encoding/binary"
	"math"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/stream"
	"github.com/rondokv/rondo/resp"
)

// FeedAppend adds entries to a stream of the change feed, and trims old entries. Each entry gets the field prev with the id before its own,
// so that a consumer notices the entries that it has missed. No client can send this operation.
type FeedAppend struct {
	onStream
	trim    trimming
	entries [][][]byte
}

// NewFeedAppend returns the operation. Each entry has names and values, alternating. Stored entries from before oldest, in ms, are trimmed.
func NewFeedAppend(key object.KeyRef, oldest uint64, entries [][][]byte) *FeedAppend {
	a := &FeedAppend{trim: trimming{by: trimByID, minID: stream.ID{Ms: oldest}}, entries: entries}
	a.oneKey, a.eval = onKey(key.Name, key.DB), a.addAll
	a.trim.expect(&a.reader)
	return a
}

func (a *FeedAppend) addAll(_ *onStream, k *object.KeyState, s *stream.Stream, m *object.Mutation) (resp.Value, bool) {
	trim, ok := a.trim.plan(&a.reader, k, s, stream.ID{})
	if !ok {
		return resp.Value{}, false
	}
	var fields [][]byte
	var prev []byte
	name, first := []byte("prev"), len(m.Changes)
	for _, entry := range a.entries {
		id, left := s.NextID()
		if !left || !a.reader.MayAdd(s, id) {
			m.Changes = m.Changes[:first]
			return errExhausted.Value(), !left
		}
		prev = s.Last.AppendText(prev[:0])
		fields = append(append(fields[:0], entry...), name, prev)
		s.Add(m, id, fields)
	}
	trim.apply(s, m)
	return resp.OK(), true
}

// AppendBody appends the operation as a Table reads it.
func (a *FeedAppend) AppendBody(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(appendKey(append(dst, bodyVersion, bodyFeed), a.keys[0]), a.trim.minID.Ms)
	dst = binary.AppendUvarint(dst, uint64(len(a.entries)))
	for _, entry := range a.entries {
		dst = binary.AppendUvarint(dst, uint64(len(entry)))
		for _, field := range entry {
			dst = appendBytes(dst, field)
		}
	}
	return dst
}

func (r *bodyReader) feedAppend() Op {
	key, oldest := r.key(), r.Uint64()
	entries := make([][][]byte, r.Count(1, math.MaxInt32))
	for i := range entries {
		entries[i] = make([][]byte, r.Count(1, math.MaxInt32))
		r.Require(len(entries[i])%2 == 0)
		for j := range entries[i] {
			entries[i][j] = r.Bytes()
		}
	}
	return NewFeedAppend(key, oldest, entries)
}
