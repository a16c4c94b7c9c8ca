// Package memshare divides the memory of a machine among several nodes that run on it, as rondo dev and the benchmarks start them.
package memshare
