// Package operation takes an operation from its first try to its result. It decides how long the operation waits, and when it
// runs again. See docs/design/operation.md.
//
// The package is pure. A Host does all waiting, so a node and the simulator run the same Machine:
//
//	m.Init(request, host, node, now)
//	m.Start(now)
//	host.Commit() // a pipeline starts all its operations first
//	if recoverable := m.Finish(); recoverable {
//		m.Recover(op, peers)
//	}
//	if m.Refused() {
//		operation.AwaitQueues(machines, pipeline)
//	}
//
// Invariant: an operation runs again only after a try that has stored nothing.
//
// The package does not choose replicas (package dynamo), or find out whether a write was stored (package recovery).
package operation
