package founding

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// Machine agrees with the other founders on the first ring, without a leader:
//
//	wait     until every founder is alive and announces the same configuration hash
//	agree    compute the ring, store it, then announce its hash. This is a vote, and is never changed
//	formed   once every member of that ring has voted for it
//
// Invariant: when one node is formed, all members have stored that same ring, so no other ring can be formed of them, whatever
// crashes. This needs two steps. With one, a founder that returned with an empty directory and a new id could be in the ring of
// some founders and not of others.
type Machine struct {
	Charter Charter
	Self    object.NodeID
	// Unheard says why gossip does not show the founder with a name. It may be nil, or return an empty text.
	Unheard func(founder string) string

	agreed *Document              // the ring that this node has voted for; nil: none yet
	voted  map[object.NodeID]bool // members seen to have voted for it
}

// Sighting is a node as gossip shows it.
type Sighting struct {
	ring.Member
	Alive bool   // the data path may use it
	Up    bool   // gossip hears of it; implied by Alive
	Why   string // why it is not alive
	Epoch uint64 // 0: it has not voted for a ring
	Hash  ConfigHash

	Placement Placement
}

// Verdict is what the driver has to do next.
type Verdict struct {
	Missing []string  // founders to wait for, each with the reason
	Absent  []Absence // the same founders and reasons
	Odd     []string  // nodes that do not fit, each with the reason
	Agree   *Document // store this ring and announce it: a vote
	Formed  bool
	Refused error // this node must stop
}

// Absence is a founder to wait for.
type Absence struct{ Founder, Why string }

func (v *Verdict) miss(founder, why string) {
	v.Missing, v.Absent = append(v.Missing, founder+" ("+why+")"), append(v.Absent, Absence{founder, why})
}

// Waiting lists the missing founders as text.
func (v *Verdict) Waiting() string { return strings.Join(v.Missing, ", ") }

// Look decides by what gossip shows. at are the founders' addresses, in the order of the charter.
func (f *Machine) Look(at []netip.AddrPort, seen []Sighting) Verdict {
	if f.agreed != nil {
		return f.count(at, seen)
	}
	var v Verdict
	var founders []*Sighting
	same, settled := 0, "" // founders that fit, including this node; a founder that does not fit and has voted
	differ := 0
	own, byAddress := f.Charter.ConfigHash(), map[string][]*Sighting{}
	for i := range seen {
		byAddress[seen[i].Gossip] = append(byAddress[seen[i].Gossip], &seen[i])
	}
	for i, name := range f.Charter.Founders {
		s, why := founderAt(at[i], byAddress)
		if s == nil {
			v.miss(name, f.explain(name, why))
			continue
		}
		if difference := f.difference(own, s); difference != "" {
			differ++
			v.Odd = append(v.Odd, name+" has "+difference)
			if s.Epoch > 0 {
				settled = v.Odd[len(v.Odd)-1]
			}
			continue
		}
		same++
		if !s.Alive {
			v.miss(name, s.Why)
			continue
		}
		founders = append(founders, s)
	}
	v.Odd = append(v.Odd, f.strangers(f.names(at), seen)...)
	switch {
	case settled != "":
		v.Refused = errors.New("a cluster that was formed otherwise is there already: founder " + settled + ". To become a member of it, start this node " +
			"with --join instead of --founders")
	case differ > same || differ == same && len(v.Missing) == 0:
		v.Refused = errors.New("the founders do not agree: " + strings.Join(v.Odd, "; ") +
			". Start all of them with the same --founders, --replicas, --placement.peers and --partition.slots")
	case differ == 0 && len(v.Missing) == 0:
		v.Agree, v.Refused = f.propose(founders)
	}
	return v
}

// explain returns why, or if that is empty the reason why gossip does not show a founder.
func (f *Machine) explain(founder, why string) string {
	if why == "" && f.Unheard != nil {
		why = f.Unheard(founder)
	}
	return cmp.Or(why, "not heard of")
}

// founderAt finds the one node that is up at a founder's address. The reason is empty if gossip shows no node there.
func founderAt(at netip.AddrPort, byAddress map[string][]*Sighting) (*Sighting, string) {
	if !at.IsValid() {
		return nil, "its name has no address: check the name and the name servers"
	}
	var found *Sighting
	why := ""
	for _, s := range byAddress[at.String()] {
		switch {
		case !s.Up:
			why = s.Why
		case found != nil:
			return nil, "two nodes were there one after the other; the first is not known to be dead yet"
		default:
			found = s
		}
	}
	return found, why
}

