package resp

import (
	"fmt"
	"strconv"
)

// Errors that are Rondo's own. The first word says what is known of this one command: after UNAVAILABLE, OVERLOADED and MISCONF it
// has stored nothing; after TIMEOUT it may yet take effect; after PARTIAL a part of it has.
//
// None of them has a code that makes libraries resend a whole pipeline, such as CLUSTERDOWN, LOADING or TRYAGAIN. A node cannot see
// where a pipeline begins or ends, so such a code is true only on a connection that runs no write at all.
// See docs/design/libraries.md#errors-that-libraries-retry.

// ErrDiskFull refuses writes that need disk space. Reads and deletes still work.
const ErrDiskFull Error = "MISCONF Free disk space is below disk.reserve. Writes that need disk space are refused until you free some. Reads and deletes still work. See the node's log for details."

// ErrReserveUsed replaces ErrDiskFull when the disk has no space for deletes either.
const ErrReserveUsed Error = "MISCONF Free disk space is below disk.reserve. Less than a quarter of the reserve is left, so deletes are refused too. Remove other files, enlarge the disk or lower disk.reserve."

// ErrWriteTooLarge refuses one large write on a disk that is not full yet.
const ErrWriteTooLarge Error = "MISCONF This write needs more disk space than is free above disk.reserve. Nothing was stored. See the node's log for details."

// ErrNoFiles refuses all writes while the store cannot create files, because it has run out of inodes, quota or file descriptors.
const ErrNoFiles Error = "MISCONF The store cannot create files, so writes are refused. Reads still work. See the node's log for the cause."

// ErrTierBacklog refuses all writes late in an outage of the storage tier.
const ErrTierBacklog Error = "MISCONF The storage tier is unreachable, and too many compactions wait for it. Writes are refused until the tier is back. See the node's log for the cause."

// ErrOutboxFull refuses the writes that the change feed covers, while their events cannot be delivered.
const ErrOutboxFull Error = "MISCONF The outbox of the change feed is full, so writes that the feed covers are refused. Run rondo status for the cause, or raise outbox.max-bytes."

// ErrManyEvents refuses a write whose record would be too large.
const ErrManyEvents Error = "ERR The events of this write exceed the change feed's limit of 32 MB. Split the script or transaction."

// ErrStoreFailed is the reply of a store that has stopped after a failed write.
const ErrStoreFailed Error = "MISCONF The store has stopped after a failed write. The node acknowledges no writes until you restart it. See the node's log for the cause."

// ErrUnreadable answers a read of a row that did not pass its checksum.
const ErrUnreadable Error = "UNAVAILABLE the row is unreadable on this node and quarantined; it is not known to be absent"

// ErrProtected is sent to a client on another machine while no password is set. Clients recognize it by its first word.
const ErrProtected Error = "DENIED Rondo is running in protected mode: this node has no password, so it serves only clients on its own machine. " +
	"To let this client in, restart the node with a password (--requirepass, RONDO_REQUIREPASS or requirepass in the configuration file), " +
	"or run 'CONFIG SET requirepass <password>' on the node's machine. " +
	"On a trusted network you can set protected-mode to no instead; anyone who reaches the port can then read and change all data."

// ErrOldMap refuses a command that could run out of order if the client sent it again to another node. Its first word makes a client
// reload the slot map, but it names no node.
const ErrOldMap Error = "MOVED The client's slot map names an unreachable node. This command did not run, but other commands of its batch may have run."

// Moved sends a client of the cluster port to the node that serves slot.
func Moved(slot uint16, addr string) Error {
	return Error("MOVED " + strconv.Itoa(int(slot)) + " " + addr)
}

// Acks counts replicas: how many answered of those that a level needs.
type Acks struct {
	Got  int    // answered, or reachable before anything was sent
	Need int    // for the level
	Of   int    // replicas of the partition
	DC   string // the datacenter that they are counted in; empty: all
}

// Disputed refuses an operation on a database whose keys another node looks for in other slots. Nothing was sent.
func Disputed(db uint8) Error {
	return Error(fmt.Sprintf("UNAVAILABLE the nodes have different settings databases.one-slot, which concerns database %d: give all the same", db))
}

// Unavailable refuses an operation before anything was sent: it is safe to retry.
func Unavailable(a Acks) Error {
	where := ""
	if a.DC != "" {
		where = " in datacenter " + a.DC
	}
	if a.Got >= a.Need {
		return Error(fmt.Sprintf("UNAVAILABLE need %d of %d replicas%s; enough are up, but one was not ready in time. Try again", a.Need, a.Of, where))
	}
	return Error(fmt.Sprintf("UNAVAILABLE need %d of %d replicas%s, %d reachable", a.Need, a.Of, where, a.Got))
}

// ErrNoMajority answers an operation at LINEAR that has run out of time before it stored anything.
const ErrNoMajority Error = "UNAVAILABLE a majority of the replicas did not answer in time; nothing was stored"

// ErrTimeUnconfirmed refuses an operation on a node that has had to guess the time.
const ErrTimeUnconfirmed Error = "UNAVAILABLE no majority of the members has confirmed the time since this node started. Start more members, or correct their clocks"

// ErrUsersUnconfirmed refuses a command on a node that may have missed the revocation of its user.
const ErrUsersUnconfirmed Error = "UNAVAILABLE this node has reached no majority since its start, so its users may be out of date. " +
	"It serves only users and prefixes with a configured level below QUORUM"

// Timeout answers an operation whose outcome is not known. The prefix is one
// that no client retries by itself.
func Timeout(a Acks) Error {
	return Error("TIMEOUT unknown, acks " + strconv.Itoa(a.Got) + " of " + strconv.Itoa(a.Need))
}

// Partial answers a command over several slots of which some are done and others
// are not: what is done stands, and what is not was not begun. why is the text of
// the first that failed.
func Partial(done, of int, why string) Error {
	return Error("PARTIAL done in " + strconv.Itoa(done) + " of " + strconv.Itoa(of) + " slots; " + why)
}

// PartlyUnknown is Partial where the outcome of a part is not known: why is the
// text of a TIMEOUT.
func PartlyUnknown(done, of int, why string) Error {
	return Error(why + ", done in " + strconv.Itoa(done) + " of " + strconv.Itoa(of) + " slots")
}

// Overloaded refuses an operation before anything was done because a queue is
// full; what names it.
func Overloaded(what string) Error {
	return Error("OVERLOADED " + what + " is full, nothing was done, try again later")
}

// ErrTierUnreachable answers a command that needs rows from a storage tier that does not answer.
const ErrTierUnreachable Error = "UNAVAILABLE the command needs data from the storage tier, which is unreachable. Try again later, or see rondo admin tier"
