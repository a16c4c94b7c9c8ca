package archive

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/datatype/object"
)

// MissingError names a segment that a restore needs, and that the repository does not list.
type MissingError struct {
	Node   object.NodeID
	Number uint64
	Until  object.HLC // a restore up to this time does not need the segment
}

func (e *MissingError) Error() string {
	return fmt.Sprintf("segment %d of node %016x is missing", e.Number, uint64(e.Node))
}

// Choose returns the segments that may have records of a period, roughly in the order of their upload. counts is Timeline.Counts.
// Segments beyond these counts are left out, so all nodes of a restore choose alike. REQUIRES: listed is newer than counts.
func Choose(listed []Segment, counts map[object.NodeID]uint64, replayed Period) (chosen []Segment, _ error) {
	if !slices.IsSortedFunc(listed, Compare) {
		listed = slices.SortedFunc(slices.Values(listed), Compare)
	}
	if missing := firstMissing(listed, counts, replayed); missing != nil {
		return nil, missing
	}
	for ofNode := range ByNode(listed) {
		first, last := needed(ofNode, counts[ofNode[0].Node], replayed)
		for _, s := range ofNode {
			if first <= s.Number && s.Number <= last {
				chosen = append(chosen, s)
			}
		}
	}
	slices.SortStableFunc(chosen, func(a, b Segment) int { return cmp.Compare(a.Until, b.Until) })
	return chosen, nil
}

// needed returns the numbers of a node's segments that may have records of a period.
func needed(ofNode []Segment, count uint64, replayed Period) (first, last uint64) {
	for _, s := range ofNode {
		if s.Until >= replayed.To {
			count = min(count, s.Number-1)
		}
	}
	return FirstNeeded(ofNode, replayed.From), count
}

// firstMissing returns nil if Choose has all its segments. REQUIRES: sorted is in the order of Compare.
func firstMissing(sorted []Segment, counts map[object.NodeID]uint64, replayed Period) *MissingError {
	for _, node := range sortedKeys(counts) {
		ofNode := segmentsOf(sorted, node)
		first, last := needed(ofNode, counts[node], replayed)
		gap := MissingError{Node: node, Number: first}
		for _, s := range ofNode {
			if s.Number <= gap.Number {
				gap.Number, gap.Until = max(gap.Number, s.Number+1), max(gap.Until, s.Until)
			}
		}
		if gap.Number <= last {
			return &gap
		}
	}
	return nil
}

// FirstNeeded returns the number of a node's first segment that may have records from a time on. The name of that segment proves that the
// earlier segments are needless, so a prune must keep it.
func FirstNeeded(ofNode []Segment, from object.HLC) uint64 {
	first := uint64(1)
	for _, s := range ofNode {
		if s.Earlier < from {
			first = max(first, s.Number)
		}
	}
	return first
}

// commitMillis is more than the time from a transaction's cut to its commit.
const commitMillis = 5 * 60_000

// Selection decides which records a restore replays. A transaction over several slots that was committed after the period can have a cut
// within it, and the chosen segments may lack some of its records. No write of the period has seen that transaction, so it is left out.
//
// Pass Count the records of all segments that are Late. Then ask Takes for each record.
type Selection struct {
	Period
	parts map[outbox.ID][]object.HLC // the stamps of the records of each late transaction
	late  object.HLC                 // the first cut whose transaction may have been committed after the period
}

// Late returns the chosen segments that Count needs.
func (s *Selection) Late(chosen []Segment) []Segment {
	s.late = s.To.Add(-commitMillis)
	var before object.HLC
	for _, c := range chosen {
		if c.Earlier < s.late {
			before = max(before, c.Earlier)
		}
	}
	if before.EraID() != s.late.EraID() { // the last minutes may reach into an earlier era
		s.late = before.Add(-commitMillis)
	}
	first := make(map[object.NodeID]uint64)
	for i, c := range chosen {
		first[c.Node] = max(first[c.Node], FirstNeeded(chosen[i:i+1], s.late))
	}
	return slices.DeleteFunc(slices.Clone(chosen), func(c Segment) bool { return c.Number < first[c.Node] })
}

func (s *Selection) mayBePartial(rows outbox.Rows) bool {
	return rows.Parts > 1 && rows.Cut >= s.late
}

// Count notes a record.
func (s *Selection) Count(id outbox.ID, rows outbox.Rows) {
	if !s.Has(rows.Cut) || !s.mayBePartial(rows) {
		return
	}
	if s.parts == nil {
		s.parts = make(map[outbox.ID][]object.HLC)
	}
	name := outbox.ID{HLC: rows.Cut, Node: id.Node}
	if at, found := slices.BinarySearch(s.parts[name], id.HLC); !found {
		s.parts[name] = slices.Insert(s.parts[name], at, id.HLC)
	}
}

// Takes reports whether a record is replayed.
func (s *Selection) Takes(id outbox.ID, rows outbox.Rows) bool {
	return s.Has(rows.Cut) && (!s.mayBePartial(rows) || len(s.parts[outbox.ID{HLC: rows.Cut, Node: id.Node}]) == int(rows.Parts))
}
