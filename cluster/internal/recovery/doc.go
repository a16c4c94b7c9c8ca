// Package recovery decides what a node does when its client's operation has failed while it waited for other nodes. It is pure: a Machine
// yields steps as data, and a driver carries them out. The node and the simulator are the two drivers.
//
//	m := recovery.New(call, view)
//	for step := range m.Steps {
//		// Do what step.Kind says, and set step.Err and step.Answer.
//	}
//	return m.Err()
//
// The error of the latest try selects the next state:
//
//	the try             the steps                                          the result
//	stored nothing      Sleep, Rerun                                       that of the new try
//	was a transaction   Resend, until a receipt answers                    committed once
//	was a weak pop      Ask, Write a renewal; both again after the limit   delivered, or it has stored nothing
//	was an overwrite    Ask, again after the limit; Write a repeat         done, unless the replicas cannot place it
//	                    and Ask again if another write came in between     among the other writes
//	was another write   none                                               TIMEOUT
//
// Invariant: Rerun comes only when no earlier try can take effect any more. So a transaction runs exactly once or not at all.
//
// Each loop ends at a deadline, and the call keeps its error then. docs/design/replication.md#recovery has the protocol and its exceptions.
//
// # Special cases of overwrites
//
// The repeat of an overwrite reads its target at a quorum.
//
// The target is the key's tombstone for SET and DEL, the expiry for EXPIRE and PERSIST, and the named elements for the commands on
// collections. For JSON.SET, keys with siblings and several commands in one operation, it is all that the operation reads.
//
// A repeat can rely on the receipt's stamp only if that stamp belongs to the first run alone. That is not so in these cases:
//
//   - The overwrite became a transaction. Its receipt has the stamps of a whole batch, whose later members may have replaced it. That
//     receipt proves the commit instead.
//   - The write was restamped after a later write of its primary, or is a restamped operation of several commands.
//
// A relative expiry counts as the write's own result if the command would have set it at some time since the forward. An EXPIRE or PERSIST
// that finds no key removes the expiry as the sweep does, because the first run may have saved the key.
//
// An overwrite also returns TIMEOUT in these cases:
//
//   - The clock refuses to move past the limit.
//   - The client's own node has restamped the write, and has run a later write of the same key.
//   - The key keeps siblings, the first run is not acknowledged, and the repeat would add a value or delete a surviving value.
//   - The key has changed so that the repeat fails, for example with WRONGTYPE, and would not cover the first run.
//   - An EXPIRE or PERSIST shares its operation with other commands.
//
// # Acknowledged and unseen writes
//
// The client's node asks again after a repeat has refused to run, so the answers cover all that the repeat has read.
//
// A write is acknowledged if a majority has sent an ack for its newest stamp. The primary counts if it has the receipt. A silent primary
// counts only if all other replicas answer that it has not come up since the forward, because it sends rows before they are durable.
//
// Each plain write names its primary's previous write with a receipt in the partition. Without a gap in that chain, a replica has all
// receipts of the primary up to the latest write. Other rows from a peer are unvouched: a write after a gap, rows with later stamps than
// the chain, a transaction, and rows that are too large to inspect. A write is unseen if all of these conditions hold after its limit:
//
//   - All replicas except at most one lack the receipt, and have kept all receipts of that time.
//   - Since the forward, none of these replicas has unvouched rows from any other node.
//   - The partition's replicas have not changed.
//
// # Pops below QUORUM
//
// A pop with a receipt returns that reply. Its removal may be on too few replicas, so the element can be delivered twice. The removal may
// also exist only as a hint. So before a pop counts as absent, the first N − 1 reachable fallbacks are asked too. During a move, the
// replicas of both preference lists are asked.
//
// The removal must never arrive anywhere before its receipt, because the element would be gone and the pop would count as absent. So the
// primary withholds every other message with that removal until a node has answered the pop's write, and repeats that write meanwhile. This
// covers reads, repairs, hints and transactions, for six operation timeouts. Later writes below QUORUM leave the removal out instead, so a
// busy queue does not wait.
//
// An absent pop may have removed an element on the dead disk. If newer elements are pushed at that end, the next pop takes another element.
// The removed element would then vanish undelivered when the node returns. So the client's node rewrites the elements at risk with later
// stamps, immediately and again after the limit. These elements reach from the popped end to the first elements that are older than the
// pop. Then the node repeats the pop. A repeated move can leave two copies in its target.
package recovery
