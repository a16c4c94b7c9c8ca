// Package transfer moves the rows of one partition between this node and a peer, and purges dead rows.
//
// Transfers runs one transfer at a time. The driver sets the pace: each Move does a bounded piece of work.
//
//	Copy    a new owner copies from a majority of the old owners, or loads their sorted rows    copy.go, load.go
//	Clear   a former owner hands over the rows that an owner lacks, and deletes all rows        clear.go
//	Heal    an owner copies the rows that it has lost from all other owners                     heal.go
//	Repair  an owner copies what another owner's journal names, for a round                     copy.go
//	Audit   an owner copies what it lacks of a range of stored rows, for an audit               audit.go
//	Purge   an owner removes dead rows                                                          purge.go
//
// All but Purge run an exchange with one peer. A finder compares the two nodes, by their journals or by hashes of ranges, and a mover
// fetches or sends the rows that differ. Source answers the peer's side of an exchange. It keeps no state, except for the tokens of
// its journal.
//
// Syncs runs beside the transfer, at its own pace. It brings single keys in sync for the operations that wait for them (syncs.go, keysync.go).
//
// Invariant: a copy counts only once its rows are durable, and rows are deleted only once an owner has acknowledged them.
//
// Package repair decides when to repair, audit and purge. docs/design/membership.md and docs/design/repair.md have the reasons.
package transfer
