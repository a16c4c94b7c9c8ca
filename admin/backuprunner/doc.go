// Package backuprunner makes the backups of a running cluster, on request and on a schedule.
//
// One node leads a backup: the node that got the admin command, or for an automatic backup the live member with the lowest id. It takes
// all members through the same steps, and each member copies its own store. docs/design/backup.md explains the steps.
//
// Invariants:
//
//   - A node makes one backup at a time.
//   - Automatic backups and prunes give way to admin commands.
//   - The scheduler saves no state, because the repository shows what is due.
//
// Package backup/schedule has the rules for what is due, and package restorer does the restores. This package does not decide who may
// make a backup.
package backuprunner
