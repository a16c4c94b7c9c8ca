// Package register is the agreement of a partition's owners on the transactions that are under way. It is pure: no I/O, no clock.
//
// The register's value is a set of entries. An entry has the stamped rows of one transaction. The transaction is committed once a majority
// has accepted a version with its entry. Only then do its rows enter the data, and the entry is dropped when a majority has stored them.
//
//	leader                                  owners
//	  | Prepare, ballot ------------------->|   once for a leader
//	  |<------ Promise, version, entries ---|   the leader adopts the highest version of a majority, and nothing of the others
//	  | Accept, version 1 ----------------->|   commits the adopted entries
//	  | Accept, version 2: entry e -------->|   e is committed when a majority has acked
//	  | Write, the rows of e -------------->|   package dynamo
//	  | Accept, version 3: without e ------>|
//
// If two owners are a majority, a follower stores the rows with its vote, and no Write is sent.
//
// An Acceptor is an owner's state, and a Proposer is the leader's state in one ballot. Package dynamo sends the messages and stores the rows.
//
// Invariant: every version above one that a majority has accepted has all its entries, except those whose rows a majority has stored.
// An entry of a transaction over several slots differs in two ways. A prepared entry is applied only once another slot has the decision, and
// is dropped without its rows if that slot has aborted the transaction. A decision stays until nobody will ask for it.
//
// This is Paxos (Lamport, "Paxos Made Simple", 2001) on a register that is rewritten, as in CASPaxos (Rystsov, 2018), with a leader that keeps
// its ballot. While a partition moves, each step needs a majority of both lists.
//
// # Stored rows
//
//	head    'm' 't' first slot u16           format u8 | flags u8 | promise | version | each entry | crc32c u32
//	entry   'm' 't' first slot u16 | stamp   format u8 | wire.Entry | crc32c u32
//
// Flag 1 says that the register has held a LINEAR entry. Without flag 2, the head has the stamp of each entry. With flag 2, each entry begins
// with a length u16, followed by the wire.Entry. After the length 0 comes the stamp of an entry that has a row of its own.
//
// The format and the checksum are those of package object's rows, so the store keeps a large entry in pieces. A stamp and a ballot
// are three u64 each. A version is a ballot and a u64.
//
// The package does not lock keys, evaluate operations or choose a leader. docs/design/transactions.md has the whole design.
package register
