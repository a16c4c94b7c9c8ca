// Package restorer replaces the data of a running ring with a backup from a repository.
//
// Each node is given one member of the backup, and restores it beside its own store. When all nodes are ready, each restarts on the
// restored store. docs/design/restore.md explains the steps and what each failure leaves behind.
//
// Invariants:
//
//   - No node switches unless all members were ready a moment before.
//   - Until it switches, a node's store is untouched.
//   - A ring that has keys is replaced only on request.
//
// This package does not decide who may restore, and does not restart the node itself.
package restorer
