package keyspace

import (
	"encoding/binary"
	"sort"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// gaps are the slots that an extent leaves out. The ranges are in ascending order, and do not overlap.
type gaps []slotRange

// gapsBetween returns the slots between ascending ranges.
func gapsBetween(ranges []slotRange) (g gaps) {
	for i := 1; i < len(ranges); i++ {
		g = g.with(slotRange{ranges[i-1].end, ranges[i].first})
	}
	return g
}

// with appends a range, unless it is empty.
func (g gaps) with(s slotRange) gaps {
	if s.first == s.end {
		return g
	}
	return append(g, s)
}

// at reports whether a slot is in a gap, and returns the next slot at which a gap begins or ends.
func (g gaps) at(slot uint64) (inGap bool, edge uint64) {
	switch i := sort.Search(len(g), func(i int) bool { return g[i].end > slot }); {
	case i == len(g):
		return false, object.SlotCount
	case g[i].first > slot:
		return false, g[i].first
	default:
		return true, g[i].end
	}
}

func (g gaps) has(slot uint64) bool {
	inGap, _ := g.at(slot)
	return inGap
}

func (g gaps) append(dst []byte) []byte {
	for _, s := range g {
		dst = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(dst, uint16(s.first)), uint16(s.end))
	}
	return dst
}

// readGaps reads the rest of a question.
func readGaps(r *codec.Reader) (g gaps) {
	for end := uint64(0); r.Len() > 0; {
		s := slotRange{uint64(r.Uint16()), uint64(r.Uint16())}
		r.Require(end <= s.first && s.first < s.end && s.end <= object.SlotCount)
		g, end = append(g, s), s.end
	}
	return g
}
