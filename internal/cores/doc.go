// Package cores runs the process on one core while one core is enough, and on all its cores otherwise.
//
// Whenever a goroutine becomes ready, Go wakes the thread of an idle core to look for it. A request passes between goroutines about ten
// times, so a node with idle cores spends much of its CPU time on these wake-ups. On one core, the same goroutines work in rounds:
//
//	poll ── connections and links that are ready ── one write of the log ── one write for each link ── poll
//
// A system call that waits does not keep the core, so a slow disk stops no other goroutine. Code that computes for long calls UseAll.
// See docs/design/node.md#cores.
//
// # When all cores are used
//
// For each of these reasons, the process uses all cores for at least a second. Each line also says when the node notices the reason.
//
//   - The load exceeds 85% of the core: Within about 200 ms.
//   - A script runs for long: After 1 ms and 16 commands, or about 320,000 instructions.
//   - A cluster's node runs a large step: At the step's first 4,096 rows or 512 KiB.
//   - Any other work keeps a goroutine waiting for 25 ms: At the next sample; samples are 20 ms apart.
//   - Other processes cause such waits again and again: After 500 ms.
package cores
