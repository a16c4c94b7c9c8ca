// Package cluster is a Rondo node: it drives the replication core of package dynamo, which is pure, with goroutines, timers and a
// store.
//
// Each partition has a dynamo.Partition and a mutex that guards it together with the partition's rows. The goroutine that brings an
// operation also steps the core. The mutex is never held across a sync, but for one case: see heal.go.
//
//	Start   lock partition · core.Begin · Ready · Store.Apply (visible) · count · unlock
//	Finish  wait for the commits of a whole pipeline, then for the writes that its reads saw
//
// All operations in one slot take this way, also expiry and eviction. Start and Finish also take operations on several slots (see
// MultiSlot). A standalone node runs those as a Joint, which locks all their partitions. A cluster runs them as a Span, whose steps take the
// way above. Scans and counting see many keys, so they read
// the store directly. They take the databases' tombstones from the cores.
//
// Invariants:
//
//   - Nothing is answered before it is as durable as the store's policy says. That includes the writes that a read shows (see
//     Finish).
//   - Stamps of a partition are issued under its mutex, so their order is the order of execution.
//   - No stamp is issued at or above the durable ceiling, so none is issued again after a crash (package hlc).
//   - All partitions work by the ring that Node.Ring returns, or by the one that SwitchRing is putting in force.
//
// While the ring has one node, the core finishes every operation at once and sends nothing. The node's own clock is then the
// watermark up to which dead rows may be removed.
//
// The ring changes while the node serves. A Keeper drives the node's part in the agreement on the next ring (package epoch),
// SwitchRing takes all partitions into it, and the mover copies and clears what moves:
//
//	links ──> Keeper: save, send ──> Adopt ──> SwitchRing: each partition in a step ──> mover: Move, paced ──> Progress ──> Keeper
//
// Two more goroutines compare the store's files with their checksums, and have damaged rows replaced (package maintain, heal.go).
//
// Node assembles its parts and runs operations. A part has its own state, and gets only the parts that it uses (NewNode):
//
//	part                 job
//	view                 the ring in force, the clocks, and which members are reachable. Most other parts read it. Its Ticker runs the timers
//	view/timekeeper      keeps the clock at the cluster's time, and raises its durable ceiling
//	view/health          knows which nodes are late or busy, and refuses work that could only time out
//	operation            decides how long an operation waits, and when it runs again
//	operation/multislot  runs commands over several slots at the client's node
//	operation/waitlist   queues the clients that block on a key
//	keyspace/expiry      removes expired keys and fields, and purges rows that no longer show
//	keyspace/keycount    keeps the key counts and the expiry index in step with the rows
//	readahead            waits for the disk before a partition is locked
//	partitionTable       finds and visits partitions
//	Inbox, router        deliver the messages of peers
//	commitWaiters        wait for the disk in place of goroutines with deadlines
//	healer               replaces damaged rows
//	keyInspector         reports what each member holds of a key
//
// The files expiry.go, keycount.go, readahead.go and multislot*.go connect the packages of those names to calls and partitions.
//
// A partition is not such a part. It keeps a pointer to its Node, because it passes the results of each step to most of the parts.
//
// This package knows no disk (see Store), no sockets (see Links) and no Redis protocol.
//
// docs/design/node.md explains the waits for the disk, and docs/design/operation.md the deadlines.
package cluster
