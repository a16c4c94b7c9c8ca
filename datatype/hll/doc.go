// Package hll reads, changes and counts HyperLogLogs in Redis's byte format.
//
// A HyperLogLog has 16,384 registers. The low 14 bits of an element's hash choose a register. The register keeps the greatest rank that it
// has seen: one plus the number of trailing zeros in the other 50 bits. So the union of two HyperLogLogs is the maximum of each register.
//
//	value  = "HYLL" | encoding u8 | 3 unused bytes | count u64, little-endian | registers
//	count  = the latest estimate; it is stale if its top bit is set
//	dense  = encoding 0: 6 bits for each register, from the least significant bit of each byte on
//	sparse = encoding 1: runs that cover all registers exactly
//	         00nnnnnn            n+1 registers are 0
//	         01nnnnnn nnnnnnnn   n+1 registers are 0
//	         1vvvvvnn            n+1 registers are v+1
//
// The format and the seed of the hash are Redis's (https://redis.io/commands/pfcount), and the tests of package command compare them with
// redis-server. The hash is Austin Appleby's MurmurHash64A. The estimate is the improved raw estimator of Otmar Ertl, "New cardinality
// estimation algorithms for HyperLogLog sketches" (2017).
package hll
