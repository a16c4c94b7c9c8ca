package choice

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// View is a datacenter as one node sees it. It is immutable.
type View struct {
	reports    []*Report // the node's own comes first
	up         map[object.NodeID]bool
	candidates []object.NodeID
}

// NewView combines a node's own report with the latest reports of the other nodes.
//
// A node is up if this node reaches it directly or through one other node. Otherwise the two ends of a broken link would take
// clients from each other for ever.
func NewView(own *Report, others []*Report) *View {
	v := &View{reports: append([]*Report{own}, others...), up: map[object.NodeID]bool{own.ID: true}}
	for _, r := range v.reports {
		if r == own || slices.Contains(own.Reaches, r.ID) {
			for _, id := range r.Reaches {
				v.up[id] = true
			}
		}
	}
	if own.Condition == Unavailable {
		return v // its reports may be stale
	}
	best := Avoided
	for _, r := range v.reports {
		switch {
		case !v.up[r.ID]:
		case r.Condition > best:
			best, v.candidates = r.Condition, []object.NodeID{r.ID}
		case r.Condition == best:
			v.candidates = append(v.candidates, r.ID)
		}
	}
	return v
}

// Choose returns the pin that a client has from now on. held is a pin that is in no report yet, or zero. If there is no candidate,
// Choose returns the latest pin unchanged.
func (v *View) Choose(c Client, held Pin) Pin {
	for _, r := range v.reports {
		if p, ok := r.Pins[c]; ok && p.supersedes(held, c) {
			held = p
		}
	}
	unreported := v.up[held.Node] && v.report(held.Node) == nil // the nodes that have its report decide
	if unreported || v.IsCandidate(held.Node) {
		return held
	}
	return v.Spread(c, held)
}

// Spread returns a pin that supersedes the latest pin of a client, and names the node that a new client at its address would get.
func (v *View) Spread(c Client, latest Pin) Pin {
	next := latest
	for _, id := range v.candidatesFor(c) {
		if p := (Pin{Node: id, Moves: latest.Moves + 1}); p.supersedes(next, c) {
			next = p
		}
	}
	return next
}

// candidatesFor keeps WithStandbys to the nodes that most of its programs know. They never learn of a node that joins after their start.
func (v *View) candidatesFor(c Client) []object.NodeID {
	if c != WithStandbys {
		return v.candidates
	}
	most := 0
	for _, id := range v.candidates {
		most = max(most, v.report(id).Connections)
	}
	return slices.DeleteFunc(slices.Clone(v.candidates), func(id object.NodeID) bool { return v.report(id).Connections < most })
}

// IsCandidate reports whether a node may be named.
func (v *View) IsCandidate(id object.NodeID) bool { return slices.Contains(v.candidates, id) }

// Master returns the node of a pin; false if it may not be named.
func (v *View) Master(p Pin) (Node, bool) {
	if !v.IsCandidate(p.Node) {
		return Node{}, false
	}
	return v.report(p.Node).Node, true
}

// Sentinel is another node of the datacenter.
type Sentinel struct {
	Node
	Usable bool // it answers clients
}

// Sentinels returns the other nodes, in the order of their reports.
func (v *View) Sentinels() (all []Sentinel) {
	for _, r := range v.reports[1:] {
		all = append(all, Sentinel{Node: r.Node, Usable: v.up[r.ID] && r.Condition >= Avoided})
	}
	return all
}

// Replica is a node with a replica port.
type Replica struct {
	Node
	Usable bool // it is a candidate; other nodes close their ports to clients
}

// Replicas returns the nodes that have a replica port, this node included, ordered by id.
func (v *View) Replicas() (all []Replica) {
	for _, r := range v.reports {
		if r.Replica != "" {
			all = append(all, Replica{Node: r.Node, Usable: v.IsCandidate(r.ID)})
		}
	}
	slices.SortFunc(all, func(a, b Replica) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// Standbys is Replicas with the data ports of the nodes besides a master. If there is no other node, it returns Replicas.
func (v *View) Standbys(master object.NodeID) (all []Replica) {
	for _, r := range v.reports {
		if r.ID != master {
			standby := Replica{Node: r.Node, Usable: v.IsCandidate(r.ID)}
			standby.Replica = r.Data
			all = append(all, standby)
		}
	}
	if all == nil {
		return v.Replicas()
	}
	slices.SortFunc(all, func(a, b Replica) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

func (v *View) report(id object.NodeID) *Report {
	for _, r := range v.reports {
		if r.ID == id {
			return r
		}
	}
	return nil
}
