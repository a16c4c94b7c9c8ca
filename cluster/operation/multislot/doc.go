// Package multislot runs commands on keys of several slots at the client's node of a cluster, with one message to each other node.
//
// The protocols are pure packages, which the simulator runs too. This package gives them their goroutines, mutexes and links:
//
//	file            subject                                                                     pure package
//	reader.go       reads that take no locks, such as MGET                                      multiread
//	coordinator.go  runs two-phase commits, and resolves those whose coordinator has failed     span, home
//	courier.go      carries the steps of these transactions to the replicas                     span
//
// Invariant: an answer of this node's Replica counts only when the batches that it has seen are durable, like the answer of a peer.
//
// The package locks no partition. Package cluster does that, in multislot_replica.go for the replicas, and in multislot_joint.go for a
// standalone node. See docs/design/transactions.md#transactions-over-several-slots and docs/design/replication.md#multi-reads.
package multislot
