// Package invariants has the switch for assertions that are too costly for a release:
//
//	if invariants.Enabled {
//		invariants.Assert(!after.Less(before), "paxos: a promise has fallen")
//	}
//
// Enabled is a constant, so without a build tag the compiler removes the whole block. The tests set the tag "assertions". The tag
// "invariants" works too, and also turns on Pebble's checks, which are slow and partly random.
//
// An assertion fails only if Rondo's own code is wrong. Bad input from a disk, a peer or a client is an operating error, which is
// returned. So an assertion about stored or received data holds only for what this node has made of it.
package invariants

// Assert panics with a message that says which invariant is broken, unless it holds. Call it only if Enabled.
func Assert(holds bool, broken string) {
	if !holds {
		panic("broken invariant: " + broken)
	}
}
