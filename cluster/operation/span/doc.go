// Package span coordinates a transaction over several slots, on its client's node or at its Home. It is pure: its Host runs the steps, waits,
// and reads the clocks.
//
//	coordinator                      primaries of the slots
//	  | Lock ----------------------->|   locks the keys in memory, reads a majority, and lends the keys
//	  | evaluates                    |   and locks more if a script finds more
//	  | Prepare, the rows ---------->|   each slot that changes, except the home slot: a prepared entry in its register
//	  | Check ---------------------->|   each slot that was only read
//	  | Commit, the rows ----------->|   the home slot: the transaction is committed when a majority has this decision
//	  | Finish --------------------->|   the prepared entries are applied; the client usually does not wait for that
//	  | Release, Forget ------------>|   nobody waits for these
//
// If the Host is a Courier, each phase usually takes one pass over the slots of each node: see multistep.go. A transaction that only replaces its
// keys needs only the clocks of a majority for its Lock: see overwrite.go.
//
// Invariant: Prepare, Check and Commit succeed only if the slot's keys have been locked without a gap. So all keys were locked at once at
// the end of the last Lock, and that instant is the transaction's place in the serial order.
//
// The coordinator stores nothing. If it dies, a primary with a prepared entry has Resolve ask the home slot, which aborts a transaction
// that it has not committed.
//
// This is two-phase commit (Gray, "Notes on Data Base Operating Systems", 1978) over Paxos groups, with locks in the leaders' memory, as in
// Spanner (Corbett et al., OSDI 2012, section 4.2.1). Package dynamo has the primaries' side, and docs/design/transactions.md#transactions-over-several-slots the reasons.
package span
