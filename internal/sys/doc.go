// Package sys makes system calls for which it is known beforehand whether they wait.
//
// Go treats all system calls alike. The caller keeps its processor, and a monitor thread (sysmon) takes it away if the call lasts. That is
// wrong at both ends:
//
//   - A sync waits for the disk. The monitor may take 20 ms to notice, and the goroutines of that processor stand still. Slow gives the
//     processor away first.
//   - A non-blocking socket never waits. But a call after an idle moment wakes the monitor, which then looks every 20 microseconds. Read
//     and Write leave it asleep, until the next timer of the process at most. A long command is preempted that much later.
//
// This is done on Linux. Under the race detector, which learns from reads and writes what happened before what, the calls are ordinary ones.
package sys
