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
// If the Host is a Courier, each phase usually takes one pass over the slots of each node: see multistep.go.
//
// Invariant: Prepare, Check and Commit succeed only if the slot's keys have been locked without a gap. So all keys were locked at once at
// the end of the last Lock, and that instant is the transaction's place in the serial order.
//
// The coordinator stores nothing. If it dies, a primary with a prepared entry has Resolve ask the home slot, which aborts a transaction
// that it has not committed.
//
// This is two-phase commit (Gray, "Notes on Data Base Operating Systems", 1978) over Paxos groups, with locks in the leaders' memory, as in
// Spanner (Corbett et al., OSDI 2012, section 4.2.1). Package dynamo has the primaries' side, and docs/design/transactions.md#transactions-over-several-slots the reasons.
//
// # Multi-steps
//
// A Lock uses multi-steps if all of these conditions hold:
//
//   - The transaction is in its first attempt, and reads at QUORUM or LINEAR.
//   - The Lock is the first in each of its slots, and does not include the home slot of a batch on hot keys.
//   - Each slot has two or three healthy replicas, one of them in the coordinator's datacenter, and is not moving.
//   - The Lock has at most 256 keys and 64 KiB, and asks for no whole collection.
//
// Lock takes one round trip on three nodes, and at most two on larger clusters. A declined lock adds one round trip. The primary declines
// unless it leads, has the permission to write, and no transaction or blind write wants the keys.
//
// Votes are carried if a Lock has used multi-steps, and all of these conditions hold:
//
//   - The transaction changes nothing or writes at QUORUM, and has at most 256 slots and 64 KiB.
//   - Each slot has three healthy replicas. The coordinator is one of them, or all are in its datacenter.
//   - No Lock has reported more than eight locks or entries in its partition. Each carried version repeats the other entries, so shared
//     Accepts are cheaper there.
//   - For Commit, the reply precedes Finish, and the transaction is no batch on hot keys.
//
// A carried version has its own number in the leader's ballot, so followers order it like any Accept. The leader keeps the keys locked, and
// learns of the majority from Finish or from its next Accept. It sends that Accept if a step is repeated, a slot asks for the outcome, or a
// decision waits for up to 250 ms. It also does so before it gives up the permission to write, because the next primary's plain writes must
// meet the entry.
//
// The third replica gets only the rows, with Finish. It remembers the last eight such entries, so a later version does not lock their keys
// again. A coordinator may stand still during a purge, so followers judge the age of carried rows by the version or the entry, and not by
// the message.
//
// Finish uses multi-steps for the slots that they have locked, if the reply precedes Finish. Rows may enter the data at any time after the
// commit, so a follower needs no word from its leader. Each replica syncs the rows as usual before it answers.
//
// The coordinator has an entry dropped only if all replicas have stored its rows. Otherwise it sends Finish, and the primary sends the rows
// or keeps hints. The primary also sends the rows after 250 ms without a drop, and immediately if a transaction waits for keys. The drop of
// the home slot is Forget. The drop of an unchanged slot is Release, and leaves immediately.
//
// A follower declines a comparison while it has bypassed the permission of a replica that does not know yet. A node gets 200 ms to vote.
//
// # Evaluation
//
// The first Lock fetches a script's declared keys, and small collections arrive whole. With at most 64 keys, it also fetches both ends of
// each list. A declared key that the script never touches may be unreachable.
//
// Any other key is guessed to be absent, so the script continues and finds more keys. One round trip locks them all, and the script runs
// again.
//
//   - An evaluation with guesses does not count, and neither do its errors.
//   - Guessing stops after 4,096 commands without a new guess, or after 1,024 guesses plus one for every 4 fetched bytes.
//   - If each key names the next key, later evaluations wait for keys instead. A chain of n keys takes n round trips and log n evaluations.
//   - An evaluation that has waited for a key does not count, because its stamp could be too old.
//   - If a guessed key cannot be locked, the transaction restarts without guesses.
//
// A large transaction can outlast a lease that it checks, and no client can renew a locked key. So from 4,096 keys on, below LINEAR, an
// evaluation still sees a key that has expired since its Lock. It may only delete that key, because replicas hide all rows from before the
// expiry. After any other change, it runs again and sees the expiry.
package span
