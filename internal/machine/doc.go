// Package machine fits the process to its machine. It reads the limits of Linux control groups, of version 1 or 2, chooses how many cores
// run, and delays deletes on a full disk. It also limits the memory of the servers of benchmarks and tests.
//
// Package sizing derives the sizes of buffers and caches from these limits.
package machine
