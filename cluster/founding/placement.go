package founding

import (
	"slices"
	"strconv"
)

// Placement is Charter.Peers as a founder announces it until it votes: the limit plus one. Release 0.5 announces 0.
type Placement uint8

// PlacementOf returns the announcement of a limit on peers.
func PlacementOf(peers int) Placement { return Placement(peers + 1) }

// String returns the value of the setting placement.peers. Release 0.5 has no limit.
func (p Placement) String() string {
	if p <= PlacementOf(0) {
		return "all"
	}
	return strconv.Itoa(int(p) - 1)
}

// peerLimits returns the limits for which a founder may vote, the preferred limit first. Release 0.5 cannot read a ring with a limit.
// A founder that has voted may run that release, or may have seen it on a founder that was upgraded since.
func peerLimits(own int, founders []*Sighting) []int {
	if own == 0 || slices.ContainsFunc(founders, func(s *Sighting) bool { return s.Epoch == 0 && s.Placement == 0 }) {
		return []int{0}
	}
	return []int{own, 0}
}
