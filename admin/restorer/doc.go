// Package restorer replaces the data of a running ring with a backup from a repository.
//
// Each node builds a store beside its own: from one member of the backup, or by merging its share from all members. When all nodes
// are ready, each restarts on that store. docs/design/backup.md#restoring-a-running-cluster explains the steps and what each failure leaves behind.
//
// Invariants:
//
//   - No node switches unless all members were ready a moment before.
//   - Until it switches, a node's store is untouched.
//   - A ring that has keys is replaced only on request. Otherwise no write is acknowledged between the last check and the switch.
//   - A restore undoes no change that the running cluster has made to its users, settings or functions.
//   - A restore to the latest time loses no write that the cluster had before the request.
//
// This package does not decide who may restore, and does not restart the node itself.
package restorer
