// Package usage measures a node's use of its machine: processors, disk and operations. The advice on the size of the ring needs
// these figures, and gossip announces the load.
//
// Invariant: a Meter remembers one window, in a bounded number of samples. Without a sample it reports no load.
//
// Invariant: a window lies within one epoch of the ring. It includes neither the node's start nor a move of data.
package usage
