package catalog

import "github.com/rondokv/rondo/cluster/ring"

type nodeSet map[ring.NodeID]bool

// owners are the members whose answers count: those that own partitions. A member that has handed its partitions over still gets all
// records, but it is about to leave.
type owners struct {
	epoch   ring.Epoch
	reading nodeSet // the owners on the preference lists that reads use
	moving  nodeSet // the owners on the other lists of a ring change; the same as reading in a stable ring
}

func ownersOf(r *ring.Ring) *owners {
	o := &owners{epoch: r.Epoch(), reading: nodeSet{}, moving: nodeSet{}}
	for p := range ring.Partition(r.Partitions()) {
		list := r.PreferenceList(p)
		for _, id := range list {
			o.reading[id] = true
		}
		if other := r.Moving(p); other != nil {
			list = other
		}
		for _, id := range list {
			o.moving[id] = true
		}
	}
	return o
}

// count returns how many nodes of the set have answered.
func (s nodeSet) count(answered nodeSet) (have int) {
	for id := range answered {
		if s[id] {
			have++
		}
	}
	return have
}

func (s nodeSet) majority() int { return len(s)/2 + 1 }

// shortfall returns nil if a majority of the old and a majority of the new owners have answered.
func (o *owners) shortfall(answered nodeSet) *QuorumError {
	for _, s := range []nodeSet{o.reading, o.moving} {
		if have := s.count(answered); have < s.majority() {
			return &QuorumError{Have: have, Need: s.majority(), Of: len(s)}
		}
	}
	return nil
}

// allowChange reports whether a round lets the ring change go on. complete says that every reachable member has answered.
//
// A majority is always enough. A new owner must not settle for less, since it could miss an acknowledged change, unless the operator has
// accepted the loss of data. A leaving node gives its records to all reachable owners, and does not wait for those that are down.
func (o *owners) allowChange(r *ring.Ring, answered nodeSet, complete bool) bool {
	have := o.reading.count(answered)
	return have >= o.reading.majority() || complete && (r.Lossy() || r.Stage() == ring.Stable && have > 0)
}

// inform reports whether a round has brought all acknowledged changes, or all that are left if the operator has accepted the loss of data.
func (o *owners) inform(r *ring.Ring, answered nodeSet, complete bool) bool {
	return o.reading.count(answered) >= o.reading.majority() || complete && r.Lossy() && len(answered) > 1
}
