// Package coord is the quorum coordinator of one partition. It gathers an operation's rows from the replicas, sends changed rows to them,
// and counts their replies. It knows no lock and no register: the inflight.Role of each operation puts these steps together.
//
//	RequireGather ── Gather ─┬─ a read, and the replicas agree ──> answer
//	                         └─ Role.Execute ─┬─ plain: Apply
//	                                          └─ transaction: Merge, Evaluated, PrepareWrite; after the commit, Send
//
// In both roles, an operation that has changed nothing ends with Show. Package dynamo maps the files to the Dynamo paper.
//
// # The sync of a large collection
//
// The coordinator syncs one key with one differing replica.
//
// All operations that need this key and this replica wait for the same sync.
//
//  1. The two replicas exchange the key row and the database row, because a clear may cover most elements.
//  2. The coordinator hashes up to 512 rows or 256 KiB, as the audit does. If the replica has another hash, they compare 64 leaves.
//  3. The coordinator fetches and merges the differing leaves. It then sends the rows of these leaves that the replica lacks.
//
// So only the rows of differing leaves travel, and an isolated difference costs a leaf of about 8 rows. A sync has about 256 KiB in flight,
// and a partition runs four syncs at a time. A sync ignores transfer.rate, because clients wait for it. It needs no hints and no journal,
// and uses only messages that release 0.4 answers.
//
// Queues and streams differ at their ends. So a sync walks backwards from the end while the rows differ, and forwards from the beginning at
// the same time. The waiting operations compare again after pauses that grow from 25 ms to 1 s, and when the sync ends. A sync stops 2 s
// after the last operation has stopped waiting.
package coord
