// Package multiread reads keys of many slots with one message to each node, for MGET, EXISTS, TOUCH, pipelines and blocked clients. It is pure.
//
//	Start ── own rows ── MultiRead to the fewest nodes that meet the level ──> Receive, OwnDurable ── Done ── Eval or Each ── Recheck
//	                                   └─ a node is late or down: Tick asks the other replicas
//
// A slot is agreed if enough replicas have the same durable rows, and none of them reports an open or missed entry. That is the case in
// which a read of package dynamo answers without a write-back. The caller runs such a read for each other slot. So a Read never fails,
// merges or repairs. Recheck turns the read into a snapshot. See docs/design/replication.md#multi-reads and
// docs/design/transactions.md#snapshots.
package multiread
