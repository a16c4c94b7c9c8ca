// Package repository keeps the backups of clusters in a shared directory or an S3 bucket, and stores each file once.
//
// docs/design/backup.md has the layout, the invariants and the races. In short:
//
//   - A file is named by its SHA-256, or by a keyed hash if it is encrypted. A member's manifest follows its files, and the record of the backup follows all manifests.
//   - A backup and a prune each announce themselves before they look for the other, so a prune never deletes a file that a backup relies on.
//   - Nothing is deleted or overwritten because of one negative answer: an absent key is read twice, and a directory is listed twice.
//   - Nothing that is read from a repository is trusted: names must match a pattern, and contents their checksum.
//   - No error contains the endpoint, the region or a credential.
//
// This package makes no checkpoint, restores no data directory, and does not talk to nodes.
package repository
