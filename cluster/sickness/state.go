package sickness

// State says whether a node is sick, and why. The values are in gossip's metadata, so they are permanent, and at most MaxState.
type State uint8

// The states.
const (
	Healthy         State = iota
	DiskFull              // the store refuses writes: it has too little disk space, or cannot create files
	DiskSlow              // a synced write takes far longer than at the peers
	DiskHanging           // a synced write does not return
	CPUStarved            // the process waits for a processor far longer than its peers
	CatchingUp            // the cause is gone, and the node is receiving the writes that it has missed
	TierUnreachable       // the node cannot read its storage tier, but most peers can read theirs

	MaxState State = 7

	// Late is never announced. A node gives it to a healthy peer whose answers have lately been overdue.
	Late = MaxState + 1
)

// Sick reports whether the node is avoided as a primary and by reads. That includes CatchingUp.
func (s State) Sick() bool { return s != Healthy }

// Impaired reports whether the node has announced a cause that lasts.
func (s State) Impaired() bool { return s != Healthy && s != CatchingUp && s != Late }

// String returns the name that logs, metrics and the admin API use.
func (s State) String() string {
	names := [...]string{"healthy", "disk-full", "disk-slow", "disk-hanging", "cpu-starved", "catching-up", "tier-unreachable"}
	if s == Late {
		return "late"
	}
	if int(s) >= len(names) {
		return "sick" // a state of a later release
	}
	return names[s]
}

// Prefer returns the first usable node that is not sick, or else the first usable node. It is the rule by which a primary is chosen.
func Prefer[Node any](list []Node, usable, sick func(Node) bool) (node Node, found bool) {
	for _, n := range list {
		switch {
		case !usable(n):
		case !sick(n):
			return n, true
		case !found:
			node, found = n, true
		}
	}
	return node, found
}
