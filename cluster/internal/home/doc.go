// Package home chooses the coordinator of a transaction over several slots. Usually that is the client's node. Transactions on hot keys would
// take their locks from each other, so all nodes send them to the leader of one slot, their home. That leader runs them in batches.
//
//	client's node                          leader of the home
//	Coordinator.Run ── dynamo.HomeOp ────> the lock queue forms a batch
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
//
// # Rules of a home
//
// The client's node looks up the declared keys first, and each further key before it locks that key. If a key is hot, the node releases the
// transaction's locks and sends it to the home, with the keys found so far. Nodes do not remember hot keys by script, because one script
// may serve many unrelated queues.
//
// A receipt proves only the decision. If that does not meet the level, the client's node sends Finish to the slots before it replies.
//
// Read-only transactions form batches of their own. A batch is halved if it exceeds 4,096 keys, 8 MiB of rows or 1 MiB of replies.
//
// A request to the home has three operation timeouts. While a batch runs, its deadline and those of the requests behind it move. Declining
// a slow batch would make its members compete for the hot keys, which would slow the next batch too.
//
// A request joins a new batch when the ballot of its batch ends. After three such interruptions, its batches move no deadline. So two
// owners that take the ballot from each other soon decline their batches.
//
// The leader declines a batch that fails, and a single transaction above those limits. Each client's node then coordinates its own
// transaction. The refusal of a repeat is committed with a receipt.
//
// A transaction has no shared home at LOCAL_QUORUM, or above 256 keys or 128 KiB of arguments. Neither has a tracking client's script.
package home
