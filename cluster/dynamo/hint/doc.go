// Package hint is hinted handoff (DeCandia et al., "Dynamo", SOSP 2007, section 4.6). A Store keeps the rows of one partition for owners
// that have missed writes, and replays them when these owners are back.
//
//	Accepts ──> Merge ── the owner is alive ──> Replay: one batch ──> Replayed: its hints are deleted
//	   └─ past a limit ──> Drop: the owner is out of sync until a repair
//
// The coordinator decides which node keeps a hint. docs/design/replication.md has the limits.
package hint
