package archive

import (
	"cmp"
	"maps"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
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

	reports    map[object.NodeID]*Report
	members    map[object.NodeID]Period
	nodes      []object.NodeID // the keys of members, ascending
	replicas   []ReplicaCount  // ascending
	placements []placed
	counted    []Period // the parts of Complete that need no placement
	lost       []Period // see Report.Lost
}

// placed is a placement, and the periods in which any node has seen it.
type placed struct {
	Placement
	periods []Period
}

// NewTimeline combines the reports of one cluster.
func NewTimeline(reports []*Report) *Timeline {
	t := &Timeline{Segments: map[object.NodeID]uint64{}, reports: map[object.NodeID]*Report{}, members: map[object.NodeID]Period{}}
	for _, r := range reports {
		t.add(r)
	}
	for i := range t.placements {
		t.placements[i].periods = Join(t.placements[i].periods)
	}
	slices.SortFunc(t.replicas, func(a, b ReplicaCount) int { return cmp.Compare(a.From, b.From) })
	slices.SortFunc(t.Eras, func(a, b Period) int { return cmp.Compare(a.From, b.From) })
	t.Flushes, t.nodes = joinFlushes(t.Flushes), sortedKeys(t.members)
	changes := t.changes(reports)
	for i := 0; i+1 < len(changes); i++ {
		switch p := (Period{changes[i], changes[i+1] - 1}); t.judge(p.From) {
		case completeByCount:
			t.Complete, t.counted = extend(t.Complete, p), extend(t.counted, p)
		case completeBySets:
			t.Complete = extend(t.Complete, p)
		}
	}
	return t
}

// changes returns ascending times. judge has one result from each of them to the next.
func (t *Timeline) changes(reports []*Report) (changes []object.HLC) {
	var periods []Period
	for _, r := range reports {
		periods, changes = append(periods, r.Vouched...), append(changes, r.PlacedSince)
	}
	for _, id := range t.nodes {
		periods = append(periods, t.members[id])
	}
	for _, p := range t.placements {
		periods = append(periods, p.periods...)
	}
	for _, p := range periods {
		changes = append(changes, p.From, p.To+1)
	}
	for _, c := range t.replicas {
		changes = append(changes, c.From)
	}
	slices.Sort(changes)
	return slices.Compact(changes)
}

// extend adds a later period.
func extend(periods []Period, p Period) []Period {
	if n := len(periods); n > 0 && periods[n-1].To+1 == p.From {
		periods[n-1].To = p.To
		return periods
	}
	return append(periods, p)
}

func sortedKeys[V any](m map[object.NodeID]V) []object.NodeID { return slices.Sorted(maps.Keys(m)) }

