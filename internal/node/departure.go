package node

import (
	"errors"
	"path/filepath"

	"github.com/rondokv/rondo/internal/stdx/statefile"
)

// noteDeparture leaves a file in the directory of a node that is no longer a member. A script can then reuse the disk without asking the
// cluster, whose answer could be stale. The Helm chart's start script does that.
// REQUIRES: the store is open, and nothing writes to it.
func (n *Node) noteDeparture() {
	if n.members == nil || n.members.Membership == nil || !n.members.Gone() {
		return
	}
	name, text := "LEFT", "This node has left its cluster, and has no data. You can delete this directory.\n"
	hasRows, err := n.store.HasRows()
	if hasRows || err != nil {
		name, text = "REMOVED", "This node was removed from its cluster before it had handed over its data. It cannot return.\n"
	}
	err = errors.Join(err, statefile.Replace(filepath.Join(n.settings.current().Dir, name), []byte(text)))
	if err != nil {
		n.log.Warn("cannot note in the data directory that the node is no longer a member", "reason", err)
	}
}
