// Package copyset places partitions so that each node shares data with few peers. It is pure, and computes with integers only.
//
// A copyset is the set of nodes that hold a partition (Cidon et al., "Copysets", USENIX ATC 2013). The nodes stand on a circle.
// Equal nodes with N = 3 form a copyset with the next two nodes, so each node has four peers. Each further circle adds four peers,
// and takes an equal part of the data.
//
// Weights and racks need a more general rule, which is list scheduling. There are N tracks, each as long as all data. A node runs in
// a track for as long as its share. When it ends, the first waiting node that the racks allow takes over. Each column is a copyset:
//
//	track 1   a | d   d   d | a   a
//	track 2   b   b | e   e   e | b
//	track 3   c   c   c | f   f   f
//
// The first nodes run the rest of their shares at the end, which closes the circle. A node that starts meets N-1 nodes, so nodes
// have 2(N-1) peers on average, whatever their weights. A node or rack that could not finish otherwise interrupts another node.
// That adds a few peers, and keeps the shares and the limits exact.
//
// Place has four steps, in these files:
//
//	circle.go   tries some orders for each circle, and takes the order that keeps the most data in place
//	amounts.go  adds circles in which only the nodes near a change get other amounts of data
//	sweep.go    turns an order into copysets
//	round.go    gives each copyset a whole number of partitions
//	assign.go   gives each partition the copyset that has most of its old replicas
package copyset
