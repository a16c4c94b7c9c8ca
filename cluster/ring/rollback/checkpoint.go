package rollback

import (
	"encoding/binary"
	"errors"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// Checkpoint is a point in the history of a cluster's repair rounds. The zero Checkpoint is before all others.
type Checkpoint struct {
	Epoch ring.Epoch
	Time  object.HLC
}

// Before orders checkpoints by epoch, then by time.
func (c Checkpoint) Before(other Checkpoint) bool {
	return c.Epoch < other.Epoch || c.Epoch == other.Epoch && c.Time < other.Time
}

func (c *Checkpoint) raise(to Checkpoint) {
	if c.Before(to) {
		*c = to
	}
}

// Record is the state that a node keeps on its disk.
type Record struct {
	Node     object.NodeID
	Own      Checkpoint // the disk has all that the rounds up to here have brought
	Required Checkpoint // every member has reached it
	Members  Requirements
}

// Status is the state that a node sends to other members. The zero Status says nothing.
type Status struct {
	Own      Checkpoint
	Required Checkpoint
	// Latest is the exact checkpoint of the last purge. It is not stored, so that snapshots of all disks may be some seconds apart.
	Latest Checkpoint
	// Members has the requirements of a few members.
	Members Requirements
}

const (
	checkpointLen = 2 * 8
	recordLen     = 8 + 2*checkpointLen

	// StatusLen is the length of an encoded Status without Members.
	StatusLen = 3 * checkpointLen
)

// ErrShort is returned for bytes that are too short for a Record or a Status.
var ErrShort = errors.New("rollback: too few bytes")

func (c Checkpoint) append(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, uint64(c.Epoch)), uint64(c.Time))
}

func parseCheckpoint(b []byte) Checkpoint {
	return Checkpoint{Epoch: ring.Epoch(binary.BigEndian.Uint64(b)), Time: object.HLC(binary.BigEndian.Uint64(b[8:]))}
}

// Append appends the record's bytes.
func (r Record) Append(dst []byte) []byte {
	return append(r.Required.append(r.Own.append(binary.BigEndian.AppendUint64(dst, uint64(r.Node)))), r.Members...)
}

// ParseRecord reads a record. It ignores further bytes, which a later version may append.
func ParseRecord(b []byte) (Record, error) {
	if len(b) < recordLen {
		return Record{}, ErrShort
	}
	return Record{
		Node: object.NodeID(binary.BigEndian.Uint64(b)), Own: parseCheckpoint(b[8:]), Required: parseCheckpoint(b[8+checkpointLen:]),
		Members: ParseRequirements(b[recordLen:]),
	}, nil
}

// Append appends the status's bytes.
func (s Status) Append(dst []byte) []byte {
	return append(s.Latest.append(s.Required.append(s.Own.append(dst))), s.Members...)
}

// ParseStatus reads a status. It ignores further bytes, which a later version may append.
func ParseStatus(b []byte) (Status, error) {
	if len(b) < StatusLen {
		return Status{}, ErrShort
	}
	return Status{
		Own: parseCheckpoint(b), Required: parseCheckpoint(b[checkpointLen:]), Latest: parseCheckpoint(b[2*checkpointLen:]),
		Members: ParseRequirements(b[StatusLen:]),
	}, nil
}
