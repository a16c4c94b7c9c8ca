package peer

import "github.com/rondokv/rondo/engine/object"

// ableOptions says that a node reads the options in the body of a forwarded operation. They came in one version with receipts.
const ableOptions = ableReceipts

// LacksOptions reports whether a peer, when it was last connected, could not read the options of a forwarded operation.
func (l *Links) LacksOptions(id object.NodeID) bool {
	k := (*l.links.Load())[id]
	if k == nil {
		return false
	}
	able := k.reads.Load()
	return able&metAny != 0 && able&uint32(ableOptions) == 0
}
