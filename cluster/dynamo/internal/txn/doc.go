// Package txn runs the transactions of one partition through its register, which is a Paxos register with several open entries.
//
// Every owner has a Voter, which stores the register and says which keys are locked. The primary also has Transactions:
//
//	part     job                                                                  file
//	queue    gives each transaction its keys, and joins those of a hot key        turn.go, batch.go
//	waits    moves the deadlines of transactions that wait for their turn         wait.go
//	role     gathers and evaluates a transaction that has its turn                role.go, summaries.go
//	leader   takes ballots, sends rounds and counts the votes                     leader.go
//	commit   stages the changed rows as an entry, and applies a committed entry   commit.go
//	offers   lets one follower's vote decide, which saves a round trip            decisive.go
//	tries    commits at most one try of a transaction that was sent again         tries.go
//	lender   does the steps of two-phase commit for the keys of this partition    lender.go, hold.go, multistep.go, carry.go
//	homes    batches transactions over several slots that share hot keys          home.go
//
// Package coord gathers and replicates the rows. Only this package can reach the ticket, ballot and entry of an operation.
//
// Invariant: no row of a transaction enters the data before a majority has accepted its entry, and the entry stays in the register until
// a majority has the rows.
//
// Package register has the rules of the votes, and package span coordinates two-phase commit. The design is in docs/design/transactions.md.
//
// # Accepts and drops
//
// Up to four Accepts are in flight. Each has the whole version, so its ack also counts for earlier Accepts. A version travels alone if it
// has a LINEAR entry or exceeds 256 KiB.
//
// The leader drops the entry once a majority has its rows. If that takes 800 ms, a new ballot resends them. The next Accept carries the
// drop, within 10 seconds. That time is 100 ms after dropping more than 16 KiB, or with a cache.grace of at most 30 seconds. Replicas
// remind the primary of leftover entries, with pauses that grow from 1 to 8 seconds.
//
// # The decisive vote
//
// The leader itself still answers nodes that are not replicas, levels that wait for the rows, and writes that publish messages or events.
// The rows of a prepared entry wait for Finish.
//
// A follower that refuses gets an ordinary Write. A silent follower gets the reply after 50 ms, and a hint after 800 ms. The decisive vote
// is not used in these cases:
//
//   - The partition is moving, so two votes may be no majority.
//   - The version has a LINEAR entry or begins a ballot, so the replicas should sync in parallel.
//   - The leader's vote takes over 50 ms. Two followers can commit without it.
//   - The version exceeds 256 KiB, or a long write is running. Only a Write keeps its order.
//
// # Batches
//
// Operations that queue for a locked key run as one transaction, up to 128 operations and 256 KB. The oldest operation whose keys are free
// starts the batch, so no operation starves. A later operation joins if it shares a key, has the same slot and levels, and its other keys
// are free.
//
// Reads of up to 128 rows join too. If the batch fails, such a read runs again alone. Expiry, eviction, steps of two-phase commit, and
// operations with under 50 ms left run alone.
//
// The operations of a batch, its members, run in order, each with its own reply, events and WATCH check. The batch cannot undo a single
// member's changes. So the batch dissolves if a member is killed, exceeds a limit, or takes it above 4,096 rows or 512 KB. That member then
// runs alone. After 25 ms, 1,365 written rows or 256 KB, the remaining members return to the queue.
//
// # Waiting for a turn
//
// A transaction that waits for its keys does not time out while their queue moves. The leader checks each waiting transaction eight times
// in a timeout. A key moves in these cases:
//
//   - A transaction with that key has succeeded since the last check.
//   - A spanning transaction has locked the key, and that lock cannot be broken yet. A prepared lock counts only while its coordinator is
//     busy.
//   - An older transaction wants that key, and waits for another key that moves.
//
// If a key moves and less than three quarters of the timeout are left, the leader adds three quarters. It notifies the node that forwarded
// the transaction, as for a large operation. So a transaction begins its turn with most of its timeout. All such waits of a request last
// two minutes at most.
//
// A forwarded overwrite must get its stamp before a limit, which cannot move. The leader refuses a waiting overwrite near its limit. Its
// node sends it again, and adds twice the time waited to the limit.
//
// # A cut link
//
// If only the link between the leader a and the later replica b is cut, b relays its transactions through c.
//
// This detour adds one round trip, and ends when the link returns, a relay fails, or the ring no longer puts a before b. Reminders take the
// detour too. If c has lost a as well, it returns the reminder, and b leads again. A dead leader takes no ballots, so failover is not
// delayed. Plain overwrites are not relayed. Safety never depends on these rules.
package txn