// strangers names nodes that gossip with this one and are not among the founders.
func (f *Machine) strangers(names map[string]string, seen []Sighting) (odd []string) {
	for i := range seen {
		s := &seen[i]
		_, known := names[s.Gossip]
		if s.Up && !known && (f.agreed == nil || f.agreed.Member(s.ID) == nil) {
			odd = append(odd, s.Gossip+" is not among the founders")
		}
	}
	return odd
}

// difference names the settings in which another founder differs from this node; empty if there are none.
func (f *Machine) difference(hash ConfigHash, s *Sighting) string {
	text, own := hash.Difference(s.Hash), PlacementOf(f.Charter.Peers)
	if text == "" && s.Placement != 0 && s.Placement != own {
		return fmt.Sprintf("--placement.peers %v, here %v", s.Placement, own)
	}
	return text
}

// propose makes the ring, unless another founder has voted for a different one.
func (f *Machine) propose(founders []*Sighting) (*Document, error) {
	members := make([]ring.Member, len(founders))
	for i, s := range founders {
		members[i] = s.Member
	}
	d, err := Found(f.Charter, members)
	if err != nil {
		return nil, fmt.Errorf("no ring can be made of the founders: %w", err)
	}
	for _, s := range founders {
		if s.Epoch > 0 && s.Hash.Ring() != d.Short {
			return nil, errors.New(otherRing(s))
		}
	}
	return d, nil
}

func otherRing(s *Sighting) string {
	return fmt.Sprintf("founder %s is in a ring of other members than are there now: a data directory was emptied or replaced, or a weight, "+
		"rack, dc or placement.peers changed. If that cluster serves, start this node with the data directory it had; if that is lost, with --join %s "+
		"--replace <this node's name>. If that cluster never served, empty the "+
		"directories of all founders, and start them all with this release", s.Gossip, cmp.Or(s.Client, s.Gossip))
}

// Vote must be called once the document of Verdict.Agree is stored, and at a start with a stored document.
func (f *Machine) Vote(d *Document) {
	f.agreed, f.voted = d, map[object.NodeID]bool{f.Self: true}
}

// count counts the votes of the other members.
func (f *Machine) count(at []netip.AddrPort, seen []Sighting) Verdict {
	var v Verdict
	charter, names := f.agreed.ConfigHash().Charter(), f.names(at)
	byID := make(map[ring.NodeID][]*Sighting, len(seen))
	for i := range seen {
		byID[seen[i].ID] = append(byID[seen[i].ID], &seen[i])
	}
	for _, m := range f.agreed.Members {
		why := ""
		for _, s := range byID[m.ID] {
			switch {
			case s.Epoch == 0:
				why = "has not agreed yet"
				if !s.Up {
					why = s.Why
				}
			case s.Hash.Ring() == f.agreed.Short && s.Hash.Charter() == charter,
				s.Epoch > uint64(f.agreed.Epoch): // the ring was formed, and has changed since
				f.voted[object.NodeID(m.ID)] = true
			default:
				v.Refused = errors.New(otherRing(s))
			}
		}
		if !f.voted[object.NodeID(m.ID)] {
			name := cmp.Or(names[m.Gossip], m.Gossip)
			v.miss(name, f.explain(name, why))
		}
	}
	for i := range seen {
		s := &seen[i]
		if s.Up && s.Epoch == 0 && f.agreed.Member(s.ID) == nil && slices.ContainsFunc(f.agreed.Members, func(m ring.Member) bool { return m.Gossip == s.Gossip }) {
			v.Odd = append(v.Odd, cmp.Or(names[s.Gossip], s.Gossip)+" came back with another data directory")
		}
	}
	v.Odd = append(v.Odd, f.strangers(names, seen)...)
	v.Formed = len(v.Missing) == 0 && v.Refused == nil
	return v
}

// names returns the founders' names as the list spells them, by gossip address. The first of two names for an address counts.
func (f *Machine) names(at []netip.AddrPort) map[string]string {
	names := make(map[string]string, len(at))
	for i, a := range slices.Backward(at) {
		name := ""
		if i < len(f.Charter.Founders) {
			name = f.Charter.Founders[i]
		}
		names[a.String()] = name
	}
	return names
}
