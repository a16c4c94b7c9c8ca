// Package evict keeps a node's data within its memory limit, as Redis's maxmemory does.
//
//	Evictor  compares the size of the data with the limit, samples keys and has them deleted; slows writers that outpace it
//	Disk     sets a second limit as it fills
//	Policy   which keys may be evicted, and in which order: the names of Redis's maxmemory-policy
//	Uses     when, or how often, keys were used: 22 bits a key, lossy
//	sampler  draws the names of random keys: from a nameBook in memory, or else from stretches of the store
//	pool     keeps the best samples between batches
//	relay    sends the uses of this node's clients to the replicas of their keys
//
// A node evicts only keys whose primary it is, by an ordinary replicated delete. So replicas never differ because of eviction.
//
// This package takes no lock of a partition and writes no row: see Node.
//
// docs/design/node.md#eviction has the method and its reasons.
package evict
