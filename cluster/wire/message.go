package wire

import (
	"github.com/rondokv/rondo/engine/object"
)

// Message is a pointer to one of the types in the table of kinds. A message must not change once it was handed over for sending, since
// several envelopes may share it.
type Message interface {
	Head() *Header
	Kind() Kind
	// bodySize returns the length of the bytes that appendBody appends, and whether they exceed a bound.
	bodySize() sizer
	appendBody(dst []byte) []byte
}

// Header is what every message begins with. A reply repeats the request's Partition, ID and Asker.
type Header struct {
	Partition uint16
	Epoch     uint64             // of the sender's ring
	HLC       object.HLC         // the sender's clock as it sends
	ID        uint64             // names the request at who asks
	Asker     object.Incarnation // of the node that asks, so that replies to an earlier life of it are known
	Budget    uint32             // ms that the asker goes on waiting; 0 in replies
}

// Head returns the header itself.
func (h *Header) Head() *Header { return h }

// Status is how a request went. Values are for ever: append only.
type Status uint8

// The statuses.
const (
	StatusOK Status = iota
	// StatusShadowed: stored, but a greater stamp of another writer shadows it; the reply carries what does. No ack.
	StatusShadowed
	// StatusUnable: a row that the request needs cannot be read. Nothing was stored.
	StatusUnable
	// StatusEpoch: the request's epoch is older than the partition's stage allows, or newer than the replica knows.
	StatusEpoch
	// StatusNotReplica: the node is not a replica of the partition.
	StatusNotReplica
	// StatusOverloaded: the node's queues are full. Nothing was stored.
	StatusOverloaded
	// StatusExpired: the request's budget was used up before it was its turn, or the clock's ceiling was in the way. Nothing was stored.
	StatusExpired
	// StatusDrift: the sender's clock is too far ahead. Nothing was stored.
	StatusDrift
	// StatusFull: the disk has no room, or the node takes no more hints. Nothing was stored.
	StatusFull
	// StatusNoHint: a fallback was asked for what its hints hold and it holds none for the keys.
	StatusNoHint
	// StatusUnavailable: too few replicas are reachable for the level; nothing was stored. See ForwardReply.Count.
	StatusUnavailable
	// StatusTimeout: what became of the operation is not known. See ForwardReply.Count.
	StatusTimeout
	// StatusLevel: the level can never be met on this ring. Body is the text of the error.
	StatusLevel
	// StatusError: the operation was refused; Body is the text of the error.
	StatusError
	// StatusNotCopied: the node is to copy the partition and has not begun: it will have what a majority of the old owners has.
	StatusNotCopied
	// StatusMany: a key differs in more elements than the node can name, and nothing is sent of it. See Read.Few.
	StatusMany
	// StatusLocked: the node's rows do not count, because of a transaction or a higher ballot. See Guard. The rows of a Write are stored.
	StatusLocked
	// StatusUnreachable: like StatusUnable, because the row is in a storage tier that does not answer. It needs feature level 3.
	StatusUnreachable
	statusEnd // one past the last
)
