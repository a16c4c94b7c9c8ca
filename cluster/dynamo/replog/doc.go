// Package replog is one replica of a replicated log, as a state machine without I/O or goroutines. It does not look into the entries.
//
//	a partition ── Port.Append, Port.Confirm ─┐           ┌── Writes: one batch, to store
//	a peer ─────── Receive ───────────────────┼── Log ────┼── Messages: to send
//	the disk ───── Durable, Refused ──────────┘  (Ready)  └── Visit: partitions that have news, for Port.Take
//
// Any goroutine may call a Log and its ports, also with a partition's mutex held. One goroutine at a time carries out Ready:
//
//	for r := log.Ready(now); r.Any(); r = log.Ready(now) {
//		if len(r.Writes) > 0 {
//			commit, err := store.Apply(r.Writes)    // on an error: log.Refused(now)
//			later(commit, r.Sync, r.Batch)          // in the order of the batches: commit.Wait(), log.Durable(r.Batch), Ready
//		}
//		links.Send(r.Messages)
//		visit(r.Visit)                                  // in any order, also in parallel
//	}
//
// The log and its partitions must share one store, whose batches become durable in their order. So a durable batch of the log proves
// that the rows of all entries which were merged before it are durable too.
//
// # The indexes of a replica
//
//	       base          merged      handed      commit        durable      stored       last
//	─────────┼─────────────┼───────────┼───────────┼──────────────┼───────────┼───────────┼──>
//	 dropped │ in the data │ with the partitions   │ on this disk │ in batches│ in memory │
//	         └────────────────────────────── the tail ────────────────────────────────────┘
//
// commit may also lie beyond durable, since the other replicas can be a majority.
//
// # The files
//
//	group.go     which partitions share a log
//	log.go       the state, and the driver's calls
//	port.go      a partition's calls, and the handing over of committed entries
//	tail.go      the entries in memory
//	store.go     the stored rows
//	follower.go  taking frames, and reporting
//	leader.go    sending frames, committing, and shortening the tail
//	election.go  promises and takeovers
//	route.go     which replica should lead
//	confirm.go   confirmations of reads
//
// The tests run whole logs in virtual time (world_test.go), and check each step against a model (model_test.go). -schedules sets how many
// random schedules they run.
//
// docs/design/log.md has the invariants, and the reasons against a library.
package replog
