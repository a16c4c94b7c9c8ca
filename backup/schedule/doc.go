// Package schedule decides when a cluster backs up and prunes by itself.
//
// Invariants:
//
//   - Nothing expires unless Settings.Keep is set.
//   - The cluster keeps its backups within Keep, its newest undamaged backup before Keep, and its newest whole backup before Keep.
//     So every time within Keep stays restorable.
//   - No backup expires until a whole backup is older than Keep.
//   - A jump of the clock makes no backup expire early.
//   - A View has no backup of another cluster. The prune deletes an expired backup only if it is automatic.
//
// The package is pure. Package backuprunner reads the repository, and carries the decisions out.
// docs/design/backup.md#the-schedule has the design.
package schedule
