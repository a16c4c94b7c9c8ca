package replog

import (
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
)

// entryOverhead is about the memory of an entry beside its data.
const entryOverhead = 96

// tail is the entries that a replica keeps.
type tail struct {
	base  wire.Position // of the entry before the first
	items []item
	start int64 // item.end of the entry at base
}

type item struct {
	wire.LogEntry
	ballot wire.Ballot
	end    int64 // the size of all entries so far, including this entry
	handed bool  // its partition has got it
	merged bool
}

func (t *tail) last() uint64 { return t.base.Index + uint64(len(t.items)) }

// at returns an entry. REQUIRES: base < index <= last.
func (t *tail) at(index uint64) *item { return &t.items[index-t.base.Index-1] }

// position returns the position of an index. REQUIRES: base <= index <= last.
func (t *tail) position(index uint64) wire.Position {
	if index == t.base.Index {
		return t.base
	}
	return wire.Position{Ballot: t.at(index).ballot, Index: index}
}

// has reports whether the log goes through a position. It then also agrees with any other such log in all earlier entries.
func (t *tail) has(p wire.Position) bool {
	return t.base.Index <= p.Index && p.Index <= t.last() && t.position(p.Index) == p
}

// offset returns the size of all entries up to an index. An index outside the tail counts as the nearer end.
func (t *tail) offset(index uint64) int64 {
	if index = min(index, t.last()); index <= t.base.Index {
		return t.start
	}
	return t.at(index).end
}

// bytesAfter returns the size of the entries behind an index.
func (t *tail) bytesAfter(index uint64) int { return int(t.offset(t.last()) - t.offset(index)) }

func (t *tail) bytes() int { return t.bytesAfter(t.base.Index) }

func (t *tail) push(ballot wire.Ballot, e wire.LogEntry) {
	t.items = append(t.items, item{LogEntry: e, ballot: ballot, end: t.offset(t.last()) + int64(entryOverhead+len(e.Data))})
}

// dropAfter removes the entries behind an index.
func (t *tail) dropAfter(index uint64) {
	t.items = slices.Delete(t.items, int(index-t.base.Index), len(t.items))
}

// dropUpTo moves the base.
func (t *tail) dropUpTo(index uint64) {
	n := int(index - t.base.Index)
	t.base, t.start = t.position(index), t.offset(index)
	t.items = slices.Delete(t.items, 0, n)
	if len(t.items) == 0 {
		t.items = nil // a backlog may have made it large
	}
}

// segment returns the next entries behind an index and up to another, in the room of buf. They are of one ballot, and fit into a frame
// unless the first entry is larger.
func (t *tail) segment(buf []wire.LogEntry, after, upTo uint64, frameBytes int) wire.Segment {
	s := wire.Segment{After: t.position(after)}
	if after >= upTo {
		return s
	}
	s.Ballot = t.at(after + 1).ballot
	limit, end := t.offset(after)+int64(frameBytes), after+1
	for end < upTo && t.at(end+1).ballot == s.Ballot && t.at(end+1).end <= limit {
		end++
	}
	s.Entries = slices.Grow(buf[:0], int(end-after))
	for i := after + 1; i <= end; i++ {
		s.Entries = append(s.Entries, t.at(i).LogEntry)
	}
	return s
}
