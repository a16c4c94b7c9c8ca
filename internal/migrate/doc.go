// Package migrate runs an import into Rondo, and decides whether it is complete. The packages below it do the parts:
//
//	source ──replica──▶ state directory ──load, follow──▶ target ◀──compare──▶ source
//	source ──scancopy───────────────────────────────────▶ target      if the source forbids replication
//	files ───replay─────────────────────────────────────▶ target
//
// Each master of the source has its own replica and follower, and its own subdirectory of the state directory.
// docs/design/backup.md#import has the design.
//
// # When an import is complete
//
// Each assumption of the copy has an independent check:
//
//   - INFO counts the keys: SCAN searches each uncounted database among the first 256.
//   - SELECT works: A server that accepts SELECT 2147483647 has only one database.
//   - SCAN lists all keys: RANDOMKEY draws 32 keys from each database, unless over 90% of its keys expire.
//   - Payloads are decoded correctly: Ordinary commands read 16 keys of each encoding.
//   - The source has all writes: A source that is a replica must still hear its master.
//   - The target keeps writes: No node has evicted keys, and no evicting node exceeds maxmemory.
package migrate
