package archive

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/outbox"
)

// MissingError names a segment that a restore needs, and that the repository does not list.
type MissingError struct {
	Node   object.NodeID
	Number uint64
}

func (e *MissingError) Error() string {
	return fmt.Sprintf("segment %d of node %016x is missing", e.Number, uint64(e.Node))
}

// Choose returns the segments that may have records of a period, roughly in the order of their upload. counts is Timeline.Segments.
// Segments beyond these counts are left out, so all nodes of a restore choose alike. REQUIRES: listed is newer than counts.
func Choose(listed []Segment, counts map[object.NodeID]uint64, replayed Period) (chosen []Segment, _ error) {
	byNode := make(map[object.NodeID][]Segment)
	for _, s := range listed {
		byNode[s.Node] = append(byNode[s.Node], s)
	}
	for _, node := range sortedKeys(counts) {
		first, last := FirstNeeded(byNode[node], replayed.From), counts[node]
		for _, s := range byNode[node] {
			if s.Until >= replayed.To && s.Number <= counts[node] {
				last = min(last, s.Number-1)
			}
		}
		found := make(map[uint64]bool)
		for _, s := range byNode[node] {
			if first <= s.Number && s.Number <= last {
				chosen, found[s.Number] = append(chosen, s), true
			}
		}
		for n := first; n <= last; n++ {
			if !found[n] {
				return nil, &MissingError{node, n}
			}
		}
	}
	slices.SortStableFunc(chosen, func(a, b Segment) int { return cmp.Compare(a.Until, b.Until) })
	return chosen, nil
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
}

// late returns the first cut whose transaction may have been committed after the period.
func (s *Selection) late() object.HLC { return s.To.Add(-commitMillis) }

// Late returns the chosen segments that Count needs.
func (s *Selection) Late(chosen []Segment) []Segment {
	first := make(map[object.NodeID]uint64)
	for i, c := range chosen {
		first[c.Node] = max(first[c.Node], FirstNeeded(chosen[i:i+1], s.late()))
	}
	return slices.DeleteFunc(slices.Clone(chosen), func(c Segment) bool { return c.Number < first[c.Node] })
}

func (s *Selection) mayBePartial(rows outbox.Rows) bool {
	return rows.Parts > 1 && rows.Cut >= s.late()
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
