// Package maintain schedules the background work that keeps a node's replicas complete.
//
//	Mover     copies and clears the partitions that a change of the ring moves, and reports its progress to the keeper
//	Repairer  begins repair rounds when they are due or requested, and steps the partitions that take part in one
//	Scrubber  compares the store's files with their checksums, and has damaged rows replaced
//
// The cores of package dynamo decide what is copied or purged. This package decides when, and how fast. It locks one partition at a
// time, for one bounded step, so clients are served meanwhile.
//
// Each of the three types has a Run method, which the node calls on a goroutine of its own. Their other methods may be called
// concurrently.
package maintain
