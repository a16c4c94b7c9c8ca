// Package home chooses the coordinator of a transaction over several slots. Usually that is the client's node. Transactions on hot keys would
// take their locks from each other, so all nodes send them to the leader of one slot, their home. That leader runs them in batches.
//
//	client's node                          leader of the home
//	Coordinator.Run ── request.HomeOp ────> the lock queue forms a batch
//	                                       Coordinator.Serve runs it with package span; the decision has the receipts
//	                <── the reply, or a refusal: then the client's node runs the transaction itself
//
// A script names some keys only while it runs. If such a key is hot, the client's node releases the script's locks, and sends it to the home.
//
// Invariant: the client's node runs a transaction itself only if the home never will. Isolation does not depend on the choice of a home.
//
// The body and the reply of a HomeOp have these bytes. Counts and limits are uvarints, and a name has its length before it.
//
//	body       = key limit | byte limit | time limit in ns | the body of the operation
//	reply      = home u16 | partitions | count | key ... | unfinished | the reply of the operation
//	key        = db u8 | written u8 | name
//	unfinished = count | slot u16 ... | id: hlc u64, node u64, incarnation u64     without the id if the count is 0
//
// The package is pure. The driver gives it a span.Host, and a mutex for the Directory. See docs/design/transactions.md#transactions-over-several-slots.
package home
