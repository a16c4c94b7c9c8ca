// Package collections measures hashes, sets, sorted sets and lists on real nodes: what commands cost on a million elements, and what the
// default tests of redis-benchmark cost beside redis-server. Replies are checked. Times are printed and not judged.
// Only the tests of RENAME judge memory.
//
//	ELEMENTS  of a long collection (1000000; 5000 with -short, but 80000 for RENAME)
//	MEMORY_MB memory.limit in the tests of RENAME (819; 200 with -short)
//	KILLS     during a RENAME (6; 2 with -short)
//	REQUESTS  of a test of redis-benchmark without pipelines (30000; 160 with -short)
//	ROUNDS    how often each server has its turn (5; 1 with -short)
package collections
