package ring

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// HasDC reports whether a datacenter has a number of replicas, or a member that is not leaving. A node of any other datacenter joins
// only when an operator says how many replicas go there.
func (d *Document) HasDC(dc string) bool {
	return d.PerDC[dc] > 0 || slices.ContainsFunc(d.Members, func(m Member) bool { return m.DC == dc && !m.Leaving })
}

// guard implements PlanOptions.Guard.
func (s *staging) guard() error {
	staying := slices.DeleteFunc(slices.Clone(s.target), func(m Member) bool { return m.Leaving })
	if !slices.ContainsFunc(s.changes, func(c Change) bool { return c.Kind == SetReplicas }) {
		for _, m := range staying {
			if !s.from.HasDC(m.DC) {
				return fmt.Errorf("%w: node %016x has dc %q, which is new to this cluster. Correct the node's dc, or add --replicas: "+
					"numbers by datacenter, or one number to spread the copies over all datacenters", ErrChange, m.ID, m.DC)
			}
		}
		return nil
	}
	if len(s.perDC) == 0 {
		return nil
	}
	for _, dc := range slices.Sorted(maps.Keys(s.perDC)) {
		if !slices.ContainsFunc(staying, func(m Member) bool { return m.DC == dc }) {
			return fmt.Errorf("%w: datacenter %q would have no nodes (the members have dc %s). Name the members' datacenter with --dc, "+
				"or admit its nodes with --join", ErrChange, dc, quoteDCs(staying))
		}
	}
	if err := s.guardSpelling(staying); err != nil {
		return err
	}
	owns := s.from.owning()
	var emptied []NodeID
	for _, m := range staying {
		if i, member := findMember(s.from.Members, m.ID); member && owns[i] && s.perDC[m.DC] == 0 {
			emptied = append(emptied, m.ID)
		}
	}
	if len(emptied) > 0 {
		return fmt.Errorf("%w: the plan would take all data from %s, because --replicas does not name their datacenter. "+
			"Name it, or take these members out with --leave or --remove", ErrChange, Names(emptied))
	}
	return nil
}

// guardSpelling refuses a new node that would stay empty while a datacenter has fewer nodes than replicas.
func (s *staging) guardSpelling(staying []Member) error {
	idle := slices.IndexFunc(staying, func(m Member) bool { return s.perDC[m.DC] == 0 && !s.from.HasDC(m.DC) })
	if idle < 0 {
		return nil
	}
	nodes := map[string]int{}
	for _, m := range staying {
		nodes[m.DC]++
	}
	for _, dc := range slices.Sorted(maps.Keys(s.perDC)) {
		if nodes[dc] < s.perDC[dc] {
			return fmt.Errorf("%w: node %016x has dc %q and would hold no data, while datacenter %q lacks nodes. Correct the node's dc, or --replicas",
				ErrChange, staying[idle].ID, staying[idle].DC, dc)
		}
	}
	return nil
}

func quoteDCs(members []Member) string {
	var names []string
	for _, m := range members {
		names = append(names, fmt.Sprintf("%q", m.DC))
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

// dropLostDCs returns the change that takes the datacenters without a survivor out of N, if there are any.
func (d *Document) dropLostDCs(survivors []NodeID) []Change {
	left := map[string]int{}
	for _, m := range d.Members {
		if n := d.PerDC[m.DC]; n > 0 && !m.Leaving && slices.Contains(survivors, m.ID) {
			left[m.DC] = n
		}
	}
	if len(left) == 0 || len(left) == len(d.PerDC) {
		return nil
	}
	return []Change{{Kind: SetReplicas, PerDC: left}}
}
