package adminapi

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rondokv/rondo/admin/advise"
)

// ManyNodes is the size above which texts for people summarize the nodes of a cluster.
const ManyNodes = advise.ManyNodes

// Large reports whether the ring has too many nodes to describe each of them. Waiting nodes count.
func (p *Ring) Large() bool { return len(p.Members)+len(p.Waiting) > ManyNodes }

// Rack is the members that have the same rack and datacenter.
type Rack struct {
	Name    string // begins with the datacenter and a slash, if there is one; empty if the members have neither
	Members []Member
}

// Down reports whether a named rack has several members, and none of them is alive or sick. A member with a hanging disk runs, but is not Alive.
func (r Rack) Down() bool {
	runs := func(m Member) bool { return m.Alive || m.Sickness != "" }
	return len(r.Members) > 1 && r.Members[0].Rack != "" && !slices.ContainsFunc(r.Members, runs)
}

// Racks returns the members by rack, in the order of the racks' names.
func (p *Ring) Racks() (racks []Rack) {
	byName := map[string][]Member{}
	for _, m := range p.Members {
		name := m.Rack
		if m.DC != "" {
			name = m.DC + "/" + name
		}
		byName[name] = append(byName[name], m)
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		racks = append(racks, Rack{strings.TrimSuffix(name, "/"), byName[name]})
	}
	return racks
}

// absentRacks names the racks of a large ring that are down, and returns their members.
func (j *judgement) absentRacks() (members []Member) {
	var names []string
	for _, r := range j.p.Racks() {
		if j.p.Large() && r.Down() {
			names, members = append(names, r.Name), append(members, r.Members...)
		}
	}
	if len(names) == 0 {
		return nil
	}
	format := "Rack %s is down, with all its %d nodes."
	if len(names) > 1 {
		format = "Racks %s are down, with all their %d nodes."
	}
	_, next := j.absence(&members[0])
	j.find(Degraded, fmt.Sprintf(format, enumerate(names), len(members)), fmt.Sprintf(next, "rack "+names[0]))
	return members
}
