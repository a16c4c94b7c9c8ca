package dynamo

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Hints are bounded by the bytes of all partitions together (Host.HintRoom), and by how long a node has taken none
// (Limits.HintWindow). Past a bound no more are kept for it, and the partition takes note that only comparing all rows will bring
// that node in sync.
//
// A hint that an ack counts (ANY, SLOPPY) is never dropped, for it may be all that there is of the write: past the window it is
// kept all the same, and where there is no room the write is refused.

// hintTarget is a node that hints are kept for.
type hintTarget struct {
	node object.NodeID
	// since is about when it last took hints, or, if it has not, the stamp of the first.
	since object.HLC
	// cursor is the key behind the last batch that it has answered; nil: begin with the first hint.
	cursor []byte
	// outage says that some hints are from a time when the node was down or impaired, or from before this node's start.
	outage bool
	timer  replayTimer
	// unackedAt is when the last batch was sent; 0 once the node has taken it.
	unackedAt Time
}

// Hinted returns whom hints may be kept for here.
func (p *Partition) Hinted() []object.NodeID { return p.hints.nodes() }

// HasBacklog reports whether hints are kept here for a node that was down. Hints for a node that was only slow are no backlog.
func (p *Partition) HasBacklog() bool { return p.hints.hasBacklog() }

// OutOfSync returns the nodes that lack rows of the partition of which this node keeps no hint, since it was started: it takes a
// comparison of all rows to bring them in sync.
func (p *Partition) OutOfSync() []object.NodeID { return slices.Clone(p.en.outOfSync.nodes) }

func (hs *hintStore) target(target object.NodeID) *hintTarget {
	i := slices.IndexFunc(hs.targets, func(h hintTarget) bool { return h.node == target })
	if i < 0 {
		return nil
	}
	return &hs.targets[i]
}

// lacksRows reports whether a node is known to have missed writes: hints are kept for it here, or are no more.
func (hs *hintStore) lacksRows(node object.NodeID) bool {
	return hs.target(node) != nil || slices.Contains(hs.outOfSync.nodes, node)
}

func (hs *hintStore) addTarget(target object.NodeID, since object.HLC) {
	at, _ := slices.BinarySearchFunc(hs.targets, target, func(h hintTarget, id object.NodeID) int { return cmp.Compare(h.node, id) })
	hs.targets = slices.Insert(hs.targets, at, hintTarget{node: target, since: since})
}

// accepts reports whether a Write's rows are within the bounds of what is kept for a node.
func (hs *hintStore) accepts(target object.NodeID, m *wire.Write) bool {
	if !hs.host.HintRoom() {
		return false
	}
	h := hs.target(target)
	return m.Acks || h == nil || Time(m.Stamp.HLC.Millis()-h.since.Millis())*Millisecond <= hs.opts.Limits.HintWindow
}

// drop takes note that a node will lack rows.
func (hs *hintStore) drop(target object.NodeID, m *wire.Write) {
	hs.stats.HintsDropped += uint64(len(m.Rows))
	hs.outOfSync.add(target)
}

// outOfSync lists the owners that lack rows for which this node keeps no hint. Only a repair brings them in sync. Each list is in the order
// of the ids.
type outOfSync struct {
	nodes []object.NodeID

	recent *recentlyMissed // nil until the first node is added
}

// recentlyMissed lists the nodes that stay out of sync after a round. It may not repair what a node misses after it has begun.
type recentlyMissed struct {
	sinceBegun  []object.NodeID // added since this node began to conduct its latest round
	sinceJoined []object.NodeID // added since this node began to participate in the latest round
}

// add records that a node has missed a write.
func (s *outOfSync) add(node object.NodeID) {
	if s.recent == nil {
		s.recent = new(recentlyMissed)
	}
	for _, list := range []*[]object.NodeID{&s.nodes, &s.recent.sinceBegun, &s.recent.sinceJoined} {
		if at, ok := slices.BinarySearch(*list, node); !ok {
			*list = slices.Insert(*list, at, node)
		}
	}
}

// recently returns lists that may be read or emptied.
func (s *outOfSync) recently() *recentlyMissed {
	if s.recent == nil {
		return new(recentlyMissed)
	}
	return s.recent
}

// retain removes the nodes for which keep returns false.
func (s *outOfSync) retain(keep func(object.NodeID) bool) {
	s.nodes = slices.DeleteFunc(s.nodes, func(id object.NodeID) bool { return !keep(id) })
}

// put adds to the batch that a hint changes from one row to another; nil for none.
func (hs *hintStore) put(key, from, to []byte) {
	change := len(to) - len(from)
	if from == nil {
		change += len(key)
	}
	if to == nil {
		change -= len(key)
	}
	hs.out.put(key, to)
	hs.out.ready.Hints = append(hs.out.ready.Hints, HintChange{Key: key, Bytes: change})
}

// lostHints returns for whom the hints among writes are, one for each.
func lostHints(writes []object.Write) (targets []object.NodeID) {
	for i := range writes {
		if target, ok := object.ParseHintPrefix(writes[i].Key); ok && writes[i].Row != nil {
			targets = append(targets, target)
		}
	}
	return targets
}

// hintedAt returns the stamp of a hint as stored; zero of one that cannot be read.
func hintedAt(key, row []byte) object.HLC {
	k, err := object.ParseRowKey(key[object.HintPrefixLen:])
	if err != nil {
		return 0
	}
	switch {
	case len(k.Sub) > 0:
		var e object.ElementRow
		if e.DecodeRow(row) == nil {
			return e.Stamp.HLC
		}
	case k.Database:
		var d object.DatabaseRow
		if d.DecodeRow(row) == nil {
			return d.Tombstone.HLC
		}
	default:
		var r object.KeyRow
		if r.DecodeRow(row) == nil {
			return r.Version().HLC
		}
	}
	return 0
}
