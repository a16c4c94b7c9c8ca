// Command mutants breaks the replication core on purpose and checks that the simulator notices.
//
// A mutant is a patch under testdata: a mistake that a programmer could make, in product code. For each of them
//
//	sources of the simulator ── copy ──> temporary directory ── patch ──> build ──> run seeds until the first violation
//
// The unmutated sources run first, on the same seeds, and must be clean. A mutant that no seed finds is a hole in the checks, or
// does no harm and is no mutant. The exit status is 1 when a mutant survived or could not be tried, so a patch that does not fit
// any more never counts as caught.
//
//	go run ./internal/tool/mutants                      all of them, 300 seeds at most
//	go run ./internal/tool/mutants -only hint-counts    some, by name, parted by commas
//	go run ./internal/tool/mutants -quick               the four that are caught soonest, as the table in docs says
//	go run ./internal/tool/mutants -open                those that the simulator does not catch: known holes
//	go run ./internal/tool/mutants -record              all, and write that table
//	go run ./internal/tool/mutants -refresh             write the patches anew where only line numbers moved
//
// # Patches
//
//	# what it breaks, in one line
//	#
//	# Wrong: why that is wrong
//	# Source: the mistake of another system that it follows, or the paper that says so
//
//	diff --git a/cluster/dynamo/x.go b/cluster/dynamo/x.go
//	...
//
// A hunk is placed by its lines, not by its numbers: they must occur exactly once. Product code has no switches for mutants.
package main
