// Package ticker runs the timers of all partitions of a node on one goroutine, and notices when the process has stood still.
//
// A Latch is the timer of one operation, which waits for several events until its deadline.
package ticker
