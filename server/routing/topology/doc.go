// Package topology describes the cluster as Redis clients see it: which node serves each slot, and the replies to CLUSTER SLOTS,
// SHARDS and NODES.
//
// A [Topology] is immutable. [New] makes the next one whenever the epoch or the liveness of a node changes, and a [Source] hands
// the current one to the server. The package does not decide when a client is redirected: package server does.
//
// Client libraries dictate the form of these replies: see docs/design/redirection.md#the-slot-map.
package topology
