package eraser

import (
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/tier"
)

// departure records that a member was removed after its data had moved. It is stored as JSON.
type departure struct {
	Cluster string      `json:"cluster"`
	Node    ring.NodeID `json:"node"`
	Seen    time.Time   `json:"seen"`
}

// departed returns the members that next no longer has, and whether all their data has certainly moved.
// A missed epoch may have had a plan that accepted a loss.
func departed(last, next *ring.Document) (nodes []ring.NodeID, moved bool) {
	for _, m := range last.Members {
		if next.Member(m.ID) == nil {
			nodes = append(nodes, m.ID)
		}
	}
	return nodes, next.Cluster == last.Cluster && next.Epoch == last.Epoch+1 && (last.Plan == nil || !last.Plan.AcceptLoss)
}

// longestAfterlife is how long a removed node may take to learn of its removal. A node that runs longer may serve a recovered ring.
const longestAfterlife = time.Hour

// renewals has the last known renewal of each former member's owner record, by store.
type renewals map[string]struct{ recorded, noticed time.Time }

// idle reports whether a record has not changed for tier.IdleAfter. Unlike Owner.Idle, it trusts no wall clock.
func (r renewals) idle(o tier.Owner) bool {
	last := r[o.Store]
	if !last.recorded.Equal(o.Renewed) {
		last.recorded, last.noticed = o.Renewed, time.Now()
		r[o.Store] = last
	}
	return time.Since(last.noticed) >= tier.IdleAfter
}

type verdict uint8

const (
	absent verdict = iota // the location has no store of the node
	running
	doubtful
	unreadable // the owner of some store is unknown
	unused
)

// judge decides on the store of a former member. Two restores of one backup can have the same node ids, so an id with two stores is doubtful.
// A store with an unreadable record may be that second store.
func (d departure) judge(self ring.NodeID, owners []tier.Owner, seen renewals) (v verdict, store string) {
	byNode := map[ring.NodeID][]tier.Owner{}
	for _, o := range owners {
		byNode[ring.NodeID(o.Node)] = append(byNode[ring.NodeID(o.Node)], o)
	}
	switch found := byNode[d.Node]; {
	case slices.ContainsFunc(owners, func(o tier.Owner) bool { return o.Renewed.IsZero() }):
		return unreadable, ""
	case len(found) == 0:
		return absent, ""
	case len(found) > 1, len(byNode[self]) > 1, found[0].Renewed.Sub(d.Seen) > longestAfterlife:
		return doubtful, ""
	case !seen.idle(found[0]):
		return running, ""
	default:
		return unused, found[0].Store
	}
}
