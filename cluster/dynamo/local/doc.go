// Package local is one partition on this node, as all roles of the replication core see it. It knows no role.
//
// An Env has:
//
//	Host, Opts  the node: its rows, its clock, the peers that it hears, and its settings
//	Place       the owners of the partition in the current ring
//	Store       the rows. Each change is merged, journaled and counted
//	Mark        the purge watermarks. Record says whether the Journal can be trusted
//	Agenda      the work for further steps, and the time of the next tick
//	Out         the effects of the step: one batch, messages, answers and events
//
// A step makes at most one batch, and cannot read it. If the store refuses the batch, Env.RollBack discards it and reloads the state that
// the step has changed in memory.
//
// Output withholds whatever must not leave the node yet:
//
//	a reply that promises stored rows          until their batch is durable (Output.Release)
//	a write behind a long write of its keys    until the long write is answered (sequencer.go)
//	a write after a decisive vote              until the vote is durable (withhold.go)
//	the removal of a popped element            until another node has the pop's receipt (withhold.go)
package local
