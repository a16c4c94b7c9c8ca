package archive

import (
	"encoding/binary"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// Placement has the replica sets that a node has seen during a period.
type Placement struct {
	Period
	Epoch uint64          `json:"epoch"` // the latest epoch that had these sets
	Nodes []object.NodeID `json:"nodes"`
	// Sets has each set once: its size, and then an index into Nodes for each replica. All numbers are uvarints.
	Sets []byte `json:"sets"`
}

// NewPlacement encodes the preference lists of an epoch. A moving partition has two lists.
func NewPlacement(epoch uint64, lists [][]object.NodeID) Placement {
	p := Placement{Epoch: epoch, Nodes: slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))}
	var sets [][]object.NodeID
	for _, list := range lists {
		sets = append(sets, slices.Sorted(slices.Values(list)))
	}
	slices.SortFunc(sets, slices.Compare)
	for _, set := range slices.CompactFunc(sets, slices.Equal) {
		p.Sets = binary.AppendUvarint(p.Sets, uint64(len(set)))
		for _, id := range set {
			index, _ := slices.BinarySearch(p.Nodes, id)
			p.Sets = binary.AppendUvarint(p.Sets, uint64(index))
		}
	}
	return p
}

func (p Placement) sameSets(q Placement) bool {
	return slices.Equal(p.Nodes, q.Nodes) && slices.Equal(p.Sets, q.Sets)
}

// tolerates reports whether some nodes are a majority of no set. A malformed placement tolerates nothing. REQUIRES: silent ascends.
func (p Placement) tolerates(silent []object.NodeID) bool {
	for rest := p.Sets; len(rest) > 0; {
		size, n := binary.Uvarint(rest)
		if n <= 0 {
			return false
		}
		rest = rest[n:]
		var count uint64
		for range size {
			index, n := binary.Uvarint(rest)
			if n <= 0 || index >= uint64(len(p.Nodes)) {
				return false
			}
			rest = rest[n:]
			if _, found := slices.BinarySearch(silent, p.Nodes[index]); found {
				count++
			}
		}
		if count > size/2 {
			return false
		}
	}
	return len(p.Sets) > 0
}

const (
	// maxPlacements limits a report. Without a placement, a time is judged by the stricter count over all members.
	maxPlacements = 64
	// bridgedEpochs is how far apart two observed epochs may be, so that every list that has served in between is in one of them. A list
	// that a plan brings in, and the next plan replaces, is in at least five epochs.
	bridgedEpochs = 5
)

// Place notes the present replica sets. Call it before Observe.
func (r *Report) Place(now object.HLC, p Placement) {
	switch {
	case r.PlacedSince != 0:
	case len(r.Eras) == 0: // a new member is counted from a little before its first observation
		r.PlacedSince = 1
	default:
		r.PlacedSince = now
	}
	p.Period = Period{now, now}
	if n := len(r.Placements); n > 0 && p.Epoch-r.Placements[n-1].Epoch <= bridgedEpochs {
		last := &r.Placements[n-1]
		p.From, last.To = last.To, now // the change was at some time between two observations
		if last.sameSets(p) {
			last.Epoch = p.Epoch
			return
		}
	}
	r.Placements = append(r.Placements, p)
	r.Placements = r.Placements[max(len(r.Placements)-maxPlacements, 0):]
}

// Trim deletes the former placements whose times are complete even by the count over all members.
func (r *Report) Trim(t *Timeline) {
	n := len(r.Placements)
	if n == 0 {
		return
	}
	last := r.Placements[n-1]
	r.Placements = append(slices.DeleteFunc(r.Placements[:n-1], func(p Placement) bool {
		return slices.ContainsFunc(t.counted, func(c Period) bool { return c.Has(p.From) && c.Has(p.To) })
	}), last)
}
