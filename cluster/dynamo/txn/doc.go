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
package txn
