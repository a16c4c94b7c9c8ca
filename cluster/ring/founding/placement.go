package founding

import "strconv"

// Placement is Charter.Peers as a founder announces it until it votes: the limit plus one. 0 announces nothing.
type Placement uint8

// PlacementOf returns the announcement of a limit on peers.
func PlacementOf(peers int) Placement { return Placement(peers + 1) }

// String returns the value of the setting placement.peers.
func (p Placement) String() string {
	if p <= PlacementOf(0) {
		return "all"
	}
	return strconv.Itoa(int(p) - 1)
}
