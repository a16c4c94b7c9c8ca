package keyspace

import "github.com/rondokv/rondo/datatype/object"

// breadth says which slots a node's SCAN lists for a cluster client, besides those of which the node is the primary when all nodes are
// healthy. A value other than the constants adds the slots of the nodes for which breadthOf returns it.
//
// The client scans the nodes in turn, and skips a node that its map lacks. docs/design/node.md#scan says why it still finds every key.
type breadth uint8

const (
	ownSlots   breadth = 0
	movedSlots breadth = 254 // the slots whose usual primary has changed lately
	allSlots   breadth = 255
)

// breadthOf returns the breadth that adds a node's slots. Nodes may share a value, which only causes duplicates.
func breadthOf(node object.NodeID) breadth {
	return min(breadth(1+node%object.NodeID(allSlots-1)), movedSlots-1)
}

// with returns the least breadth that includes two breadths.
func (b breadth) with(other breadth) breadth {
	switch {
	case b == ownSlots:
		return other
	case other == ownSlots || other == b:
		return b
	}
	return allSlots
}

// coverage reports whether a scan lists a slot. nil covers all slots.
type coverage func(v view, slot uint64) bool

func (c coverage) has(v *view, slot uint64) bool { return c == nil || c(*v, slot) }

// scanInTurn is Scan for a client that also scans the other nodes. The scan starts again whenever it must become broader.
func (r Reader) scanInTurn(scope Scope, x extent, b breadth, fn func(name []byte, t object.Type)) (next uint64, err error) {
	k, v := r.keys, r.keys.view()
	usual, layout := v.healthy(), k.scans.layoutOf(v.Ring)
	needed := b
	if b == movedSlots {
		needed = ownSlots
	}
	if b != allSlots {
		needed = needed.with(r.absent(v, usual, scope))
	}
	var moved moves
	if needed != allSlots {
		var ok bool
		moved, ok = k.admit(v, b, x.cursor == 0)
		added := func(slot uint64) bool { return needed == breadthOf(usual.server(scope, k.o.ID, slot)) }
		switch {
		case ok && moved == nil:
		case ok && (needed == ownSlots || moved.include(usual, added)):
			needed = movedSlots
		default:
			needed = allSlots
		}
	}
	if needed != b {
		x.cursor, b = 0, needed
	}
	covers := func(_ view, slot uint64) bool {
		node := usual.server(scope, k.o.ID, slot)
		return b == allSlots || node == k.o.ID || b == breadthOf(node) || b == movedSlots && moved.has(usual, slot)
	}
	for start := x.cursor; ; x.cursor = next {
		next, err = r.scan(covers, x, nil, fn)
		switch {
		case err != nil:
			return 0, err
		case b != allSlots && k.scans.layoutOf(k.o.Ring()) != layout:
			return allSlots.cursor(0), nil
		case next == 0:
			return 0, nil
		case b == ownSlots || b.cursor(next) != b.cursor(start): // otherwise the next call would return the same page
			return b.cursor(next), nil
		}
	}
}

// absent returns the breadth that adds the slots of the nodes that the client may skip.
func (r Reader) absent(v, usual view, scope Scope) breadth {
	b := v.displaced(usual, scope, r.keys.o.ID)
	for _, node := range r.clientMap().Missing {
		if node != r.keys.o.ID {
			b = b.with(breadthOf(node))
		}
	}
	return b
}

// healthy returns the view of the same ring in which all nodes are up, and none is sick.
func (v view) healthy() view {
	all := view{Ring: v.Ring}
	for _, m := range v.Members() {
		all.alive = append(all.alive, object.NodeID(m.ID))
	}
	return all
}

// displaced returns the breadth that adds the slots of all other nodes that do not serve their usual slots now.
func (v view) displaced(usual view, scope Scope, self object.NodeID) (b breadth) {
	if len(v.alive) == len(usual.alive) && len(v.sick) == 0 {
		return ownSlots
	}
	for slot := uint64(0); slot < object.SlotCount && b != allSlots; slot = partitionEnd(v.Ring, slot) {
		if node := usual.server(scope, self, slot); node != self && node != v.server(scope, self, slot) {
			b = b.with(breadthOf(node))
		}
	}
	return b
}
