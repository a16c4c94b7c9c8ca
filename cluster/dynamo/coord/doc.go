// Package coord is the quorum coordinator of one partition. It gathers an operation's rows from the replicas, sends changed rows to them,
// and counts their replies. It knows no lock and no register: the inflight.Role of each operation puts these steps together.
//
//	RequireGather ── Gather ─┬─ a read, and the replicas agree ──> answer
//	                         └─ Role.Execute ─┬─ plain: Apply
//	                                          └─ transaction: Merge, Evaluated, PrepareWrite; after the commit, Send
//
// In both roles, an operation that has changed nothing ends with Show. Package dynamo maps the files to the Dynamo paper.
//
// docs/design/collections.md#large-differences explains how an operation waits for the sync of a large collection.
package coord
