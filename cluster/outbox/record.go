package outbox

import (
	"encoding/binary"
	"fmt"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Reader names a reader of the outbox. The values are stored, so they are permanent.
type Reader uint8

// The readers.
const (
	Feed    Reader = 1 // takes the keyspace events of a write
	Archive Reader = 2 // takes its rows, for the continuous backup
)

// ID names a record by the stamp of its write. A node issues no reading of its clock twice.
type ID struct {
	HLC  object.HLC
	Node object.NodeID
}

// IDOf returns the name of a write's record.
func IDOf(r *wire.Record) ID { return ID{r.Stamp.HLC, r.Stamp.Node} }

// Record is a stored record.
type Record struct {
	ID
	Payload []byte
	size    int // of its key and its row
}

const (
	idLen  = 16
	keyLen = 2 + 8 + idLen
	// nobody is the owner of the orphans.
	nobody object.NodeID = 0
)

func appendID(dst []byte, id ID) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, uint64(id.HLC)), uint64(id.Node))
}

func parseID(b []byte) ID {
	return ID{object.HLC(binary.BigEndian.Uint64(b)), object.NodeID(binary.BigEndian.Uint64(b[8:]))}
}

func appendKey(dst []byte, r Reader, owner object.NodeID, id ID) []byte {
	return appendID(binary.BigEndian.AppendUint64(append(dst, object.SpaceOutbox, byte(r)), uint64(owner)), id)
}

// ParseKey reads the engine key of a record. REQUIRES: the key is in Span.
func ParseKey(key []byte) (r Reader, owner object.NodeID, id ID) {
	return Reader(key[1]), object.NodeID(binary.BigEndian.Uint64(key[2:])), parseID(key[keyLen-idLen:])
}

// Span returns the engine keys of all records.
func Span() object.Span {
	return object.Span{Lo: []byte{object.SpaceOutbox}, Hi: []byte{object.SpaceOutbox + 1}}
}

func spanOf(r Reader) object.Span {
	return object.Span{Lo: []byte{object.SpaceOutbox, byte(r)}, Hi: []byte{object.SpaceOutbox, byte(r) + 1}}
}

// Write returns the write that stores a record for a reader.
func Write(r Reader, owner object.NodeID, id ID, payload []byte) object.Write {
	b := appendKey(object.Room(keyLen+object.SealLen+len(payload)), r, owner, id)
	return object.Write{Key: b[:keyLen:keyLen], Row: object.Seal(append(append(b[keyLen:], object.RowFormat), payload...))}
}

// payloadOf returns the payload in a record's row.
func payloadOf(row []byte) ([]byte, error) {
	if err := object.CheckRow(row); err != nil {
		return nil, fmt.Errorf("read a record of the outbox: %w", err)
	}
	return row[1:][:len(row)-object.SealLen], nil
}
