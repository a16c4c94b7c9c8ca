// Package advise says whether a ring needs nodes or can spare some, which ones, and why. rondo admin advise prints its advice, and
// /metrics gives it to autoscalers.
//
//	Facts ──┐
//	        ├──> Give ──> Advice: keep, add where, remove whom; reasons
//	Limits ─┘
//
// Invariant: the same facts and limits give the same advice. The package asks no node, reads no clock and remembers nothing; its
// caller gathers the facts.
//
// Invariant: with the same data and load, no advice takes back one that was followed. The exception is a better place: a node in
// another rack may be advised in exchange for the one that was added.
//
//	advise.go   what may be advised, and in which order that is looked for
//	project.go  what the loss of a node or rack would leave the others with
//	load.go     which load more nodes would relieve, and when it has been measured for long enough
//	racks.go    steps of one node in each rack
//	spread.go   how copies spread over weights and racks; an estimate, not cluster/ring's own placement
//	peers.go    how a loss falls on few nodes if peers are limited
//	shortage.go whether the disks have space for a plan
//	memory.go   whether the filters and indexes of the keys fit into memory
//	words.go    warnings, and figures as people read them
//	table.go    the advice and the facts as text
package advise
