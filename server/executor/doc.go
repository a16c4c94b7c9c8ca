// Package executor runs a connection's operations on keys through the node. It knows no sockets, users or command handlers.
//
// A connection has one Executor. The executors of a server have one Shared. Each operation is a Step, and all steps take the same way:
//
//	Run          a command ────────────┬─> decide ─> sequencer ─┐
//	RunGroup     writes of one key ────┘                        │
//	RunScript    a script or function ───> sequencer ─> decide ─┼─> dispatch ─> submit: Node.Start
//	Transaction  EXEC ─────────────────┬─> decide ──────────────┘                 ^
//	Watch        WATCH ────────────────┘          StartRead: SCAN, SYNC, WAIT ────┘
//
//	Settle       Node.Finish, once for all steps that were started
//	ServeWaiters waits until the blocked clients that the steps have woken have their replies
//	Complete     turns the result of a step into its reply
//
// In a cluster, the sequencer queues writes, and the reads that may share a stage, until another read arrives or Settle is called. It
// then starts them in the stages that package order chooses.
//
// decide finds the levels and calls route.Choose. The route then travels to the node in the call. If the route is BySlot, each part gets
// a decision of its own. If the route of MGET or one of its variants is TwoPhase, the sequencer usually runs it as a snapshot instead.
//
// In a cluster, dispatch waits at the node's admission.Gate before the first step of a command, unless the step joins steps that are under way.
//
// # Invariants
//
//   - From submit until Settle, a pending step belongs to the node, which may evaluate it on any goroutine.
//   - The steps of two commands are pending together only if order.Overlaps allows it.
//   - A step waits for the pending steps of its slot, unless all are reads below LINEAR.
//   - Steps on one slot and steps on several slots are never pending together.
//   - An executor waits at the gate only while it has no step under way, and holds no place after Settle.
//   - No reply is sent before Settle has returned.
//   - No panic of an evaluation reaches the node, whose locks other clients need.
//
// # Other nodes
//
// The node forwards a step that another node must run. Step.AppendBody encodes it, and a Receiver decodes it there.
package executor
