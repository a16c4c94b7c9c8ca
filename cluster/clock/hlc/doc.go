// Package hlc is a node's hybrid logical clock. It issues the readings that stamps are made of, and never the same one twice,
// crashes included. It follows Kulkarni, Demirbas et al., "Logical Physical Clocks" (2014), section 3, and adds durable ceilings.
//
//	                       ┌─ Physical: the present, from the wall clock and the monotonic clock
//	                       │  ┌─ Latest: the latest reading issued or observed
//	                       │  │   ┌─ moving ceiling: rises with the machine's uptime; after a kill the clock goes on here
//	                       │  │   │                 ┌─ ceiling: fsynced; after a power failure the clock goes on here
//	 ──────────────────────┴──┴───┴─────────────────┴─────────────────────────> time
//	                          └ the next reading
//
//	Tick      the later of the present and Latest + 1
//	Read      the later of the present and Latest; issues nothing
//	Observe   Latest becomes what a peer has read, unless that is too far ahead of the present
//	Steer     corrects the present; going back by more than half a second may begin a new era (docs/design/clock.md)
//	MakeRoom  the ceilings go up: waits for the disk
//
// Invariant: every reading issued is above every reading issued or observed before.
//
// Invariant: every reading issued is below both ceilings. A restarted node takes the lower ceiling that is valid as its Latest, so
// it never issues a reading again, wherever the wall clock stands.
//
// Observed readings may be above the ceilings until the next MakeRoom, so after a crash the clock may be behind one. Rows on the
// disk can carry such a reading. Therefore a change to a row is always stamped above the row, whatever the clock says.
//
// The moving ceiling is a line: the present at some uptime of the machine, by the monotonic clock, and how far above the present
// readings may be. It rises with time, so it is written only together with the fixed ceiling, and when the wall clock or a peer
// takes the clock above it. Nothing is issued until that is done. A process that was killed is followed by one that begins there, some 40 ms ahead of
// the time. Where others hear of that and are killed within a second, they begin as much further ahead.
//
// A disk without space takes no moving ceiling. The clock then raises the fixed ceiling above the one that the last moving ceiling names,
// which makes that moving ceiling void. So a full node keeps its clock, and a kill has the effect of a power failure.
//
// After a power failure the present is taken as Ahead before the fixed ceiling, where it was when the ceiling was set. Until the
// wall clock has caught up, for Ahead at most, readings go on from the ceiling by their counters. So a node that crashes repeatedly
// does not get further ahead each time, and a node waits for that time before it starts (StartDelay).
//
// The clock has no goroutine and no disk. Its node, or the simulator, calls MakeRoom in time (see HasRoom), and time comes in as
// functions. MachineUptime is the one for Linux.
package hlc
