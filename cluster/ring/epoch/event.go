package epoch

import (
	"fmt"

	"github.com/rondokv/rondo/cluster/ring"
)

// EventKind says what happened. Values are permanent: append only.
type EventKind uint8

// The events.
const (
	// EventDecided: a newer document is known; Text says its stage.
	EventDecided EventKind = iota + 1
	// EventProposed: this node proposes a document; Text says which.
	EventProposed
	// EventWithdrawn: a proposal of this node was not decided in time. It may still be decided.
	EventWithdrawn
	// EventRefused: no plan could be made for the nodes that wait or leave; Text says why.
	EventRefused
	// EventRemoved: this node is no member of the newest document. Stop serving clients now, and the node some seconds later: see
	// "Removed" in the package comment. It can only come back with another id. The event may be repeated.
	EventRemoved
	// EventConflict: see ErrConflict. Text describes it, Node has reported it. Stop the node.
	EventConflict
	// EventRecovered: a new lineage began here or was taken over from Node.
	EventRecovered
	// EventGaveUp: a plan will be ended, because it waits for the dead or full nodes that Text names.
	EventGaveUp
)

func (k EventKind) String() string {
	names := [...]string{"", "decided", "proposed", "withdrawn", "plan refused", "removed", "conflict", "recovered", "gave up"}
	if k == 0 || int(k) >= len(names) {
		return fmt.Sprintf("event %d", uint8(k))
	}
	return names[k]
}

// Event is for logs, except for EventRemoved and EventConflict, on which the driver must act.
type Event struct {
	Kind  EventKind
	Epoch ring.Epoch // of the document
	Stage ring.Stage // of the document
	Node  ring.NodeID
	Text  string
}
