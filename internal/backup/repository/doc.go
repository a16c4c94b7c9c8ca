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
//
// # Negative answers
//
//   - A 404 without S3's error document, or a web page with status 200: The reply is from a proxy. The request is retried for up to a
//     minute, and then fails.
//   - A key is absent, or a manifest or file has a wrong checksum: The key is read a second time.
//   - A listing of backups, prunes or damaged files: The directory is listed twice, and a key in either listing counts.
//   - A listed finished.json, plan or manifest is absent twice: The prune fails before it deletes anything.
//   - repository.json is absent, but backups are listed: The new backup fails. Writing the file again could turn encryption off.
//   - An open directory repository has no repository.json: Every request fails, because the directory may be an empty mount point.
//
// # Leftovers
//
// A prune deletes an unfinished backup that has no valid marker by the storage's modification times. If a prune mistakes a running backup
// for a leftover, that backup fails before it writes its manifest. Temporary files are deleted only while no backup runs, since some S3
// servers do not report their age.
package repository
