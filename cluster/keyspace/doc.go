// Package keyspace counts and lists keys: DBSIZE, SCAN, KEYS and RANDOMKEY, and the same for one slot.
//
// A Reader finds the keys that reads at a consistency level find. It trusts a result on which enough replicas for the level agree, and
// reads the remaining keys one by one. A walk compares pages of keys, and a census compares counts and digests of names. The design is
// in docs/design/collections.md. A standalone node reads only its own rows and counts.
//
// A cursor is slot << object.HashBits | key hash. Rows sort by slot, database and key hash, so a cursor needs no state and is valid on every node.
// The cursor of a cluster client also says which slots of other nodes its scan lists: see breadth.
//
// # Pages
//
// For SCAN, the client's node asks as few replicas as the level needs for a page of keys and their versions. It asks the other replicas if
// the pages differ, or after 50 ms. A key is listed if enough replicas have the same version, and omitted if enough replicas lack it. The
// node reads each remaining key with TYPE, which also repairs the key.
//
// A page covers all partitions for which its node is needed, and the question names the gaps between them. So the number of questions
// does not depend on the placement. A node of release 0.5 gets no gaps, and its surplus keys are ignored. KEYS keeps one page of each
// node until it has used all keys of that page.
//
// # Counts
//
//  1. The client's node asks all replicas for the count and digest of each partition. Usually they agree, and no row is read.
//  2. Otherwise it asks for each slot, and the replicas start a history of up to 32,768 changes.
//  3. It asks again after pauses of 1 to 256 ms. Busy replicas pass through the same states at different times, so any state that enough
//     replicas have had counts.
//  4. It lists the keys of the remaining slots.
//
// # When a replica does not count
//
//   - Its partition has moved: It refuses, and the client's node retries for 3 s.
//   - It has an open transaction, at QUORUM or above: The transaction may be acknowledged already, so the replica waits up to a second for
//     its rows. Then it refuses, and the client's node retries for 3 s.
//   - A large operation delays it: The client's node retries for up to 2 minutes.
//   - It has damaged rows, or is recounting: The other replicas answer.
//
// # Scans of cluster clients
//
// The cursor keeps its breadth until the node's scan ends: bit 52 is set, and the last 8 bits of the hash name the added node, the moved
// slots, or all nodes. When a scan must add slots, it starts again from the first slot, which happens at most three times.
//
// A scan begins by asking the other nodes about their pages, unless this node has served a page without moved slots under the same layout
// in the last five minutes. If a reachable node does not answer within a second, or cannot name the moves, the scan lists all slots.
// One node's scan of the moved slots or of all slots makes up for the change, so its pages do not prolong the five minutes.
package keyspace
