// Package push sends clients the messages that are not replies: published messages, keyspace notifications, and the
// invalidations of package tracking.
//
//	Notifier -> Hub -> Outbox (one for each client) -> Dispatcher -> socket
//	             |
//	      pubsub.Exchange (the other nodes)
//
// Invariants:
//   - A sender never waits for a client, so it may hold the lock of a partition.
//   - A push is never written inside a reply. Every write to a client with an open Outbox takes its write lock.
//   - Of a message and its copy, which another node sends under the same ID, a client gets one.
//   - A client gets the events and messages of a key's writes in the order of these writes, unless one takes over a second to reach this node.
//   - A client gets its pushes in order and without gaps. A client that exceeds the Limits, or may have missed a message, is disconnected.
//   - A client that unsubscribes gets every message that has counted it, before the reply.
package push
