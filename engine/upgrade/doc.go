// Package upgrade lists all store formats, and has the steps that bring an older store up to date. The table is in formats.go.
//
// A start opens a store part by part, and calls the Upgrade method of each part:
//
//	part       caller                        when
//	Slot       engine.Open                   before it parses a slot of the identity file
//	Logs       engine.Open                   before it replays the logs
//	Catalog    a node, a reader of backups   after the catalog is loaded
//	Tables     engine.Open                   in the background
//	Partition  the counter of keys           in the background, if its scan has met an old row
//
// Invariants:
//
//   - A step finds its work in the data, and not by the store's format. The format is raised before the background steps end, and a
//     restored backup has old rows under a new identity.
//   - A step can stop at any point, and can run again. So the next start completes it after a crash.
//   - No step rewrites all rows.
//
// The package decodes no old rows: package object does, because backups and hints hold them too. It imports neither Pebble nor a higher
// layer, so each part is a struct of the functions that its steps need. See "Formats" in docs/design/storage.md.
package upgrade
