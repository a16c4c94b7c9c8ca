// Package ticker runs the timers of all partitions of a node on one goroutine, and notices when the process has stood still.
package ticker
