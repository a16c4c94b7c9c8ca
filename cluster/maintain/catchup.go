package maintain

import (
	"context"
	"slices"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/backoff"
)

// catchUpEvery is how often a node looks for replicas that lack writes of which it keeps no hints.
const catchUpEvery = time.Second

// catchUp decides when to ask for the repair of partitions whose hints were dropped, ahead of repair.interval. Only the node that dropped
// the hints knows of them, and the primary that conducts the repair is often the node that has just returned.
//
// A request can be lost, and a repair can be given up. So the request is repeated while rows are known to be missing, with pauses that double.
type catchUp struct {
	longest time.Duration // of the pauses

	nodes []object.NodeID // that were behind at any look since all were last in sync
	pause time.Duration
	next  time.Time
}

// due reports whether to ask now, given the reachable nodes that are behind.
func (c *catchUp) due(now time.Time, behind []object.NodeID) bool {
	if len(behind) == 0 {
		c.nodes = nil
		return false
	}
	for _, id := range behind {
		if !slices.Contains(c.nodes, id) {
			c.nodes, c.pause, c.next = append(c.nodes, id), catchUpEvery, now
		}
	}
	if now.Before(c.next) {
		return false
	}
	c.pause = backoff.Doubling[time.Duration]{First: catchUpEvery, Longest: c.longest}.Next(c.pause)
	c.next = now.Add(c.pause)
	return true
}

// replicasBehind returns the partitions in which a reachable owner lacks rows that no hint will bring, and these owners. Hints that were kept
// go first, since they are cheaper than a repair.
func (r *Repairer) replicasBehind() (partitions []int, nodes []object.NodeID) {
	for _, i := range r.o.Node.OutOfSync() {
		r.o.Node.Lock(i, func(p Partition) {
			behind := slices.DeleteFunc(p.Core().OutOfSync(), func(id object.NodeID) bool {
				return !r.o.Node.Reachable(id) || slices.Contains(p.Core().Hinted(), id)
			})
			if len(behind) > 0 {
				partitions, nodes = append(partitions, i), append(nodes, behind...)
			}
		})
	}
	slices.Sort(nodes)
	return partitions, slices.Compact(nodes)
}

// runCatchUp has the replicas repaired that are behind, until ctx ends.
func (r *Repairer) runCatchUp(ctx context.Context) {
	var c catchUp
	t := time.NewTicker(catchUpEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		if c.longest = time.Duration(r.interval.Load()); c.longest <= 0 || standalone(r.o.Node) {
			continue
		}
		if partitions, nodes := r.replicasBehind(); c.due(time.Now(), nodes) {
			r.RepairAll(partitions)
		}
	}
}
