// Package timekeeper keeps a member's clock at the time of the cluster's majority. docs/design/clock.md has the rules.
//
// An Agreement decides when to poll the other members, and sets the clock by their votes. It has no I/O or goroutine, so the simulator runs
// it too. A Keeper drives it in a real node:
//
//	every Interval:   if a.Due() { send a.Vote() to all members; a.Decide(members, answers) }
//	for a question:   a.Hear(its vote); answer with a.Vote()
//
// A Raiser keeps the clock's durable ceiling ahead of the clock.
//
// The package is no time service: it corrects only differences that hlc.Clock.AgreeFirmly rejects, and never sets the machine's clock.
package timekeeper
