// Package invariants has the switch for assertions that are too costly for a release:
//
//	if invariants.Enabled {
//		invariants.Assert(!after.Less(before), "paxos: a promise has fallen")
//	}
//
// The linker sets the switch, so the tests and the shipped binary use the same compiled packages. The scripts in .ci turn it on with
//
//	-ldflags=-X=github.com/rondokv/rondo/internal/invariants.mode=on
//
// A disabled block costs one branch. The compiler still sees the block, so it must not make a variable escape to the heap.
//
// An assertion fails only if Rondo's own code is wrong. Bad input from a disk, a peer or a client is an operating error, which is
// returned. So an assertion about stored or received data holds only for what this node has made of it.
package invariants

var mode string

// Enabled says whether this program checks its invariants.
var Enabled = mode == "on"

// Assert panics with a message that says which invariant is broken, unless it holds. Call it only if Enabled.
func Assert(holds bool, broken string) {
	if !holds {
		panic("broken invariant: " + broken)
	}
}
