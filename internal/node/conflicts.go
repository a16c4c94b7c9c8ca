package node

import "github.com/rondokv/rondo/cluster/conflict"

// conflictFigures returns the conflicts of each keyspace.
func conflictFigures(m *conflict.Monitor) (all []figure) {
	for _, c := range m.Counts() {
		all = append(all,
			figureOf("discarded_writes_total", "Writes that last-write-wins discarded on this node. Each replica may count the same write.", c.Discarded).with("keyspace", c.Keyspace),
			figureOf("sibling_writes_total", "Writes and merges that left a key with more than one sibling on this node.", c.Siblings).with("keyspace", c.Keyspace))
	}
	return all
}
