package cluster

// Overload is the number of operations and requests that a node has refused or dropped before anything was done.
type Overload struct {
	Crowded uint64 // operations refused because the queues to nodes that they need were full
	Expired uint64 // requests of peers that came after their budget was used up
}

// Overload returns the numbers since the start.
func (n *Node) Overload() Overload {
	crowded, expired := n.overload.Counts()
	return Overload{Crowded: crowded, Expired: expired}
}
