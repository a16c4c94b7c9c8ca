package archive

import (
	"cmp"
	"maps"
	"slices"

	"github.com/rondokv/rondo/engine/object"
)

// Timeline is what the reports of one cluster say together.
type Timeline struct {
	// Complete has the periods in which every write at QUORUM was archived, in ascending order.
	Complete []Period
	Eras     []Period   // ascending
	Flushes  []Flush    // ascending
	Dropped  object.HLC // the latest Report.Dropped
	// Segments says how many segments each node is known to have uploaded.
	Segments map[object.NodeID]uint64

	reports  map[object.NodeID]*Report
	members  map[object.NodeID]Period
	replicas []ReplicaCount // ascending
}

// NewTimeline combines the reports of one cluster.
func NewTimeline(reports []*Report) *Timeline {
	t := &Timeline{Segments: map[object.NodeID]uint64{}, reports: map[object.NodeID]*Report{}, members: map[object.NodeID]Period{}}
	var changes []object.HLC // completeAt has one result from each of these times to the next
	for _, r := range reports {
		t.add(r)
		for _, p := range r.Vouched {
			changes = append(changes, p.From, p.To+1)
		}
	}
	for _, id := range sortedKeys(t.members) {
		changes = append(changes, t.members[id].From, t.members[id].To+1)
	}
	for _, c := range t.replicas {
		changes = append(changes, c.From)
	}
	slices.SortFunc(t.replicas, func(a, b ReplicaCount) int { return cmp.Compare(a.From, b.From) })
	slices.SortFunc(t.Eras, func(a, b Period) int { return cmp.Compare(a.From, b.From) })
	slices.Sort(changes)
	t.Flushes, changes = joinFlushes(t.Flushes), slices.Compact(changes)
	for i := 0; i+1 < len(changes); i++ {
		switch p, n := (Period{changes[i], changes[i+1] - 1}), len(t.Complete); {
		case !t.completeAt(p.From):
		case n > 0 && t.Complete[n-1].To+1 == p.From:
			t.Complete[n-1].To = p.To
		default:
			t.Complete = append(t.Complete, p)
		}
	}
	return t
}

func sortedKeys[V any](m map[object.NodeID]V) []object.NodeID { return slices.Sorted(maps.Keys(m)) }

func (t *Timeline) add(r *Report) {
	t.reports[r.Node], t.replicas, t.Flushes = r, append(t.replicas, r.Replicas...), append(t.Flushes, r.Flushes...)
	t.Dropped = max(t.Dropped, r.Dropped)
	for _, id := range sortedKeys(r.Members) {
		p := r.Members[id]
		if seen, ok := t.members[id]; ok {
			p = Period{min(seen.From, p.From), max(seen.To, p.To)}
		}
		t.members[id] = p
	}
	for _, id := range sortedKeys(r.Segments) {
		t.Segments[id] = max(t.Segments[id], r.Segments[id])
	}
	for _, e := range r.Eras {
		t.Eras = widenEra(t.Eras, e)
	}
}

// completeAt reports whether the members that do not vouch for a time are too few to have acknowledged a write by themselves.
func (t *Timeline) completeAt(at object.HLC) bool {
	vouching, silent, replicas := 0, 0, 1
	for _, id := range sortedKeys(t.members) {
		switch {
		case !t.members[id].Has(at):
		case t.reports[id].vouches(at):
			vouching++
		default:
			silent++
		}
	}
	for _, c := range t.replicas {
		if c.From <= at {
			replicas = c.N
		}
	}
	return vouching > 0 && silent <= replicas/2
}

// OverlapMillis is how long before a backup its replay begins. A transaction can be committed a while after its cut.
const OverlapMillis = 60_000

// Extends returns the archived period that continues a backup; false if there is none. The members made their checkpoints within taken.
// A restore can choose any time after taken and up to the period's end, and replays all records from the period's start.
func (t *Timeline) Extends(taken Period) (Period, bool) {
	for _, p := range t.Complete {
		if p.From <= taken.From && taken.To < p.To {
			return Period{max(p.From, taken.From.Add(-OverlapMillis)), p.To}, true
		}
	}
	return Period{}, false
}

// ByEra splits a period where the clock was set back, so that each part is a range of wall-clock time.
func (t *Timeline) ByEra(p Period) (parts []Period) {
	for _, e := range t.Eras {
		if part := (Period{max(p.From, e.From), min(p.To, e.To)}); part.From <= part.To {
			parts = append(parts, part)
		}
	}
	return parts
}

// BeganAfter reports whether the archive is sure never to continue a backup, because it was turned on later.
func (t *Timeline) BeganAfter(taken Period) bool {
	return len(t.Eras) > 0 && taken.From < t.Eras[0].From && !slices.ContainsFunc(sortedKeys(t.members), func(id object.NodeID) bool { return t.reports[id] == nil })
}

// MayGrow reports whether later reports can extend the range of a backup.
func (t *Timeline) MayGrow(taken Period) bool {
	return !t.BeganAfter(taken) && (len(t.Complete) == 0 || t.Complete[len(t.Complete)-1].From <= taken.From)
}

// Ranges returns the times that a backup reaches with the records up to end. A time is the first reading of a millisecond, and stands for
// all earlier writes.
func (t *Timeline) Ranges(taken Period, end object.HLC) (ranges []Period) {
	for _, p := range t.ByEra(Period{taken.To, end + 1}) {
		if p = (Period{p.From.Add(1), p.To.Add(0)}); p.From <= p.To {
			ranges = append(ranges, p)
		}
	}
	return ranges
}

// Join sorts periods, and joins those that overlap.
func Join(all []Period) (joined []Period) {
	slices.SortFunc(all, func(a, b Period) int { return cmp.Compare(a.From, b.From) })
	for _, p := range all {
		if n := len(joined); n > 0 && p.From <= joined[n-1].To {
			joined[n-1].To = max(joined[n-1].To, p.To)
		} else {
			joined = append(joined, p)
		}
	}
	return joined
}

// needless returns how many segments of a node have only cuts before a time, by the node's report.
func (t *Timeline) needless(node object.NodeID, from object.HLC) uint64 {
	if r := t.reports[node]; r != nil && r.Latest < from {
		return r.Segments[node]
	}
	return 0
}

// Counts is Segments without the nodes that have uploaded no record from a time on. A prune may have deleted all their segments.
func (t *Timeline) Counts(from object.HLC) map[object.NodeID]uint64 {
	counts := map[object.NodeID]uint64{}
	for _, node := range sortedKeys(t.Segments) {
		if t.Segments[node] > t.needless(node, from) {
			counts[node] = t.Segments[node]
		}
	}
	return counts
}

// FirstKept is FirstNeeded, except that a report can prove a node's last segment needless too. REQUIRES: ofNode is not empty.
func (t *Timeline) FirstKept(ofNode []Segment, from object.HLC) uint64 {
	return max(FirstNeeded(ofNode, from), t.needless(ofNode[0].Node, from)+1)
}

// joinFlushes sorts the stamps of flushes, and joins those that probably belong to one command.
func joinFlushes(all []Flush) (joined []Flush) {
	slices.SortFunc(all, func(a, b Flush) int { return cmp.Compare(a.From, b.From) })
	for _, f := range all {
		if n := len(joined); n > 0 && f.From.Sub(joined[n-1].To) <= flushMillis {
			joined[n-1].To, joined[n-1].Databases = max(joined[n-1].To, f.To), joined[n-1].Databases|f.Databases
		} else {
			joined = append(joined, f)
		}
	}
	return joined
}
