// Package request describes a client's operation to the replication core.
//
//	Op         what to read, and a pure function that decides what changes
//	Request    one run of an Op: its slot, route, levels and deadline, and its result
//	Call       a Request with all that the core knows about it
//	Execution  the rows that the Op sees, and the changes that it has made
//
// Package dynamo exports Op, Request and the errors to drivers. Call and Execution stay inside the core.
//
// Invariant: an error says that nothing was stored, unless it is a TimeoutError or a RemoteError.
package request
