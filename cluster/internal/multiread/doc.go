// Package multiread reads keys of many slots with one message to each node, for MGET, EXISTS, TOUCH, pipelines and blocked clients. It is pure.
//
//	Start ── own rows ── MultiRead to the fewest nodes that meet the level ──> Receive, OwnDurable ── Done ── Eval, EvalSlot or Each
//	                                   └─ a node is late or down: Tick asks the other replicas
//
// A slot is agreed if enough replicas have the same durable rows, and none of them reports an open or missed entry. That is the case in
// which a read of package dynamo answers without a write-back. The caller runs such a read for each other slot. So a Read never fails,
// merges or repairs. See docs/design/replication.md#multi-reads.
//
// # Limits and fallbacks
//
// MGET, EXISTS and TOUCH send one request to each chosen node, for 256 keys at a time. Replicas return a digest of each slot's durable
// rows. All slots rank the nodes alike, so few nodes are asked. At QUORUM, that takes 2 messages on three nodes, and at most 6 on five
// nodes. If a node has not answered after 10 ms, the read may ask the other replicas too.
//
// A replica reads each slot under the mutex of its partition, but without a step of the core: see dynamo.SlotReader.
//
// A blocked client's survey is a multi-read that may name a few elements of each key. It asks the primaries, whose writes wake the client,
// and gives them 100 ms.
//
// A multi-read never merges, so a slot falls back to an ordinary read in these cases:
//
//   - Digests differ, a key has just expired, or a key may meet a transaction.
//   - The partition is moving, a replica fails, or half the timeout has passed.
//   - A key has pages, expiring fields or a row above 16 KiB.
//   - The slot exceeds 256 keys, or the reply reaches 1 MiB.
//   - The client tracks keys, or the keys have different levels.
package multiread
