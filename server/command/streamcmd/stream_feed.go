package streamcmd

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// FeedAppend adds entries to a stream of the change feed, and trims old entries. Each entry gets the field prev with the id before its own,
// so that a consumer notices the entries that it has missed. No client can send this operation.
type FeedAppend struct {
	onStream
	trim    trimming
	entries [][][]byte
	options FeedOptions
}

// Traits implements Op.
func (*FeedAppend) Traits() command.Traits { return command.Traits{SharesRows: true, Compound: true} }

// FeedReset is the event of an entry that announces a gap in the change feed.
const FeedReset = "reset"

// FeedOptions are the optional parts of a FeedAppend.
type FeedOptions struct {
	// MaxBytes is about the size to which the stream's entries are trimmed; 0: no limit. New entries are never trimmed.
	MaxBytes uint64
	// ResetAfter, unless 0, says that the entry is a reset. Its prev is its own id, which no consumer has read before. It is left out if
	// the stream has just got a reset after this time, in ms.
	ResetAfter uint64
}

// NewFeedAppend returns the operation. Each entry has names and values, alternating. Stored entries from before oldest, in ms, are trimmed.
func NewFeedAppend(key object.KeyRef, oldest uint64, entries [][][]byte) *FeedAppend {
	a := &FeedAppend{trim: trimming{by: trimByID, minID: stream.ID{Ms: oldest}}, entries: entries}
	a.OneKey, a.eval = command.OnKey(key.Name, key.DB), a.addAll
	a.trim.expect(&a.reader)
	return a
}

// SetOptions is called before the operation runs.
func (a *FeedAppend) SetOptions(o FeedOptions) { a.options = o }

func (a *FeedAppend) addAll(_ *onStream, k *object.KeyState, s *stream.Stream, m *object.Mutation) (resp.Value, bool) {
	if repeated, ok := a.repeatsReset(s); repeated || !ok {
		return resp.OK(), ok
	}
	trim, ok := a.planTrim(k, s)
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
		if prev = s.Last.AppendText(prev[:0]); a.options.ResetAfter != 0 {
			prev = id.AppendText(prev[:0])
		}
		fields = append(append(fields[:0], entry...), name, prev)
		s.Add(m, id, fields)
	}
	trim.apply(s, m)
	return resp.OK(), true
}

// recentEntries is how many entries a reset searches for the reset of another node.
const recentEntries = 64

// repeatsReset reports whether the entry is a reset that the stream does not need. ok is false if the reader has lacked something.
func (a *FeedAppend) repeatsReset(s *stream.Stream) (repeated, ok bool) {
	if a.options.ResetAfter == 0 {
		return false, true
	}
	recent := stream.Range{From: stream.ID{Ms: a.options.ResetAfter + 1}, To: stream.MaxID(), Most: recentEntries, Back: true}
	entries, ok := a.reader.Range(s, recent)
	now := uint64(s.Now())
	return slices.ContainsFunc(entries, func(e stream.Entry) bool {
		fields := e.Fields()
		return len(fields) > 1 && string(fields[1]) == FeedReset && e.ID.Ms <= now // after the time has gone back, old ids are in the future
	}), ok
}

// planTrim trims by age and by size.
func (a *FeedAppend) planTrim(k *object.KeyState, s *stream.Stream) (trimPlan, bool) {
	c, ok := a.trim.count(&a.reader, k, s, stream.ID{})
	if !ok {
		return trimPlan{}, false
	}
	c.excess = max(c.excess, c.stored-c.hidden-a.keptEntries(k))
	return c.plan(&a.reader, s, stream.ID{})
}

// entryRowBytes is about what the row of an entry takes beside its id and its fields.
const entryRowBytes = 64

// keptEntries returns how many stored entries of average size fit beside the new entries.
func (a *FeedAppend) keptEntries(k *object.KeyState) int {
	stored, _ := k.Counted(object.SubStreamEntry)
	if a.options.MaxBytes == 0 || stored.Count == 0 {
		return math.MaxInt32
	}
	left := int64(a.options.MaxBytes)
	for _, entry := range a.entries {
		left -= int64(command.SizeOf(entry)) + entryRowBytes
	}
	return int(max(left, 0) / (max(stored.Bytes, 0)/int64(stored.Count) + entryRowBytes))
}

// AppendBody appends the operation as a Table reads it.
func (a *FeedAppend) AppendBody(dst []byte) []byte {
	if o := a.options; o == (FeedOptions{}) {
		dst = append(dst, command.BodyVersion, command.BodyFeed)
	} else {
		dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(append(dst, command.BodyVersion, command.BodyFeedOptions), o.MaxBytes), o.ResetAfter)
	}
	dst = binary.BigEndian.AppendUint64(command.AppendKey(dst, a.Keys[0]), a.trim.minID.Ms)
	dst = binary.AppendUvarint(dst, uint64(len(a.entries)))
	for _, entry := range a.entries {
		dst = binary.AppendUvarint(dst, uint64(len(entry)))
		for _, field := range entry {
			dst = command.AppendBytes(dst, field)
		}
	}
	return dst
}

// ReadFeedAppend reads the rest of a body of kind 14.
func ReadFeedAppend(r *command.BodyReader, o FeedOptions) command.Op {
	key, oldest := r.Key(), r.Uint64()
	entries := make([][][]byte, r.Count(1, math.MaxInt32))
	for i := range entries {
		entries[i] = make([][]byte, r.Count(1, math.MaxInt32))
		r.Require(len(entries[i])%2 == 0)
		for j := range entries[i] {
			entries[i][j] = r.Bytes()
		}
	}
	a := NewFeedAppend(key, oldest, entries)
	a.SetOptions(o)
	return a
}