func (t *Timeline) add(r *Report) {
	t.reports[r.Node], t.replicas, t.Flushes = r, append(t.replicas, r.Replicas...), append(t.Flushes, r.Flushes...)
	t.Dropped, t.lost = max(t.Dropped, r.Dropped), append(t.lost, r.Lost...)
	for _, p := range r.Placements {
		i := slices.IndexFunc(t.placements, func(known placed) bool { return known.sameSets(p) })
		if i < 0 {
			i, t.placements = len(t.placements), append(t.placements, placed{Placement: p})
		}
		t.placements[i].periods = append(t.placements[i].periods, p.Period)
	}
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

// verdict says whether the members that do not vouch for a time are too few to have acknowledged a write by themselves.
type verdict int

const (
	incomplete      verdict = iota
	completeByCount         // they are fewer than a majority of the replica count
	completeBySets          // they are a majority of no replica set that any node has seen at that time
)

func (t *Timeline) judge(at object.HLC) verdict {
	var silent []object.NodeID
	vouching, replicas, allPlace := 0, 1, true
	for _, id := range t.nodes {
		switch r := t.reports[id]; {
		case !t.members[id].Has(at):
		case r.vouches(at):
			vouching++
			allPlace = allPlace && r.PlacedSince != 0 && r.PlacedSince <= at // a node of release 0.7 may have seen a newer ring
		default:
			silent = append(silent, id)
		}
	}
	for _, c := range t.replicas {
		if c.From <= at {
			replicas = c.N
		}
	}
	switch {
	case vouching > 0 && len(silent) <= replicas/2:
		return completeByCount
	case vouching == 0 || !allPlace:
		return incomplete
	}
	result := incomplete
	for _, p := range t.placements {
		if !slices.ContainsFunc(p.periods, func(seen Period) bool { return seen.Has(at) }) {
			continue
		}
		if result = completeBySets; !p.tolerates(silent) {
			return incomplete
		}
	}
	return result
}

// OverlapMillis is how long before a backup its replay begins. A transaction can be committed a while after its cut.
const OverlapMillis = 60_000

// Extends returns the archived period that continues a backup; false if there is none. The members made their checkpoints within taken.
// A restore can choose any time after taken and up to the period's end, and replays all records from the period's start.
func (t *Timeline) Extends(taken Period) (Period, bool) {
	for _, p := range t.Complete {
		if p.From <= taken.From && taken.To < p.To {
			return Period{max(p.From, t.ReplayFrom(taken)), p.To}, true
		}
	}
	return Period{}, false
}

// ReplayFrom returns the earliest cut that a backup replays. A replay begins after the segments that were lost before its backup.
func (t *Timeline) ReplayFrom(taken Period) object.HLC {
	from := taken.From.Add(-OverlapMillis)
	for _, lost := range t.lost {
		if lost.To < taken.From {
			from = max(from, lost.To+1)
		}
	}
	return from
}

// BeforeLoss returns how far a result of Extends gets without a segment that its node has reported as lost.
func (t *Timeline) BeforeLoss(replayed Period) object.HLC {
	for _, lost := range t.lost {
		if lost.To >= replayed.From {
			replayed.To = min(replayed.To, lost.From)
		}
	}
	return replayed.To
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
	return len(t.Eras) > 0 && taken.From < t.Eras[0].From && !slices.ContainsFunc(t.nodes, func(id object.NodeID) bool { return t.reports[id] == nil })
}

// MayGrow reports whether later reports can extend the range of a backup.
func (t *Timeline) MayGrow(taken Period) bool {
	broken := slices.ContainsFunc(t.lost, func(lost Period) bool { return lost.To >= taken.From })
	return !broken && !t.BeganAfter(taken) && (len(t.Complete) == 0 || t.Complete[len(t.Complete)-1].From <= taken.From)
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

// Needless returns how many segments of a node have only cuts before a time, by the node's report.
func (t *Timeline) Needless(node object.NodeID, from object.HLC) uint64 {
	if r := t.reports[node]; r != nil && r.Latest < from {
		return r.Segments[node]
	}
	return 0
}

// skewMillis is more than the clocks of two members differ.
const skewMillis = 10_000

// Counts is Segments without the nodes that have uploaded no record from a time on. A prune may have deleted all their segments.
func (t *Timeline) Counts(from object.HLC) map[object.NodeID]uint64 {
	counts := map[object.NodeID]uint64{}
	for _, node := range sortedKeys(t.Segments) {
		if t.Segments[node] > t.Needless(node, from) && (t.reports[node] != nil || !t.reliedBefore(node, from)) {
			counts[node] = t.Segments[node]
		}
	}
	return counts
}

// reliedBefore reports whether a peer proves that all known segments of a node precede a time. A former member's own report is gone for
// good once the repository was emptied.
func (t *Timeline) reliedBefore(node object.NodeID, from object.HLC) bool {
	return slices.ContainsFunc(sortedKeys(t.reports), func(id object.NodeID) bool {
		r := t.reports[id]
		return r.Segments[node] == t.Segments[node] && r.Relied[node] != 0 && r.Relied[node].Add(skewMillis) < from
	})
}

// SplitFlush returns the flush of which a replay up to a reading may have only a part. A standalone node gives each flush one stamp.
func (t *Timeline) SplitFlush(last object.HLC) (Flush, bool) {
	i := slices.IndexFunc(t.Flushes, func(f Flush) bool { return f.From <= last && last < f.To })
	if i < 0 {
		return Flush{}, false
	}
	f, members := t.Flushes[i], 0
	for _, id := range t.nodes {
		if p := t.members[id]; p.From <= f.To && f.From <= p.To {
			members++
		}
	}
	return f, members > 1
}

// joinFlushes sorts the stamps of flushes, and joins those that probably belong to one command.
func joinFlushes(all []Flush) (joined []Flush) {
	slices.SortFunc(all, func(a, b Flush) int { return cmp.Compare(a.From, b.From) })
	for _, f := range all {
		if n := len(joined); n > 0 && f.From.Sub(joined[n-1].To) <= flushMillis {
			joined[n-1].To, joined[n-1].Databases = max(joined[n-1].To, f.To), joined[n-1].Databases.Union(f.Databases)
		} else {
			joined = append(joined, f)
		}
	}
	return joined
}
