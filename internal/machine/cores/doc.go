// Package cores runs the process on one core while one core is enough, and on all its cores otherwise.
//
// Whenever a goroutine becomes ready, Go wakes the thread of an idle core to look for it. A request passes between goroutines about ten
// times, so a node with idle cores spends much of its CPU time on these wake-ups. On one core, the same goroutines work in rounds:
//
//	poll ── connections and links that are ready ── one write of the log ── one write for each link ── poll
//
// A system call that waits does not keep the core, so a slow disk stops no other goroutine. Code that computes for long calls UseAll.
// See docs/design/node.md#cores.
package cores
