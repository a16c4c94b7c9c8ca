// Package schedule decides when a cluster backs up and prunes by itself.
//
// Invariants:
//
//   - Nothing expires unless Settings.Keep is set.
//   - A backup expires only if a later whole backup is older than Settings.Keep. So every time within Keep stays restorable.
//
// The package is pure. Package adminhttp reads the repository, and carries the decisions out.
// docs/design/backup.md#the-schedule has the design.
package schedule
