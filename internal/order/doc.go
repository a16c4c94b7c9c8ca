// Package order decides how the commands of a pipeline run in a cluster, so that they take effect in the order in which they were sent.
//
// A command begins when all earlier commands of its connection have ended. Two rules save round trips:
//
//   - Overlaps says which commands may be under way together. Other clients can see their effects in any order.
//   - Next says which consecutive writes share a transaction, and which reads between them. Other clients see all these writes at once.
//
// The package is pure. Package executor follows its decisions, and also keeps the order within each slot in every Mode.
// docs/design/node.md#pipelines has the reasons for the rules.
//
// # Limits of a shared transaction
//
// The writes that share a transaction have one database, equal levels, and at most 256 KiB of arguments. A read locks no further
// key: see Unlocked. A write below a majority level never needs more replicas because of its neighbours.
//
// The commands run separately if the transaction fails without storing anything, or spans slots and exceeds 2 MiB without scripts. If a
// script is killed or exceeds a limit, the earlier commands are evaluated again and committed. Scripts end a stage after 100 ms, 8,192
// calls or 2 MiB.
package order
