// Package migrate runs an import into Rondo, and decides whether it is complete. The packages below it do the parts:
//
//	source ──replica──▶ state directory ──bulkload, follow──▶ target ◀──compare──▶ source
//	source ──scancopy───────────────────────────────────▶ target      if the source forbids replication
//	files ───replay─────────────────────────────────────▶ target
//
// Each master of the source has its own replica and follower, and its own subdirectory of the state directory.
// docs/design/backup.md#import has the design.
package migrate
