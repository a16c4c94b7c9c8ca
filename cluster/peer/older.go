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
	able := k.able.Load()
	return able != 0 && able&uint32(ableOptions) == 0
}

// TooOld reports whether the last attempt to connect to a peer failed with ErrTooOld.
func (l *Links) TooOld(id object.NodeID) bool {
	k := (*l.links.Load())[id]
	return k != nil && k.tooOld.Load()
}
