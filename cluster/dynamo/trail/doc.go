// Package trail records what a node has got from each peer, so that the recovery of an overwrite can learn more than a receipt says.
// docs/design/replication.md#overwrites has the protocol. A Trail answers two questions about a write of a failed primary:
//
//   - The node has the receipt. Has it also acknowledged the write?
//   - The node lacks the receipt. Can the write have reached it in other rows?
//
// For the second question, each plain write names the sender's previous write with a receipt in the partition:
//
//	sent       w1 (receipt)    w2 (receipt)    w3              w4 (receipt)
//	Previous   start           w1              w2              w2
//
// A replica that gets w3 without w2 sees the gap. Without a gap it has all of the sender's receipts up to the stamp of w3, so the sender's
// rows up to that stamp are vouched for, whichever message brings them. All other rows are unvouched.
//
// Invariant: if rows from a peer may depend on a write of that peer whose receipt has not arrived, the peer's unvouched stamp is at least
// the stamp of that write.
//
// A Trail is in memory only. A restarted node has lost its receipts too, and says so.
package trail
