// Package dynamo is the replication core: what a coordinator, a replica and a keeper of hints decide, without I/O, clock or
// goroutines. It is driven by package cluster over real stores and links, and by the simulator over virtual ones.
//
// A Partition is the core of one partition on one node. It has the shape of a state machine with inputs and outputs:
//
//	client's operation ── Begin ───────┐                ┌── Writes: one batch, to store and make visible
//	peer's message ────── Receive ─────┤                ├── Messages: to send
//	the disk's progress ─ Durable ─────┼── Partition ───┼── Done: requests to answer
//	a peer found dead ─── Unreachable ─┤    (Ready)     └── Counts, Events
//	the time ──────────── Tick ────────┤
//	another ring ──────── SwitchRing ──┤
//	time to move rows ─── Move ────────┘
//
// A driver does, with the partition's mutex held, one step, takes Ready and does what it says in its order; without the
// mutex it waits for the batch to become durable and then steps Durable:
//
//	mu.Lock()
//	p.Receive(now, from, message)
//	r := p.Ready()
//	if len(r.Writes) > 0 {
//		if commit, err = store.Apply(r.Writes); err != nil {
//			p.Refused(err)
//			r = p.Ready()
//		}
//	}
//	batch := r.Batch
//	links.Send(r.Messages)  // queues; never waits
//	answer(r.Done)
//	mu.Unlock()
//	if batch != 0 {
//		commit.Wait()       // an error ends the process
//		mu.Lock(); p.Durable(now, batch); ...; mu.Unlock()
//	}
//
// A Request says how one run of an Op is to go: its slot, levels and deadline. All else that the operation asks of the core is a field
// of Needs, and all that its evaluation reports is a field of Outcome.
//
// # The parts
//
// This package and package coord are the coordinator and the replica of the Dynamo paper (DeCandia et al., SOSP 2007):
//
//	section  subject                                                    file
//	4.5      the first live node of the preference list coordinates     dispatch.go, forward.go, permission.go
//	4.5      get: ask R replicas, and merge their versions              coord/gather.go, coord/lagging.go
//	4.5      wait until large collections are in sync                   coord/difference.go
//	4.4      put: evaluate, and stamp the new version                   plain.go, coord/execute.go, coord/tentative.go
//	4.5, 4.6 send it to N replicas or their fallbacks, and await W      coord/replicate.go
//	4.5      a replica answers, and merges what it is sent              replica.go
//	5        read repair                                                coord/lagging.go
//	4.9      operations that are under way when the ring changes        coord/switch.go
//
// Partition has the entry points (step.go, upkeep.go), and passes each input to a role. All other roles are packages in this folder.
// None of them knows Partition, and each asks for what it needs through interfaces that it declares:
//
//	package   job                                                       imports, beside local
//	hint      keeps hints and replays them (section 4.6)
//	transfer  copies, hands over, recovers and purges rows
//	repair    rounds and audits (section 4.7)                           transfer, hint
//	txn       transactions, through the partition's register            coord, eval, inflight, locks, hint
//	coord     gathers and replicates rows, and counts the replies       eval, inflight, hint, transfer
//	inflight  the operations under way: phases, deadlines, answers
//	eval      runs an operation on this node's rows
//	local     the node, the owners, the rows, and a step's effects
//
// The dispatcher gives each request to one of two roles: plain.go or package txn. Both use coord, which imports neither.
// A FastPath (fast*.go) runs the usual reads and blind writes without steps, and hands them to these roles if anything else happens.
//
// Package request describes operations, and package timing has Time.
//
// # Rings that change
//
// SwitchRing takes a partition into a later epoch; Transfer says what the node has to move then, and each Move is a bounded step
// of it, which a driver paces by how Transfer().Bytes grows:
//
//	p.SwitchRing(now, r); Ready ...                     // what is under way goes on by the new lists, or begins again
//	for t := p.Transfer(); t.Role != TransferNone && !t.Done; t = p.Transfer() {
//		if t.Busy { wait for another step of the partition: an answer, a tick, a batch that became durable }
//		p.Move(now); Ready ...
//	}
//
// A message of a later epoch than the core's is refused. A driver keeps it back until it has switched instead, for the sender
// would take the refusal for a failure.
//
// # The life of an operation
//
// Reads run on any replica, writes on the primary: the first live node of the preference list. A node that is neither
// forwards the operation. Whoever runs it is its coordinator, and holds the key's rows itself.
//
//		                                           differ, or it writes
//		          ┌─ look ──> gathering ── enough ─┬──────────────> evaluate on own rows of this instant and
//		Begin ────┤   Read with digests            │                what was gathered; stamp; store; send whole
//		          │                                └─ all the same  rows to all replicas ──> awaiting
//		          └─ blind ─────────────────────┐     and a read:        ^                          │ enough acks
//		                                        └────────────────────────┘  answer at once          v
//		                                                                                        answer, linger
//
//	  - Looking: the Read carries a digest of what the coordinator has; a replica that has the same says only that, one that
//	    differs sends its rows in the same round trip.
//	  - One step: evaluating, stamping and storing happen together, on this node's own rows of that instant merged with what
//	    was gathered. So the primary puts all operations on a key into one order. At QUORUM and above, it needs the permission of
//	    all other owners, or else runs its writes as transactions behind a fence (permission.go, txn/fence.go).
//	  - Acks: own rows count once they are durable; a replica's ack is sent once they are durable there. Only replicas
//	    count, except at ANY and SLOPPY.
//	  - An answer that shows what not enough replicas are known to hold waits until they do: the blocking write-back.
//	  - At QUORUM and above, a blind write is tentative: it is stored here only after a follower has stored it. If all followers
//	    refuse it, it runs as a transaction (coord/tentative.go).
//	  - After the answer the operation lingers: replicas that have not acked by the deadline get a hint. A late reply that
//	    differs starts a read repair.
//
// UnavailableError says that nothing was stored anywhere. TimeoutError says that the outcome is unknown. They are never mixed up: from
// the moment that rows may be stored anywhere, only success or TimeoutError is possible.
//
// The design, with its reasons, is in docs/design/replication.md and docs/design/membership.md#epochs. The write-back before an answer is
// the second phase of ABD (Attiya, Bar-Noy, Dolev, "Sharing memory robustly in message-passing systems", 1995).
//
// What this package is not: it does not place partitions (package ring), count answers (quorum), merge rows (object),
// encode messages (wire), or find out who is alive.
package dynamo
