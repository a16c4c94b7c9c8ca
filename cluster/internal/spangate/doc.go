// Package spangate queues the transactions over several slots that one node coordinates. Transactions that are known to share a key take
// turns, since they would otherwise abort each other at the primaries. Writes that wait for the same turn run as one batch, and so do the
// pipelined writes of one client.
//
// The package is pure. A driver gives it a mutex and a timer, and runs the transactions:
//
//	for t := g.NewTicket(pipeline); t.Next(); {
//		waits := g.Enter(t)
//		if waits {
//			// Set t.Wake and wait for its call. Call g.Expire(t) after each operation timeout.
//		}
//		for t.Runs() {
//			g.Finish(t, run(t.Work()))
//		}
//	}
//
// A Ticket goes through these states for each transaction:
//
//	Enter ──> waiting ──> leading ─────────────────────> idle
//	            │ ▲  │       │ the batch has failed       ▲
//	            │ │  │       ▼                            │
//	            │ │  └──> bypassing ──────────────────────┤
//	            ▼ │ left out ▲ the batch has failed       │
//	           batched ──────┴────────────────────────────┘
//
// Invariant: a transaction runs again only if its batch has stored nothing of it, and a client's transactions run in their order.
//
// The gate is no lock, and isolation does not depend on it. So a transaction bypasses the gate if no turn has ended for a timeout. While
// turns end it waits longer, or an overloaded node would send all its transactions to the same keys at once.
package spangate
