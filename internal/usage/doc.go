// Package usage measures a node's use of its machine: processors, disk and operations. The advice on the size of the ring needs
// these figures, and gossip announces the load.
//
// Invariant: a Meter remembers at most Window, in a bounded number of samples. With fewer than two samples it reports no load.
package usage
