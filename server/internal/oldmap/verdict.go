package oldmap

import (
	"cmp"
	"math"
	"slices"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/engine/object"
)

// Verdict says which primaries a client may not know. The zero value is for a client that knows all primaries.
type Verdict struct {
	keyspace.ClientMap
	// Unseen are the missing primaries that no client at the same IP address has found yet.
	Unseen []object.NodeID
}

// Judge returns the verdict from the answers of the primaries, which are in ascending order.
func Judge(primaries []object.NodeID, answers map[object.NodeID][]byte) (v Verdict) {
	var newest report
	visited, omitted := map[object.NodeID]int64{}, map[object.NodeID]int64{}
	for _, node := range primaries {
		r := decodeReport(answers[node])
		visited[node] = r.visited
		if r.fetched > newest.fetched {
			newest = r
		}
		for _, o := range r.omissions {
			omitted[o.node] = max(omitted[o.node], o.at)
		}
	}
	for _, node := range primaries {
		if visited[node] < newest.fetched && !slices.Contains(newest.primaries, node) {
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
