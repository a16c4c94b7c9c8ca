// Package eraser deletes the objects of a cluster's former members from the storage tier.
//
// It acts only on a removal that this node has seen in two consecutive ring documents. That a node is absent from the ring
// proves nothing, because other clusters may share the location. In any doubt the objects stay, for rondo tier erase.
// docs/design/tier.md has the cases.
package eraser
