package node

import (
	"encoding/json"

	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/datatype/object"
)

// lineageRecord is the record of kind catalog.Origin that has a repository.Lineage as JSON. In the catalog, it outlives every member.
const lineageRecord = "lineage"

// lineageIn returns the zero lineage if the record is absent or unreadable. That makes no backup expire.
func lineageIn(seen *catalog.Snapshot) (l repository.Lineage) {
	text, _ := seen.Get(catalog.Origin, lineageRecord)
	if json.Unmarshal([]byte(text), &l) != nil {
		return repository.Lineage{}
	}
	return l
}

func putLineage(edits catalog.Edits, seen *catalog.Snapshot, l repository.Lineage) error {
	text, err := json.Marshal(l)
	edits.Put(seen, catalog.Origin, lineageRecord, string(text))
	return err
}

// lineage is backuprunner.Options.Lineage.
func (n *Node) lineage() repository.Lineage {
	if nodes := n.lineNodes(); len(nodes) > 0 && len(lineageIn(n.catalog.Snapshot()).Nodes) == 0 {
		// After a failure, the next backup tries again. Until then, the members in a backup's record tie it to its line.
		_ = n.catalog.ChangeEverywhere(func(seen *catalog.Snapshot) (catalog.Edits, error) {
			edits := catalog.Edits{}
			return edits, putLineage(edits, seen, lineageIn(seen).With(nodes))
		})
	}
	return lineageIn(n.catalog.Snapshot())
}

// lineNodes returns the members for repository.Lineage.Nodes. It returns none until the node serves clients.
func (n *Node) lineNodes() (nodes []object.NodeID) {
	if n.servingCore() == nil {
		return nil
	}
	if m := n.connected.Load(); m != nil {
		for _, member := range m.View().Document.Members {
			nodes = append(nodes, object.NodeID(member.ID))
		}
		return nodes
	}
	self, _, _ := n.store.Identity()
	return []object.NodeID{self}
}
