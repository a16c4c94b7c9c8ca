// Command mutants breaks the replication code on purpose, and checks that the simulator or a story notices.
// Its manual is tool/mutants/README.md.
//
// A mutant is a patch under testdata: a mistake that a programmer could make in product code.
//
//	patches ── weave ──> overlay ── go build ──> simulator ──────> a search through fresh seeds
//	                        └────── go test -c ─> test binaries ──> the story that the patch names
//
// A build costs far more than a seed, so the mutants share one build, and an environment variable activates one of them. This
// technique is known as mutant schemata. The switches exist only in an overlay of the go command, and never in the sources.
//
// A seed or a story catches a mutant only if it passes without the mutant. A patch that does not fit, a build error, a missing
// test and a run that does not end are errors, and never catches. The exit status is 1 after an error, or if a mutant survives.
//
// # Patches
//
//	# what it breaks, in one line
//	#
//	# Wrong: why that is wrong
//	# Source: the mistake of another system that it follows, or the paper that says so
//	# Story: cluster/dynamo TestStories/span-wound-wait
//
//	diff --git a/cluster/dynamo/x.go b/cluster/dynamo/x.go
//	...
//
// The story is optional. It is a deterministic Go test, given by its package and its name. A patch without a story may have a line
// such as "# Flags: -spans -profile calm", which is passed to the simulator.
//
// A hunk is placed by its lines of code. Line numbers, spacing, empty lines and lines of comment do not matter. The lines must occur
// exactly once in the hunk's file, or else exactly once in the rest of its package.
package main
