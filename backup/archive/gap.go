package archive

import "github.com/rondokv/rondo/datatype/object"

// Gap is a run of a node's segments that are missing or damaged. It is named by its first segment.
type Gap struct {
	MissingError
	Latest object.HLC // no record of the run has a later cut; Forever if that is unknown
}

// Affects reports whether a replay may need a segment of the gap. counts is Timeline.Counts.
func (g Gap) Affects(counts map[object.NodeID]uint64, replayed Period) bool {
	return g.Number <= counts[g.Node] && g.Latest >= replayed.From && g.Until < replayed.To
}

// GapFinder finds the gaps in a listing of one node's segments, without keeping the listing.
type GapFinder struct {
	Node object.NodeID
	Next uint64 // the number that is expected next

	until object.HLC
	open  bool // the last gap reaches up to Next
	gaps  []Gap
}

// Add takes the segments in the order of their numbers. A restore reads all uploads of a number, so one damaged upload makes a gap.
func (f *GapFinder) Add(s Segment, damaged bool) {
	if s.Number > f.Next {
		f.begin(f.Next)
	}
	if f.open && s.Number >= f.Next {
		f.gaps[len(f.gaps)-1].Latest, f.open = s.Earlier, false
	}
	if f.Next = s.Number + 1; damaged {
		f.begin(s.Number)
	} else {
		f.until = max(f.until, s.Until)
	}
}

func (f *GapFinder) begin(number uint64) {
	if !f.open {
		f.gaps, f.open = append(f.gaps, Gap{MissingError{f.Node, number, f.until}, Forever}), true
	}
}

// End returns the gaps of a node that has uploaded count segments.
func (f *GapFinder) End(count uint64) []Gap {
	if f.Next <= count {
		f.begin(f.Next)
	}
	return f.gaps
}
