// Package order decides how the commands of a pipeline run in a cluster, so that they take effect in the order in which they were sent.
//
// A command begins when all earlier commands of its connection have ended. Two rules save round trips:
//
//   - Overlaps says which commands may be under way together. Other clients can see their effects in any order.
//   - Next says which consecutive writes share a transaction, and which reads between them. Other clients see all these writes at once.
//     It also says which consecutive reads share a snapshot.
//
// The package is pure. Package executor follows its decisions, and also keeps the order within each slot in every Mode.
// docs/design/node.md#pipelines has the reasons for the rules.
package order
