// Package follow applies the replication stream of a source to a Rondo, and never applies a command twice.
//
// Commands are replayed in pipelines. Whenever it is not certain that a key came out as on the source, the key becomes stale.
// A stale key is copied from the source together with the offset of the copy, and the copy is written when the replay reaches that offset.
//
//	stream   ──── INCR k ──── INCR k ──── INCR k ────────▶
//	replay        TIMEOUT     replayed  │  replayed
//	k             stale       stale     └ the copy of this offset replaces k
//
// Invariant: every key that is not stale has, on the target, the source's value at the offset of the replay.
//
// docs/design/backup.md#import gives the reasons for this design.
package follow
