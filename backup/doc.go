// Package backup writes a node's data to a directory while the node serves, and makes a data directory of it again.
//
//	BACKUP.json   the manifest: whose backup it is, of which ring, and the checksum of each file. Written last
//	rows/         a consistent copy of the store, in hard links at first
//
// Invariants:
//
//   - Whatever the node had applied when Take was called is in the backup.
//   - A directory without a manifest is no backup. A file that differs from the manifest is never restored.
//   - A finished backup has whole tables, and does not depend on a storage tier.
//   - A restored node has a new id and incarnation, and no vote: it can repeat no stamp and no promise of the node that it was. Its clock
//     begins above every stamp in its rows.
//   - Members that are restored from backups of one ring, with the same founding.Restore, are a ring. No other node is in it.
//
// This package does not know which nodes there are, and copies nothing to other machines: package repository does.
//
// docs/design/backup.md has the design.
package backup
