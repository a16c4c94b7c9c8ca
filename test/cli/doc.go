// Package cli tests the commands of rondo against clusters of real processes: founding a cluster, rondo admin, backup and restore,
// rondo dev and rondo-bench. Its tests need the build tag blackbox:
//
//	go test -tags blackbox ./test/cli
//
// They run in full with -short too. Tests of flags, of printed texts and of a standalone node are in cmd/rondo.
package cli
