// Package blocksum compares a block of a Pebble table with its checksum, and computes the checksums of logs.
//
// Pebble's own check is too slow for a damaged block: it searches for a flipped bit with up to 327,680 checksums of the whole block.
package blocksum
