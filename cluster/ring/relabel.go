package ring

import (
	"fmt"
	"maps"
	"slices"
)

// relabel returns the document with the SetDC changes applied, in the same epoch; d itself if they change nothing. N by datacenter
// follows a renamed datacenter. The rest of a plan starts from the result, so both lists of a moving partition use the same names.
func (d *Document) relabel(changes []Change) (*Document, error) {
	next := *d
	next.Members = slices.Clone(d.Members)
	for _, c := range changes {
		if c.Kind != SetDC {
			continue
		}
		i, ok := findMember(next.Members, c.ID)
		if !ok {
			return nil, fmt.Errorf("%w: %v of node %016x", ErrUnknown, c.Kind, c.ID)
		}
		next.Members[i].DC = c.Member.DC
	}
	if slices.Equal(next.Members, d.Members) {
		return d, nil
	}
	var labels []label
	for i, owns := range d.owning() {
		if owns {
			labels = append(labels, label{id: d.Members[i].ID, was: d.Members[i].DC, is: next.Members[i].DC})
		}
	}
	if err := checkLabels(labels); err != nil {
		return nil, err
	}
	var err error
	next.PerDC, err = renameCounts(d.PerDC, labels)
	return &next, err
}

// owning reports for each member whether it is on a list.
func (d *Document) owning() []bool {
	owns := make([]bool, len(d.Members))
	for _, list := range d.Lists {
		for _, i := range list {
			owns[i] = true
		}
	}
	return owns
}

// label is the datacenter of a member that holds data, before and after a plan.
type label struct {
	id      NodeID
	was, is string
}

// checkLabels refuses to split or merge a named datacenter, because a new local majority could miss an old one. Members without a
// datacenter serve no local level, so they may be divided freely.
func checkLabels(labels []label) error {
	const instead = "so LOCAL_QUORUM could miss earlier writes. Rename all members of a datacenter together. " +
		"To move one node, let it leave and join again"
	for _, a := range labels {
		for _, b := range labels {
			switch {
			case a.was != "" && a.was == b.was && a.is != b.is:
				return fmt.Errorf("%w: the plan splits datacenter %q, %s", ErrChange, a.was, instead)
			case a.is != "" && a.is == b.is && a.was != b.was:
				return fmt.Errorf("%w: the plan merges members that hold data into datacenter %q, %s", ErrChange, a.is, instead)
			case a.was == "" && a.is != "" && b.was == "" && b.is == "":
				return fmt.Errorf("%w: node %016x would be left without a datacenter. Name all members in one plan, such as with --dc all=%s", ErrChange, b.id, a.is)
			}
		}
	}
	return nil
}

// renameCounts returns N by datacenter under the new names.
func renameCounts(perDC map[string]int, labels []label) (map[string]int, error) {
	if len(perDC) == 0 {
		return perDC, nil
	}
	renamed := map[string]int{}
	for _, dc := range slices.Sorted(maps.Keys(perDC)) {
		name := dc
		if i := slices.IndexFunc(labels, func(l label) bool { return l.was == dc }); i >= 0 {
			name = labels[i].is
		}
		if name == "" || renamed[name] > 0 {
			return nil, fmt.Errorf("%w: the replicas are set by datacenter, so each datacenter needs a name of its own. Change --replicas in an earlier plan", ErrChange)
		}
		renamed[name] = perDC[dc]
	}
	return renamed, nil
}
