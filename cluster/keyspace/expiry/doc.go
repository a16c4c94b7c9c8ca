// Package expiry removes expired keys and hash fields in the background, on a standalone node and in a cluster alike.
//
// A read never shows an expired key, whether or not it was removed: object.KeyState.Look compares the expiry with the clock. The removal,
// called the sweep, frees the space, corrects the key counts and notifies clients.
//
//	a write ──> expiry index ──> Finder.Find ──> Sweeper.Remove ──> a write through the node ──> Removal
//	            (package inventory)
//
//	file             subject
//	sweeper.go       the loop of passes, and the operation that removes a key
//	finder.go        reads the due entries of the expiry indexes
//	level.go         the consistency level of a removal. Eviction uses the same rules
//	backpressure.go  how hard the sweep works, and how long writers wait when it is behind
//	leftover.go      purges live rows that no longer show, such as the trimmed entries of a stream
//	ttl.go           samples times to live, for INFO
//	api.go           the part that package cluster exports
//
// Invariants:
//
//   - Only a key's primary removes the key, with a write that reads the expiry again. So an outdated entry of the index is harmless.
//   - Nothing is removed while the node's time is a guess.
//
// See "The sweep" in docs/design/rows.md.
package expiry
