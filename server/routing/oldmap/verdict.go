package oldmap

import (
	"cmp"
	"math"
	"slices"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/datatype/object"
)

// Verdict says which primaries a client may not know. The zero value is for a client that knows all primaries.
type Verdict struct {
	keyspace.ClientMap
	// Unseen are the missing primaries that no client at the same IP address has found yet.
	Unseen []object.NodeID
}

// Caution says how long a primary stays missing for an IP address after one of its clients has found that primary. Another client
// there may still have the old map. A command takes the more caution, the less a wrong guess costs a client with the current map.
type Caution uint8

// The levels of caution, in ascending order.
const (
	UntilFound  Caution = iota // no longer
	UntilListed                // as UntilClosed, but only until the address has listed the primary's keys
	UntilClosed                // until the connections that are older than the promotion have closed, or have fetched a map
)

// doubts reports whether a primary stays missing.
func (c Caution) doubts(node object.NodeID, reports map[object.NodeID]report) bool {
	if c == UntilFound || c == UntilListed && reports[node].listed {
		return false
	}
	var lacked, olderConnection bool
	for _, r := range reports {
		lacked = lacked || slices.Contains(r.lacked, node)
		olderConnection = olderConnection || slices.Contains(r.promoted, node)
	}
	return lacked && olderConnection
}

// bypassed returns the primaries whose slots a cluster client sends to other nodes. A client that uses only one node has no map at all.
func bypassed(reports map[object.NodeID]report) (primaries []object.NodeID) {
	used := 0
	for receiver, r := range reports {
		used += min(len(r.routed), 1)
		for _, node := range r.routed {
			if node != receiver {
				primaries = append(primaries, node)
			}
		}
	}
	if used < 2 {
		return nil
	}
	return primaries
}

// Judge returns the verdict from the answers of the primaries, which are in ascending order.
func Judge(primaries []object.NodeID, answers map[object.NodeID][]byte, c Caution) (v Verdict) {
	var newest report
	reports, omitted := map[object.NodeID]report{}, map[object.NodeID]int64{}
	for _, node := range primaries {
		r := decodeReport(answers[node])
		reports[node] = r
		if r.fetched > newest.fetched {
			newest = r
		}
		for _, o := range r.omissions {
			omitted[o.node] = max(omitted[o.node], o.at)
		}
	}
	// If all primaries are missing, the weakest evidence gives way. The slots of a bypassed primary may only have moved.
	const weakest, weak = 1, 2
	for _, node := range bypassed(reports) {
		omitted[node] = max(omitted[node], weakest)
	}
	for _, node := range primaries {
		if c.doubts(node, reports) {
			omitted[node] = max(omitted[node], weak)
		}
		if reports[node].visited < newest.fetched && !slices.Contains(newest.primaries, node) {
			v.Unseen, omitted[node] = append(v.Unseen, node), math.MaxInt64
		}
		if omitted[node] != 0 {
			v.Missing = append(v.Missing, node)
		} else {
			v.StandIns = append(v.StandIns, node)
		}
	}
	if len(v.StandIns) == 0 { // take the node that has been in all maps for the longest time
		v.StandIns = append(v.StandIns, slices.MinFunc(primaries, func(a, b object.NodeID) int { return cmp.Compare(omitted[a], omitted[b]) }))
	}
	return v
}
